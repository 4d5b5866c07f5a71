/**
 * Creates carried fields: struct fields that only another schema version declares (`carried.ts`). Each one provides the
 * code that merges and encodes its struct.
 */

import type { CausalContext } from '../clocks/causal-context'
import { InvariantError, show } from '../core/base/error'
import { heapPart } from '../core/base/heap-size'
import { memoByIdentity } from '../core/base/memo'
import { withPrototype } from '../core/base/objects'
import { type CarriedField, carriedIn, combineCarried, type FieldKey, type FieldState, withCarried } from './carried'
import { type AnyCrdt, keepsShared } from './contract'
import { writeByName } from './named-fields'
import type { ProductParts, ProductState } from './product'

const fieldMethods: Omit<CarriedField, keyof FieldState> & ThisType<CarriedField> = {
  extendParts: parts => extendedParts(parts),
  writeRecord: writeByName,
  withState(state) {
    return carriedField(this, state)
  },
}

const FieldRecord = /* @__PURE__ */ withPrototype(
  class {
    constructor(
      readonly name: string,
      readonly type: AnyCrdt,
      readonly state: unknown,
    ) {}
  },
  /* @__PURE__ */ Object.defineProperty(fieldMethods, heapPart, {
    get(this: CarriedField): unknown {
      return [this.name, this.state]
    },
  }),
)

export function carriedField({ name, type }: FieldKey, state: unknown): CarriedField {
  return new FieldRecord(name, type, state) as CarriedField
}

/** The operations on states of which at least one carries fields. */
const extendedParts = /* @__PURE__ */ memoByIdentity((parts: ProductParts): ProductParts => {
  const { bottom, at, withoutHistory } = parts
  const own = (state: ProductState): ProductState =>
    state.length > bottom.length ? withCarried(parts, state, []) : state
  /** Completes `declared`, the result for the declared fields. Returns `a` itself if nothing changes. */
  function complete(
    declared: ProductState,
    a: ProductState,
    b: ProductState,
    combine: Parameters<typeof combineCarried>[2],
  ): ProductState {
    const before = carriedIn(parts, a)
    const carried = combineCarried(before, carriedIn(parts, b), combine)
    return carried === before && declared.every((part, i) => part === a[i]) ? a : withCarried(parts, declared, carried)
  }
  const past = ({ name, type }: FieldKey, state: unknown, seen: CausalContext, isExact: boolean): unknown => {
    if (type.at !== undefined) return type.at(state, seen, isExact)
    if (isExact) throw new InvariantError('history', `The unknown field ${show(name)} keeps no history.`)
    return type.bottom
  }
  return {
    ...parts,
    join: (a, b, seenByA, seenByB, owner) =>
      a === b && keepsShared(seenByA, seenByB)
        ? a
        : complete(parts.join(own(a), own(b), seenByA, seenByB, owner), a, b, ({ type }, ours, theirs) =>
            type.join(ours, theirs, seenByA, seenByB, owner),
          ),
    clear: state => complete(parts.clear(own(state)), state, bottom, ({ type }, part) => type.clear(part)),
    // A lattice cannot be cleared, so it must not keep a removed key present.
    alive: state =>
      parts.alive(state) ||
      carriedIn(parts, state).some(field => field.type.kind === 'causal' && field.type.alive(field.state)),
    // Carried fields are not compacted. That needs their validators and formatting rules, which this version lacks.
    compact: (state, horizon) => complete(parts.compact(own(state), horizon), state, bottom, (_, part) => part),
    since: (newer, older, gap) =>
      complete(parts.since(own(newer), own(older), gap), newer, older, ({ type }, a, b) => type.since(a, b, gap)),
    ...(at && {
      at: (state, seen, isExact) =>
        complete(at(own(state), seen, isExact), state, bottom, (field, part) => past(field, part, seen, isExact)),
    }),
    withoutHistory: state =>
      complete(
        withoutHistory?.(own(state)) ?? own(state),
        state,
        bottom,
        ({ type }, part) => type.withoutHistory?.(part) ?? part,
      ),
  }
})

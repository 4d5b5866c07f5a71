/**
 * The fields that a record holds for other versions of the program. They are merged, removed and saved, and no view shows them.
 *
 * A record's state has one slot per declared field. If it carries anything, one more slot follows: the carried fields, ascending by name and
 * outline, none of them bottom. docs/internals/schema.md explains why replicas converge.
 */

import { InvariantError, show } from '../core/base/error'
import { heapPart } from '../core/base/heap-size'
import { memoByIdentity } from '../core/base/memo'
import { withPrototype } from '../core/base/prototype'
import type { CausalContext } from '../core/clock/causal-context'
import type { Reader } from '../core/codec/format'
import { type AnyCrdt, keepsShared } from './contract'
import { outlineOf } from './layout'
import type { ProductParts, ProductState } from './product'

/** Identifies a field in all versions: by its name and the outline of its type. */
export interface FieldKey {
  readonly name: string
  readonly type: AnyCrdt
}

/** A field with its state. */
export interface FieldState extends FieldKey {
  readonly state: unknown
}

/** In the type of a carried field, records declare nothing and carry all their fields. */
export interface CarriedField extends FieldState {
  /** Extends the operations of a product to carried fields. Each field brings this code, so a page loads it only with the first one. */
  extendParts(parts: ProductParts): ProductParts
  /** Returns the same field with another state. */
  withState(state: unknown): CarriedField
}

/** A record type, or the product under it. */
type Slots = Pick<ProductParts, 'bottom'>

const none: readonly never[] = []

const fieldMethods: Omit<CarriedField, keyof FieldState> & ThisType<CarriedField> = {
  extendParts: parts => extendedParts(parts),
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

/** About what a carried field takes in memory, besides its state. */
const carriedBytes = 96
const carriedNameMax = 1024

/** Counts the memory of a carried field, and limits its name: that is sent once, but compared and hashed for every row. */
export function admitCarried(reader: Reader, name: string): void {
  if (name.length > carriedNameMax)
    reader.refuse(`a field name of at most ${carriedNameMax} characters`, name.length, 'limit')
  reader.memory?.take(carriedBytes)
}

export function isCarriedField(value: object): value is CarriedField {
  // Not `instanceof`: each lazy module has its own copy of the class.
  return heapPart in value && 'extendParts' in value
}

export function compareFields(a: FieldKey, b: FieldKey): number {
  if (a.name !== b.name) return a.name < b.name ? -1 : 1
  const [one, other] = [outlineOf(a.type), outlineOf(b.type)]
  return one === other ? 0 : one < other ? -1 : 1
}

/** Returns the fields that a record's state carries. */
export function carriedIn({ bottom }: Slots, state: ProductState): readonly CarriedField[] {
  return state.length > bottom.length ? (state[bottom.length] as readonly CarriedField[]) : none
}

/** The bottoms of the record types that have had a state with carried fields. */
const carrying = /* @__PURE__ */ new WeakSet<object>()

/** Returns false if no state of this type has carried a field so far, at any depth. It only saves searching for them. */
export function mayCarry({ bottom, children, lens }: AnyCrdt): boolean {
  // A migration may hide fields too.
  return lens !== undefined || carrying.has(bottom) || children.some(([, child]) => mayCarry(child))
}

/** Returns the state with other carried fields, which must be in order. */
export function withCarried({ bottom }: Slots, state: ProductState, carried: readonly CarriedField[]): ProductState {
  const own = state.slice(0, bottom.length)
  if (carried.length === 0) return own.every((part, i) => part === bottom[i]) ? bottom : own
  carrying.add(bottom)
  return own.concat([carried])
}

/** Combines two ascending lists field by field; a missing field counts as bottom. Returns `ours` itself if nothing changes. */
export function combineCarried(
  ours: readonly CarriedField[],
  theirs: readonly CarriedField[],
  combine: (field: CarriedField, ours: unknown, theirs: unknown) => unknown,
): readonly CarriedField[] {
  const fields: CarriedField[] = []
  for (let i = 0, j = 0; i < ours.length || j < theirs.length; ) {
    const [a, b] = [ours[i], theirs[j]]
    const order = a === undefined ? 1 : b === undefined ? -1 : compareFields(a, b)
    const field = (order > 0 ? b : a) as CarriedField
    const { bottom } = field.type
    const state = combine(field, order > 0 ? bottom : ours[i++]?.state, order < 0 ? bottom : theirs[j++]?.state)
    if (state !== bottom) fields.push(state === field.state ? field : field.withState(state))
  }
  return fields.length === ours.length && fields.every((field, i) => field === ours[i]) ? ours : fields.slice()
}

/** Lets the operations of a product accept states with carried fields. States that carry nothing cost one comparison more. */
export function carryingParts(parts: ProductParts): ProductParts {
  const { length } = parts.bottom
  const partsFor = (a: ProductState, b = a): ProductParts =>
    a.length === length && b.length === length
      ? parts
      : (carriedIn(parts, a.length > length ? a : b)[0] as CarriedField).extendParts(parts)
  return {
    ...parts,
    join: (a, b, seenByA, seenByB, owner) => partsFor(a, b).join(a, b, seenByA, seenByB, owner),
    clear: state => partsFor(state).clear(state),
    alive: state => partsFor(state).alive(state),
    compact: (state, horizon) => partsFor(state).compact(state, horizon),
    since: (newer, older, gap) => partsFor(newer, older).since(newer, older, gap),
    ...(parts.at && {
      at: (state, seen, isExact) => partsFor(state).at?.(state, seen, isExact) as ProductState,
      remembersAll: state => state.length === length && parts.remembersAll?.(state) === true,
    }),
    withoutHistory: state => partsFor(state).withoutHistory?.(state) ?? state,
  }
}

/** The operations on states of which at least one carries fields. */
const extendedParts = /* @__PURE__ */ memoByIdentity((parts: ProductParts): ProductParts => {
  const { bottom, at, withoutHistory } = parts
  const own = (state: ProductState): ProductState =>
    state.length > bottom.length ? withCarried(parts, state, none) : state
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
    // What may be dropped depends on validators and mark rules, which only a version that declares the field has.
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

/**
 * A lens is a type with the states and bytes of a stored type, but with its own view, mutators and facets (the code
 * behind undo, `reconcile` and `why`).
 */

import { valuesEqual } from '../../codec/value'
import { InvariantError } from '../../core/base/error'
import { memoByIdentity } from '../../core/base/memo'
import { carriedIn, sourceOf, type ViewSource, withSource } from '../../types/carried'
import { carriedField } from '../../types/carried-field'
import type { AnyCrdt, FacetsOf, Lens, Scope } from '../../types/contract'
import { readStruct, reconcilePart } from '../../types/plain'
import { partScope } from '../../types/product'
import { attempt, copyState } from '../../types/record-fields'
import { isStruct, layoutOf } from '../../types/shape'
import { editOf, type StructState, struct } from '../../types/struct'
import type { Guaranteed } from '../catalog'

type Surface = Required<Pick<AnyCrdt, 'view' | 'edit' | 'facetsFrom'>>

/** Returns a type with another view, other mutators and other facets. */
export function withSurface({ facets: _, ...type }: AnyCrdt, surface: Surface): AnyCrdt {
  return { ...type, ...surface }
}

export function lensType<L extends Lens>(lens: L, surface: Surface): AnyCrdt {
  return { ...withSurface(lens.stored, surface), lens }
}

/** Returns a type without lenses at any depth. A node gets only such types, so it never converts a value. */
export const storedType: (type: AnyCrdt) => AnyCrdt = /* @__PURE__ */ memoByIdentity((type: AnyCrdt): AnyCrdt => {
  if (type.lens !== undefined) return type.lens.stored
  const children = type.children.map(([name, child]) => [name, storedType(child)] as const)
  if (children.every(([, child], i) => child === type.children[i]?.[1])) return type
  const plain = isStruct(type) ? struct(Object.fromEntries(children)) : type.withChild?.(children[0]?.[1] as never)
  if (plain === undefined) return type
  // Keep the type's own `join` and empty state (`bottom`): states are compared by identity, and a tree's join feeds the
  // cache of its view.
  return withSurface({ ...type, children }, { view: plain.view, edit: plain.edit, facetsFrom: find => find(plain) })
})

/** Returns `fallback` if `compute` throws. A view must not throw, whatever a peer has written. */
export function orElse<T>(compute: () => T, fallback: T): T {
  try {
    return compute()
  } catch {
    return fallback
  }
}

/** Rejects a migration. */
export function impossible(message: string): never {
  throw new InvariantError('schema', message)
}

/** The instruction for changes that no lens can make. */
export const copyInstead =
  'Add a field with a new name using added(…), and let one replica copy the value after all clients have upgraded.'

/** A field of a record or a schema, followed through all versions. */
export interface Slot {
  /** Its first name, under which it is stored. */
  readonly name: string
  /** Its latest name. */
  readonly label: string
  /** The earlier names under which it had the same values. Filters of older clients use them. */
  readonly formerLabels?: readonly string[]
  /** The type that the application sees. */
  readonly type: AnyCrdt
  readonly isRemoved?: boolean
  /** The fields that its default is derived from, as they were when it was added. */
  readonly sources?: readonly Slot[]
  /** Returns its type with the default that these sources give. */
  readonly typeWith?: (sources: readonly TypedState[]) => AnyCrdt
  /** In a schema: its guarantees, the latest first. */
  readonly declarations?: readonly [Guaranteed, ...Guaranteed[]]
}

/** A state with the type that reads it. */
export type TypedState = readonly [type: AnyCrdt, state: unknown]

interface RecordSource extends ViewSource {
  readonly state: StructState
}

interface RecordLens extends Lens {
  readonly slots?: readonly Slot[]
}

/** Returns the fields of a record; undefined for other types, and for records that were retyped. */
export function slotsOf(type: AnyCrdt): readonly Slot[] | undefined {
  if (type.lens !== undefined) return (type.lens as RecordLens).slots
  return isStruct(type) ? type.children.map(([name, type]) => ({ name, label: name, type })) : undefined
}

const positionsIn = /* @__PURE__ */ memoByIdentity(
  ({ children }: AnyCrdt) => new Map(children.map(([name], at) => [name, at])),
)

/**
 * Finds a field in a stored record. It is empty if the record lacks it, as that of a peer with limited permissions may.
 */
function fieldIn(slot: Slot, record: AnyCrdt, state: StructState): TypedState {
  const at = positionsIn(record).get(slot.name)
  if (at === undefined) return [slot.type, slot.type.bottom]
  const derived = slot.sources && slot.typeWith?.(slot.sources.map(source => fieldIn(source, record, state)))
  return [derived ?? readerOf(slot.type)(record.children[at]?.[1] as AnyCrdt), state[at]]
}

/** Returns the value of a field in a stored record. */
export function valueIn(slot: Slot, record: AnyCrdt, state: StructState): unknown {
  const [type, part] = fieldIn(slot, record, state)
  return type.view(part)
}

/** Lets the source of a default read states whose records have gained fields in later versions. */
const readerOf: (type: AnyCrdt) => (stored: AnyCrdt) => AnyCrdt = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) =>
  memoByIdentity((stored: AnyCrdt): AnyCrdt => {
    if (valuesEqual(layoutOf(type), layoutOf(stored))) return type
    const slots = slotsOf(type)
    if (slots !== undefined) return recordLens(stored, slots)
    const child = readerOf(type.children[0]?.[1] as AnyCrdt)(stored.children[0]?.[1] as AnyCrdt)
    return type.withChild?.(child as never) ?? type
  }),
)

/** Shows a stored record by its slots, in which sources come before the fields derived from them. */
export function recordLens(stored: AnyCrdt, slots: readonly Slot[]): AnyCrdt {
  const shown = slots.filter(({ isRemoved }) => !isRemoved)
  const sorted = [...shown].sort((a, b) => (a.label < b.label ? -1 : 1))
  const labels = new Set(sorted.map(({ label }) => label))
  const shape = struct(Object.fromEntries(shown.map(({ label, type }) => [label, type])))
  const hidden = stored.children.flatMap(([name, type], at) =>
    shown.some(slot => slot.name === name) ? [] : [{ name, type, at }],
  )
  const view = memoByIdentity((state: StructState) => {
    const written = hidden
      .filter(({ type, at }) => state[at] !== type.bottom)
      .map(field => carriedField(field, state[field.at]))
    const source: RecordSource = { bottom: shape.bottom, carried: [...written, ...carriedIn(stored, state)], state }
    return Object.freeze(
      withSource(Object.fromEntries(sorted.map(slot => [slot.label, valueIn(slot, stored, state)])), source),
    )
  })
  /** A view that is assigned elsewhere takes its removed and unknown fields along. */
  function transfer(scope: Scope<StructState>, { state }: RecordSource, facetsOf: FacetsOf): void {
    if (scope.peek() === stored.bottom) copyState(scope, stored, state, facetsOf)
    else if (scope.read() !== state) {
      const all = stored.view(state)
      const part = withSource(Object.fromEntries(hidden.map(({ name }) => [name, all[name]])), sourceOf(all))
      attempt(() => facetsOf(stored).reconcile(scope, part, () => undefined))
    }
  }
  const enter = (scope: Scope<StructState>, slot: Slot): readonly [AnyCrdt, Scope<unknown>] => [
    slot.sources === undefined ? slot.type : fieldIn(slot, stored, scope.read())[0],
    partScope(scope, stored.bottom, positionsIn(stored).get(slot.name) as number),
  ]
  return lensType(
    { stored, shape, slots },
    {
      view,
      edit: editOf([...labels], (scope, i) => {
        const [type, part] = enter(scope, sorted[i] as Slot)
        return type.edit(part)
      }),
      facetsFrom: facetsOf => ({
        ...facetsOf(stored),
        reconcile(scope, next, keyOf) {
          const source = sourceOf(next)
          if (source?.bottom === shape.bottom) transfer(scope, source as RecordSource, facetsOf)
          const now = view(scope.read())
          const wanted = readStruct(next, labels)
          for (const slot of shown) {
            const { label } = slot
            if (!Object.hasOwn(wanted, label) || wanted[label] === now[label]) continue
            // An untouched default keeps following its sources.
            if (slot.sources !== undefined && valuesEqual(wanted[label], now[label])) continue
            const [type, part] = enter(scope, slot)
            reconcilePart(keyOf, label, () => facetsOf(type).reconcile(part, wanted[label], keyOf))
          }
        },
        why(state) {
          const parts = sorted.map(slot => fieldIn(slot, stored, state)).map(([type, part]) => facetsOf(type).why(part))
          return { winners: parts.flatMap(part => part.winners), losers: parts.flatMap(part => part.losers) }
        },
        part(state, step) {
          const slot = shown.find(({ label }) => label === step)
          return slot && fieldIn(slot, stored, state)
        },
      }),
    },
  )
}

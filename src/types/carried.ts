/**
 * Carried fields: the fields of a struct (record) that only other schema versions declare. They are merged, removed and
 * saved, but never shown.
 *
 * A record's state has one slot per declared field. One more slot may follow with the non-empty carried fields, sorted
 * by name and outline (their type, see `outlineOf`). docs/internals/schema.md explains why replicas converge.
 */

import type { Reader, RecordWriter, Writer } from '../codec/format'
import { OnObject } from '../core/base/attached'
import { heapPart } from '../core/base/heap-size'
import { isObject } from '../core/base/objects'
import { sameItems } from '../core/collections/arrays'
import type { AnyCrdt } from './contract'
import type { ProductParts, ProductState } from './product'
import { outlineOf } from './shape'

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
  /**
   * Extends the operations of a product to carried fields. Each field brings this code, so a page loads it only with
   * the first one.
   */
  extendParts(parts: ProductParts): ProductParts
  /** Writes a record that carries fields. */
  readonly writeRecord: RecordWriter
  /** Returns the same field with another state. */
  withState(state: unknown): CarriedField
}

/** A struct type, or the tuple of field types (a product) that it is built on. */
type Slots = Pick<ProductParts, 'bottom'>

const none: readonly never[] = []

/** The estimated memory of a carried field, excluding its state. */
const carriedBytes = 96
const carriedNameMax = 1024

/**
 * Counts the memory of a carried field, and limits its name: that is sent once, but compared and hashed for every row.
 */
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
  const one = outlineOf(a.type)
  const other = outlineOf(b.type)
  return one === other ? 0 : one < other ? -1 : 1
}

/** Returns the fields that a record's state carries. */
export function carriedIn({ bottom }: Slots, state: ProductState): readonly CarriedField[] {
  return state.length > bottom.length ? (state[bottom.length] as readonly CarriedField[]) : none
}

/**
 * Writes a record by name, if the writer asks for that or the state carries fields. Returns false if it must be written
 * by position.
 */
export function writeIfNamed(record: AnyCrdt, writer: Writer, state: ProductState): boolean {
  if (writer.writeRecord === undefined && state.length === record.children.length) return false
  const write = writer.writeRecord ?? (carriedIn(record, state)[0] as CarriedField).writeRecord
  write(record as never, writer, state)
  return true
}

/** The record types that have ever carried a field, identified by their empty state. */
const carrying = /* @__PURE__ */ new WeakSet<object>()

/**
 * Returns false if no state of this type has carried a field so far, at any depth. It only saves searching for them.
 */
export function mayCarry({ bottom, children, lens }: AnyCrdt): boolean {
  // A migration may hide fields too.
  return lens !== undefined || carrying.has(bottom) || children.some(([, child]) => mayCarry(child))
}

/** Returns the state with other carried fields, which must be in order. */
export function withCarried({ bottom }: Slots, state: ProductState, carried: readonly CarriedField[]): ProductState {
  const own = state.slice(0, bottom.length)
  if (carried.length === 0) return sameItems(own, bottom) ? bottom : own
  carrying.add(bottom)
  return own.concat([carried])
}

/**
 * Combines two ascending lists field by field; a missing field counts as bottom. Returns `ours` itself if nothing
 * changes.
 */
export function combineCarried(
  ours: readonly CarriedField[],
  theirs: readonly CarriedField[],
  combine: (field: CarriedField, ours: unknown, theirs: unknown) => unknown,
): readonly CarriedField[] {
  const fields: CarriedField[] = []
  for (let i = 0, j = 0; i < ours.length || j < theirs.length; ) {
    const a = ours[i]
    const b = theirs[j]
    const order = a === undefined ? 1 : b === undefined ? -1 : compareFields(a, b)
    const field = (order > 0 ? b : a) as CarriedField
    const { bottom } = field.type
    const state = combine(field, order > 0 ? bottom : ours[i++]?.state, order < 0 ? bottom : theirs[j++]?.state)
    if (state !== bottom) fields.push(state === field.state ? field : field.withState(state))
  }
  return sameItems(fields, ours) ? ours : fields.slice()
}

/**
 * Lets the operations of a product accept states with carried fields. States that carry nothing cost one comparison
 * more.
 */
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

/** The hidden data of a record's view, with which `reconcile` also copies its carried fields. */
export interface ViewSource {
  /** The bottom of the record type, which identifies it. */
  readonly bottom: object
  readonly carried: readonly CarriedField[]
}

// Every view of a record gets a link. A private field is as invisible as a WeakMap entry, and much cheaper.
const Link = /* @__PURE__ */ (() => {
  return class extends OnObject {
    readonly #source: ViewSource
    constructor(view: object, source: ViewSource) {
      super(view)
      this.#source = source
    }
    static read(view: object): ViewSource | undefined {
      return #source in view ? view.#source : undefined
    }
  }
})()

/** Links a view, or a copy of one, that is not frozen yet. Returns it. */
export function withSource<View extends object>(view: View, source: ViewSource | undefined): View {
  return source === undefined ? view : (new Link(view, source) as object as View)
}

/** Returns undefined for anything but the view of a record. */
export function sourceOf(value: unknown): ViewSource | undefined {
  return isObject(value) ? Link.read(value) : undefined
}

/** Returns the outermost carried fields behind a view, at any depth. */
export function hiddenIn(view: unknown): readonly CarriedField[] {
  const fields: CarriedField[] = []
  // The loop also visits what it adds.
  const parts = new Set([view])
  for (const part of parts) {
    if (!isObject(part) || ArrayBuffer.isView(part)) continue
    for (const field of sourceOf(part)?.carried ?? []) fields.push(field)
    const items = part as Partial<Set<unknown>>
    for (const item of typeof items.values === 'function' ? items.values() : Object.values(part)) parts.add(item)
  }
  return fields
}

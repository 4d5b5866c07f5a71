/**
 * The drafts of maps and sets: a `Map` or `Set` that reads from a view and keeps only what differs.
 *
 * A set is a map from each element to itself. Keys iterate in the order of the view, followed by those that were added.
 */

import { imitate, withPlaceholder } from '../core/base/facade'
import { memoByIdentity } from '../core/base/memo'
import { setMethods } from '../core/base/set-methods'
import type { Scalar } from '../core/collections/key'
import {
  checkOpen,
  immerState,
  markModified,
  type Origin,
  type Part,
  partKey,
  readOnly,
  resolveValues,
} from './draft-part'

/** The view of a map or, without `get`, of a set. */
type KeyedView = Pick<ReadonlyMap<unknown, unknown>, 'has' | 'entries' | 'size'> & { get?(key: unknown): unknown }

/** Returns true for the view of a map or set. No other view has a `has` method. */
export function isKeyedView(view: object): view is KeyedView {
  return typeof (view as Partial<KeyedView>).has === 'function'
}

/** The differences from the view. */
interface Overlay {
  /** For each touched key, the assigned value or the draft of its value. */
  readonly cells: Map<unknown, unknown>
  /** The keys of the view that were deleted, also if they were added again. */
  readonly removed: Set<unknown>
  readonly added: Set<unknown>
}

interface KeyedPart extends Part<KeyedView>, Overlay {}

/** Makes the draft of a map or set. */
export function keyedPart(view: KeyedView, { session, parent, key }: Origin, overlay?: Overlay): Part {
  const { cells = new Map(), removed = new Set(), added = new Set() } = overlay ?? {}
  const part = { session, view, parent, key, draft: {}, isModified: false, cells, removed, added, finish, changed }
  part.draft = withPlaceholder(new (classOf(view.get ? Map : Set))(part))
  return part
}

function finish(this: KeyedPart, resolve: (value: unknown) => unknown, later: (task: () => void) => void): object {
  later(() => resolveValues(this.cells, resolve))
  return keyedPart(this.view, readOnly(), this).draft
}

function changed(this: KeyedPart): readonly Scalar[] {
  const { view, cells, removed } = this
  const keys: unknown[] = []
  for (const key of removed) if (!cells.has(key)) keys.push(key)
  cells.forEach((value, key) => {
    if (!view.has(key) || valueIn(view, key) !== value) keys.push(key)
  })
  return keys as Scalar[]
}

function valueIn(view: KeyedView, key: unknown): unknown {
  return view.get ? view.get(key) : view.has(key) ? key : undefined
}

function has(part: KeyedPart, key: unknown): boolean {
  return part.cells.has(key) || (!part.removed.has(key) && part.view.has(key))
}

/** `own` is what the view has under the key. */
function get(part: KeyedPart, key: unknown, own = valueIn(part.view, key)): unknown {
  const { cells, removed, session } = part
  const value = cells.has(key) || removed.has(key) ? cells.get(key) : own
  if (typeof value !== 'object') return value
  const child = session.open(part, key, value, own)
  if (child !== value) cells.set(key, child)
  return child
}

function set(part: KeyedPart, key: unknown, value: unknown): void {
  const isThere = has(part, key)
  if (isThere && Object.is(part.cells.has(key) ? part.cells.get(key) : valueIn(part.view, key), value)) return
  markModified(part)
  if (!isThere) part.added.add(key)
  part.cells.set(key, value)
}

/** Like the iterator of a `Map`, it skips what is deleted meanwhile, and reaches what is added. */
function* iterate(part: KeyedPart, itemOf: (key: unknown, own?: unknown) => unknown): Generator<unknown, undefined> {
  for (const entry of part.view.entries()) if (!part.removed.has(entry[0])) yield itemOf(entry[0], entry[1])
  for (const key of part.added) yield itemOf(key)
}

/** Only a custom set can have objects as elements. The draft of such an element is accepted in place of it. */
function keyOf(part: KeyedPart, key: unknown): unknown {
  const child = part.view.get ? undefined : (key as { [partKey]?: Part } | undefined)?.[partKey]
  return child?.parent === part ? child.key : key
}

/** Returns the subclass of `Map` or of `Set`. They are made at first use, so that a bundler can drop them. */
const classOf = /* @__PURE__ */ memoByIdentity((Base: new () => object): (new (part: KeyedPart) => object) => {
  const isMap = Base === Map
  class Draft extends Base {
    readonly #part: KeyedPart
    constructor(part: KeyedPart) {
      super()
      this.#part = part
    }
    get [partKey](): KeyedPart {
      checkOpen(this.#part)
      return this.#part
    }
    get [immerState](): object | undefined {
      return this.#part.session.stateForImmer?.(this.#part)
    }
    get size(): number {
      const { view, removed, added } = this[partKey]
      return view.size - removed.size + added.size
    }
    has(key: unknown): boolean {
      return has(this[partKey], keyOf(this.#part, key))
    }
    delete(given: unknown): boolean {
      const part = this[partKey]
      const key = keyOf(part, given)
      if (!has(part, key)) return false
      markModified(part)
      if (!part.added.delete(key)) part.removed.add(key)
      part.cells.delete(key)
      return true
    }
    clear(): void {
      for (const key of this.keys()) this.delete(key)
    }
    keys(): Iterable<unknown> {
      return isMap ? iterate(this[partKey], key => key) : this.values()
    }
    values(): Iterable<unknown> {
      return iterate(this[partKey], (key, own) => get(this[partKey], key, own))
    }
    entries(): Iterable<unknown> {
      return iterate(this[partKey], (key, own) => {
        const value = get(this[partKey], key, own)
        return [isMap ? key : value, value]
      })
    }
    [Symbol.iterator](): Iterable<unknown> {
      return isMap ? this.entries() : this.values()
    }
    forEach(visit: (value: unknown, key: unknown, all: object) => void, self?: unknown): void {
      for (const [key, value] of this.entries() as Iterable<unknown[]>) visit.call(self, value, key, this)
    }
  }

  class MapDraft extends Draft {
    get(key: unknown): unknown {
      return get(this[partKey], key)
    }
    set(key: unknown, value: unknown): this {
      set(this[partKey], key, value)
      return this
    }
    getOrInsert(key: unknown, value: unknown): unknown {
      return this.getOrInsertComputed(key, () => value)
    }
    getOrInsertComputed(key: unknown, make: (key: unknown) => unknown): unknown {
      if (!this.has(key)) this.set(key, make(key))
      return this.get(key)
    }
  }

  class SetDraft extends Draft {
    add(element: unknown): this {
      const key = keyOf(this[partKey], element)
      // Like a native Set, it stores -0 as 0.
      if (!this.has(key)) set(this[partKey], key, key === 0 ? 0 : key)
      return this
    }
  }

  const Made = isMap ? MapDraft : SetDraft
  imitate(Base, Made.prototype, isMap ? {} : setMethods)
  return Made
})

/**
 * The drafts of maps and sets: a `Map` or `Set` that reads from a view and keeps only what differs.
 *
 * A set is a map from each element to itself. Keys iterate in the order of the view, followed by those that were added.
 */

import { once } from '../core/base/memo'
import type { Scalar } from '../core/collections/key'
import { checkOpen, immerState, markModified, type Origin, type Part, partKey, resolveValues } from './draft-part'

/** The view of a map or, without `get`, of a set. */
export type KeyedView = Pick<ReadonlyMap<unknown, unknown>, 'has' | 'keys' | 'size'> & {
  get?(key: unknown): unknown
}

/** A view, and what differs from it. */
interface Overlay {
  readonly view: KeyedView
  /** What was written under a key, or the draft of its value. */
  readonly cells: Map<unknown, unknown>
  /** The keys of the view that were deleted, also if they were added again. */
  readonly removed: Set<unknown>
  readonly added: Set<unknown>
}

interface KeyedPart extends Part<KeyedView>, Overlay {}

/** Whether a view is that of a map or set. No other view holds a function under this name. */
export function isKeyedView(view: object): view is KeyedView {
  return typeof (view as Partial<KeyedView>).has === 'function'
}

/** Makes the draft of a map or set. */
export function keyedPart(view: KeyedView, { session, parent, key }: Origin): Part {
  const part: KeyedPart = {
    session,
    view,
    parent,
    key,
    draft: view,
    isModified: false,
    cells: new Map(),
    removed: new Set(),
    added: new Set(),
    finish,
    changed,
  }
  part.draft = collectionOf({ overlay: part, part, shown: same })
  return part
}

/** Returns a read-only `Map` or `Set` with the content of a view, in O(1). `shown` converts the values of a map. */
export function collectionOver(view: KeyedView, shown: (value: unknown) => unknown): object {
  const overlay: Overlay = { view, cells: new Map(), removed: new Set(), added: new Set() }
  return collectionOf({ overlay, part: undefined, shown: view.get ? shown : same })
}

function finish(this: KeyedPart, resolve: (value: unknown) => unknown, later: (task: () => void) => void): object {
  later(() => resolveValues(this.cells, resolve))
  return collectionOf({ overlay: this, part: undefined, shown: same })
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

/** What is behind a collection. Without a part it is read-only. */
interface Access {
  readonly overlay: Overlay
  readonly part: KeyedPart | undefined
  readonly shown: (value: unknown) => unknown
}

function same(value: unknown): unknown {
  return value
}

function valueIn(view: KeyedView, key: unknown): unknown {
  return view.get ? view.get(key) : key
}

function readable({ overlay, part }: Access): Overlay {
  if (part) checkOpen(part)
  return overlay
}

function writable({ part }: Access): KeyedPart {
  if (part === undefined) throw new TypeError('This collection is frozen. Mutate the draft instead.')
  checkOpen(part)
  return part
}

function has(access: Access, key: unknown): boolean {
  const { view, cells, removed } = readable(access)
  return cells.has(key) || (!removed.has(key) && view.has(key))
}

function size(access: Access): number {
  const { view, removed, added } = readable(access)
  return view.size - removed.size + added.size
}

function get(access: Access, key: unknown): unknown {
  const { view, cells, removed } = readable(access)
  const { part, shown } = access
  const isWritten = cells.has(key)
  if (!isWritten && removed.has(key)) return undefined
  const value = isWritten ? cells.get(key) : valueIn(view, key)
  if (part === undefined || typeof value !== 'object') return shown(value)
  const child = part.session.open(part, key, value, !isWritten ? value : view.has(key) && valueIn(view, key))
  if (child !== value) cells.set(key, child)
  return child
}

function set(access: Access, key: unknown, value: unknown): void {
  const part = writable(access)
  const { view, cells } = part
  if (!has(access, key)) part.added.add(key)
  else if (Object.is(cells.has(key) ? cells.get(key) : valueIn(view, key), value)) return
  cells.set(key, value)
  markModified(part)
}

function remove(access: Access, key: unknown): boolean {
  const part = writable(access)
  if (!has(access, key)) return false
  if (!part.added.delete(key)) part.removed.add(key)
  part.cells.delete(key)
  markModified(part)
  return true
}

function clear(access: Access): void {
  writable(access)
  for (const key of keysOf(access)) remove(access, key)
}

/** Like the iterator of a `Map`, it skips what is deleted meanwhile, and reaches what is added. */
function* keysOf(access: Access): Generator<unknown, undefined> {
  const { view, removed, added } = readable(access)
  for (const key of view.keys()) if (!removed.has(key)) yield key
  yield* added
}

function* mapped<Item>(access: Access, itemOf: (key: unknown) => Item): Generator<Item, undefined> {
  for (const key of keysOf(access)) yield itemOf(key)
}

/** The key of an element of a set. Only a custom type has elements that are objects, and so have drafts. */
function keyOf({ part }: Access, element: unknown): unknown {
  const child = (element as { [partKey]?: Part } | null | undefined)?.[partKey]
  return child !== undefined && child.parent === part ? child.key : element === 0 ? 0 : element
}

function collectionOf(access: Access): object {
  const { DraftMap, DraftSet } = classes()
  return access.overlay.view.get ? new DraftMap(access) : new DraftSet(access)
}

type Visit = (value: unknown, key: unknown, all: never) => void

/** Made at first use, so that a bundler can drop them. */
const classes = /* @__PURE__ */ once(() => {
  const over = (Base: new () => object) =>
    class extends Base {
      readonly #access: Access
      constructor(access: Access) {
        super()
        this.#access = access
      }
      get [accessKey](): Access {
        return this.#access
      }
      get [partKey](): Part | undefined {
        return this.#access.part
      }
      get [immerState](): object | undefined {
        const { part } = this.#access
        return part?.session.stateForImmer(part)
      }
      get size(): number {
        return size(this.#access)
      }
      clear(): void {
        clear(this.#access)
      }
      values(): Iterator<unknown> {
        return mapped(this.#access, key => get(this.#access, key))
      }
      forEach(visit: Visit, self?: unknown): void {
        for (const [key, value] of (this as unknown as Map<unknown, unknown>).entries())
          visit.call(self, value, key, this as never)
      }
    }

  class DraftMap extends over(Map) {
    has(key: unknown): boolean {
      return has(this[accessKey], key)
    }
    get(key: unknown): unknown {
      return get(this[accessKey], key)
    }
    set(key: unknown, value: unknown): this {
      set(this[accessKey], key, value)
      return this
    }
    delete(key: unknown): boolean {
      return remove(this[accessKey], key)
    }
    getOrInsert(key: unknown, value: unknown): unknown {
      return this.getOrInsertComputed(key, () => value)
    }
    getOrInsertComputed(key: unknown, make: (key: unknown) => unknown): unknown {
      if (!this.has(key)) this.set(key, make(key))
      return this.get(key)
    }
    keys(): Iterator<unknown> {
      return keysOf(this[accessKey])
    }
    entries(): Iterator<unknown> {
      return mapped(this[accessKey], key => [key, this.get(key)])
    }
    [Symbol.iterator](): Iterator<unknown> {
      return this.entries()
    }
  }

  class DraftSet extends over(Set) {
    has(element: unknown): boolean {
      return has(this[accessKey], keyOf(this[accessKey], element))
    }
    add(element: unknown): this {
      const key = keyOf(this[accessKey], element)
      if (!has(this[accessKey], key)) set(this[accessKey], key, key)
      return this
    }
    delete(element: unknown): boolean {
      return remove(this[accessKey], keyOf(this[accessKey], element))
    }
    keys(): Iterator<unknown> {
      return this.values()
    }
    entries(): Iterator<unknown> {
      return mapped(this[accessKey], key => [get(this[accessKey], key), get(this[accessKey], key)])
    }
    [Symbol.iterator](): Iterator<unknown> {
      return this.values()
    }
  }

  // Newer engines have `union`, `isSubsetOf` and more, which read the engine's own storage. They get a true copy.
  for (const name of Object.getOwnPropertyNames(Set.prototype))
    if (/^(union|intersection|is[A-Z].*|.*ifference)$/.test(name))
      Reflect.set(DraftSet.prototype, name, function (this: Set<unknown>, other: unknown): unknown {
        return Reflect.apply(Reflect.get(Set.prototype, name), new Set(this), [other])
      })

  return { DraftMap, DraftSet }
})

const accessKey: unique symbol = /* @__PURE__ */ Symbol('access')

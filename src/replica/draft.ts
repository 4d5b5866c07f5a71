/**
 * Edits by assignment: the result of an Immer draft of the view becomes edits.
 *
 * Only this file imports Immer, so applications without drafts do not bundle it. Immer reports which objects changed, and each
 * type's `reconcile` turns that into edits. Immer's patches are not used, because they address array items by index.
 */

import { enableMapSet, freeze, Immer, isDraft, isModified, original } from 'immer'
import { InvariantError } from '../core/base/error'
import { memoByIdentity } from '../core/base/memo'
import type { Json } from '../core/codec/value'
import { mayCarry } from '../types/carried'
import type { AnyCrdt, Value } from '../types/contract'
import { shownState, shownType } from '../types/contract'
import { sourceOf, withSource } from '../types/view-source'
import type { ChangeOptions } from './change'
import { usable } from './copies'
import { type Collection, draftBase, moveStandIn, standIn } from './draft-base'
import { type CollectionChange, compareCollections } from './draft-changes'
import type { ReconcileHints } from './reconcile'
import { reconcileIn } from './reconcile'
import { type Delta, emptyDelta, type Replica } from './replica'
import { restoreBytes } from './restore-bytes'
import { changeInScope } from './verbs'

/** The deeply mutable version of a view that a {@link draft} recipe receives. `Json` stays readonly, so narrow it first. */
export type Draftable<View> = Json extends View ? View : MutableView<View>

/** The mapping that {@link Draftable} applies to each member of a union. */
export type MutableView<View> = View extends string | number | boolean | null | undefined | Uint8Array
  ? View
  : View extends ReadonlyMap<infer Key, infer Item>
    ? Map<Key, Draftable<Item>>
    : View extends ReadonlySet<infer Element>
      ? Set<Element>
      : { -readonly [Name in keyof View]: Draftable<View[Name]> }

/** The return value of a {@link draft} recipe: nothing, the draft, or a replacement value. */
// biome-ignore lint/suspicious/noConfusingVoidType: a recipe without a return statement returns void
export type DraftResult<View> = Draftable<View> | View | undefined | void

// Unlike in Immer (https://immerjs.github.io/immer/), the recipe's result is reconciled instead of becoming the next state. Nothing
// that the recipe assigns is frozen, and there are no patches.
/**
 * Edits a replica by mutating a draft of its value, as in Immer. Returns `[next, delta]`, like `change`.
 *
 * Only the differences are written, each by the rule of its type. For example, `likes += 1` is an increment.
 *
 * @param recipe Mutates the draft or returns a replacement. It must be synchronous.
 * @throws InvariantError `value` if a type cannot hold an assigned value. The message includes the path.
 * @throws InvariantError `argument` if a custom type has no facets. Also throws like `change`, and rethrows Immer's errors.
 *
 * @example
 * ```ts
 * import { draft, lwwRegister, pnCounter, replica, struct, view } from 'meldkit'
 *
 * const Post = struct({ likes: pnCounter(), title: lwwRegister('') })
 * const [post] = draft(Post, replica(Post, 'alice'), post => {
 *   post.likes += 1
 *   post.title = 'Tea'
 * })
 * view(Post, post) // => { likes: 1, title: 'Tea' }
 * ```
 *
 * @see docs/drafts.md
 */
export function draft<T extends AnyCrdt>(
  type: T,
  replica: Replica<T>,
  recipe: (draft: Draftable<Value<T>>) => DraftResult<Value<T>>,
  options: ChangeOptions = {},
): readonly [Replica<T>, Delta<T>] {
  let done: readonly [Replica<T>, Delta<T>] = [replica, emptyDelta(type)]
  draftView(type, type.view(shownState(type, usable(type, replica).state)), recipe, (next, hints) => {
    done = changeInScope(type, replica, scope => reconcileIn(type, scope, next, hints), options)
    return type.view(shownState(type, usable(type, done[0]).state))
  })
  return done
}

/** Runs a recipe on a draft of a view. If it changes anything, `write` gets the result and returns the new view. */
export function draftView(
  type: AnyCrdt,
  before: unknown,
  recipe: (draft: never) => unknown,
  write: (next: unknown, hints: ReconcileHints) => unknown,
): void {
  const base = draftBase(type, before)
  const copied: Path[] = []
  const links: Link[] = []
  let linkCopies: Linker | undefined
  const next = immerOf(Immer).produce(base, (part: unknown) => {
    const result = recipe(part as never) as { then?: unknown } | undefined
    if (typeof result?.then === 'function')
      throw new InvariantError(
        'argument',
        'The recipe of a draft must be synchronous, but it returned a promise. Await first, then draft.',
      )
    if (result === undefined || result === part) {
      findCopied(part, base, [], copied)
      findEdited(part, [], links)
    }
    if (mayCarry(type)) linkCopies = linkerOf(result ?? part, new Set())
    return result
  })
  if (next === base) return
  linkCopies?.(next)
  const changes = new Map<object, CollectionChange>()
  const changed = (now: object, wanted: object): CollectionChange['keys'] | undefined => {
    const old = standIn(now)
    if (old === wanted) return []
    if (old === undefined || 'length' in old || !isLike(old, wanted)) return undefined
    const change = compareCollections(old, wanted)
    changes.set(now, change)
    return change.keys
  }
  const edited = new Map(links.map(([path, item]) => [at(next, path), item]))
  const origins = (now: readonly unknown[], wanted: readonly unknown[]): readonly unknown[] => {
    const known = new Map(((standIn(now) as readonly unknown[] | undefined) ?? now).map((item, i) => [item, now[i]]))
    return wanted.map(item => (typeof item === 'object' ? known.get(edited.get(item) ?? item) : undefined))
  }
  const after = write(next, { changed, origins, restoreBytes })
  for (const path of copied) moveAlong(partAt(type, before, path), partAt(type, after, path), at(next, path), changes)
}

type Path = readonly string[]

/** The one Immer of ours, made at first use: Map and Set support is a global switch of Immer's, not one for each. */
const immerOf: (make: typeof Immer) => Immer = /* @__PURE__ */ memoByIdentity((make: typeof Immer) => {
  enableMapSet()
  return new make({ autoFreeze: false })
})

/**
 * Finds the maps at the end of field paths that Immer will have copied from those of the base. They are nobody else's, so
 * they can serve the next draft. Deeper ones, and sets, are made anew when they are touched again.
 */
function findCopied(part: unknown, base: unknown, path: Path, copied: Path[]): void {
  if (!isDraft(part) || !isModified(part) || original(part) !== base) return
  if (base instanceof Map) copied.push(path)
  else if (!Array.isArray(base) && !(base instanceof Set))
    // Asking for the property itself would make a draft of each part.
    for (const name of Object.keys(base as object))
      findCopied(
        Reflect.getOwnPropertyDescriptor(part as object, name)?.value,
        at(base, [name]),
        [...path, name],
        copied,
      )
}

/** Where an edited copy of an item of an array will be found, and of which item it is one. */
type Link = readonly [path: Path, item: unknown]

/** Finds the items of arrays that the recipe has edited; arrays within maps are left out, and told by place. */
function findEdited(part: unknown, path: Path, links: Link[]): void {
  if (!isDraft(part) || !isModified(part) || part instanceof Map || part instanceof Set) return
  // Asking for an item itself would make a draft of each.
  for (const name of isArray(part) ? part.keys() : Object.keys(part as object)) {
    const item: unknown = Reflect.getOwnPropertyDescriptor(part as object, name)?.value
    if (!isDraft(item)) continue
    const to = [...path, String(name)]
    if (isArray(part)) links.push([to, original(item)])
    findEdited(item, to, links)
  }
}

const { isArray } = Array

/** Gives the edited copies of records in the result of a recipe the carried fields of their originals. */
type Linker = (result: unknown) => void

/** Finds those copies while the drafts still exist, wherever the recipe has moved them. */
function linkerOf(part: unknown, visited: Set<unknown>): Linker | undefined {
  if (typeof part !== 'object' || part === null || ArrayBuffer.isView(part) || visited.has(part)) return undefined
  if (isDraft(part) ? !isModified(part) : sourceOf(part) !== undefined) return undefined
  visited.add(part)
  const source = isDraft(part) ? sourceOf(original(part)) : undefined
  const isMap = part instanceof Map
  const names: string[] = isMap ? [...part.keys()] : part instanceof Set ? [] : Object.keys(part)
  const inner = names.map(name =>
    linkerOf(isMap ? part.get(name) : Reflect.getOwnPropertyDescriptor(part, name)?.value, visited),
  )
  return result => {
    if (sourceOf(result) === undefined) withSource(result as object, source)
    names.forEach((name, i) => inner[i]?.(isMap ? (result as Map<string, unknown>).get(name) : at(result, [name])))
  }
}

/**
 * Lets a copy stand for the facade of the new version, if it has its content in its order. A key that comes or goes may
 * move others in the persistent map, so then it has not.
 */
function moveAlong(
  [, before]: TypedView,
  [type, after]: TypedView,
  copy: unknown,
  changes: ReadonlyMap<object, CollectionChange>,
): void {
  const change = changes.get(before)
  if (change?.sameKeys !== true) return
  const map = copy as Map<unknown, unknown>
  const now = after as ReadonlyMap<unknown, unknown>
  for (const key of change.keys) {
    if (!now.has(key)) return
    // What the recipe brought in is the application's, and may be less than the type made of it.
    map.set(key, draftBase(type, now.get(key)))
  }
  if (map.size === now.size) moveStandIn(before, after, freeze(map))
}

/** A part of a view, with the type of its items. */
type TypedView = readonly [items: AnyCrdt, view: object]

function partAt(given: AnyCrdt, view: unknown, path: Path): TypedView {
  const type = shownType(given)
  const [name, ...rest] = path
  if (name === undefined) return [type.children[0]?.[1] ?? type, view as object]
  const [, child] = type.children.find(([field]) => field === name) as (typeof type.children)[number]
  return partAt(child, at(view, [name]), rest)
}

function at(value: unknown, path: Path): unknown {
  return path.reduce<unknown>((part, name) => (part as Readonly<Record<string, unknown>>)[name], value)
}

function isLike(one: Collection, other: object): other is Collection {
  return one instanceof Map ? other instanceof Map : other instanceof Set
}

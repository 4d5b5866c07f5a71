/**
 * Edits by assignment: a recipe (callback) mutates a draft of the view (the current value), and the differences become
 * edits.
 *
 * Drafts behave like those of Immer, and Immer's functions accept them. Immer's own drafts copy each map or array that
 * they touch. Ours record what was touched, and each type's `reconcile` looks only at that. Only this file imports
 * Immer, so applications without drafts do not bundle it.
 */

import { enableMapSet, Immer, isDraft, isDraftable, nothing } from 'immer'
import { isBytes } from '../codec/byte-values'
import { callSite, withCaller } from '../codec/caller-stack'
import type { Json } from '../codec/value'
import { InvariantError } from '../core/base/error'
import { memoByIdentity, once } from '../core/base/memo'
import { hasMethod, isObject, mapFields } from '../core/base/objects'
import { sourceOf, withSource } from '../types/carried'
import { type AnyCrdt, shownState, type Value } from '../types/contract'
import type { ChangeOptions } from './change'
import { usable } from './copies'
import { arrayPart, traceIn } from './draft-array'
import { bytesPart, detectEdits } from './draft-bytes'
import { isKeyedView, keyedPart } from './draft-keyed'
import {
  immerState,
  type Origin,
  objectPart,
  type Part,
  partKey,
  type Resolve,
  readOnly,
  resolveValues,
  type Session,
} from './draft-part'
import { type ReconcileHints, reconcileIn, restoreBytes } from './reconcile'
import { type Delta, emptyDelta, type Replica } from './replica'
import { changeInScope } from './verbs'

// The base of a view is what Immer's `original` and `current` see. It is the view with each map or set wrapped in a
// read-only `Map` or `Set`, without copying its entries.

/** Immer detects changes by identity, so a view must always have the same base. */
const bases = /* @__PURE__ */ new WeakMap<object, object>()

/** Returns the base of a view, if one was made. */
function knownBase(view: unknown): object | undefined {
  return bases.get(view as object)
}

/** Returns the base of a view: the view itself if it holds no map or set. */
function baseOf(view: unknown): unknown {
  if (!isObject(view)) return view
  const base = bases.get(view) ?? makeBase(view)
  bases.set(view, base)
  return base
}

function makeBase(view: object): object {
  if (isKeyedView(view)) return Object.freeze(keyedPart(view, readOnly(view.get && baseOf)).draft)
  const source = sourceOf(view)
  // Other objects are plain values.
  if (source === undefined && !Array.isArray(view)) return view
  if (Object.values(view).every(item => baseOf(item) === item)) return view
  return Object.freeze(Array.isArray(view) ? view.map(baseOf) : withSource(mapFields(view, baseOf), source))
}

/**
 * The deeply mutable version of a view that a {@link draft} recipe receives. `Json` stays readonly, so narrow it first.
 */
export type Draftable<View> = Json extends View ? View : MutableView<View>

/** The mapping that {@link Draftable} applies to each member of a union. */
export type MutableView<View> = View extends string | number | boolean | null | undefined | Uint8Array | Date
  ? View
  : View extends ReadonlyMap<infer Key, infer Item>
    ? Map<Key, Draftable<Item>>
    : View extends ReadonlySet<infer Element>
      ? Set<Element>
      : { -readonly [Name in keyof View]: Draftable<View[Name]> }

/** The return value of a {@link draft} recipe: nothing, the draft, or a replacement value. */
// biome-ignore lint/suspicious/noConfusingVoidType: a recipe without a return statement returns void
export type DraftResult<View> = Draftable<View> | View | undefined | void

// Unlike in Immer (https://immerjs.github.io/immer/), the recipe's result is reconciled instead of becoming the next
// state. Nothing that the recipe assigns is frozen, and there are no patches.
/**
 * Edits a replica by mutating a draft of its value, as in Immer. Returns `[next, delta]`, like `change`.
 *
 * Only the differences are written, each by the rule of its type. For example, `likes += 1` is an increment.
 *
 * @param recipe Mutates the draft or returns a replacement. It must be synchronous.
 * @throws InvariantError `value` if a type cannot hold an assigned value. The message includes the path.
 * @throws InvariantError `argument` if a custom type has no facets. Also throws like `change`, and rethrows Immer's
 * errors.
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
 * @remarks
 * Immer is installed with Meldkit. A bundler includes it only if you import `draft` or `editing`. Without a bundler,
 * Node loads it with `meldkit` and `meldkit/edit`.
 *
 * Maps and sets iterate in their usual order, followed by the entries that you added.
 *
 * Meldkit copies assigned values and does not freeze them. Only a map, set or list that you move from the draft into
 * your own object becomes read-only.
 *
 * A `Uint8Array` is copied when the recipe first reads it, and you can edit it in place. The whole value is then
 * written. A `Date` stays read-only, so assign a new one.
 *
 * A register of type `Json` stays readonly. A narrower type, such as `{ x: number }`, is mutable.
 *
 * A draft copies no map, set or list, and `splice`, `shift` and `unshift` move no items. But the value of a
 * `movableList` is a true array, so each version that you draft from costs one array copy.
 *
 * A draft cannot re-add an existing element or key so that it survives a concurrent removal. Use `change`.
 *
 * A draft cannot assign `__proto__` inside a register's object. Assign the whole object. As a map key, `__proto__`
 * works normally.
 *
 * @see docs/drafts.md
 */
export function draft<T extends AnyCrdt>(
  type: T,
  replica: Replica<T>,
  recipe: (draft: Draftable<Value<T>>) => DraftResult<Value<T>>,
  options: ChangeOptions = {},
): readonly [Replica<T>, Delta<T>] {
  try {
    const done = draftView(type.view(shownState(type, usable(type, replica).state)), recipe, (next, hints) =>
      changeInScope(type, replica, scope => reconcileIn(type, scope, next, hints), options),
    )
    return done ?? [replica, emptyDelta(type)]
  } catch (error) {
    throw withCaller(error, callSite(draft))
  }
}

/** Runs a recipe on a draft of a view. If that changes anything, returns what `write` makes of the result. */
export function draftView<Result>(
  view: unknown,
  recipe: (draft: never) => unknown,
  write: (next: unknown, hints: ReconcileHints) => Result,
): Result | undefined {
  const session: Run = {
    isOpen: true,
    results: new Map(),
    sources: new Map(),
    held: new Map(),
    copied: new Set(),
    open,
    stateForImmer,
  }
  const root = partOf(view, { session, parent: undefined, key: undefined })
  const given = root === undefined ? view : root.draft
  let next: unknown
  try {
    // Inside a producer, Immer does not freeze the results of nested producers, so the recipe can still edit those.
    immer().produce(outer, (own: { isModified?: true }) => {
      const result = recipe(given as never)
      if (hasMethod(result, 'then'))
        throw new InvariantError(
          'argument',
          'The recipe of a draft must be synchronous, but it returned a promise. Await first, then draft.',
        )
      next = result === undefined ? given : result === nothing ? undefined : result
      if (root === undefined || !detectEdits(root) || next === given) return undefined
      // Immer throws if a recipe both mutates its draft and returns another value.
      own.isModified = true
      return {}
    })
    next = finish(session, next)
  } finally {
    session.isOpen = false
  }
  return next === view ? undefined : write(next, hintsOf(session))
}

interface Run extends Session {
  /** The next value of each modified draft, keyed by the draft's state (`Part`). `sources` is the reverse map. */
  readonly results: Map<Part, object>
  readonly sources: Map<unknown, Part>
  /**
   * The drafts that each array held before their final values replaced them. Empty rows have equal values, so only
   * their drafts distinguish them.
   */
  readonly held: Map<object, Map<unknown, Part>>
  readonly copied: Set<Part>
}

const outer = /* @__PURE__ */ Object.freeze({})

/** Made at first use: support for maps and sets is a global switch of Immer. */
const immer: () => Immer = /* @__PURE__ */ once(() => {
  enableMapSet()
  return new Immer({ autoFreeze: false })
})

function partOf(view: unknown, origin: Origin): Part | undefined {
  if (!isObject(view)) return undefined
  if (Array.isArray(view)) return arrayPart(view, origin)
  if (isKeyedView(view)) return keyedPart(view, origin)
  if (isDraftable(view)) return objectPart(view, origin)
  return isBytes(view) ? bytesPart(view, origin) : undefined
}

/** A value that the recipe has assigned gets no draft, unless it is the original value. */
function open(this: Run, parent: Part, key: unknown, value: unknown, own: unknown): unknown {
  if (typeof value !== 'object' || (value !== own && value !== knownBase(own))) return value
  return partOf(own, { session: this, parent, key })?.draft ?? value
}

/**
 * Replaces the drafts in a value with their results. The application's own objects are changed in place, as in Immer.
 */
function finish(session: Run, value: unknown): unknown {
  const tasks: (() => void)[] = []
  const later = (task: () => void): void => void tasks.push(task)
  let visited: Set<object> | undefined
  function resolve(value: unknown, holder?: object, key?: unknown): unknown {
    if (!isObject(value)) return value
    const part = (value as { [partKey]?: Part })[partKey]
    if (part === undefined) {
      visited ??= new Set()
      if (!visited.has(value)) later(() => resolveInside(value, resolve))
      visited.add(value)
      return value
    }
    if (part.session !== session) return value
    if (holder && typeof key === 'number')
      session.held.set(holder, (session.held.get(holder) ?? new Map()).set(key, part))
    if (!part.isModified) return part.view
    const result = session.results.get(part) ?? part.finish(resolve, later)
    session.results.set(part, result)
    session.sources.set(result, part)
    return result
  }
  const result = resolve(value)
  // The loop also runs the tasks that it adds.
  for (const task of tasks) task()
  return result
}

function resolveInside(value: object, resolve: Resolve): void {
  if (isDraft(value) || !isDraftable(value) || Object.isFrozen(value)) return
  if (value instanceof Map) resolveValues(value, resolve)
  else
    for (const [key, item] of Array.isArray(value) ? value.entries() : Object.entries(value)) {
      const resolved = resolve(item, value, key)
      if (!Object.is(resolved, item)) Reflect.set(value, key, resolved)
    }
}

function hintsOf(session: Run): ReconcileHints {
  const editOf = (now: object, next: object): Part | undefined => {
    const part = session.sources.get(next)
    return part?.view === now ? part : undefined
  }
  const copiedRows = once(() => {
    const rows = new Map<unknown, Set<number>>()
    for (const { parent, key } of session.copied)
      rows.set(parent?.view, (rows.get(parent?.view) ?? new Set<number>()).add(key as number))
    return rows
  })
  return {
    changed: (now, next) => (knownBase(now) === next ? [] : editOf(now, next)?.changed?.()),
    // The `Part` of an array draft is also its piece table (`draft-array.ts`).
    tableOf: editOf as NonNullable<ReconcileHints['tableOf']>,
    tracesOf(now, next) {
      const table = editOf(now, next)
      const indexOf = (part: Part | undefined) => (part?.parent?.view === now ? (part.key as number) : undefined)
      const fromAt = (holder: object, key: number) => indexOf(session.held.get(holder)?.get(key))
      return {
        at: table ? traceIn(table, fromAt) : index => ({ from: fromAt(next, index) }),
        copied: copiedRows().get(now) ?? new Set(),
      }
    },
    origins(now, next) {
      const items = new Map<unknown, unknown>()
      for (const item of now) if (typeof item === 'object') items.set(item, item).set(knownBase(item) ?? item, item)
      return next.map(item => items.get(session.sources.get(item)?.view ?? item))
    },
    restoreBytes,
  }
}

/**
 * Returns what Immer's `original`, `current` and `produce` read from a draft: its base, whether it is modified, and its
 * content.
 *
 * Some builds of Immer shorten the names of these fields. So they are recognized by their values in a true draft of the
 * same kind.
 */
function stateForImmer(part: Part): object {
  const { draft, view } = part
  const [empty, before, after] = sampleOf(
    Array.isArray(draft) ? Array : draft instanceof Map ? Map : draft instanceof Set ? Set : Object,
  )
  return new Proxy(after, {
    get(_, name) {
      const value = after[name]
      if (value === empty) return baseOf(view)
      return value === before[name] ? value : value === true ? detectEdits(part) : draft
    },
  })
}

type Fields = Record<PropertyKey, unknown>

/** Returns an empty collection, and the state of Immer's draft of it before and after a write. */
const sampleOf = /* @__PURE__ */ memoByIdentity((Kind: new () => object): readonly [object, Fields, Fields] => {
  const empty = new Kind()
  const sample = immer().createDraft(empty) as Fields
  const state = sample[immerState] as Fields
  const before = { ...state }
  if (sample instanceof Map) sample.set(0, 0)
  else if (sample instanceof Set) sample.add(0)
  else sample[0] = 0
  return [empty, before, state]
})

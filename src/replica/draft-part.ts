/**
 * The common code of drafts, and the draft of a plain object.
 *
 * A draft reads from a view and records what the recipe writes. The draft of a child is created on first read.
 */

import type { Scalar } from '../core/collections/key'

/** Immer knows its drafts by this property. */
export const immerState: symbol = /* @__PURE__ */ Symbol.for('immer-state')

/** The property under which a draft has its `Part`. */
export const partKey: unique symbol = /* @__PURE__ */ Symbol('part')

/** One run of a recipe. */
export interface Session {
  isOpen: boolean
  /** Returns `value` or a draft of it. `own` is the original value at `key` in the parent's view. */
  open(parent: Part, key: unknown, value: unknown, own: unknown): unknown
  /** The records whose keys the recipe has listed, as a spread does. */
  readonly copied?: Set<Part>
  /** Absent in a session that is read-only. */
  stateForImmer?(part: Part): object
}

/** The state of one draft. */
export interface Part<View = object> {
  readonly session: Session
  readonly view: View
  readonly parent: Part | undefined
  /** The key of this view in the parent's view. */
  readonly key: unknown
  /** The object that the recipe receives. */
  draft: object
  /** True if the recipe has written to this part or a descendant. */
  isModified: boolean
  /**
   * Returns the next value. It is complete once `later` has run its tasks, which keeps cycles and deep values off the
   * stack.
   */
  finish(resolve: Resolve, later: (task: () => void) => void): object
  /** The keys in which the next value of a map or set differs from the view. */
  changed?(): readonly Scalar[]
}

/** Returns a value with the results in place of its drafts. `holder` has the value at `key`. */
export type Resolve = (value: unknown, holder?: object, key?: unknown) => unknown

/** The position of a part in the tree of drafts. */
export type Origin = Pick<Part, 'session' | 'parent' | 'key'>

/** Returns the origin of a collection that can only be read. `shown` converts its values. */
export function readOnly(shown = (value: unknown): unknown => value): Origin {
  return { session: { isOpen: true, open: (_parent, _key, value) => shown(value) }, parent: undefined, key: undefined }
}

/** Throws if the recipe has ended. */
export function checkOpen({ session }: Origin): void {
  if (!session.isOpen) throw new TypeError('This draft has been revoked. Use a draft only inside its recipe.')
}

/** Marks a part and all above it as modified. Call it before the write. */
export function markModified(part: Part): void {
  if (!part.session.stateForImmer) throw new TypeError('This collection is frozen. Mutate the draft instead.')
  for (let at: Part | undefined = part; at?.isModified === false; at = at.parent) at.isModified = true
}

/** Replaces the drafts among the values of a map. */
export function resolveValues<Key>(values: Map<Key, unknown>, resolve: Resolve): void {
  values.forEach((value, key) => {
    const resolved = resolve(value, values, key)
    if (!Object.is(resolved, value)) values.set(key, resolved)
  })
}

/** The prototype of a part that is a proxy's handler. */
export type Methods<Of> = ProxyHandler<object> & Pick<Part, 'finish'> & { readonly __proto__: object } & ThisType<Of>

/** The traps that the proxies of objects and arrays share. */
export const sharedTraps: ProxyHandler<object> & ThisType<Part> = {
  getPrototypeOf() {
    checkOpen(this)
    return Object.getPrototypeOf(this.view) as object | null
  },
  defineProperty: () => false,
  setPrototypeOf: () => false,
  preventExtensions: () => false,
}

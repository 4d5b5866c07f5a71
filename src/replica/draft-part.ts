/**
 * The common code of drafts, and the draft of a plain object.
 *
 * A draft reads from a view (the current value) and records what the recipe (the application's callback) writes. The
 * draft of a child is created on first read.
 */

import { copyFields, withPrototype } from '../core/base/objects'
import type { Scalar } from '../core/collections/key'
import { sourceOf, withSource } from '../types/carried'
import { draftNode, isTreeView } from './draft-tree'

/** Immer recognizes its drafts by this property. */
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
  /** The drafts of bytes in this part. `isModified` lacks their edits until `detectEdits` has run. */
  leaves?: Part[]
  /**
   * Returns the next value. It is complete once `later` has run its tasks, which keeps cycles and deep values off the
   * stack.
   */
  finish(resolve: Resolve, later: (task: () => void) => void): object
  /** The keys in which the next value of a map or set differs from the view. */
  changed?(): readonly Scalar[]
}

/** Returns a value in which each draft is replaced by its final value. `holder` has the value at `key`. */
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

type Fields = Record<string | symbol, unknown>

interface ObjectPart extends Part<Fields> {
  copy: Fields | undefined
  /** True if `JSON.stringify` is about to list the keys, which makes no copy. */
  isPrinted?: boolean
}

/** Makes the draft of an object. */
export function objectPart(view: object, { session, parent, key }: Origin): Part {
  const part = new ObjectRecord(session, view, parent, key) as unknown as ObjectPart
  part.draft = new Proxy({}, part as ProxyHandler<object>)
  return part
}

function latest(part: ObjectPart): Fields {
  checkOpen(part)
  return part.copy ?? part.view
}

function copyOf(part: ObjectPart): Fields {
  if (part.copy !== undefined) return part.copy
  const prototype = Object.getPrototypeOf(part.view) as object | null
  part.copy = copyFields(part.view)
  return prototype === Object.prototype ? part.copy : (Object.setPrototypeOf(part.copy, prototype) as Fields)
}

const methods: Methods<ObjectPart> = {
  __proto__: sharedTraps,
  get(_, key) {
    if (key === partKey) return this
    const fields = latest(this)
    if (key === immerState) return this.session.stateForImmer?.(this)
    if (key === 'toJSON') this.isPrinted = true
    const { view } = this
    if (key === 'get' && isTreeView(view))
      return (id: never) => draftNode(view, this.draft as typeof view, id, this.isModified)
    if (!Object.hasOwn(fields, key)) return Reflect.get(fields, key, this.draft)
    const value = fields[key]
    const child = this.session.open(this, key, value, view[key])
    if (!Object.is(child, value)) copyOf(this)[key] = child
    return child
  },
  set(_, key, value) {
    const fields = latest(this)
    if (Object.hasOwn(fields, key)) {
      if (Object.is(fields[key], value)) return true
      // Assigning the original value again is not an edit.
      if (this.isModified || value !== this.view[key]) markModified(this)
    } else if (key === '__proto__') return false
    else markModified(this)
    copyOf(this)[key] = value
    return true
  },
  deleteProperty(_, key) {
    if (Object.hasOwn(latest(this), key)) markModified(this)
    return delete copyOf(this)[key]
  },
  has(_, key) {
    return key in latest(this)
  },
  ownKeys() {
    if (!this.isPrinted) this.session.copied?.add(this)
    this.isPrinted = false
    return Reflect.ownKeys(latest(this))
  },
  getOwnPropertyDescriptor(_, key) {
    const fields = latest(this)
    const own = Reflect.getOwnPropertyDescriptor(fields, key)
    return own && { value: fields[key], writable: true, enumerable: own.enumerable === true, configurable: true }
  },
  finish(resolve, later) {
    const copy = copyOf(this)
    later(() => {
      for (const key of Object.keys(copy)) if (copy[key] !== this.view[key]) copy[key] = resolve(copy[key])
    })
    // An edited struct keeps its hidden fields of other schema versions.
    return withSource(copy, sourceOf(this.view))
  },
}

/** A constructor, because a recipe that searches makes a draft of each record. */
const ObjectRecord = /* @__PURE__ */ withPrototype(
  class {
    constructor(
      readonly session: unknown,
      readonly view: unknown,
      readonly parent: unknown,
      readonly key: unknown,
      public isModified = false,
    ) {}
  },
  methods,
)

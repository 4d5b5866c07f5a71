/** The draft of an object: a proxy over a shallow copy. O(fields). */

import { withPrototype } from '../core/base/prototype'
import { sourceOf, withSource } from '../types/view-source'
import {
  checkOpen,
  immerState,
  type Methods,
  markModified,
  type Origin,
  type Part,
  partKey,
  sharedTraps,
} from './draft-part'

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
  part.copy = { ...part.view }
  return prototype === Object.prototype ? part.copy : (Object.setPrototypeOf(part.copy, prototype) as Fields)
}

const methods: Methods<ObjectPart> = {
  __proto__: sharedTraps,
  get(_, key) {
    if (key === partKey) return this
    const fields = latest(this)
    if (key === immerState) return this.session.stateForImmer?.(this)
    if (key === 'toJSON') this.isPrinted = true
    if (!Object.hasOwn(fields, key)) return Reflect.get(fields, key, this.draft)
    const value = fields[key]
    const child = this.session.open(this, key, value, this.view[key])
    if (!Object.is(child, value)) copyOf(this)[key] = child
    return child
  },
  set(_, key, value) {
    const fields = latest(this)
    if (Object.hasOwn(fields, key)) {
      if (Object.is(fields[key], value)) return true
      // Putting back what was read is no edit.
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

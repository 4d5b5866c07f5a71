/**
 * Objects whose properties are created on first access. A server has a store per document, and uses little of each.
 *
 * Objects of one kind share their getters, and therefore their hidden class in V8.
 */

import { inspectable, inspectKey, inspectMethod } from '../core/base/inspect'

interface Parts<Of> {
  readonly of: Of
  made: unknown[] | undefined
}

interface Holder<Of> {
  readonly [record: symbol]: Parts<Of>
}

/** A factory for each property except `value`, which is computed on every access. */
export type Makers<Of, T> = { readonly [Name in Exclude<keyof T, 'value'>]: (of: Of) => T[Name] }

/** Lets `propertiesOf` recognize the getters created here. */
const getters = /* @__PURE__ */ new WeakSet<object>()

/** Returns a factory of frozen objects. `value` is their first property, followed by those of `makers`. */
export function madeWhenRead<Of, T extends { readonly value: unknown }>(
  value: (of: Of) => T['value'],
  makers: Makers<Of, T>,
): (of: Of) => T {
  // A symbol key also works through a proxy. Each kind needs its own, or V8 would give each object of the later kinds a
  // separate hidden class.
  const record = Symbol('parts')
  const entries = Object.entries<(of: Of) => unknown>(makers)
  const propertyOf = (get: (this: Holder<Of>) => unknown): PropertyDescriptor => {
    getters.add(get)
    return { enumerable: true, get }
  }
  const properties: { [name: string]: PropertyDescriptor } = {
    value: propertyOf(function () {
      return value((this[record] as Parts<Of>).of)
    }),
  }
  entries.forEach(([name, make], at) => {
    properties[name] = propertyOf(function () {
      const parts = this[record] as Parts<Of>
      parts.made ??= new Array(entries.length)
      parts.made[at] ??= make(parts.of)
      return parts.made[at]
    })
  })
  return of => {
    const parts: Parts<Of> = { of, made: undefined }
    return inspectable(Object.defineProperties(Object.defineProperty({}, record, { value: parts }), properties)) as T
  }
}

/** Returns property descriptors for copying an object. Lazy properties are created now. */
export function propertiesOf(target: object): { readonly [name: string]: PropertyDescriptor } {
  const entries = Object.entries(Object.getOwnPropertyDescriptors(target)).map(([name, descriptor]) => {
    if (descriptor.get === undefined || !getters.has(descriptor.get)) return [name, descriptor]
    const get = () => Reflect.get(target, name)
    return [name, { enumerable: true, ...(name === 'value' ? { get } : { value: get() }) }]
  })
  return { ...Object.fromEntries(entries), [inspectKey]: inspectMethod }
}

/** Returns a proxy that calls `listener` before each read of a property. */
export const onAccess = <T extends object>(target: T, listener: (name: string) => void): T =>
  new Proxy(target, {
    get(_, name) {
      listener(String(name))
      return Reflect.get(target, name)
    },
  })

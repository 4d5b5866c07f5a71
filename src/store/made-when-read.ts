/**
 * Objects whose properties are made when they are first read. A server has a store for each document, and uses little
 * of each.
 *
 * Objects of one kind share their getters, and with them the hidden class. Left out: what the properties are.
 */

interface Parts<Of> {
  readonly of: Of
  made: unknown[] | undefined
}

interface Holder<Of> {
  readonly [record: symbol]: Parts<Of>
}

/** What makes each property but `value`, which is read anew each time. */
export type Makers<Of, T> = { readonly [Name in Exclude<keyof T, 'value'>]: (of: Of) => T[Name] }

/** The getters of all kinds. */
const getters = /* @__PURE__ */ new WeakSet<object>()

/** Returns what makes the objects of one kind: frozen, `value` first, the others in the order of `makers`. */
export function madeWhenRead<Of, T extends { readonly value: unknown }>(
  value: (of: Of) => T['value'],
  makers: Makers<Of, T>,
): (of: Of) => T {
  // A proxy of the object has it, too. With one symbol for all kinds, V8 would give each object but those of the first
  // a class of its own.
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
    return Object.freeze(Object.defineProperties(Object.defineProperty({}, record, { value: parts }), properties)) as T
  }
}

/** The properties of any object for a copy of it. Those that are made when they are read are made now. */
export function propertiesOf(target: object): { readonly [name: string]: PropertyDescriptor } {
  const entries = Object.entries(Object.getOwnPropertyDescriptors(target)).map(([name, descriptor]) => {
    if (descriptor.get === undefined || !getters.has(descriptor.get)) return [name, descriptor]
    const get = () => Reflect.get(target, name)
    return [name, { enumerable: true, ...(name === 'value' ? { get } : { value: get() }) }]
  })
  return Object.fromEntries(entries)
}

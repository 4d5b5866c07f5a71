/** Makes `console.log` show the values of getters. Node, Deno and Bun would print `[Getter]`. */

import { compactObject } from './objects'

/** The method that returns what the console shows in place of an object. */
export const inspectKey: unique symbol = /* @__PURE__ */ Symbol.for('nodejs.util.inspect.custom')

/** The descriptor of that method. It is not enumerable, so copies and comparisons ignore it. */
export const inspectMethod: PropertyDescriptor = {
  value(this: Record<string, unknown>) {
    const names = Object.keys(this)
    const values = names.map(name => {
      try {
        return this[name]
      } catch (error) {
        // Logging must not throw.
        return error
      }
    })
    return compactObject(names, values)
  },
}

/** Adds the method to an object with getters, and freezes it. */
export function inspectable<T extends object>(target: T): Readonly<T> {
  Reflect.defineProperty(target, inspectKey, inspectMethod)
  return Object.freeze(target)
}

/**
 * Dates among plain values. A `Date` is copied where it enters.
 *
 * Freezing does not protect the time of a date, so the copy has setters that throw. They are hidden properties of the
 * copy: a subclass would break deep equality, and libraries that clone a date through its constructor.
 */
import { InvariantError } from '../core/base/error'

/** Returns true for a `Date`. Unlike `instanceof`, it accepts dates of other realms, and works with fake timers. */
export function isDate(value: unknown): value is Date {
  return typeof (value as Date | undefined)?.getTime === 'function'
}

/** Returns a read-only `Date` for a time in milliseconds. */
export function frozenDate(time: number): Date {
  const date = new Date(+time)
  for (const name of setters) Object.defineProperty(date, name, refusal)
  return Object.freeze(date)
}

const setters: readonly string[] = /* @__PURE__ */ (() =>
  Object.getOwnPropertyNames(Object.getPrototypeOf(new Date(+0))).filter(name => name.startsWith('set')))()

const refusal: PropertyDescriptor = {
  value() {
    throw new InvariantError('argument', 'A stored Date is read-only. Change a copy: new Date(date).')
  },
}

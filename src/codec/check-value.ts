/**
 * Validates and copies a plain value when it enters a replica.
 *
 * Objects get sorted keys, so that equal values encode to equal bytes. The copy is frozen, so the caller cannot mutate
 * a replica's state. `undefined`, `bigint` and class instances other than bytes and dates are rejected, since JSON
 * cannot represent them. Only a rejected value is searched again for its path, which keeps valid values cheap.
 */

import { isWellFormed } from '../clocks/replica-id'
import { InvariantError, kindOf, pathText, show } from '../core/base/error'
import { copyBytes, isBytes } from './byte-values'
import { fromCaller } from './caller-stack'
import {
  frozenArray,
  frozenDate,
  isDate,
  isPlainObject,
  isScalar,
  recordOf,
  valueDepthMax,
  valueSizeMax,
} from './value'

/**
 * Validates a JSON value and returns a frozen copy with sorted keys. -0 becomes 0, and bytes become a plain
 * `Uint8Array`.
 *
 * @throws InvariantError `value` for anything but JSON, bytes and valid dates, and for non-finite numbers, ill-formed
 * strings, cycles, more than 64 levels, or more than 2^20 arrays and objects. The message includes the path.
 *
 * @example
 * ```ts
 * import { checkValue } from 'meldkit/types'
 *
 * Object.keys(checkValue({ b: 1, a: 2 })) // => ['a', 'b']
 * checkValue({ at: undefined }) // => throws value
 * ```
 */
export function checkValue<T>(value: T, depthMax: number = valueDepthMax): T {
  try {
    return copy(value, depthMax, { value, depthMax, left: valueSizeMax }) as T
  } catch (error) {
    throw fromCaller(error, checkValue)
  }
}

/** The root value, for the error message, and the remaining budget of arrays and objects. */
interface Check {
  readonly value: unknown
  readonly depthMax: number
  left: number
}

function copy(value: unknown, depthLeft: number, whole: Check): unknown {
  if (isScalar(value)) return value === 0 ? 0 : value
  const isArray = Array.isArray(value)
  if (!isArray && !isPlainObject(value))
    return isBytes(value) ? copyBytes(value) : isValidDate(value) ? frozenDate(+value) : refuseValue(whole)
  if (depthLeft === 0 || --whole.left < 0) refuseValue(whole)
  // `slice` drops the spare capacity.
  if (isArray) return frozenArray(Array.from(value as unknown[], item => copy(item, depthLeft - 1, whole)).slice())
  const record = value as Record<string, unknown>
  const keys = Object.keys(record).sort()
  return recordOf(
    keys,
    keys.map(key => copy(isWellFormed(key) ? record[key] : refuseValue(whole), depthLeft - 1, whole)),
  )
}

const isValidDate = (value: unknown): value is Date => isDate(value) && Number.isFinite(+value)

/** The advice for each kind of value that cannot be stored, keyed as in `kindOf`. */
const remedies: Readonly<Record<string, string>> = {
  undefined: 'Leave the field out or use null',
  'a hole of a sparse array': 'Use null',
  'a bigint': 'Use a number or String(value)',
  'a symbol': 'Use a string',
  'a function': 'Leave it out',
  'a Map': 'Use a plain object, such as Object.fromEntries(map)',
  'a Set': 'Use an array, such as [...set]',
  'an invalid Date': 'Use a valid Date or null',
  'a Promise': 'Await it first',
  'a Sorted': 'Use an array, such as [...sorted]',
}

function defaultRemedy(what: string): string {
  if (/Buffer$/.test(what)) return 'Use new Uint8Array(buffer)'
  if (/(Array|DataView)$/.test(what)) return 'Use new Uint8Array(array.buffer, array.byteOffset, array.byteLength)'
  return /(Blob|File)$/.test(what) ? 'Use new Uint8Array(await blob.arrayBuffer())' : 'Use a plain object'
}

/** Throws an error that names the first part of a value that cannot be saved. */
function refuseValue({ value: whole, depthMax }: Check): never {
  const path: (string | number)[] = []
  const ancestors: unknown[] = []
  let left = valueSizeMax

  function search(value: unknown): void {
    if (isScalar(value)) return
    if (typeof value === 'string') refuse(`the ill-formed text ${show(value)}`, value, 'Use text.toWellFormed()')
    if (typeof value === 'number') refuse(String(value), value, 'Use a finite number or null')
    if (Array.isArray(value) || isPlainObject(value)) searchWithin(value as Record<string, unknown>)
    else if (!isBytes(value) && !isValidDate(value)) refuse(kindOf(value).replace(/^a Date$/, 'an invalid Date'), value)
  }

  function searchWithin(value: Readonly<Record<string, unknown>>): void {
    const first = ancestors.indexOf(value)
    if (first >= 0) {
      const target = first === 0 ? 'the whole value' : `\`${pathText(path.slice(0, first))}\``
      refuse('a cycle', value, `It leads back to ${target}: save an id instead`)
    }
    if (ancestors.length === depthMax) refuse(`more than ${depthMax} levels of nesting`, value, 'Use a flatter value')
    if (--left < 0) refuse(`more than ${valueSizeMax} arrays and records`, value, 'Split the value')
    ancestors.push(value)
    // The keys of an array include its holes.
    for (const key of Array.isArray(value) ? value.keys() : Object.keys(value).sort()) {
      path.push(key)
      if (!(key in value)) refuse('a hole of a sparse array', undefined)
      if (!isWellFormed(`${key}`)) refuse('an ill-formed key', key, 'Use key.toWellFormed()')
      search(value[key])
      path.pop()
    }
    ancestors.pop()
  }

  function refuse(what: string, got: unknown, fix = remedies[what] ?? defaultRemedy(what)): never {
    const where = path.length === 0 ? '' : ` in \`${pathText(path)}\``
    throw new InvariantError('value', `Cannot save ${what}${where}. ${fix}. Nothing was written.`, got)
  }

  search(whole)
  // Only a getter that returns different values gets here.
  return refuse('a value that changes while it is read', whole)
}

/**
 * Computes a value *as stored*: a validator's output, with the properties that it has dropped or replaced put back.
 *
 * Peers receive the stored value, so rules must also allow this form. It keeps the defaults of absent properties and
 * the conversions, because rules are written for the type of the output.
 */

import { isBytes } from '../../codec/byte-values'
import { sizeOfValue } from '../../codec/size-writer'
import { frozenArray, isDate, isPlainObject, recordFrom, valuesEqual } from '../../codec/value'
import { getOrAdd, isObject } from '../../core/base/objects'
import { sameItems, withItem } from '../../core/collections/arrays'
import type { ValueRule } from '../../types/schema'

type Path = readonly (string | number)[]
type Fields = Readonly<Record<string, unknown>>

/** Returns true if the validator gives this output at a path whatever is stored there, as `catch` does. */
type IsFallback = (path: Path, output: unknown, junk: readonly unknown[]) => boolean

/** Returns a valid value as stored. That is `output` itself if the validator has dropped and replaced nothing. */
export function valueAsStored(rule: ValueRule<unknown>, stored: unknown, output: unknown): unknown {
  return restored(stored, output, [], fallbackTestOf(rule, stored))
}

function restored(stored: unknown, output: unknown, path: Path, isFallback: IsFallback): unknown {
  if (Array.isArray(stored) && Array.isArray(output)) {
    const items = stored.map((item, at) => restored(item, output[at], [...path, at], isFallback))
    return sameItems(items, output) ? output : frozenArray(items)
  }
  if (isPlainObject(stored) && isPlainObject(output))
    return restoredFields(stored as Fields, output as Fields, path, isFallback)
  if (output === undefined) return stored
  return valuesEqual(stored, output) || isConverted(stored, output, path, isFallback) ? output : stored
}

function restoredFields(stored: Fields, output: Fields, path: Path, isFallback: IsFallback): unknown {
  const fields = Object.entries(stored).map(
    ([name, value]) => [name, restored(value, valueAt(output, [name]), [...path, name], isFallback)] as const,
  )
  if (fields.every(([name, value]) => value === valueAt(output, [name]))) return output
  const added = Object.entries(output).filter(([name]) => !Object.hasOwn(stored, name))
  // The properties of a fallback are no defaults. Some validators take any array for an object, and add defaults.
  return recordFrom(added.length > 0 && isFallback(path, output, scalarJunk) ? fields : [...fields, ...added])
}

/** A text may lose this much white space. */
const trimmedMax = 8
/** A converted value may be twice as large as its output, plus the longest usual text of a date. */
const convertedBytesMax = (output: unknown): number => 2 * sizeOfValue(output) + 80

/** Returns true if the output is the stored value in another form. A conversion hides no bulk. */
function isConverted(stored: unknown, output: unknown, path: Path, isFallback: IsFallback): boolean {
  if (typeof stored === 'string' && typeof output === 'string')
    return stored.length <= output.length + trimmedMax && folded(stored) === folded(output)
  if (kindOf(stored) === kindOf(output) || sizeOfValue(stored) > convertedBytesMax(output)) return false
  return isUsualConversion(stored, output) || !isFallback(path, output, anyJunk)
}

const folded = (text: string): string => text.trim().normalize().toLowerCase()

function isUsualConversion(stored: unknown, output: unknown): boolean {
  if (isObject(stored) || stored === null) return false
  if (isDate(output)) return +new Date(stored as string) === +output
  return !isObject(output) && (String(stored) === String(output) || (typeof output === 'boolean' && stored === +output))
}

function kindOf(value: unknown): string {
  if (value === null) return 'null'
  return Array.isArray(value) ? 'array' : isBytes(value) ? 'bytes' : isDate(value) ? 'date' : typeof value
}

/** Values that mean nothing to any validator. */
const scalarJunk: readonly unknown[] = ['\u0000?', -0.123_456_789]
const anyJunk: readonly unknown[] = ['\u0000?', -0.123_456_789, [{ '\u0000?': null }], { '\u0000?': null }]

/** Each try validates the whole value. Beyond this many properties, an output counts as a fallback. */
const triedPathsMax = 64

/** Standard Schema does not report why an output differs. So this validates the value again with junk at the path. */
function fallbackTestOf(rule: ValueRule<unknown>, stored: unknown): IsFallback {
  const known = new Map<string, readonly unknown[]>()
  const outputFor = (path: Path, value: unknown): unknown => {
    const write = { value: withValueAt(stored, path, value) }
    return rule.shows(write) ? valueAt(rule.read(write), path) : undefined
  }
  return (path, output, junk) => {
    // The items of an array share their validator.
    const id = JSON.stringify([junk.length, kindOf(output), path.map(step => (typeof step === 'number' ? 0 : step))])
    if (!known.has(id) && known.size >= triedPathsMax) return true
    const others = junk.filter(value => kindOf(value) !== kindOf(output))
    const fallbacks = getOrAdd(known, id, () => others.map(value => outputFor(path, value)))
    return fallbacks.some(fallback => valuesEqual(output, fallback))
  }
}

function valueAt(value: unknown, [step, ...rest]: Path): unknown {
  if (step === undefined) return value
  return isObject(value) && Object.hasOwn(value, step) ? valueAt(Reflect.get(value, step), rest) : undefined
}

function withValueAt(value: unknown, [step, ...rest]: Path, put: unknown): unknown {
  if (step === undefined) return put
  const part = withValueAt(valueAt(value, [step]), rest, put)
  if (Array.isArray(value)) return frozenArray(withItem(value, step as number, part))
  return recordFrom(Object.entries(value as Fields).map(([name, old]) => [name, name === step ? part : old]))
}

/** Mutates values as a careless application would, for the laws of immutability. */

import { isBytes } from '../../codec/byte-values'
import { toPlain } from '../../codec/to-plain'
import { isDate, isPlainObject } from '../../codec/value'
import { hasMethod, isObject } from '../../core/base/objects'
import { isMapOrSet } from '../../core/base/realms'

/** Returns all objects in a value, each once. */
function objectsIn(value: unknown): readonly object[] {
  // The loop also visits what it adds.
  const parts = new Set([value])
  for (const part of parts)
    if (isObject(part) && !isBytes(part))
      for (const item of isMapOrSet(part) ? part.values() : Object.values(part)) parts.add(item)
  return [...parts].filter(isObject)
}

/** Inverts the first byte of each array in a value, so a second call restores them. Returns true if there is one. */
export function flipBytes(value: unknown): boolean {
  const arrays = objectsIn(value).filter((part): part is Uint8Array => isBytes(part) && part.length > 0)
  for (const bytes of arrays) bytes[0] = ~(bytes[0] as number)
  return arrays.length > 0
}

/**
 * Tries to mutate each object in a value, except by an index of bytes. Returns the result of `observe`, and then undoes
 * the mutations: the value may share parts with its type, which later histories use.
 */
export function whileTampered<Result>(value: unknown, observe: () => Result): Result {
  const undos: (() => unknown)[] = []
  for (const part of objectsIn(value))
    try {
      undos.push(tamper(part))
    } catch {
      // A read-only object may throw.
    }
  try {
    return observe()
  } finally {
    for (const undo of undos) undo()
  }
}

const intruder = 'tampered'

/** Mutates one object, and returns the function that undoes it. */
function tamper(part: object): () => unknown {
  if (isBytes(part)) {
    const flip = () => part.subarray(0, 1).fill(~(part[0] as number))
    flip()
    return flip
  }
  if (isDate(part)) {
    part.setTime(+part + 1)
    return () => part.setTime(+part - 1)
  }
  if (isMapOrSet(part)) {
    const collection = part as Map<unknown, unknown> & Set<unknown>
    collection[hasMethod(part, 'get') ? 'set' : 'add'](intruder, intruder)
    return () => collection.delete(intruder)
  }
  const isArray = Array.isArray(part)
  const isSet = Reflect.set(part, isArray ? part.length : intruder, intruder)
  return () => isSet && (isArray ? part.pop() : Reflect.deleteProperty(part, intruder))
}

/** Wraps mutators, and those that they return. They receive copies of their arguments, which are added to `given`. */
export function recordingArguments(edit: unknown, given: unknown[]): unknown {
  if (!isObject(edit) || isData(edit)) return edit
  // The target is empty, because a proxy must report the properties of a frozen target unchanged.
  return new Proxy(
    {},
    {
      get(_, name) {
        const found: unknown = Reflect.get(edit, name)
        if (typeof name === 'symbol') return found
        if (typeof found !== 'function') return recordingArguments(found, given)
        return (...args: unknown[]) => {
          const copies = args.map(each => (isObject(each) && isData(each) ? toPlain(each) : each))
          given.push(copies.filter((copy, i) => copy !== args[i]))
          return recordingArguments(Reflect.apply(found, edit, copies), given)
        }
      },
    },
  )
}

function isData(value: object): boolean {
  if (Symbol.iterator in value || isDate(value)) return true
  return (
    isPlainObject(value) &&
    Object.values(value).every(part => (isObject(part) ? isData(part) : typeof part !== 'function'))
  )
}

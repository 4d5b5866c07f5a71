/**
 * Reads the numbers and ids in clocks that users pass, and builds the errors for all invalid clocks.
 *
 * Each `clock` parameter is the name that starts an error message, such as "Vector clock".
 */

import { InvariantError, show, showKind } from '../../core/base/error'
import { isObject } from '../../core/base/objects'
import type { ReplicaId } from '../replica-id'

export type Fields = Readonly<Record<string, unknown>>

/** The remedy for a clock whose form is right and whose content is not. */
export const checkTheSource = 'Check the code that wrote or stored it.'

/** Throws the error for an invalid part of a clock. */
export function refuseClock(clock: string, expected: string, got: unknown, remedy: string): never {
  const shown = typeof got === 'bigint' ? `${show(got)}n` : showKind(got)
  throw new InvariantError('argument', `${clock}: expected ${expected}, got ${shown}. ${remedy}`)
}

/** Returns true for an object of any class, except an array. */
export function hasFields(input: unknown): input is Fields {
  return isObject(input) && !Array.isArray(input)
}

/** Returns true for a number that is an integer from `min` to `max`. */
export function isIntegerIn(input: unknown, min: number, max: number = Number.MAX_SAFE_INTEGER): input is number {
  return Number.isInteger(input) && (input as number) >= min && (input as number) <= max
}

/** Converts a bigint or a string of digits, as databases return them, to a number. Returns anything else unchanged. */
export function numberOf(input: unknown): unknown {
  return typeof input === 'bigint' || (typeof input === 'string' && /^[0-9]+$/.test(input)) ? Number(input) : input
}

/** Reads an integer from a number, a bigint or a string of digits. `part` and `id` name it in the error. */
export function readInteger(
  input: unknown,
  clock: string,
  { part, id, min = 0, max = Number.MAX_SAFE_INTEGER }: IntegerOptions,
): number {
  const value = numberOf(input)
  // Adding 0 turns -0 into 0.
  if (isIntegerIn(value, min, max)) return value + 0
  const name = id === undefined ? part : `${part} of ${show(id)}`
  return refuseClock(clock, `${name} to be an integer from ${min} to ${max}`, input, checkTheSource)
}

interface IntegerOptions {
  readonly part: string
  readonly id?: string
  readonly min?: number
  readonly max?: number
}

/** Reads the id of a clock's entry. Clocks work with any string, unlike replicas. */
export function readId(input: unknown, clock: string): ReplicaId {
  if (typeof input === 'string') return input as ReplicaId
  return refuseClock(clock, 'a replica id', input, 'Pass a string, such as "alice".')
}

/** Parses JSON text. Returns anything but a string unchanged. */
export function parseIfText(input: unknown, clock: string): unknown {
  if (typeof input !== 'string') return input
  try {
    return JSON.parse(input)
  } catch {
    return refuseClock(clock, 'JSON text', input, 'Write it with JSON.stringify, and check that it is complete.')
  }
}

/** Parts up to this size are checked on every call. That is quick, and notices edits to a hand-written clock. */
export const recheckedMax = 16

/** Wraps a check of an array, so that a long array which has passed is not checked again unless its length changes. */
export function checkOnce(check: (items: readonly unknown[]) => boolean): (items: readonly unknown[]) => boolean {
  const passed = new WeakMap<readonly unknown[], number>()
  return items => {
    if (items.length <= recheckedMax) return check(items)
    if (passed.get(items) === items.length) return true
    const isValid = check(items)
    if (isValid) passed.set(items, items.length)
    return isValid
  }
}

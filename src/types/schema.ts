/**
 * Validates register values with any library that implements Standard Schema, version 1 (standardschema.dev).
 *
 * A validator runs on local writes and on reads, never in a merge: replicas that rejected different writes would
 * diverge. It must be synchronous, because edits and views are. A read never throws, because any peer can store a
 * value that the validator does not expect.
 */

import { copyBytes, isBytes } from '../codec/byte-values'
import { checkValue } from '../codec/check-value'
import { forReaders } from '../codec/read-only'
import { isDate, isPlainObject, valuesEqual } from '../codec/value'
import { InvariantError, show } from '../core/base/error'
import { memoByIdentity } from '../core/base/memo'
import { copyFields, isObject } from '../core/base/objects'

/** A validator that implements Standard Schema, such as one from Zod, Valibot or ArkType. */
export interface StandardSchema<Output = unknown> {
  readonly '~standard': {
    readonly version: 1
    readonly vendor: string
    validate(value: unknown): SchemaResult<Output> | Promise<SchemaResult<Output>>
    readonly types?: { readonly input: unknown; readonly output: Output } | undefined
  }
}

/** The result of a validator: the output value, or a list of issues. */
export type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] }

/** One validation problem, with its path in the value. */
export interface SchemaIssue {
  readonly message: string
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined
}

/**
 * Options for validating the values of a register or map.
 *
 * @see docs/validation.md
 */
export interface SchemaOptions<Output> {
  /**
   * Validates local writes, and hides invalid values from other replicas. It must be synchronous and accept its own
   * output.
   */
  readonly schema: StandardSchema<Output>
}

/** The validation of a register's values. */
export interface ValueRule<T> {
  /** Returns the value to store, or throws if it is invalid. */
  store(value: T): T
  /** Returns true if a stored value is valid, and therefore visible. Never throws. */
  shows(entry: Write): boolean
  /** Returns the value that readers get for a write, always the same one. An invalid value is returned as stored. */
  read(entry: Write): T
}

interface Write {
  readonly value: unknown
  /** True if readers get the value as it is. Only the states that a server makes for its rules have such writes. */
  readonly isFinal?: boolean
}

/** Without a schema, every storable value is valid. */
export function valueRule<T>(schema: StandardSchema | undefined): ValueRule<T> {
  if (schema !== undefined) return ruleOf(schema) as ValueRule<T>
  return { store: value => checkValue(value), shows: () => true, read: entry => forReaders(entry.value as T) }
}

/** All users of a validator share its results, so that a view and `why` return the same objects. */
const ruleOf = /* @__PURE__ */ memoByIdentity((schema: StandardSchema): ValueRule<unknown> => {
  // An object can outlive its write, as in an undo.
  const ofObject = memoByIdentity((value: object) => visibleForm(schema, value))
  const ofScalar = memoByIdentity((entry: Write) => visibleForm(schema, entry.value))
  const formOf = (entry: Write): unknown =>
    entry.isFinal ? entry.value : isObject(entry.value) ? ofObject(entry.value) : ofScalar(entry)
  return {
    store(value) {
      const stored = checkValue(accepted(schema, value))
      // Stored values are validated again on reads, so a schema must accept its own output.
      accepted(schema, stored, 'its own output ')
      return stored
    },
    shows: entry => formOf(entry) !== undefined,
    read(entry) {
      const form = formOf(entry)
      return forReaders(form === undefined ? entry.value : form)
    },
  }
})

/** Returns what readers get for a stored value, or undefined if it is invalid or a delete. */
function visibleForm(schema: StandardSchema, stored: unknown): unknown {
  if (stored === undefined) return undefined
  let isValid = false
  try {
    const result = validate(schema, stored)
    if (result.issues !== undefined) return undefined
    isValid = true
    if (valuesEqual(stored, result.value)) return stored
    const output = forReaders(storable(result.value))
    // A transform such as `n * 100` has already run when the value was written, and must not run twice.
    if (!valuesEqual(output, storable(accepted(schema, output)))) return stored
    if (isObject(output)) storedForms.set(output, stored)
    return output
  } catch {
    return isValid ? stored : undefined
  }
}

/** Returns a frozen copy of an output, without its undefined properties. Throws if it could not be stored. */
const storable = (output: unknown): unknown => checkValue(mutableCopy(output, true))

/** The stored values that validators have changed, by their outputs. */
export const storedForms: WeakMap<object, unknown> = /* @__PURE__ */ new WeakMap()

/** Copies the plain parts of a value. Some validators edit their input, and stored values must not change. */
function mutableCopy(value: unknown, dropsUndefined = false, copies?: Map<object, unknown>): unknown {
  if (!isObject(value)) return value
  const isArray = Array.isArray(value)
  if (!isArray && !isPlainObject(value)) {
    // Only stored bytes have their own `toJSON`. A caller's `Buffer` must keep its class.
    if (isBytes(value) && Object.hasOwn(value, 'toJSON')) return copyBytes(value)
    return isDate(value) && Object.isFrozen(value) ? new Date(+value) : value
  }
  if (copies?.has(value)) return copies.get(value)
  const copy = (isArray ? value.slice() : copyFields(value)) as Record<string, unknown>
  const known = (copies ?? new Map<object, unknown>()).set(value, copy)
  for (const key of isArray ? value.keys() : Object.keys(copy))
    if (isObject(copy[key])) copy[key] = mutableCopy(copy[key], dropsUndefined, known)
    else if (dropsUndefined && copy[key] === undefined) delete copy[key]
  return copy
}

/** Returns the entries with valid values. A delete, which writes undefined, is always valid. */
export function shown<Entry extends { readonly value: unknown }>(
  entries: readonly Entry[],
  { shows }: Pick<ValueRule<never>, 'shows'>,
): readonly Entry[] {
  const mayShow = (entry: Entry): boolean => entry.value === undefined || shows(entry)
  return entries.every(mayShow) ? entries : entries.filter(mayShow)
}

function validate(schema: StandardSchema, value: unknown): SchemaResult<unknown> {
  const standard = schema['~standard']
  const result = standard.validate(mutableCopy(value))
  if (!('then' in result)) return result
  // Zod returns a rejected promise when a check throws. Unhandled, it would end the process.
  result.then(ignore, ignore)
  throw new InvariantError(
    'argument',
    `A schema must be synchronous, got a promise from ${standard.vendor}. Run async checks before the change. ` +
      `If it has none, a check has thrown for ${show(value)}.`,
  )
}

const ignore = (): void => {}

function accepted(schema: StandardSchema, value: unknown, label = ''): unknown {
  const result = validate(schema, value)
  if (result.issues === undefined) return result.value
  const issues = result.issues.map(({ message, path = [] }) =>
    [...path.map(step => String(typeof step === 'object' ? step.key : step)), message].join(': '),
  )
  throw new InvariantError(
    'value',
    `The schema rejects ${label}${show(value)}: ${issues.join('; ')}. Nothing was written.`,
    result.issues,
  )
}

/** Exposes the validator on the type, if it has one. */
export function withSchema<Type>(type: Type, options: SchemaOptions<unknown> | undefined): Type {
  return options === undefined ? type : { ...type, schema: options.schema }
}

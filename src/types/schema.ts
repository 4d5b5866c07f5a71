/**
 * Validates register values with any library that implements Standard Schema, version 1 (standardschema.dev).
 *
 * A validator runs on local writes and on reads, never in a merge: replicas that rejected different writes would
 * diverge. It must be synchronous, because edits and views are.
 */

import { checkValue } from '../codec/check-value'
import { InvariantError, show } from '../core/base/error'
import { memoByIdentity } from '../core/base/memo'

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
  /** Returns true if a stored value is valid, and therefore visible. */
  shows(entry: { readonly value: unknown }): boolean
}

/** Without a schema, every storable value is valid. */
export function valueRule<T>(schema: StandardSchema | undefined): ValueRule<T> {
  if (schema === undefined) return { store: value => checkValue(value), shows: () => true }
  return {
    store(value) {
      const stored = checkValue(accepted(schema, value))
      // Stored values are validated again on reads, so a schema must accept its own output.
      accepted(schema, stored, 'its own output ')
      return stored as T
    },
    shows: memoByIdentity((entry: { readonly value: unknown }) => validate(schema, entry.value).issues === undefined),
  }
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
  const result = schema['~standard'].validate(value)
  if (!('then' in result)) return result
  throw new InvariantError(
    'argument',
    `A schema must be synchronous, got a promise from ${schema['~standard'].vendor}. ` +
      'Run async checks before the change.',
  )
}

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

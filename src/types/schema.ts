/**
 * Validators for values from outside, by the interface that validation libraries share.
 *
 * A validator runs on local writes and when a value is read, never in a join: what one replica refused to merge,
 * another would have, and the two would differ for ever. Left out: validators that answer later, since edits and views
 * do not wait.
 *
 * Source: the Standard Schema specification, version 1 (standardschema.dev), of which this is the part that is needed.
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

/** What becomes of a register's values. */
export interface ValueRule<T> {
  /** The form in which a value is stored, or a throw. */
  store(value: T): T
  /** Whether a stored value may show. */
  shows(entry: { readonly value: unknown }): boolean
}

/** The rule of a schema; without one, all JSON is stored and shows. */
export function valueRule<T>(schema: StandardSchema | undefined): ValueRule<T> {
  if (schema === undefined) return { store: value => checkValue(value), shows: () => true }
  return {
    store(value) {
      const stored = checkValue(accepted(schema, value))
      // What is stored is validated again wherever it is read, so a schema must accept what it gives.
      accepted(schema, stored, 'its own output ')
      return stored as T
    },
    shows: memoByIdentity((entry: { readonly value: unknown }) => ask(schema, entry.value).issues === undefined),
  }
}

/** The entries of a dot store that a rule lets show; what a delete wrote, undefined, always does. */
export function shown<Entry extends { readonly value: unknown }>(
  entries: readonly Entry[],
  { shows }: Pick<ValueRule<never>, 'shows'>,
): readonly Entry[] {
  const mayShow = (entry: Entry): boolean => entry.value === undefined || shows(entry)
  return entries.every(mayShow) ? entries : entries.filter(mayShow)
}

function ask(schema: StandardSchema, value: unknown): SchemaResult<unknown> {
  const result = schema['~standard'].validate(value)
  if (!('then' in result)) return result
  throw new InvariantError(
    'argument',
    `A schema must be synchronous, got a promise from ${schema['~standard'].vendor}. Run async checks before the change.`,
  )
}

function accepted(schema: StandardSchema, value: unknown, label = ''): unknown {
  const result = ask(schema, value)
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

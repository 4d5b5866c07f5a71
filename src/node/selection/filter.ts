/**
 * Filters, which select some rows of a map. They are plain data, so a server can run those of its clients.
 */

import { DecodeError } from '../../codec/format'
import { isDate, isPlainObject } from '../../codec/value'
import { invariant, show } from '../../core/base/error'
import { isObject } from '../../core/base/objects'
import type { Scalar } from '../../core/collections/key'
import { storedFormOf } from '../../types/schema'

/**
 * Selects rows of a map. A row must meet all conditions, so `{}` selects every row.
 *
 * @see docs/rows.md#load-some-rows
 */
export interface RowFilter<Row = { readonly [property: string]: Scalar }> {
  /** The keys of the rows. */
  readonly keys?: readonly string[]
  /** The start of their keys. */
  readonly prefix?: string
  /** Properties that must have exactly these strings, numbers, booleans or nulls. */
  readonly where?: Conditions<Row extends readonly (infer Sibling)[] ? Sibling : Row>
}

type Conditions<Row> = { readonly [Name in keyof Row]?: Extract<Row[Name], Scalar> }

/** A checked filter on one field. */
export interface Filter {
  /** JSON of the other properties, and the form in messages and records. Equal filters have equal ids. */
  readonly id: string
  /** The stored name of the field. */
  readonly field: string
  readonly keys: ReadonlySet<string> | undefined
  readonly prefix: string
  readonly where: readonly (readonly [property: string, value: Scalar])[]
}

/** Filters by their ids. */
export type Filters = ReadonlyMap<string, Filter>

const isText = (value: unknown): value is string => typeof value === 'string' && !/\p{Surrogate}/u.test(value)
const isScalar = (value: unknown): value is Scalar =>
  value === null || typeof value === 'boolean' || isText(value) || Number.isFinite(value)

/**
 * Checks a filter for the field that is stored as `field`, and that the application calls `label`.
 *
 * @throws InvariantError `argument`
 */
export function filterOf(field: string, given: unknown, label = field): Filter {
  const expect = (fact: boolean, what: string, got: unknown): void =>
    invariant(fact, 'argument', () => `${label}.rows: ${what}, got ${isDate(got) ? 'a Date' : show(got)}.`)
  expect(isPlainObject(given), 'expected a filter such as { prefix: "A-" }', given)
  for (const [name, value] of Object.entries(given as object)) {
    expect(['keys', 'prefix', 'where'].includes(name), 'a filter has only keys, prefix and where', name)
    // Otherwise a value that is not there yet would load the whole map.
    expect(value !== undefined, `${name} needs a value`, value)
  }
  const { keys, prefix = '', where = {} } = given as RowFilter
  expect(keys === undefined || (Array.isArray(keys) && [...keys].every(isText)), 'keys must be strings', keys)
  expect(isText(prefix), 'prefix must be a string', prefix)
  expect(isPlainObject(where), 'where must be an object such as { owner: "ann" }', where)
  const conditions = Object.entries(where).sort(([a], [b]) => (a < b ? -1 : 1))
  for (const [name, value] of conditions)
    expect(isText(name) && isScalar(value), `where.${name} must be a string, a number, a boolean or null`, value)
  const sorted = keys && [...new Set(keys)].sort()
  const id = JSON.stringify([field, sorted, prefix, conditions])
  return { id, field, keys: sorted && new Set(sorted), prefix, where: conditions as Filter['where'] }
}

/** Returns the filter with an id. Throws `DecodeError`. */
export function parseFilter(id: unknown): Filter {
  try {
    const [field, keys, prefix, where] = JSON.parse(id as string)
    const filter = filterOf(field, { ...(keys && { keys }), prefix, where: Object.fromEntries(where) })
    if (isText(field) && filter.id === id) return filter
  } catch {
    // Every mistake gets the error below.
  }
  throw new DecodeError('malformed', 0, 'a filter of rows', id)
}

/** Returns true if a filter selects a row. The row of an `mvMap` is selected if one of its values is. */
export function matches({ keys, prefix, where }: Filter, key: string, row: unknown): boolean {
  if (keys?.has(key) === false || !key.startsWith(prefix)) return false
  return where.length === 0 || (Array.isArray(row) ? row.some(value => meets(where, value)) : meets(where, row))
}

function meets(where: Filter['where'], value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false
  for (const { 0: name, 1: wanted } of where) if (propertyOf(value, name) !== wanted) return false
  return true
}

/**
 * Reads a property for a filter. If the validator drops it or makes it an object, the stored one counts: a client with
 * another validator may filter by it.
 */
function propertyOf(row: object, name: string): unknown {
  const property = (row as Record<string, unknown>)[name]
  if (property !== undefined && !isObject(property)) return property
  return (storedFormOf(row) as Record<string, unknown> | undefined)?.[name]
}

/** Returns true if some filters together select every row that `filter` can select. */
export function isCovered(filter: Filter, by: Filters): boolean {
  if (by.has(filter.id)) return true
  const { field, keys, prefix, where } = filter
  const isImplied = ([name, value]: Filter['where'][number]): boolean =>
    where.some(own => own[0] === name && own[1] === value)
  const wider = [...by.values()].filter(other => other.field === field && other.where.every(isImplied))
  if (keys === undefined) return wider.some(other => other.keys === undefined && prefix.startsWith(other.prefix))
  return [...keys].every(key => wider.some(other => other.keys?.has(key) !== false && key.startsWith(other.prefix)))
}

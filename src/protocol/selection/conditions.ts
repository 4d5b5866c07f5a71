/** The conditions in the `where` of a filter: lists of values, and ranges. */

import { isDate, isPlainObject } from '../../codec/value'
import type { Scalar } from '../../core/collections/key'
import { compareRanks } from '../../views/rank'
import { isScalar, type Path, rankAt, scalarAt } from './properties'

type Bound = string | number

const boundNames = ['$gt', '$gte', '$lt', '$lte'] as const

export type Bounds = { readonly [Name in (typeof boundNames)[number]]?: Bound }

/** A test of one property. It has either `values` or `bounds`. */
export interface Condition {
  readonly path: Path
  readonly values: ReadonlySet<Scalar> | undefined
  readonly bounds: Bounds | undefined
}

/** Throws unless `fact` holds. */
export type Expect = (fact: boolean, what: string, got: unknown) => void

export const isText = (value: unknown): value is string => typeof value === 'string' && !/\p{Surrogate}/u.test(value)
const isComparable = (value: unknown): value is Scalar => (typeof value === 'string' ? isText(value) : isScalar(value))

export const depthMax = 16

type Entries = readonly (readonly [name: string, given: unknown])[]

/** Checks the properties of `where`, and adds their conditions. Returns them in a form that equal filters share. */
export function readConditions(where: object, conditions: Condition[], expect: Expect, parent: Path = []): Entries {
  const entries = Object.entries(where).sort(([a], [b]) => (a < b ? -1 : 1))
  return entries.map(([name, given]) => {
    const path = [...parent, name]
    const label = `where.${path.join('.')}`
    expect(isText(name) && path.length <= depthMax, `where needs valid names, at most ${depthMax} levels deep`, label)
    if (!isPlainObject(given)) {
      const values = valuesOf(given, label, expect)
      conditions.push({ path, values: new Set(values), bounds: undefined })
      return [name, values.length === 1 ? values[0] : values]
    }
    const names = Object.keys(given as object)
    expect(names.length > 0, `${label} needs a property or a bound`, given)
    if (!names.some(each => each.startsWith('$')))
      return [name, Object.fromEntries(readConditions(given as object, conditions, expect, path))]
    const bounds = boundsOf(given as object, label, expect)
    conditions.push({ path, values: undefined, bounds })
    return [name, bounds]
  })
}

function valuesOf(given: unknown, label: string, expect: Expect): Scalar[] {
  const values = Array.isArray(given) ? [...new Set(given)] : [given]
  const what = `${Array.isArray(given) ? 'each value of ' : ''}${label} must be a string, a number, a boolean or null`
  for (const value of values) expect(isComparable(value), what, value)
  return values.sort(compareRanks)
}

function boundsOf(given: object, label: string, expect: Expect): Bounds {
  const bounds: Record<string, unknown> = {}
  for (const name of Object.keys(given).sort()) {
    const value: unknown = Reflect.get(given, name)
    const bound = isDate(value) ? +value : value
    expect(boundNames.includes(name as never), `the range of ${label} has only $gt, $gte, $lt and $lte`, name)
    expect(isText(bound) || Number.isFinite(bound), `${label}.${name} must be a string, a number or a Date`, bound)
    bounds[name] = bound
  }
  return bounds
}

/** Returns true if a row meets all conditions. This runs for each row of a search, so it allocates nothing. */
export function meets(conditions: readonly Condition[], row: unknown): boolean {
  for (let at = 0; at < conditions.length; at++) {
    const { path, values, bounds } = conditions[at] as Condition
    if (!(bounds ? isWithin(bounds, rankAt(row, path) as Bound) : values?.has(scalarAt(row, path) as Scalar)))
      return false
  }
  return true
}

/** A bound matches only values of its own type. */
function isWithin({ $gt, $gte, $lt, $lte }: Bounds, rank: Bound): boolean {
  const type = typeof rank
  return (
    ($gt === undefined || (typeof $gt === type && rank > $gt)) &&
    ($gte === undefined || (typeof $gte === type && rank >= $gte)) &&
    ($lt === undefined || (typeof $lt === type && rank < $lt)) &&
    ($lte === undefined || (typeof $lte === type && rank <= $lte))
  )
}

/** Returns true if each row that meets `narrow` is known to meet `wide`. */
export function implies(narrow: Condition, { path, values, bounds }: Condition): boolean {
  if (bounds ? !narrow.bounds : !narrow.values) return false
  if (narrow.values) for (const value of narrow.values) if (!values?.has(value)) return false
  if (bounds && boundNames.some(name => name in bounds && bounds[name] !== narrow.bounds?.[name])) return false
  return compareRanks(narrow.path, path) === 0
}

/** Warns during development about filters that cannot do what their author means. Each warning is logged once. */

import { memoByIdentity } from '../core/base/memo'
import { getOrAdd, isObject } from '../core/base/objects'
import type { Filter } from '../protocol/selection/filter'
import { type Path, shapeOf, shownOrStoredAt } from '../protocol/selection/properties'
import { type AnyRows, shownRowsOf } from '../protocol/selection/shown-rows'
import type { AnyCrdt } from '../types/contract'
import type { StoreContext } from './context'
import { type Field, shownTypeOf } from './plan'
import { logWarning } from './platform'

declare const process: { readonly env: { readonly NODE_ENV?: string } }

/** The state of the warnings about one map. It ends with its store. */
interface Checks {
  hasLooped: boolean
  /** The names of the properties that filters compare with values. */
  readonly compared: Set<string>
  /** The comparisons that have had no warning, and whose property may still turn out to be a list. */
  readonly open: Set<Comparison>
  /** The rows that a handle has read last. A filter of a strong map holds only its own. */
  rows: AnyRows | undefined
}

interface Comparison {
  readonly path: Path
  readonly values: readonly unknown[]
  /** The number of rows in which the property was a single value. */
  singles: number
}

/** Further properties of a map are not checked. */
const comparedMax = 100
/** A property that was a single value this often is not a list. */
const singlesMax = 20

const checksIn = /* @__PURE__ */ memoByIdentity((_: StoreContext) => new Map<string, Checks>())

const checksOf = (context: StoreContext, { name }: Field): Checks =>
  getOrAdd(checksIn(context), name, () => ({ hasLooped: false, compared: new Set(), open: new Set(), rows: undefined }))

/** Warns about a filter that changes on each render. `names` are its changing conditions. */
export function warnOfLoop(context: StoreContext, field: Field, names: readonly string[]): void {
  try {
    // Bundlers replace this expression, and then drop the warning.
    if (process.env.NODE_ENV !== 'production' && !checksOf(context, field).hasLooped) {
      checksOf(context, field).hasLooped = true
      const changed = names.join(' and ') || 'its order'
      logWarning(
        `Meldkit: the filter of ${field.label}.rows changes on each render, in ${changed}. ` +
          'Each new filter loads again and causes the next render, so the rows never stay complete. ' +
          'Compute a value such as Date.now() once, for example with useState(Date.now), or round it to the minute.',
      )
    }
  } catch {
    // Without a bundler or `process`, production is assumed.
  }
}

type Select = ReturnType<typeof shownRowsOf>

/** Like `shownRowsOf`. During development, it warns if a filter compares a list with a value. */
export function checkedRowsOf(context: StoreContext, field: Field, filter: Filter): Select {
  try {
    if (process.env.NODE_ENV !== 'production') return withListChecks(context, field, filter)
  } catch {
    // Without a bundler or `process`, production is assumed.
  }
  return shownRowsOf(filter)
}

function withListChecks(context: StoreContext, field: Field, filter: Filter): Select {
  const checks = checksOf(context, field)
  let isNew = true
  let hasRows = false
  const select = shownRowsOf(filter, row => {
    hasRows = true
    if (checks.open.size > 0) checkRow(checks, field, row)
  })
  return held => {
    if (isNew) addComparisons(checks, field, shownTypeOf(context.plan, field), filter)
    isNew = false
    const selected = select(held)
    if (hasRows) checks.rows = held.shown
    return selected
  }
}

function addComparisons(checks: Checks, field: Field, map: AnyCrdt, { where }: Filter): void {
  const { compared, open } = checks
  const before = compared.size
  for (const { path, values: given = [] } of where) {
    const name = path.join('.')
    // A list that is optional can be null.
    const values = [...given].filter(value => value !== null)
    if (values.length === 0 || compared.has(name) || compared.size >= comparedMax) continue
    compared.add(name)
    const comparison = { path, values, singles: 0 }
    if (isDeclaredList(map, path)) warnOfList(field, comparison)
    else open.add(comparison)
  }
  if (compared.size === before) return
  for (const row of checks.rows?.values() ?? []) {
    if (open.size === 0) break
    checkRow(checks, field, row)
  }
}

function isDeclaredList(map: AnyCrdt, path: Path): boolean {
  let shape = shapeOf(shapeOf(map)?.children[0]?.[1])
  for (const name of path) shape = shapeOf(shape?.children.find(([label]) => label === name)?.[1])
  return /(Set|[lL]ist)$/.test(shape?.tag ?? '')
}

/** The row of an `mvMap` is an array of values. */
function checkRow({ open }: Checks, field: Field, row: unknown): void {
  for (const comparison of open) {
    const values = (Array.isArray(row) ? row : [row]).map(each => shownOrStoredAt(each, comparison.path))
    const hasList = values.some(isList)
    if (hasList) warnOfList(field, comparison)
    else if (values.some(value => value !== undefined && value !== null)) comparison.singles++
    if (hasList || comparison.singles >= singlesMax) open.delete(comparison)
  }
}

const isList = (value: unknown): boolean => isObject(value) && Symbol.iterator in value

function warnOfList({ label }: Field, { path, values }: Comparison): void {
  const name = path.join('.')
  const operand = JSON.stringify(values.length === 1 ? values[0] : values.slice(0, 3))
  logWarning(
    `Meldkit: ${label}.rows compares where.${name} with a value, but that property is a list or set, ` +
      `so it never matches. To find the rows that contain the value, write ${path.at(-1)}: { $has: ${operand} }.`,
  )
}

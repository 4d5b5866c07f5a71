/** Summarizes states and edits without their ids, so that the survey can recognize progress. */

import { isBytes } from '../../../codec/byte-values'
import { entryOf, isObject } from '../../check/collections'
import type { Execution } from './copies'
import type { ByField } from './model'

/** Only this many items of each collection are read. */
const itemsMax = 2000
const tracedItemsMax = 24
const depthMax = 8

/** Returns the number of items of a collection, or the length of a text. */
export function sizeOf(value: unknown): number | undefined {
  const size = typeof value === 'string' ? value.length : isObject(value) && (value.size ?? value.length)
  return typeof size === 'number' ? size : undefined
}

/** Visits the primitives in a value, and the sizes of its collections. All items of a collection share one path. */
function visitLeaves(value: unknown, path: string, visit: (path: string, leaf: unknown) => void, depth = 0): void {
  if (!isObject(value)) visit(path, value)
  if (!isObject(value) || isBytes(value) || depth === depthMax) return
  if (!(Symbol.iterator in value)) {
    const entries = Object.entries(value)
    visit(`${path}#`, entries.length)
    for (const [name, item] of entries.slice(0, itemsMax)) visitLeaves(item, `${path}.${name}`, visit, depth + 1)
    return
  }
  visit(`${path}#`, sizeOf(value))
  let count = 0
  for (const item of typeof value.values === 'function' ? value.values() : value) {
    if (count++ === itemsMax) break
    visitLeaves(item, `${path}.*`, visit, depth + 1)
  }
}

function visitFields(values: ByField, visit: (path: string, leaf: unknown) => void): void {
  for (const [name, value] of Object.entries(values)) visitLeaves(value, name, visit)
}

/**
 * Returns facts such as "some order has the status `paid`", as a path and a value.
 *
 * @param isData True for ids and other free text, which all count as the same value.
 */
export function factsOf(values: ByField, isData: (leaf: string) => boolean): readonly (readonly [string, unknown])[] {
  const facts: [string, unknown][] = []
  visitFields(values, (path, leaf) => {
    if (typeof leaf === 'string') facts.push([path, isData(leaf) ? '*' : leaf])
    else if (typeof leaf !== 'number') facts.push([path, leaf])
    else facts.push([path, Math.max(-1, Math.min(Math.ceil(leaf), path.endsWith('#') ? 4 : 12))])
  })
  return facts
}

/** A number that keeps moving in one direction, as text such as `guests# max rises`. `#` marks a size. */
export type Trend = string

/** Returns the paths whose minimum, maximum or sum moves in one direction from each state to the next. */
export function trendsOf(states: readonly ByField[]): readonly Trend[] {
  const summaries = states.map(summaryOf)
  return [...(summaries[0]?.keys() ?? [])].flatMap(name => {
    const amounts = summaries.map(each => each.get(name) ?? Number.NaN)
    const steps = amounts.slice(1).map((amount, at) => amount - (amounts[at] as number))
    if (steps.every(step => step > 0)) return [`${name} rises`]
    return steps.every(step => step < 0) ? [`${name} falls`] : []
  })
}

/** True if a collection grows. */
export function isGrowth(trend: Trend): boolean {
  return /# \w+ rises$/.test(trend)
}

function summaryOf(values: ByField): ReadonlyMap<string, number> {
  const amounts = new Map<string, number[]>()
  visitFields(values, (path, leaf) => {
    const amount = typeof leaf === 'number' ? leaf : sizeOf(leaf)
    if (amount !== undefined) entryOf(amounts, path).push(amount)
  })
  return new Map(
    [...amounts].flatMap(([path, all]) => [
      [`${path} min`, all.reduce((a, b) => Math.min(a, b))],
      [`${path} max`, all.reduce((a, b) => Math.max(a, b))],
      [`${path} sum`, all.reduce((a, b) => a + b)],
    ]),
  )
}

/** Drops the trends inside the items of a growing collection, such as the numbers of new invoices. */
export function outerTrends(trends: readonly Trend[]): readonly Trend[] {
  const collections = trends.filter(isGrowth).map(trend => trend.slice(0, trend.lastIndexOf('#')))
  return trends.filter(trend => !collections.some(path => trend.startsWith(`${path}.`)))
}

/** A primitive in a delta, with the name of its property. */
export type Trace = readonly [name: string, value: unknown]

/**
 * Returns the fields that some calls have edited, and the primitives that the last one wrote. If a trace of all earlier
 * calls is missing, the operation has taken another branch, for example from `confirmed` to `waiting`.
 */
export function tracesOf(executions: readonly Execution[]): readonly Trace[] {
  const traces: Trace[] = [['', executions.map(({ deltas }) => deltas.map(([at]) => at).join()).join(' ')]]
  const visit = (value: unknown, name: string, depth: number): void => {
    if (!isObject(value)) traces.push([name, value])
    else if (depth === 2 * depthMax || isBytes(value)) return
    else if (Array.isArray(value)) for (const item of value.slice(-tracedItemsMax)) visit(item, name, depth + 1)
    else for (const key of Object.keys(value).slice(-tracedItemsMax)) visit(value[key], key, depth + 1)
  }
  for (const [, delta] of executions.at(-1)?.deltas.slice(-tracedItemsMax) ?? []) visit(delta, '', 0)
  return traces
}

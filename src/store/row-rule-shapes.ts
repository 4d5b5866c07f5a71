/** Validates the row rules that `rulesOf` receives. */

import { isPlainObject } from '../codec/value'
import { invariant, show } from '../core/base/error'
import { didYouMean } from '../core/base/nearest-name'
import { isMap, whyNoRows } from '../protocol/partial-sync/fields'
import { isDeclared } from '../protocol/selection/properties'
import type { DeclaredReader } from '../runtime/access/rule-check'
import type { Guaranteed } from '../schema/catalog'
import { classOf, type Schema } from '../schema/schema'

function expect(fact: boolean, problem: () => string): asserts fact {
  invariant(fact, 'argument', () => `rulesOf: ${problem()}`)
}

/** Returns true if one transaction can change two different fields. */
export function commitTogether(a: Guaranteed, b: Guaranteed): boolean {
  if (a.guarantee === 'strong' && b.guarantee === 'strong') return a.group !== undefined && a.group === b.group
  return classOf(a) !== undefined && classOf(a) === classOf(b)
}

function whyNoFilters({ type, guarantee }: Guaranteed): string | undefined {
  if (type.tag === 'mvMap') return 'a row of an mvMap has several values. Use an lwwMap or an orMap'
  return whyNoRows(type, guarantee) ?? (type.isUpcast && 'upcast computes its rows. Convert each row by itself instead')
}

/** @throws InvariantError `argument` */
export function checkRowRules(schema: Schema, field: string, rules: object): void {
  for (const [name, rule] of Object.entries(rules))
    expect(
      name === 'parent' || (['read', 'readRows', 'write'].includes(name) && typeof rule === 'function'),
      () =>
        `the rules of ${field} must be the functions read and write, got ${show(name)} as ${show(rule)}. ` +
        'A map can also have the function readRows, and parent.',
    )
  const problem = whyNotRuled(schema[field] as Guaranteed, rules)
  expect(problem === undefined, () => `${field} cannot have these row rules, because ${problem}.`)
  if ('parent' in rules) checkParent(schema, field, rules.parent)
}

function whyNotRuled(declared: Guaranteed, rules: object): string | undefined {
  const { type, guarantee } = declared
  if ('readRows' in rules || 'parent' in rules) return whyNoFilters(declared)
  if (guarantee === 'weak') return undefined
  if ('read' in rules) return whyNoRows(type, guarantee)
  return isMap(type) ? undefined : 'it is not a map'
}

function checkParent(schema: Schema, field: string, given: unknown): void {
  const isOption = ([name, text]: [string, unknown]): boolean =>
    (name === 'map' || name === 'by') && typeof text === 'string'
  expect(
    isPlainObject(given) && Object.hasOwn(given as object, 'map') && Object.entries(given as object).every(isOption),
    () => `the parent of ${field} must look like { map: "issues", by: "issue" }, got ${show(given)}.`,
  )
  const { map, by } = given as NonNullable<DeclaredReader['parent']>
  expect(
    Object.hasOwn(schema, map),
    () =>
      `the parent of ${field} is ${show(map)}, and the schema has no such field.` +
      didYouMean(map, Object.keys(schema)),
  )
  const child = schema[field] as Guaranteed
  const parent = schema[map] as Guaranteed
  const problem = whyNoFilters(parent)
  expect(problem === undefined, () => `${map} cannot be the parent of ${field}, because ${problem}.`)
  expect(
    map === field || commitTogether(child, parent),
    () => `${field} and its parent ${map} need the same guarantee, and the same group if they are strong.`,
  )
  expect(
    by === undefined || (!by.split('.').includes('') && isDeclared(child.type, by.split('.'))),
    () => `the rows of ${field} have no property ${show(by)}. Set by to the one with the key of their parent.`,
  )
}

/** @throws InvariantError `argument` if a map is its own ancestor. */
export function checkAncestors(readers: ReadonlyMap<string, DeclaredReader>): void {
  for (const field of readers.keys()) {
    const chain: string[] = []
    for (let map: string | undefined = field; map !== undefined; map = readers.get(map)?.parent?.map) {
      expect(!chain.includes(map), () => `the parents form a cycle: ${[...chain, map].join(', ')}. Remove one of them.`)
      chain.push(map)
    }
  }
}

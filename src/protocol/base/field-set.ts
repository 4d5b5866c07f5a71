/**
 * Sets of top-level fields, which may include all fields that other versions of the schema have.
 *
 * Events, messages and records hold them as lists of names. An entry may also be a *rule*: "all fields except these".
 * Lists also name the declared fields that their rules cover, for error messages.
 *
 * The deleted content of eventual or causal data counts as one more field, which no rule covers. So a store without
 * history uses the same protocol as one that may not read some fields.
 */

import { memoByIdentity } from '../../core/base/memo'
import type { Delta } from '../../replica/replica'
import { carriedIn, compareFields, withCarried } from '../../types/carried'
import type { AnyCrdt } from '../../types/contract'
import type { StructState } from '../../types/struct'
import { namesHeld } from '../sync/core/leaf-fields'
import type { DataClass } from './data-class'

/** The named fields, or with `isInverse` all fields except them. */
export interface FieldSet {
  readonly names: ReadonlySet<string>
  readonly isInverse: boolean
}

/** The scope of a rule: eventual data, causal data, or fields of all guarantees (a `read` permission). */
type RuleScope = DataClass | 'read'

const ruleMark = '\u0001'

const historyMark = '\u0002'

/** Returns the name that stands for the deleted content of eventual or causal data. */
export const historyOf = (of: DataClass): string => historyMark + of
export const isHistory = (name: string): boolean => name[0] === historyMark

export const noFields: FieldSet = /* @__PURE__ */ fieldSet([])

export function fieldSet(names: Iterable<string>, isInverse = false): FieldSet {
  return { names: new Set(names), isInverse }
}

export function hasField({ names, isInverse }: FieldSet, name: string): boolean {
  return names.has(name) !== (isInverse && !isHistory(name))
}

export function isEmpty({ names, isInverse }: FieldSet): boolean {
  return names.size === 0 && !isInverse
}

function combine(a: FieldSet, b: FieldSet, holds: (inA: boolean, inB: boolean) => boolean): FieldSet {
  const isInverse = holds(a.isInverse, b.isInverse)
  const names = [...a.names, ...b.names].filter(
    name => holds(hasField(a, name), hasField(b, name)) !== (isInverse && !isHistory(name)),
  )
  return fieldSet(names, isInverse)
}

export const unite = (a: FieldSet, b: FieldSet): FieldSet => combine(a, b, (inA, inB) => inA || inB)
export const minus = (a: FieldSet, b: FieldSet): FieldSet => combine(a, b, (inA, inB) => inA && !inB)
export const covers = (a: FieldSet, b: FieldSet): boolean => isEmpty(minus(b, a))
export const sameFields = (a: FieldSet, b: FieldSet): boolean => covers(a, b) && covers(b, a)

/** Returns the entry that stands for all fields except some. */
export function ruleOf(scope: RuleScope, except: Iterable<string>): string {
  return ruleMark + JSON.stringify([scope, ...[...except].sort()])
}

/** The plain names of a list, and its rules by scope. */
type ParsedList = { names: string[] } & { [Scope in RuleScope]?: FieldSet }

/** Splits a list into names and rules. A malformed rule counts as a name. */
export const parseList: (list: readonly string[]) => Readonly<ParsedList> = /* @__PURE__ */ memoByIdentity(
  (list: readonly string[]) => {
    const parsed: ParsedList = { names: [] }
    for (const entry of list) {
      const [scope, ...except] = wordsOf(entry)
      if (scope !== 'read' && scope !== 'eventual' && scope !== 'causal') parsed.names.push(entry)
      else parsed[scope] = unite(parsed[scope] ?? noFields, fieldSet(except, true))
    }
    return parsed
  },
)

function wordsOf(entry: string): readonly string[] {
  try {
    const words: unknown = entry.startsWith(ruleMark) && JSON.parse(entry.slice(1))
    return Array.isArray(words) && words.every(word => typeof word === 'string') ? words : []
  } catch {
    return []
  }
}

/** Returns true if a list hides a field of any guarantee, declared or not. */
export function isHidden(list: readonly string[], name: string): boolean {
  return list.length > 0 && (list.includes(name) || hasField(parseList(list).read ?? noFields, name))
}

/** Returns the names among `fields` that are not empty in a version. */
export function heldOf(type: AnyCrdt, { state }: Delta<AnyCrdt>, fields: FieldSet): readonly string[] {
  return isEmpty(fields) ? [] : namesHeld(type, state).filter(name => hasField(fields, name))
}

/** Returns the version with some fields emptied. */
export function withoutFields<Version extends Delta<AnyCrdt>>(
  type: AnyCrdt,
  version: Version,
  fields: FieldSet,
): Version {
  if (heldOf(type, version, fields).length === 0) return version
  return { ...version, state: withFieldsOf(type, version.state, type.bottom, fields) }
}

/** Returns a state with some fields taken from another one. */
export function withFieldsOf(type: AnyCrdt, state: unknown, other: unknown, fields: FieldSet): StructState {
  const ours = state as StructState
  const theirs = other as StructState
  const declared = type.children.map(([name], at) => (hasField(fields, name) ? theirs : ours)[at])
  const carried = [
    ...carriedIn(type, ours).filter(({ name }) => !hasField(fields, name)),
    ...carriedIn(type, theirs).filter(({ name }) => hasField(fields, name)),
  ]
  return withCarried(type, declared, carried.sort(compareFields))
}

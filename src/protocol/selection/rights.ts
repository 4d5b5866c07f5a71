/** Turns a user's read rules into *rights*: filters that decide which rows the user may read in one version. */

import { type Json, valuesEqual } from '../../codec/value'
import { memoByIdentity } from '../../core/base/memo'
import { champGet } from '../../core/collections/champ'
import { type Filter, matches } from './filter'
import { type Path, scalarAt } from './properties'
import { type FieldValue, isSameValue, liveRow, type Version } from './version'

/** The read rules of one map for one user. All of them must allow a row. None of its functions throws. */
export interface ReadRule {
  /** The stored name of the map. */
  readonly field: string
  readonly user?: unknown
  /** The rule `read`. */
  readonly read?: ((key: string, row: unknown, cell: unknown) => boolean) | undefined
  /**
   * The rule `readRows`: returns alternatives without an order, or undefined for all rows. It runs again when a field
   * that it has read changes.
   */
  readonly filters?: ((field: Version['field']) => readonly Filter[] | undefined) | undefined
  /** The rule `parent`. Without `by`, the parent has the same key. */
  readonly parent?: { readonly rule: ReadRule; readonly by: Path | undefined } | undefined
  /** Returns false if a top-level property shows a default instead of lost or hidden content. */
  readonly isKnown?: ((cell: unknown, property: string) => boolean) | undefined
  /**
   * Returns a row with the properties that a validator has dropped or replaced, or undefined if there are none. The
   * rules must allow that one too.
   */
  readonly asStored?: ((cell: unknown, key: string) => unknown) | undefined
}

/** By the stored name of a map. */
export type ReadRules = ReadonlyMap<string, ReadRule>

export interface Rights {
  readonly rule: ReadRule
  /** Undefined stands for all rows. */
  readonly filters: readonly Filter[] | undefined
  readonly parent: Rights | undefined
}

interface Evaluation {
  rights?: Rights
  /** The fields that the rule has read, with their values. */
  used: readonly (readonly [name: string, value: FieldValue | undefined])[]
}

const lastEvaluation = /* @__PURE__ */ memoByIdentity((_: ReadRule): Evaluation => ({ used: [] }))

/** Returns the rights in a version. That is the object of the last call if they have stayed the same. */
export function rightsIn(version: Version, rule: ReadRule): Rights {
  const last = lastEvaluation(rule)
  const parent = rule.parent && rightsIn(version, rule.parent.rule)
  let filters = last.rights?.filters
  if (!last.rights || last.used.some(([name, value]) => !isSameValue(version.field(name), value))) {
    const used = new Map<string, FieldValue | undefined>()
    const next = rule.filters?.(name => {
      const field = version.field(name)
      used.set(name, field)
      return field
    })
    last.used = [...used]
    if (!areSameFilters(filters, next)) filters = next
  }
  if (!last.rights || last.rights.filters !== filters || last.rights.parent !== parent)
    last.rights = { rule, filters, parent }
  return last.rights
}

export const areSameFilters = (a: Rights['filters'], b: Rights['filters']): boolean =>
  a === b || (a?.length === b?.length && a?.every(({ id }, at) => id === b?.[at]?.id) === true)

/** Returns true if two rules of one map can differ only in their filters, and in the rights to the parent. */
export function haveSameTests(a: ReadRule, b: ReadRule): boolean {
  if (a === b) return true
  if (a.parent?.rule.field !== b.parent?.rule.field) return false
  return a.read && b.read ? valuesEqual((a.user ?? null) as Json, (b.user ?? null) as Json) : a.read === b.read
}

export const areSameRights = (a: Rights, b: Rights): boolean =>
  areSameFilters(a.filters, b.filters) &&
  haveSameTests(a.rule, b.rule) &&
  (!a.parent || !b.parent || areSameRights(a.parent, b.parent))

/** The only function that decides who reads a row. Indexes merely propose rows. */
export function mayRead(version: Version, rights: Rights, key: string, row: unknown, cell: unknown): boolean {
  const { rule, parent } = rights
  if (!allowsRow(rights, key, row, cell)) return false
  const stored = rule.asStored?.(cell, key)
  if (stored !== undefined && !allowsRow(rights, key, stored, cell)) return false
  if (parent === undefined) return true
  const parentKey = parentKeyOf(rule, key, row, cell)
  return parentKey !== undefined && isReadable(version, parent, parentKey)
}

const allowsRow = ({ rule, filters }: Rights, key: string, row: unknown, cell: unknown): boolean =>
  (filters === undefined || matchesAny(rule, filters, key, row, cell)) && rule.read?.(key, row, cell) !== false

function matchesAny(rule: ReadRule, filters: readonly Filter[], key: string, row: unknown, cell: unknown): boolean {
  const { isKnown } = rule
  for (const filter of filters)
    if (matches(filter, key, row) && (!isKnown || filter.where.every(({ path }) => isKnown(cell, path[0] as string))))
      return true
  return false
}

/** Returns the key of a row's parent, or undefined if it names none. A key that a validator has replaced names none. */
export function parentKeyOf(rule: ReadRule, key: string, row: unknown, cell: unknown): string | undefined {
  const by = rule.parent?.by
  if (by === undefined) return key
  const named = Array.isArray(row) ? undefined : scalarAt(row, by)
  if (typeof named !== 'string' || rule.isKnown?.(cell, by[0] as string) === false) return undefined
  const stored = rule.asStored?.(cell, key)
  return stored === undefined || scalarAt(stored, by) === named ? named : undefined
}

/** Returns true if a row exists, is not deleted, and may be read. */
export function isReadable(version: Version, rights: Rights, key: string): boolean {
  const { field } = rights.rule
  const cell = champGet(version.cellsOf(field), key)
  const row = liveRow(version.infoOf(field), cell, key)
  return row !== undefined && mayRead(version, rights, key, row, cell)
}

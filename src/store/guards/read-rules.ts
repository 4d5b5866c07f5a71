/** Binds `read`, `readRows` and `parent` to one user. A rule that fails hides its rows or values. */

import { forReaders } from '../../codec/read-only'
import { isPlainObject, type Json } from '../../codec/value'
import { InvariantError, invariant, show } from '../../core/base/error'
import { getOrAdd } from '../../core/base/objects'
import { isError } from '../../core/base/realms'
import type { WeakReadRule } from '../../protocol/base/peer-event'
import { type Filter, filterOf } from '../../protocol/selection/filter'
import { isDeclared } from '../../protocol/selection/properties'
import { type ReadRule, rightsIn } from '../../protocol/selection/rights'
import type { Version } from '../../protocol/selection/version'
import type { DeclaredReader, Rules } from '../../runtime/access/rule-check'
import { type Grant, includes } from '../../runtime/connections/handshake'
import { refusePromise } from '../../runtime/context'
import { type Field, fieldByLabel, fieldsWith, type Plan } from '../../runtime/plan'
import { answerOfRead, knownTestOf } from './incomplete-rows'
import { notWhole, UnavailableField, withRoomValue } from './room-value'
import type { WithheldMap } from './withheld-maps'

/** Reports an error, unless one with the same cause was reported. The default cause is its message. */
export type Report = (error: unknown, cause?: string) => void

const causesMax = 10

/** A rule that fails once usually fails for thousands of rows, clients or changes. */
export function reporterOf(onError: (error: unknown) => void): Report {
  const causes = new Set<string>()
  return (error, cause = isError(error) ? error.message : '') => {
    if (causes.has(cause) || causes.size >= causesMax) return
    causes.add(cause)
    onError(error)
  }
}

export interface RuleSource {
  readonly plan: Plan
  readonly readers: Rules['readers']
  readonly withheld: readonly WithheldMap[]
  readonly report: Report
}

/** Returns one user's rule for a map. That of a public map allows all rows. */
export type RuleOf = (map: Field) => ReadRule

export function readRulesOf(source: RuleSource, { user, read: readable }: Grant): RuleOf {
  const { plan, readers, withheld, report } = source
  const known = new Map<Field, ReadRule>()
  const ruleOf: RuleOf = map => getOrAdd(known, map, () => newRule(map))
  function newRule(map: Field): ReadRule {
    const { read, readRows, parent } = readers?.get(map.label) ?? {}
    const own: ReadRule = {
      field: map.name,
      user,
      read: read && rowTestOf(source, map, read, user),
      filters: readRows && filtersOf(source, map, readRows, user),
      isKnown: readRows || parent?.by ? knownTestOf(map.type) : undefined,
    }
    if (parent === undefined) return own
    const above = fieldByLabel(plan, parent.map) as Field
    const isHidden = !includes(readable, above.name) || withheld.some(({ name }) => name === above.name)
    return {
      ...own,
      parent: {
        rule: isHidden ? { field: above.name, filters: () => [] } : ruleOf(above),
        by: parent.by?.split('.'),
      },
      filters(field) {
        // This runs after each change of the parent map. `rightsIn` calls `readRows` only if its own input has changed.
        if (!isHidden && field(above.name)) return own.filters && rightsIn({ field } as Version, own).filters
        report(isHidden ? new UnavailableField(map, above, hiddenParent) : notWhole(map, above))
        return []
      },
    }
  }
  return ruleOf
}

const hiddenParent = 'which a client may not read, so it gets no rows. List both maps in its permission read.'

function rowTestOf(
  { report }: RuleSource,
  { label, type }: Field,
  rule: DeclaredReader['read'],
  user: unknown,
): ReadRule['read'] {
  return (key, row, cell) => {
    try {
      return allows(answerOfRead(rule as never, { user, key, row }, type, cell), label)
    } catch (error) {
      report(error, 'read')
      return false
    }
  }
}

function allows(answer: unknown, label: string): boolean {
  if (typeof answer === 'object') refusePromise(answer, `The read rule of ${label} must be synchronous.`)
  return answer === true
}

/** Returns one user's rules for weak fields, or undefined if there are none. */
export function weakRulesOf(source: RuleSource, user: unknown): ReadonlyMap<string, WeakReadRule> | undefined {
  const rules = new Map<string, WeakReadRule>()
  for (const { of, name } of source.withheld) if (of === 'weak') rules.set(name, () => false)
  for (const field of fieldsWith(source.plan, 'weak')) {
    const rule = source.readers?.get(field.label)?.read
    if (rule !== undefined) rules.set(field.name, weakTestOf(source, field, rule, user))
  }
  return rules.size > 0 ? rules : undefined
}

function weakTestOf(
  { report }: RuleSource,
  { label, type }: Field,
  rule: NonNullable<DeclaredReader['read']>,
  user: unknown,
): WeakReadRule {
  const migration = type.lens?.values
  const shown = (value: Json | undefined): unknown =>
    forReaders(migration && value !== undefined ? migration.to(value) : value)
  return (own, value, writer) => {
    try {
      const other = shown(value)
      return other !== undefined && allows(rule({ user, own: shown(own), other, writer } as never), label)
    } catch (error) {
      report(error, `read ${label}`)
      return false
    }
  }
}

function filtersOf(
  { plan, report }: RuleSource,
  map: Field,
  rule: NonNullable<DeclaredReader['readRows']>,
  user: unknown,
): ReadRule['filters'] {
  const caller = `The rule readRows of ${map.label}`
  function checked(given: unknown): Filter {
    refusePromise(given, `${caller} returned a promise. Rules must be synchronous.`)
    const order = isPlainObject(given) && ['sortBy', 'descending', 'limit'].find(name => name in (given as object))
    invariant(!order, 'argument', () => `${caller} cannot have ${order}. Return only keys, prefix and where.`)
    const filter = filterOf(map.name, given, caller)
    // The condition stays, and matches no row.
    const stray = filter.where.find(({ path }) => !isDeclared(map.type, path))?.path.join('.')
    if (stray) report(new InvariantError('argument', `${caller} tests ${show(stray)}, which its rows do not have.`))
    return filter
  }
  return field => {
    try {
      return withRoomValue(plan, map, field, value => {
        const answer = rule({ user, value: value() } as never)
        return Array.isArray(answer) ? Array.from(answer, checked) : [checked(answer)]
      })
    } catch (error) {
      report(error)
      return []
    }
  }
}

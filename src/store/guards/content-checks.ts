/** A server's checks of what a change stores. Each returns the reason to reject the change, or undefined. */

import { show } from '../../core/base/error'
import { once } from '../../core/base/memo'
import { checkSinglyReason, type FilteredChange, LongCheck, splitRowReason } from '../../protocol/base/change-filter'
import {
  type RowChecks,
  type RowsToCheck,
  type RuledChange,
  type Rules,
  ruledChange,
  unreadableRowReason,
} from '../../runtime/access/rule-check'
import { type Field, fieldByLabel, type Plan, shownTypeOf } from '../../runtime/plan'
import type { Clock } from '../../runtime/platform'
import { answerOfRead, isRemnant, splitsRow } from './incomplete-rows'
import { hasValidator, invalidValueIn } from './invalid-values'
import { type RowGuard, relatedRowProblem } from './related-rows'
import { type Room, roomOf } from './room-value'
import { type RoomVersions, versionsAround } from './room-versions'
import { migrated, storedIn, type Values, valuesAsStored } from './shown-change'
import { changedRows, isChanged, type StoredRow } from './stored-rows'

/** Rejects a change that involves an invalid value in a checked field. The reason never quotes the value. */
export function validatorProblem(
  change: FilteredChange,
  { fields }: Plan,
  isChecked: (label: string) => boolean,
): string | undefined {
  for (const field of fields) {
    if (!change.data.includes(field.name) || !hasValidator(field.type) || !isChecked(field.label)) continue
    const [stored] = storedIn(change, field)
    const invalid = stored && invalidValueIn(stored)
    if (stored === undefined || invalid === undefined || !isChanged(stored)) continue
    const path = show([field.label, ...invalid.path].join('.'))
    return invalid.isNew
      ? `The value of ${path} is invalid: the server's validator rejects it. The server may have another schema.`
      : `The stored value of ${path} is invalid: the server's validator hides it. Only the server can change it.`
  }
  return undefined
}

export interface Guard extends RowGuard {
  readonly user: unknown
  readonly clock: Clock
  /** Set if the rules of many rows may run in slices. */
  readonly rowChecker?: ((rows: RowsToCheck) => unknown) | undefined
}

/** Returns the reason of the first rule that a change breaks. */
export function ruleProblem(change: FilteredChange, guard: Guard): string | undefined {
  const { isJoined = false, earlier, reads = new Set<string>() } = change.checking ?? {}
  let needsOrder = false
  const onRead = (name: string): void => {
    reads.add(name)
    // A migration may compute a field from any other.
    const isComputed = (field: Field): boolean => field.name === name && field.type.viewIn !== undefined
    needsOrder ||= isJoined && (change.data.includes(name) || guard.plan.local.some(isComputed))
  }
  const problemWith = (start: FilteredChange, onPassed?: () => void): string | undefined => {
    const versions = once(() => versionsAround(change, guard, onRead, start))
    return problemIn(change, guard, versions, () => needsOrder, onPassed)
  }
  let reason: string | undefined
  try {
    reason = problemWith(change, () => reads.clear())
    if (reason !== undefined && earlier && reads.size > 0 && isAllowed(() => problemWith(earlier()))) reason = undefined
  } catch (error) {
    // The rule may have missed a row that one of the joined changes creates.
    if (!needsOrder) throw error
  }
  if (needsOrder) return checkSinglyReason
  return reason ?? (change.growth && guard.rules.checkGrowth?.(change.growth()))
}

export const hasRule = ({ byField }: Rules, label: string): boolean => byField?.has(label) ?? true

/** A rule for the whole field is a function. */
const hasRowRules = ({ byField }: Rules, label: string): boolean => typeof byField?.get(label) === 'object'

/** A rule may throw because an earlier version lacks a row. Its first answer then stands. */
function isAllowed(problemOf: () => string | undefined): boolean {
  try {
    return problemOf() === undefined
  } catch (error) {
    if (error instanceof LongCheck) throw error
    return false
  }
}

/**
 * @param isMoot returns true once the answer no longer matters.
 * @param onPassed is called after each check that allows the change.
 */
function problemIn(
  change: FilteredChange,
  guard: Guard,
  versions: () => RoomVersions,
  isMoot: () => boolean,
  onPassed?: () => void,
): string | undefined {
  const { plan, rules, user, clock } = guard
  const { of, data, value, before = () => undefined } = migrated(change, plan)
  // The turn of a strong writer would run out between the slices.
  const rowChecker = of === 'eventual' || of === 'causal' ? guard.rowChecker : undefined
  const changed = data.map(label => {
    const field = fieldByLabel(plan, label)
    return { label, field, rows: once(() => (field ? storedIn(change, field).slice(0, 1).flatMap(changedRows) : [])) }
  })
  // All maps come first, because the reason of a write rule could quote a row whose parent is hidden.
  for (const { field, rows } of changed) {
    const reason = field && relatedRowProblem(guard, field, versions, rows)
    if (reason !== undefined) return reason
    onPassed?.()
  }
  for (const { label, field, rows } of changed) {
    // Removing one's weak value is always allowed.
    if (of === 'weak' && value[label] === undefined) continue
    const check = (values: Values, room: Room | undefined): string | undefined => {
      const others = room?.value ?? (() => ({}))
      const checkRows = rowChecker && ((rows: RowChecks) => rowChecker({ ...rows, label, user, value: others, isMoot }))
      const argument = ruledChange(
        () => user,
        values.before,
        values.after,
        () => clock.wallMs(),
        { storedKeys: () => rows().map(({ key }) => key), checkRows, value: others },
      )
      const reason =
        rules.check(label, argument) ??
        (field && of !== 'strong' ? remnantProblem(plan, rules, field, argument, rows) : undefined)
      return room ? room.checked(reason) : reason
    }
    const shown = { before: () => before(label), after: () => value[label] }
    const room = field && roomOf(plan, field, name => versions().before.field(name))
    let reason = check(shown, room)
    if (reason === undefined && room && hasRule(rules, label)) {
      const stored = valuesAsStored(change, plan, field, hasRowRules(rules, label))
      if (stored || room.isAltered()) reason = check(stored ?? shown, room.asStored())
    }
    if (reason !== undefined) return reason
    onPassed?.()
  }
  return undefined
}

/** Rejects a change that would leave a part of a private row, or would reveal such a part by creating its key. */
function remnantProblem(
  plan: Plan,
  { readers }: Rules,
  field: Field,
  change: RuledChange<unknown, unknown>,
  rows: () => readonly StoredRow[],
): string | undefined {
  if (!readers?.has(field.label)) return undefined
  const read = readers.get(field.label)?.read
  const type = shownTypeOf(plan, field)
  const isUnreadable = ({ key, before: cell }: StoredRow): boolean => {
    const row = isRemnant(type, cell) ? (change.before as ReadonlyMap<string, unknown>).get(key) : undefined
    return row !== undefined && answerOfRead(read as never, { user: change.user, key, row }, type, cell) !== true
  }
  if (read && rows().some(isUnreadable)) return unreadableRowReason
  return rows().some(row => splitsRow(type, row)) ? splitRowReason : undefined
}

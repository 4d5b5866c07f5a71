/** A server's checks of what a change stores. Each returns the reason to reject the change, or undefined. */

import { show } from '../../core/base/error'
import { once } from '../../core/base/memo'
import { type FilteredChange, splitRowReason } from '../../node/change-filter'
import { type RuledChange, type Rules, ruledChange, unreadableRowReason } from '../../store/access/rule-check'
import { type Field, fieldByLabel, type Plan } from '../../store/plan'
import type { Clock } from '../../store/platform'
import { answerOfRead, isRemnant, splitsRow } from './incomplete-rows'
import { hasValidator, invalidValueIn } from './invalid-values'
import { migrated, storedIn } from './shown-change'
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

/** Returns the reason of the first rule that a change breaks. */
export function ruleProblem(
  change: FilteredChange,
  user: unknown,
  rules: Rules,
  { plan, clock }: { readonly plan: Plan; readonly clock: Clock },
): string | undefined {
  const { of, data, value, before = () => undefined } = migrated(change, plan)
  for (const label of data) {
    // Removing one's weak value is always allowed.
    if (of === 'weak' && value[label] === undefined) continue
    const field = fieldByLabel(plan, label)
    const rows = once(() => (field ? storedIn(change, field).slice(0, 1).flatMap(changedRows) : []))
    const argument = ruledChange(
      () => user,
      () => before(label),
      () => value[label],
      () => clock.wallMs(),
      { storedKeys: () => rows().map(({ key }) => key) },
    )
    const reason =
      rules.check(label, argument) ??
      (field && of !== 'strong' ? remnantProblem(rules, field, argument, rows) : undefined)
    if (reason !== undefined) return reason
  }
  return change.growth && rules.checkGrowth?.(change.growth())
}

/** Rejects a change that would leave a part of a private row, or would reveal such a part by creating its key. */
function remnantProblem(
  { readers }: Rules,
  { label, type }: Field,
  change: RuledChange<unknown, unknown>,
  rows: () => readonly StoredRow[],
): string | undefined {
  const read = readers?.get(label)
  if (read === undefined) return undefined
  const isUnreadable = ({ key, before: cell }: StoredRow): boolean => {
    const row = isRemnant(type, cell) ? (change.before as ReadonlyMap<string, unknown>).get(key) : undefined
    return row !== undefined && answerOfRead(read as never, { user: change.user, key, row }, type, cell) !== true
  }
  if (rows().some(isUnreadable)) return unreadableRowReason
  return rows().some(row => splitsRow(type, row)) ? splitRowReason : undefined
}

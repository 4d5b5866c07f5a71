// The rules for the rows of the model. They also record what the servers show them, as facts for the oracle.

import type { Rejection, RowRules } from 'meldkit/store'
import { type Change, type History, type Instance, keyOf, rolesOf } from './history'
import { kinds } from './kinds'
import { valuesIn } from './row-kinds'
import type { Field, Role } from './schedule'
import { stranger } from './switches'
import { isBad, valueText } from './tokens'

export interface RowUser extends Pick<Role, 'teams'> {
  readonly name: string
}

export const mayReadOwner = ({ teams }: Role, { isPublic }: Field, owner: string): boolean =>
  isPublic || owner === 'all' || (owner !== '' && (teams?.includes(owner) ?? true))

export const mayReadRow = (role: Role, field: Field, row: unknown): boolean =>
  valuesIn(row).some(({ owner }) => mayReadOwner(role, field, owner))

export const tokensOfRow = ({ kind }: Field, row: unknown): readonly string[] =>
  row === undefined ? [] : kinds[kind]!.tokens(new Map([['', row]]) as never)

/** Records that the readers of a row could see its tokens. Its key stands for the labels that version 1 hides. */
export function recordOwners({ owners, childRows }: History, field: Field, rowKey: string, row: unknown): void {
  const hidesLabels = 'note' in Object(row) && !('labels' in Object(row))
  for (const token of [...tokensOfRow(field, row), ...(hidesLabels ? [rowKey] : [])]) {
    if (field.parent) childRows.set(token, row)
    const key = keyOf(field.name, token)
    owners.set(key, new Set([...(owners.get(key) ?? []), ...valuesIn(row).map(({ owner }) => owner)]))
  }
}

/** The rule for private rows: "If the creation of a row is rejected, so are its pending edits" (docs/rows.md). */
export function editsRejectedRow({ changes }: History, fields: readonly Field[], change: Change): boolean {
  return change.effects.some(({ field, slot }) => {
    const { isPublic, kind } = fields.find(({ name }) => name === field)!
    // A write to an `lwwMap` or `mvMap` replaces its row.
    if (isPublic || kinds[kind]!.isLww || kinds[kind]!.overwrites) return false
    const creation = changes
      .slice(0, change.number)
      .findLast(
        ({ instance, newRows }) => instance.user === change.instance.user && newRows?.includes(keyOf(field, slot)),
      )
    return creation !== change && creation?.rejection !== undefined && change.atMs <= creation.rejection.atMs
  })
}

/** Records the rows that `onRejected` has handed to the application. */
export function recordLostRows(history: History, { by, user }: Instance, { rows, reason }: Rejection): void {
  const text = valueText(rows)
  history.reports.push({ user, text })
  history.log(`  ${by}: onRejected ${text}: ${reason}`)
}

/** Each write rule calls this with the user that it has received. */
export function checkAuthor(history: History, user: unknown, field: string): void {
  if ((user as RowUser | undefined)?.name === stranger) history.find('wrong user', `${stranger} changes ${field}`)
}

/** A lax edge has only the read rule. */
export function rowRulesOf(
  history: History,
  now: () => number,
  field: Field,
  isLax: boolean,
): RowRules<unknown, RowUser> {
  const read: RowRules<unknown, RowUser>['read'] = ({ user, key, row }) => {
    recordOwners(history, field, key, row)
    if (user === undefined) return false
    if (mayReadRow(user, field, row)) return true
    const atMs = now()
    const isRight = rolesOf(history, user.name, atMs - 1000).some(role => !mayReadRow(role, field, row))
    if (isRight) history.denials.push({ user: user.name, field: field.name, key, atMs })
    return false
  }
  const write: RowRules<unknown, RowUser>['write'] = ({ user, key, after }) => {
    checkAuthor(history, user, field.name)
    recordOwners(history, field, key, after)
    const tokens = tokensOfRow(field, after)
    // The reason quotes the row, so that it is a leak if it reaches another user.
    return !tokens.some(isBad) || `${field.name} has a bad token in ${tokens.join('')}`
  }
  return { ...(!field.isPublic && { read }), ...(!isLax && { write }) }
}

/**
 * Rules about single rows of a map. A change costs one call for each row that it changes.
 */

import { invariant, show } from '../../core/base/error'
import { eachDifference } from '../../core/collections/champ-diff'
import { contentOf, isMap, whyNoRows } from '../../node/rows/cells'
import type { Guaranteed } from '../../schema/catalog'
import { behindView } from '../../types/champ-view'
import { looksSame } from '../../types/looks-same'
import type { RuledChange, TimedChange } from './rule-check'

/** The argument of a read rule. */
export interface RowRead<Row, User> {
  /** The `user` that `authorize` returned for the reader. */
  readonly user: User
  readonly key: string
  readonly row: Row
}

/** The argument of a write rule. `before` is undefined for a new row, and `after` for a deleted one. */
export interface RowChange<Row, User> extends RuledChange<Row | undefined, User> {
  readonly key: string
  /** The server's time, in milliseconds since 1970. */
  readonly now: number
}

/**
 * The rules for the rows of a map.
 *
 * @see docs/rows.md#rules-per-row
 */
export interface RowRules<Row, User> {
  /** Returns true if a user may read a row. It must depend only on its argument. Default: all rows are readable. */
  readonly read?: (row: RowRead<Row, User>) => boolean
  /**
   * Returns `true` to allow a change of a row, or the reason to reject it. Changing an existing row also needs `read`.
   */
  readonly write?: (change: RowChange<Row, User>) => boolean | string
}

/** @throws InvariantError `argument` */
export function checkRowRules(field: string, { type, guarantee }: Guaranteed, rules: object): void {
  for (const [name, rule] of Object.entries(rules))
    invariant((name === 'read' || name === 'write') && typeof rule === 'function', 'argument', () => {
      return `rulesOf: the rules of ${field} must be the functions read and write, got ${show(name)} as ${show(rule)}.`
    })
  const isWritable = isMap(type) && guarantee !== 'weak'
  const problem = 'read' in rules ? whyNoRows(type, guarantee) : isWritable ? undefined : 'it is not a map'
  invariant(
    problem === undefined,
    'argument',
    () => `rulesOf: ${field} cannot have these row rules, because ${problem}.`,
  )
}

type Rows = ReadonlyMap<string, unknown>

/** Returns the first answer of the rules about a change that is not `true`. */
export function answerOfRows(
  { read, write }: RowRules<unknown, unknown>,
  { guarantee }: Guaranteed,
  change: TimedChange,
): unknown {
  const [before, after] = [change.before, change.after] as [Rows, Rows]
  const old = behindView(before)
  for (const [key, cell] of changedCells(before, after, guarantee === 'strong' || guarantee === 'quorum')) {
    const was = before.get(key)
    // A strong change replaces the whole cell, so it cannot show deleted content again.
    const row = guarantee === 'strong' ? was : old && contentOf(old.show, key, cell)
    if (row === undefined && change.isPartial) continue
    // This comes first, because the reason of a write rule could quote the row.
    if (read !== undefined && row !== undefined && read({ user: change.user, key, row }) !== true)
      return 'There is no permission to change this row.'
    if (write === undefined || (was === undefined && !after.has(key))) continue
    const answer = write({
      key,
      before: was,
      after: after.get(key),
      get user() {
        return change.user
      },
      get now() {
        return change.now as number
      },
    })
    if (answer !== true) return answer
  }
  return true
}

/**
 * Returns the keys that a change has written, with their cells before it. A write that loses to a concurrent one counts
 * too.
 *
 * @param mayBeCopies True if equal cells need not be identical, because the two versions may have been decoded
 * separately.
 */
function changedCells(before: Rows, after: Rows, mayBeCopies: boolean): (readonly [key: string, cell: unknown])[] {
  const [a, b] = [behindView(before), behindView(after)]
  const cells = new Map<string, unknown>()
  const isShared = a !== undefined && a.show === b?.show
  if (isShared) eachDifference(a.map, b.map, (key, cell) => cells.set(key as string, cell))
  else for (const key of [...before.keys(), ...after.keys()]) cells.set(key, undefined)
  return [...cells].filter(([key]) => (isShared && !mayBeCopies) || !looksSame(before.get(key), after.get(key)))
}

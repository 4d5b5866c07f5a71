/** Checks the newer rows of a repair against the rules, and joins the allowed ones into a version. */

import { aheadIn } from '../../../codec/hash-writer'
import { champOf, champUpdate } from '../../../core/collections/champ'
import { type Delta, emptyDeltaLog, type Replica, replicaOf } from '../../../replica/replica'
import { cellOf } from '../../../replica/settle'
import type { AnyCrdt } from '../../../types/contract'
import { checkSinglyReason } from '../../base/change-filter'
import { hasDots } from '../../base/ledger'
import { syncedOf } from '../../kernel/outbox-context'
import { latestStampIn } from '../../sync/core/change-filter'
import { type FieldStates, leafAlong, withLeafField } from '../../sync/core/leaf-fields'
import type { Confirmed } from '../common/field-join'
import { typeOf } from '../common/incoming'
import type { Inbound, Problem } from '../common/settings'
import { needsLost } from '../rejections/rebase-entry'
import { problemOf } from '../server/checks'
import type { Cells, Comparison, NewerRow } from './server-compare-rows'

export type Refusal = Required<Pick<Problem, 'reason' | 'reads'>>

export interface Checking extends Comparison {
  readonly inbound: Inbound
  /** Gains the allowed rows. All maps of a repair share it. */
  readonly result: { confirmed: Confirmed }
  readonly delta: Delta<AnyCrdt>
  readonly map: FieldStates
  /** Gains the reason for each refused row. */
  readonly refused: Map<NewerRow, Refusal>
}

/** Rows that allow each other in a long chain must not cost one round for each. */
const extraRoundsMax = 4

/** Takes the allowed rows of all maps. A refused row gets another check: its rule may have missed a later one. */
export function takeAll(checkings: readonly Checking[]): void {
  let count = 0
  for (const each of checkings) count += takeAllowed(each, each.newer)
  for (let round = 0; count > 0 && round < checkings.length + extraRoundsMax; round++) {
    count = 0
    for (const each of checkings) {
      const waiting = each.newer.filter(row => each.refused.get(row)?.reads.length)
      count += takeAllowed(each, waiting)
    }
  }
}

/** Checks rows together, and halves them on failure. Returns how many it has added to the result. */
function takeAllowed(checking: Checking, rows: readonly NewerRow[]): number {
  const { inbound, result, delta, map, refused } = checking
  const [first] = rows
  if (first === undefined) return 0
  const type = typeOf(inbound)
  const { replica } = result.confirmed
  const after = withRows(type, replica, map, rows)
  const offered = champOf(rows.map(({ key, offered }) => [key, offered]))
  const change = { ...delta, state: withLeafField(type.bottom, leafAlong(type, [map]), offered) }
  const isJoined = rows.length > 1
  const problem: Problem | undefined = hasDots(aheadIn(map.type, offered))
    ? { reason: needsLost, data: [] }
    : problemOf(inbound, replica, after, change, false, { isJoined, start: syncedOf(inbound.context, inbound.of) })
  if (problem === undefined) {
    result.confirmed = { ...result.confirmed, replica: after }
    for (const row of rows) refused.delete(row)
    return rows.length
  }
  const { reason, reads = [] } = problem
  if (!isJoined) {
    refused.set(first, { reason, reads })
    return 0
  }
  const half = rows.length >> 1
  const groups = reason === checkSinglyReason ? oldestFirst(map, rows) : [rows.slice(0, half), rows.slice(half)]
  return groups.reduce((sum, some) => sum + takeAllowed(checking, some), 0)
}

/** Returns each row by itself, in the order of their last writes. */
function oldestFirst({ type }: FieldStates, rows: readonly NewerRow[]): (readonly NewerRow[])[] {
  return rows
    .map(row => ({ row, stamp: latestStampIn(cellOf(type) as AnyCrdt, row.offered) }))
    .sort((a, b) => a.stamp - b.stamp)
    .map(({ row }) => [row])
}

function withRows(
  type: AnyCrdt,
  replica: Replica<AnyCrdt>,
  map: FieldStates,
  rows: readonly NewerRow[],
): Replica<AnyCrdt> {
  const leaf = leafAlong(type, [map])
  const { bottom } = cellOf(map.type) as AnyCrdt
  let cells = leaf.get(replica.state) as Cells
  for (const { key, joined } of rows) cells = champUpdate(cells, key, () => (joined === bottom ? undefined : joined))
  return replicaOf(replica.id, { ...replica, state: withLeafField(replica.state, leaf, cells) }, emptyDeltaLog())
}

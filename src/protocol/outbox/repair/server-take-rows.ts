/**
 * Takes back the rows that a server has lost, from a client that holds only some rows of a map. Each row is joined and
 * checked alone. A row that the client lacks stays as it is.
 *
 * A *cell* is the CRDT state of one row.
 */

import {
  type CausalContext,
  contextLeq,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import { replicaId } from '../../../clocks/replica-id'
import { aheadIn } from '../../../codec/hash-writer'
import { memoByIdentity } from '../../../core/base/memo'
import { type Champ, champEach, champGet, champOf, champUpdate } from '../../../core/collections/champ'
import { type Delta, emptyDeltaLog, type Replica, replicaOf } from '../../../replica/replica'
import { cellOf } from '../../../replica/settle'
import type { AnyCrdt } from '../../../types/contract'
import { showsSame } from '../../../types/shows-same'
import { checkSinglyReason } from '../../base/change-filter'
import { hasField } from '../../base/field-set'
import { heldDots, joinAll } from '../../base/held-dots'
import { commonDots, hasDots, missingIn, withVoids } from '../../base/ledger'
import { newInstanceId } from '../../kernel/effects'
import { isFollower, serversOf, setServers, syncedOf } from '../../kernel/outbox-context'
import { rowsHooks, staleHashOf } from '../../kernel/row-hooks'
import { latestStampIn } from '../../sync/core/change-filter'
import { type FieldParts, fieldsAcross, leafAlong, withLeafField } from '../../sync/core/leaf-fields'
import type { Reason } from '../../wire/outbox-messages'
import { markersOf } from '../common/agreement'
import type { Confirmed, Offer } from '../common/field-join'
import { knownIn, lostIn, withReturned } from '../common/returned-dots'
import type { Inbound, Problem } from '../common/settings'
import { needsLost } from '../rejections/rebase-entry'
import { lacksFor } from '../server/answer-follow'
import { permissionProblem, problemOf } from '../server/checks'
import { typeOf } from '../server/incoming'
import { hasEqualServers } from '../server/other-servers'
import { type RowVersion, versionOfRow } from './server-row-versions'

type Cells = Champ<string, unknown>

/** A row of the sender that would change the server's. */
interface NewerRow {
  readonly key: string
  readonly offered: unknown
  readonly joined: unknown
  /** The lost dots that it holds. */
  readonly dots: CausalContext
}

export interface ReturnedRows {
  confirmed: Confirmed
  readonly versions: RowVersion[]
  /** Each has the lost dots of some refused rows of one map. */
  readonly refusals: Reason[]
  /** The fields that the refusing rules have read. */
  readonly reads: Set<string>
}

/**
 * @param held has the other fields of the offer already, and lists its new dots as missing in these maps.
 * @param refusalOf returns the reason if the sender may restore nothing of a map.
 */
export function takeReturnedRows(
  inbound: Inbound,
  held: Confirmed,
  offer: Offer,
  maps: readonly string[],
  refusalOf: (map: string) => string | undefined,
): ReturnedRows {
  const result: ReturnedRows = { confirmed: held, versions: [], refusals: [], reads: new Set() }
  const checkings: Checking[] = []
  for (const map of fieldsAcross(typeOf(inbound), held.replica.state, offer.delta.state)) {
    const { name, type, parts } = map
    if (!maps.includes(name) || cellOf(type) === undefined || parts[1] === type.bottom) continue
    const reason = refusalOf(name) ?? mapProblem(inbound, name)
    if (reason === undefined) {
      const comparison = compareRows(inbound, held, offer, map)
      checkings.push({ ...comparison, inbound, result, delta: offer.delta, map, refused: new Map() })
    } else {
      const dots = subtractContexts(heldDots(type, parts[1]), knownIn(held.replica.seen, held.ledger, name))
      result.refusals.push({ dots, reason, data: [name] })
    }
  }
  takeAll(checkings)
  for (const checking of checkings) recordRows(checking)
  return { ...result, refusals: result.refusals.filter(({ dots }) => hasDots(dots)) }
}

function mapProblem(inbound: Inbound, map: string): string | undefined {
  const { context, settings, from, of } = inbound
  if (isFollower(context) || settings.options.isRelayed || hasEqualServers(context, settings))
    return 'Only a single central server takes rows back.'
  if (hasField(lacksFor(context, settings[of], from), map)) return `There is no permission to read ${map}.`
  return permissionProblem(inbound, [map])
}

/** Adds the taken rows of one map to the ledger, and the rest to the refusals. */
function recordRows({ inbound, result, delta, map, refused, newer, current, covered }: Checking): void {
  const { context } = inbound
  const { name } = map
  const { ledger } = result.confirmed
  const taken = newer.filter(row => !refused.has(row))
  for (const { reads } of refused.values()) for (const field of reads) result.reads.add(field)
  result.refusals.push(...refuseRows(inbound, name, refused))
  const returned = joinAll(taken.map(({ dots }) => dots))
  let next = withReturned(ledger, returned)
  // Removals alone return no dot, but the ledger must show that the content has changed.
  if (taken.length > 0 && !hasDots(returned)) {
    const missing = commonDots(missingIn(ledger, name), delta.seen)
    next = withVoids(next, markersOf(replicaId(context.self, newInstanceId(context.moment)), missing))
  }
  result.confirmed = { ...result.confirmed, ledger: next }

  const dots = commonDots(covered, lostIn(next, name))
  const changed = taken.map(({ key }) => key).filter(key => current.has(key))
  for (const { key } of newer) current.delete(key)
  const isBehind = memoByIdentity((version: CausalContext) => !contextLeq(dots, version))
  const isNews = (key: string): boolean => isBehind(versionOfRow(inbound, name, key) ?? emptyContext())
  const keys = [...changed, ...current].filter(isNews)
  if (keys.length > 0) result.versions.push({ field: name, keys, dots })
}

interface Comparison {
  readonly newer: readonly NewerRow[]
  /** The keys of the sender's rows that include all changes in `covered`. */
  readonly current: Set<string>
  readonly covered: CausalContext
}

/** A stale row may lack a write that nobody has removed. So it only adds content. */
function compareRows(inbound: Inbound, { replica, ledger }: Confirmed, offer: Offer, map: FieldParts): Comparison {
  const { context, from, of } = inbound
  const { name, type } = map
  const cellType = cellOf(type) as AnyCrdt
  const [ours, theirs] = map.parts as [Cells, Cells]
  const { seen } = offer.delta
  const stale = rowsHooks(context)?.staleRowsOf(context, from, of)
  const staleKeys = new Set(stale?.keyHashes)
  const covered = subtractContexts(subtractContexts(seen, lostIn(offer.ledger, name)), stale?.dots ?? seen)
  const known = knownIn(replica.seen, ledger, name)
  const lost = lostIn(ledger, name)
  const newer: NewerRow[] = []
  const current = new Set<string>()
  if (!hasDots(commonDots(missingIn(ledger, name), seen))) return { newer, current, covered }
  champEach(theirs, (offered, key) => {
    const own = champGet(ours, key) ?? cellType.bottom
    const held = heldDots(cellType, offered)
    const isStale = staleKeys.has(staleHashOf(key)) || !hasDots(covered)
    const joined: unknown = cellType.join(
      own,
      offered,
      known,
      isStale ? emptyContext() : joinContexts(covered, held),
      null,
    )
    const dots = commonDots(held, lost)
    const asMap = (cell: unknown): Cells => champOf(cell === cellType.bottom ? [] : [[key, cell]])
    // The join alone would also differ in the history that clients do not get.
    if (hasDots(dots) || !showsSame(type, asMap(own), asMap(joined))) newer.push({ key, offered, joined, dots })
    if (!isStale) current.add(key)
  })
  return { newer, current, covered }
}

type Refusal = Required<Pick<Problem, 'reason' | 'reads'>>

interface Checking extends Comparison {
  readonly inbound: Inbound
  readonly result: ReturnedRows
  readonly delta: Delta<AnyCrdt>
  readonly map: FieldParts
  /** Gains the reason for each refused row. */
  readonly refused: Map<NewerRow, Refusal>
}

/** Rows that allow each other in a long chain must not cost one round for each. */
const extraRoundsMax = 4

/** Takes the allowed rows of all maps. A refused row gets another check: its rule may have missed a later one. */
function takeAll(checkings: readonly Checking[]): void {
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
  const part = { ...delta, state: withLeafField(type.bottom, leafAlong(type, [map]), offered) }
  const isJoined = rows.length > 1
  const problem: Problem | undefined = hasDots(aheadIn(map.type, offered))
    ? { reason: needsLost, data: [] }
    : problemOf(inbound, replica, after, part, false, { isJoined, start: syncedOf(inbound.context, inbound.of) })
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
  const parts = reason === checkSinglyReason ? oldestFirst(map, rows) : [rows.slice(0, half), rows.slice(half)]
  return parts.reduce((sum, some) => sum + takeAllowed(checking, some), 0)
}

/** Returns each row by itself, in the order of their last writes. */
function oldestFirst({ type }: FieldParts, rows: readonly NewerRow[]): (readonly NewerRow[])[] {
  return rows
    .map(row => ({ row, stamp: latestStampIn(cellOf(type) as AnyCrdt, row.offered) }))
    .sort((a, b) => a.stamp - b.stamp)
    .map(({ row }) => [row])
}

function withRows(
  type: AnyCrdt,
  replica: Replica<AnyCrdt>,
  map: FieldParts,
  rows: readonly NewerRow[],
): Replica<AnyCrdt> {
  const leaf = leafAlong(type, [map])
  const { bottom } = cellOf(map.type) as AnyCrdt
  let cells = leaf.get(replica.state) as Cells
  for (const { key, joined } of rows) cells = champUpdate(cells, key, () => (joined === bottom ? undefined : joined))
  return replicaOf(replica.id, { ...replica, state: withLeafField(replica.state, leaf, cells) }, emptyDeltaLog())
}

/** A rule can have another reason for each row. */
const reasonsMax = 20

function refuseRows({ context, of }: Inbound, map: string, refused: ReadonlyMap<NewerRow, Refusal>): Reason[] {
  const byReason = new Map<string, CausalContext[]>()
  for (const [{ dots }, { reason: given }] of refused) {
    const reason = byReason.has(given) || byReason.size < reasonsMax ? given : 'The server refuses them.'
    const listed = byReason.get(reason)
    if (listed === undefined) byReason.set(reason, [dots])
    else listed.push(dots)
  }
  const refusals = Array.from(byReason, ([reason, all]) => ({ dots: joinAll(all), reason, data: [map] }))
  const { refusedRows = emptyContext() } = serversOf(context, of)
  setServers(context, of, { refusedRows: joinAll([refusedRows, ...refusals.map(({ dots }) => dots)]) })
  return refusals
}

/**
 * Takes back the rows that a server has lost, from a client that holds only some rows of a map. Each row is joined
 * (`server-compare-rows.ts`) and checked (`server-check-rows.ts`) alone. A row that the client lacks stays as it is.
 */

import { type CausalContext, contextLeq, emptyContext, subtractContexts } from '../../../clocks/causal-context'
import { replicaId } from '../../../clocks/replica-id'
import { memoByIdentity } from '../../../core/base/memo'
import { cellOf } from '../../../replica/settle'
import { hasField } from '../../base/field-set'
import { heldDots, joinAll } from '../../base/held-dots'
import { commonDots, hasDots, missingIn, withVoids } from '../../base/ledger'
import { newInstanceId } from '../../kernel/effects'
import { isFollower, serversOf, setServers } from '../../kernel/outbox-context'
import { fieldsAcross } from '../../sync/core/leaf-fields'
import type { Reason } from '../../wire/outbox-messages'
import { markersOf } from '../common/agreement'
import type { Confirmed, Offer } from '../common/field-join'
import { lacksFor } from '../common/hidden-fields'
import { permissionProblem, typeOf } from '../common/incoming'
import { hasEqualServers } from '../common/other-servers'
import { knownIn, lostIn, withReturned } from '../common/returned-dots'
import type { Inbound } from '../common/settings'
import { type Checking, type Refusal, takeAll } from './server-check-rows'
import { compareRows, type NewerRow } from './server-compare-rows'
import { type RowVersion, versionOfRow } from './server-row-versions'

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
    const { name, type, states } = map
    if (!maps.includes(name) || cellOf(type) === undefined || states[1] === type.bottom) continue
    const reason = refusalOf(name) ?? mapProblem(inbound, name)
    if (reason === undefined) {
      const comparison = compareRows(inbound, held, offer, map)
      checkings.push({ ...comparison, inbound, result, delta: offer.delta, map, refused: new Map() })
    } else {
      const dots = subtractContexts(heldDots(type, states[1]), knownIn(held.replica.seen, held.ledger, name))
      result.refusals.push({ dots, reason, data: [name] })
    }
  }
  takeAll(checkings)
  for (const checking of checkings) recordRows(result, checking)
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
function recordRows(result: ReturnedRows, { inbound, delta, map, refused, newer, current, covered }: Checking): void {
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

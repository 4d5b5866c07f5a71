/** A server's checks of a submitted change: permissions, rules, limits and timestamps. */

import { contextLeq, contextsDisjoint, subtractContexts } from '../../../clocks/causal-context'
import { hlcTick, perMs, type Stamp } from '../../../clocks/hlc'
import { type ReplicaId, replicaIdParts } from '../../../clocks/replica-id'
import { getOf, mapReplicas } from '../../../clocks/replica-map'
import { aheadIn } from '../../../codec/hash-writer'
import { findLast } from '../../../core/collections/arrays'
import { latestStamp, type Mark, replacementStamp } from '../../../replica/chain'
import { merge } from '../../../replica/merge'
import { type Delta, makeDelta, type Replica } from '../../../replica/replica'
import {
  authorOf,
  blankDelta,
  emptyChange,
  hasCustomBlank,
  meetsWaiting,
  omitsSeed,
  restampDelta,
  somePart,
  staysWaiting,
  unwrittenSeeds,
} from '../../../replica/settle'
import { type AnyCrdt, shownState } from '../../../types/contract'
import { showsSame } from '../../../types/shows-same'
import { incomingOf, splitRowReason } from '../../base/change-filter'
import { commonDots, hasDots, hasMissing, type Ledger } from '../../base/ledger'
import { timeSpan } from '../../base/steady-clock'
import { isConnected, isUpstream, keepReasons, ledgerIn, ownerOf, post } from '../../kernel/outbox-context'
import type { Entry } from '../../state/entry'
import { latestStampIn } from '../../sync/core/change-filter'
import { fieldsAcross, namesHeld } from '../../sync/core/leaf-fields'
import type { Rejection } from '../../sync/core/sync'
import type { Confirmed } from '../common/field-join'
import { checkedDots, growthProblem, limitError, permissionProblem, typeOf } from '../common/incoming'
import { lostIn } from '../common/returned-dots'
import { replicaWithout } from '../common/seen-dots'
import type { Inbound, Problem } from '../common/settings'
import { needsLost, needsVoid } from '../rejections/rebase-entry'

type Version = Replica<AnyCrdt>

interface Circumstances {
  /** True if the change may consist of several, which the caller can check one by one. */
  readonly isJoined?: boolean
  /** The version before the repair that the change belongs to. */
  readonly start?: Version
}

/**
 * Returns why the step from one version to the next is not allowed. Unless `isWhole`, only the fields that differ count
 * as changed.
 */
export function problemOf(
  inbound: Inbound,
  before: Version,
  after: Version,
  delta: Delta<AnyCrdt>,
  isWhole = true,
  { isJoined = false, start = before }: Circumstances = {},
): Problem | undefined {
  const { context, settings, from, of } = inbound
  const { type, judge } = settings[of]
  const earlier = start.state === before.state ? undefined : () => incomingOf(of, from, type, start, before)
  const checking = { isJoined, earlier, reads: new Set<string>() }
  const rejection = judge?.(from, { before, after, checking }, isWhole ? delta : undefined)
  const ledger = ledgerIn(context, of)
  if (rejection?.reason === splitRowReason)
    return lostRowCause(type, ledger, delta, before) ?? missingCause(inbound, ledger, delta, after) ?? rejection
  if (rejection !== undefined) return Object.assign(rejection, { reads: [...checking.reads] })
  const reason = growthProblem(inbound, before, after, delta)
  if (reason !== undefined) return { reason, data: [] }
  return isWhole ? missingCause(inbound, ledger, delta, after) : undefined
}

/** A row that the server has lost looks like a deleted one, but its author may still return it. */
function lostRowCause(type: AnyCrdt, ledger: Ledger, delta: Delta<AnyCrdt>, before: Version): Rejection | undefined {
  const maps = fieldsAcross(type, delta.state, before.state).filter(
    ({ name, type: map, states: [edits, rows] }) =>
      hasDots(lostIn(ledger, name)) && somePart(map, edits, [rows], (cell, _, [row]) => !cell.alive(row)),
  )
  return maps.length === 0 ? undefined : { reason: needsLost, data: maps.map(({ name }) => name) }
}

/**
 * Returns a rejection if a change refers to content that the server has lost. It would have no effect, even after a
 * repair has returned that content.
 *
 * Delivery is causal, so an insertion can only be waiting because its adjacent element is lost. The ledger may not list
 * that element, because a refused repair records no missing dots.
 */
export function missingCause(
  inbound: Inbound,
  ledger: Ledger,
  delta: Delta<AnyCrdt>,
  after: Version,
): Rejection | undefined {
  const type = typeOf(inbound)
  const { sequences } = inbound.settings
  if (!hasMissing(ledger) && !staysWaiting(type, delta.state, after.state, sequences)) return undefined
  const fields = fieldsAcross(type, delta.state, after.state).filter(
    ({ name, type: field, states: [change, merged] }) => {
      if (staysWaiting(field, change, merged, sequences)) return true
      const missing = subtractContexts(lostIn(ledger, name), delta.seen)
      if (contextsDisjoint(delta.ahead, missing)) return false
      return !contextsDisjoint(subtractContexts(aheadIn(field, change), ledger.voids), missing)
    },
  )
  const data = fields.map(({ name }) => name)
  return data.length === 0 ? undefined : { reason: needsLost, data }
}

/**
 * Returns true if a merge has dropped a removal because its target is lost. A later repair would then revive the
 * removed content.
 */
export function forgetsRemoval(type: AnyCrdt, { replica, ledger }: Confirmed, ...inputs: Delta<AnyCrdt>[]): boolean {
  return inputs.some(({ state, ahead }) =>
    fieldsAcross(type, state, replica.state).some(({ name, type: field, states }) => {
      const dots = subtractContexts(commonDots(ahead, lostIn(ledger, name)), ledger.voids)
      // Texts and lists keep such a deletion, so check whether the merge has really dropped it.
      return hasDots(dots) && !contextLeq(commonDots(dots, aheadIn(field, states[0])), aheadIn(field, states[1]))
    }),
  )
}

/**
 * Returns true if the sender may cause the rejection of an entry. That consumes its dots, so a read-only peer may do it
 * only for its own changes. A peer with any write permission could consume them anyway, by forwarding a change under
 * them.
 *
 * An entry that the sender got from an edge is left to its author, unless it is a placeholder. The edge has then asked
 * for the rejection, and the sender's insertions may be anchored to its tombstones.
 */
export function mayVoid(inbound: Inbound, { delta, isForeign, isVoid }: Entry): boolean {
  const { context, from } = inbound
  const { name } = replicaIdParts(authorOf(delta))
  const isAuthor = name === from || (ownerOf(name) === ownerOf(from) && !isConnected(context, name))
  return isAuthor || ((!isForeign || isVoid) && permissionProblem(inbound, []) === undefined)
}

/** Placeholders take space too, and may exceed the limits by a quarter. */
const voidShare = 1.25

/**
 * Returns the placeholder of a change, and the version with it. A placeholder that would reveal content which no rule
 * has seen is replaced by the empty change.
 */
export function safePlaceholder(
  inbound: Inbound,
  before: Version,
  change: Delta<AnyCrdt>,
): { readonly delta: Delta<AnyCrdt>; readonly after: Version; readonly isRewritten?: true } {
  const type = typeOf(inbound)
  const { sequences } = inbound.settings
  const placeholder = blankDelta(type, change, sequences)
  const after = merge(type, before, placeholder)
  // Comparing values costs O(size of the fields), so avoid it. A built-in placeholder changes a value only if content
  // was waiting for its dots, or if it replaces initial content.
  const isSafe =
    after.state === before.state ||
    (contextsDisjoint(before.ahead, placeholder.seen) &&
      !meetsWaiting(type, placeholder.state, before.state, sequences) &&
      !unwrittenSeeds(type, before.state).some(seed => omitsSeed(placeholder, seed)) &&
      !hasCustomBlank(type)) ||
    showsSame(type, shownState(type, before.state), shownState(type, after.state))
  const delta = isSafe ? placeholder : emptyChange(type, change)
  const { fieldBytesMax, storeBytesMax, writersMax } = inbound.settings.limits
  const limits = {
    fieldBytesMax: voidShare * fieldBytesMax,
    storeBytesMax: voidShare * storeBytesMax,
    writersMax: Math.ceil(voidShare * writersMax),
  }
  const problem = growthProblem(inbound, before, after, delta, limits)
  if (problem !== undefined) throw limitError(problem)
  return isSafe ? { delta, after } : { delta, after: merge(type, before, delta), isRewritten: true }
}

/**
 * Corrects the timestamps of a delta: none may be too far ahead of this clock, and each writer's must ascend from its
 * last one in `version`. Returns `delta` itself if they are valid.
 */
export function withValidStamps(inbound: Inbound, version: Delta<AnyCrdt>, delta: Delta<AnyCrdt>): Delta<AnyCrdt> {
  const { context, settings, of } = inbound
  const { type } = settings[of]
  const { fromMs } = timeSpan(context.clock, context.moment)
  // A second after the newest timestamp is always allowed, or writers that have seen it would be locked out.
  const limit = Math.max((fromMs + settings.clockAheadMs) * perMs, version.stamp + 1000 * perMs)
  const known = (id: ReplicaId, { counter }: Mark): Mark | undefined =>
    findLast(getOf(version.chains, id) ?? [], mark => mark.counter === counter)
  const isAhead = Math.max(delta.stamp, latestStampIn(type, delta.state)) > limit
  const isAligned = delta.chains.ids.every((id, i) => {
    const first = delta.chains.values[i]?.[0] as Mark
    return (known(id, first) ?? first).stamp === first.stamp
  })
  if (!isAhead && isAligned) return delta

  const stamp = replacementStamp(hlcTick(version.stamp as Stamp, Math.max(0, Math.floor(fromMs))))
  const { state } = isAhead ? restampDelta(type, delta, limit, stamp, version.state) : delta
  const chains = mapReplicas(delta.chains, (marks, id) => {
    let last = 0
    return marks.map(mark => {
      const wanted = known(id, mark)?.stamp ?? (mark.stamp > limit ? stamp : mark.stamp)
      last = wanted > last ? wanted : replacementStamp(last + 1)
      return { ...mark, stamp: last }
    })
  })
  return makeDelta<AnyCrdt>(delta.names, delta.seen, delta.ahead, chains, latestStamp(chains), state)
}

/**
 * Checks an entry at an edge, which cannot reject it for good. Returns the entry if it is allowed, or else its
 * placeholder, which asks the authority to reject it. Returns undefined if the edge keeps neither.
 *
 * @param isAfterVeto true if the sender has yet to settle. Its entries may build on a void, so only a lack of
 * permission counts.
 */
export function checkAtEdge(
  inbound: Inbound,
  shown: Replica<AnyCrdt>,
  entry: Entry,
  isAfterVeto: boolean,
): Entry | undefined {
  const { context, from, of } = inbound
  const { delta } = entry
  const dots = checkedDots(entry)
  const isNew = contextsDisjoint(dots, shown.seen)
  const before = isNew ? shown : replicaWithout(shown, dots)
  const denied = entry.isVoid ? undefined : permissionProblem(inbound, namesHeld(typeOf(inbound), delta.state))
  if (isAfterVeto && denied === undefined) return undefined
  const problem = problemAtEdge(inbound, before, entry, denied)
  if (problem === undefined) return entry
  const isAbove = isUpstream(context, from)
  if (isAbove && !entry.isVoid) return undefined
  const reason = { dots, reason: problem.reason, data: problem.data }
  const mayAskForVoid = isAbove || contextLeq(dots, ledgerIn(context, of).voids) || (isNew && mayVoid(inbound, entry))
  if (!mayAskForVoid) {
    post(context, from, { kind: 'drop', of, reason })
    return undefined
  }
  const placeholder = safePlaceholder(inbound, before, delta).delta
  if (entry.isVoid) return { ...entry, delta: placeholder }
  keepReasons(context, of, [{ ...reason, sender: from }])
  return { delta: placeholder, undoes: undefined, isVoid: true, saw: entry.saw }
}

/** Returns why an edge does not allow an entry: a rule comes first, then a permission, then the size. */
function problemAtEdge(
  inbound: Inbound,
  before: Replica<AnyCrdt>,
  { delta, isVoid }: Entry,
  denied: string | undefined,
): Pick<Problem, 'reason' | 'data'> | undefined {
  const { type, judge } = inbound.settings[inbound.of]
  const after = merge(type, before, delta)
  if (isVoid) return { reason: needsVoid, data: [] }
  const reason = denied ?? growthProblem(inbound, before, after, delta)
  const refusal = reason ? { reason, data: namesHeld(type, delta.state) } : undefined
  return judge?.(inbound.from, { before, after }, delta) ?? refusal
}

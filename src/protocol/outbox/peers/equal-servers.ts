/**
 * Syncs servers of equal rank. They use anti-entropy while their ledgers agree, and send each other new voids first. If
 * they disagree, they merge their whole states (`disputes.ts`). docs/internals/outbox.md explains the terms.
 */

import { type CausalContext, contextLeq, contextsDisjoint, subtractContexts } from '../../../clocks/causal-context'
import { deltaOf } from '../../../replica/replica'
import { classes, type DataClass } from '../../base/data-class'
import { isEmpty } from '../../base/field-set'
import { commonDots, emptyLedger, hasDots, withVoids } from '../../base/ledger'
import {
  contactOf,
  disconnect,
  keepReasons,
  ledgerIn,
  post,
  setClass,
  setContact,
  setServers,
  syncedOf,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { notifyMachines } from '../../replicated/part'
import { areEditionsApart } from '../../storage/old-editions'
import type { Body, BodyOf, Claim, Notice, Repair } from '../../wire/outbox-messages'
import { claimOf, claimsOf, sendRepair, stopSync } from '../client/follow'
import { submitAll } from '../client/submit'
import { disputesIn, hasOtherForm, haveSameDecisions, haveSameDisputes, haveSameMissing } from '../common/agreement'
import { lacksFor } from '../common/hidden-fields'
import { decodeDelta, limitError } from '../common/incoming'
import { isTrusted } from '../common/other-servers'
import type { Inbound, OutboxSettings } from '../common/settings'
import { addAndPublishVoids } from '../server/answer-follow'
import { problemOf } from '../server/checks'
import { releaseVoids } from '../server/commit'
import { startOver } from './direct-peers'
import { adoptState, joinedState, newDispute } from './disputes'
import { addHolds, heldInStream, receiveHeld, receiveHold, repeatHolds } from './holds'

/** Sends a summary of this server's state. The sync starts when the peer's summary has arrived. */
export function compareWith(context: StepContext, settings: OutboxSettings, name: string, isAsking = true): void {
  post(context, name, { kind: 'compare', claims: claimsOf(context, settings), isAsking })
}

export function receiveFromEqual(context: StepContext, settings: OutboxSettings, from: string, body: Body): void {
  if (body.kind === 'compare') compare(context, settings, from, body)
  else if (!isTrusted(context, settings, from)) return
  else if (body.kind === 'hold') receiveHold(context, settings, from, body)
  else if (body.kind === 'held') receiveHeld(context, body)
  else if (body.kind === 'repair') receiveState({ context, settings, from, of: body.of }, body)
  else if (body.kind === 'voids') receiveVoids(context, settings, from, body)
}

function receiveVoids(
  context: StepContext,
  settings: OutboxSettings,
  from: string,
  { of, dots, reasons }: BodyOf<'voids'>,
): void {
  const newReasons = reasons.filter(reason => !contextLeq(reason.dots, ledgerIn(context, of).voids))
  keepReasons(context, of, newReasons)
  const isAdopted = adoptVoids(context, settings, of, dots)
  if (!isAdopted) startOver(context, settings, from)
}

/**
 * Adds another server's voids. Returns false instead if this server has accepted one of those changes, or if they mark
 * a dispute or a conflicting rewrite.
 */
function adoptVoids(context: StepContext, settings: OutboxSettings, of: DataClass, voids: CausalContext): boolean {
  const { ledger, unsavedVoids } = context.outbox[of]
  const news = subtractContexts(voids, ledger.voids)
  const { seen } = syncedOf(context, of)
  if (!contextsDisjoint(news, seen) || disputesIn(news).length > 0 || hasOtherForm({ seen, ledger }, news)) return false
  addAndPublishVoids(context, settings[of], news)
  // The other server has saved these voids, and sends their placeholders next. Those must not reach a follower before
  // their voids.
  const savedThere = commonDots(unsavedVoids, voids)
  if (hasDots(savedThere)) {
    setClass(context, of, { unsavedVoids: subtractContexts(unsavedVoids, savedThere) })
    releaseVoids(context, settings, of, savedThere)
  }
  return true
}

const canMerge = (a: Omit<Claim, 'lacks'>, b: Omit<Claim, 'lacks'>): boolean =>
  haveSameDecisions(a, b) && haveSameDisputes(a.ledger.voids, b.ledger.voids) && haveSameMissing(a.ledger, b.ledger)

/** Handles a peer's summary: the two sync if they agree, and otherwise exchange whole states or disconnect. */
function compare(
  context: StepContext,
  settings: OutboxSettings,
  from: string,
  { claims, isAsking }: BodyOf<'compare'>,
): void {
  const { isDirect, event } = contactOf(context, from)
  if (classes.some(of => !isEmpty(lacksFor(context, settings[of], from)) || !isEmpty(claims[of].lacks))) return
  if (isAsking) compareWith(context, settings, from, false)
  const isEqual = isTrusted(context, settings, from)
  const differing = classes.filter(of => !canMerge(claimOf(context, settings[of]), claims[of]))
  const agrees = differing.length === 0
  const hasOtherEdition = classes.some(of => areEditionsApart(syncedOf(context, of).seen, claims[of].seen))
  const isApart = hasOtherEdition || (!agrees && !isEqual)
  if (isDirect && !isAsking && agrees) return
  stopSync(context, settings, from)
  setContact(context, from, { isDirect: !isApart && agrees })
  if (isApart) {
    const reason =
      'The two servers have different histories. Let them write all fields of each other, or start one with ' +
      'an empty storage.'
    disconnect(context, from, reason)
  } else if (!agrees) {
    for (const of of differing) sendRepair(context, settings, from, of, deltaOf(syncedOf(context, of)))
    submitAll(context, settings)
  } else {
    if (isEqual) for (const of of classes) adoptVoids(context, settings, of, claims[of].ledger.voids)
    // The role `server` skips the timestamp check, because the changes of a trusted server are final.
    notifyMachines(context, settings, { kind: 'connected', peer: from, role: isEqual ? 'server' : event.role })
    repeatHolds(context, settings)
  }
}

function receiveState(inbound: Inbound, { ledger, bytes }: Repair): void {
  const { context, settings, from, of } = inbound
  const version = decodeDelta(inbound, bytes)
  const before = syncedOf(context, of)
  const next = joinedState(context, settings, of, version, ledger)
  const problem = problemOf(inbound, before, next.replica, version, false)
  if (problem !== undefined) throw limitError(problem.reason)
  const wasOpen = contactOf(context, from).isDirect
  const isAdopted = adoptState(context, settings, of, next, from)
  // Adopting a state restarts only the syncs that were open.
  if (!isAdopted || !wasOpen) compareWith(context, settings, from)
}

/** Handles a notice from the stream of a relay engine. */
export function receiveNotice(context: StepContext, settings: OutboxSettings, notice: Notice): void {
  if (notice.kind === 'held') for (const of of classes) heldInStream(context, of, notice.round)
  else if (notice.kind === 'voids') receiveStreamed(context, settings, notice)
  else if (notice.kind === 'hold') addHolds(context, settings, notice.of, notice.dots)
  else setServers(context, notice.of, { streamed: notice.dots })
}

function receiveStreamed(
  context: StepContext,
  settings: OutboxSettings,
  { of, dots, version }: Extract<Notice, { kind: 'voids' }>,
): void {
  const ours = claimOf(context, settings[of])
  const ledger = { ...ours.ledger, voids: dots }
  const other = 'another one on its relay engine'
  if (version !== undefined && !canMerge(ours, { seen: version.seen, ledger })) {
    const joined = joinedState(context, settings, of, version, { ...emptyLedger, voids: dots })
    adoptState(context, settings, of, joined, other)
  } else if (!adoptVoids(context, settings, of, dots)) {
    // This void makes this server publish its state, from which the other servers detect the dispute.
    const marked = withVoids(ledgerIn(context, of), newDispute(context))
    adoptState(context, settings, of, { replica: syncedOf(context, of), ledger: marked, reports: [] }, other)
  }
}

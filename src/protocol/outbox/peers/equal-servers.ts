/**
 * Syncs servers of equal rank. They use anti-entropy while their ledgers agree, and send each other new rejections
 * first.
 *
 * If they disagree, they merge their whole states, which can change the content of known changes. Such a *dispute*
 * leaves a marker in the ledger, and every replica without that marker then replaces its state.
 *
 * The *ledger* lists the rejected changes (*voids*), and those whose content a server has lost (*missing*). A *blank*
 * is the placeholder that replaces a rejected change: the same ids, no visible content. A *follower* is a client, or a
 * server that is the client of another.
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  rangeContext,
  sameContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import { replicaId } from '../../../clocks/replica-id'
import { type Delta, deltaOf } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { classes, type DataClass } from '../../base/data-class'
import { isEmpty, noFields } from '../../base/field-set'
import {
  commonDots,
  emptyLedger,
  hasDots,
  type Ledger,
  missingAnywhere,
  voidsOnlyIn,
  withVoids,
} from '../../base/ledger'
import { newInstanceId } from '../../kernel/effects'
import {
  contactOf,
  disconnect,
  keepReasons,
  ledgerIn,
  markDirty,
  post,
  setClass,
  setContact,
  setServers,
  syncedOf,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { notifyMachines } from '../../replicated/part'
import { editionOf } from '../../storage/old-editions'
import type { Body, BodyOf, Claim, Notice, Repair } from '../../wire/outbox-messages'
import { claimOf, claimsOf, sendRepair, stopSync } from '../client/follow'
import { submitAll } from '../client/submit'
import {
  disputeName,
  disputesIn,
  hasOtherForm,
  haveSameDecisions,
  haveSameDisputes,
  haveSameMissing,
  haveSameVerdicts,
  isSameLedger,
} from '../common/agreement'
import { type Confirmed, confirmedWithLedger, forcedGains, withGains } from '../common/field-join'
import type { Inbound, OutboxSettings } from '../common/settings'
import { addAndPublishVoids, lacksFor } from '../server/answer-follow'
import { forgetsRemoval, problemOf } from '../server/checks'
import { releaseVoids } from '../server/commit'
import { decodeDelta, limitError } from '../server/incoming'
import { isTrusted } from '../server/other-servers'
import { restartAuthority, startOver } from './direct-peers'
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
  else if (body.kind === 'voids') {
    const { of, dots, reasons } = body
    keepReasons(
      context,
      of,
      reasons.filter(reason => !contextLeq(reason.dots, ledgerIn(context, of).voids)),
    )
    if (!adoptVoids(context, settings, of, dots)) startOver(context, settings, from)
  }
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
  // The other server has saved these voids, and sends their blanks next. Those must not reach a follower before their
  // voids.
  const savedThere = commonDots(unsavedVoids, voids)
  if (hasDots(savedThere)) {
    setClass(context, of, { unsavedVoids: subtractContexts(unsavedVoids, savedThere) })
    releaseVoids(context, settings, of, savedThere)
  }
  return true
}

const canMerge = (a: Omit<Claim, 'lacks'>, b: Omit<Claim, 'lacks'>): boolean =>
  haveSameDecisions(a, b) && haveSameDisputes(a.ledger.voids, b.ledger.voids) && haveSameMissing(a.ledger, b.ledger)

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
  const editions = classes.map(of => [syncedOf(context, of).seen, claims[of].seen].filter(hasDots).map(editionOf))
  const isApart = editions.some(both => new Set(both).size > 1) || (!agrees && !isEqual)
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
  if (!(adoptState(context, settings, of, next, from) && wasOpen)) compareWith(context, settings, from)
}

/** The result of joining whole states. */
interface Joined extends Confirmed {
  /**
   * Error messages about what the merge lost. Two different rebases of an accepted change need none, since both are
   * valid.
   */
  readonly reports: readonly string[]
}

const twoVerdicts =
  'decided differently about a change while they could not reach each other. ' +
  'It now counts as rejected, but a part of its effect may remain. ' +
  'Make both servers members to prevent this.'
const forgottenRemoval =
  'could not keep a removal, because one of them had lost its content. ' +
  'The removed value may return when a client restores that content.'

function joinedState(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  version: Delta<AnyCrdt>,
  theirs: Ledger,
): Joined {
  const { type } = settings[of]
  const ours = confirmedWithLedger(context, of)
  const offer = { delta: version, ledger: theirs, lacks: noFields }
  // Both servers must keep the same content, so the last dispute that only one of them knows decides.
  const onlyOurs = disputesOnlyIn(ours.ledger, theirs)
  const onlyTheirs = disputesOnlyIn(theirs, ours.ledger)
  const [gains, hasConflict] = forcedGains(type, ours, offer, (onlyTheirs.at(-1) ?? '') > (onlyOurs.at(-1) ?? ''))
  const { replica, ledger } = withGains(type, ours, offer, gains, noFields)
  const versions = [
    { seen: version.seen, ledger: theirs },
    { seen: ours.replica.seen, ledger: ours.ledger },
  ] as const
  const isForgetting = forgetsRemoval(type, { replica, ledger }, ours.replica, version)
  const reports = [...(haveSameVerdicts(...versions) ? [] : [twoVerdicts]), ...(isForgetting ? [forgottenRemoval] : [])]
  // If one server's disputes strictly include the other's, its content wins, and no new marker is needed.
  const isTie = onlyOurs.length > 0 === onlyTheirs.length > 0
  const isNew = isForgetting || !haveSameDecisions(...versions) || (hasConflict && isTie)
  const voids = [theirs.voids, isNew ? newDispute(context) : emptyContext()].reduce(joinContexts, ours.ledger.voids)
  return { replica, ledger: { ...ledger, voids }, reports }
}

const disputesOnlyIn = (a: Ledger, b: Ledger): readonly string[] => disputesIn(voidsOnlyIn(a, b))

const newDispute = ({ moment }: StepContext): CausalContext =>
  rangeContext(replicaId(disputeName, newInstanceId(moment)), 1, 1)

/** Returns false if the result adds nothing. Otherwise all peers compare again. */
function adoptState(
  context: StepContext,
  settings: OutboxSettings,
  of: DataClass,
  next: Joined,
  from: string,
): boolean {
  const { replica, ledger, reports } = next
  const old = syncedOf(context, of)
  const before = ledgerIn(context, of)
  const isSame = replica.state === old.state && sameContexts(replica.seen, old.seen)
  if (isSame && isSameLedger(ledger, before)) return false
  // Clients of earlier releases cannot replace their data.
  const isRewritten = !haveSameDisputes(ledger.voids, before.voids)
  const repaired = joinContexts(context.outbox[of].repaired, isRewritten ? old.seen : missingAnywhere(ledger))
  setClass(context, of, { ledger, repaired })
  markDirty(context, settings[of], true)
  restartAuthority(context, settings, of, replica)
  for (const report of reports)
    context.effects.push({ kind: 'error', text: `Store: this server and ${from} ${report}` })
  return true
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
  if (version !== undefined && !canMerge(ours, { seen: version.seen, ledger }))
    adoptState(
      context,
      settings,
      of,
      joinedState(context, settings, of, version, { ...emptyLedger, voids: dots }),
      other,
    )
  else if (!adoptVoids(context, settings, of, dots)) {
    // The marker makes this server publish its state, from which the other servers detect the dispute.
    const marked = withVoids(ledgerIn(context, of), newDispute(context))
    adoptState(context, settings, of, { replica: syncedOf(context, of), ledger: marked, reports: [] }, other)
  }
}

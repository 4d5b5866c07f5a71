/**
 * A follower with several sources of confirmed state: unrelated servers, or neighbors while none reaches a server.
 *
 * Its ledger merges theirs, and so can reject a change that one of them has accepted and not yet delivered. The
 * handshake cannot detect that. So the follower keeps each source's ledger, and compares again whenever either changes.
 */

import {
  type CausalContext,
  contextLeq,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import { loggedChanges } from '../../../replica/diff'
import type { AnyCrdt } from '../../../types/contract'
import { classes, type DataClass } from '../../base/data-class'
import { sameFields } from '../../base/field-set'
import { hasDots, type Ledger, withoutVoids, withVoids } from '../../base/ledger'
import { hasPartialMaps } from '../../base/pseudo-fields'
import {
  byClass,
  contactOf,
  followerOf,
  hasUpstream,
  isAuthorityPeer,
  isSourceOpen,
  isUpstream,
  isVoter,
  noteOnLink,
  peerNames,
  setContact,
  setFollower,
  syncedOf,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { notifySync } from '../../replicated/class-data'
import { setLacks } from '../../replicated/lacks'
import { notifyMachines, receiveSyncMessage } from '../../replicated/part'
import type { Source } from '../../state/outbox-state'
import { lacksOf } from '../../state/partial-state'
import { type SyncState, unknownPeer } from '../../sync/core/sync-state'
import type { ClassMessage } from '../../wire/node-message'
import type { Body, BodyOf } from '../../wire/outbox-messages'
import { adoptLedger, claimOf, detachPeer, detachPeers, sendRepair } from '../client/follow'
import { awaitsTab } from '../client/queries'
import { receiveAsFollower, showJoined } from '../client/receive'
import { arrange, isFollowing } from '../client/roles'
import {
  announced,
  canCombine,
  hasOtherForm,
  haveSameMissing,
  isSameLedger,
  joinLedgers,
  ledgerWithin,
  waitsForMissing,
} from '../common/agreement'
import { checkpoint } from '../common/rollback'
import type { OutboxSettings } from '../common/settings'

/** Returns true for an authority beside the upstream, unless both are members and so sync with each other. */
export function isSecondServer(context: StepContext, name: string): boolean {
  // Single rows come from the upstream, and must not fall behind the other fields.
  if (hasPartialMaps(context.partial.lacks) || awaitsTab(context)) return false
  const { upstream = name } = context.outbox
  const areMembers = isVoter(context, name) && isVoter(context, upstream)
  return name !== upstream && isAuthorityPeer(contactOf(context, name)) && !areMembers
}

export const hasSecondServer = (context: StepContext): boolean =>
  peerNames(context).some(name => isSecondServer(context, name))

/** Stops anti-entropy from sending to a server, by reporting backpressure. */
function stopSending(context: StepContext, settings: OutboxSettings, name: string, of: DataClass): void {
  const out = (context[of].sync as SyncState<AnyCrdt>).peers.get(name)?.out
  if (out?.isSlow === false) notifySync(context, settings[of], { kind: 'pressed', peer: name, isSlow: true })
}

/** Sends a server the confirmed changes that came from elsewhere. They precede the entries that may depend on them. */
export function passOn(context: StepContext, settings: OutboxSettings, name: string): void {
  if (offerLost(context, settings)) return
  for (const of of classes) {
    const { replica, peers } = context[of].sync as SyncState<AnyCrdt>
    const { seen, out } = peers.get(name) ?? unknownPeer
    if (out === undefined || followerOf(context, of).reset !== undefined) continue
    // The sync machine would send them too, but without the ledger.
    stopSending(context, settings, name, of)
    if (contextLeq(replica.seen, joinContexts(seen, contactOf(context, name)[of].offered ?? seen))) continue

    noteOnLink(context, name, of, { offered: replica.seen })
    sendRepair(context, settings, name, of, loggedChanges(settings[of].type, replica, seen).delta, { isPassedOn: true })
  }
}

/**
 * Offers the confirmed changes that all servers lack as an ordinary repair, which ends in a reset if it is refused.
 * With `passOn`, a refusal would leave this store diverged forever. Returns false if there are none.
 */
function offerLost(context: StepContext, settings: OutboxSettings): boolean {
  const servers = peerNames(context).filter(name => isUpstream(context, name) || isSecondServer(context, name))
  if (!isFollowing(context) || !servers.every(name => isSourceOpen(context, name))) return false
  const of = classes.find(each => hasDots(unknownTo(context, servers, each)))
  if (of === undefined) return false
  setFollower(context, of, { isOffering: true })
  detachPeers(context, settings)
  arrange(context, settings)
  return true
}

/** Returns the confirmed dots that all of some servers are known to lack. */
function unknownTo(context: StepContext, servers: readonly string[], of: DataClass): CausalContext {
  const { replica, peers } = context[of].sync
  return servers.reduce((rest, name) => {
    const peer = peers.get(name)
    return peer?.out === undefined ? emptyContext() : subtractContexts(rest, peer.seen)
  }, replica.seen)
}

type Answer = BodyOf<'answer'>

const openSource = (context: StepContext, name: string): Source | undefined =>
  isSourceOpen(context, name) ? contactOf(context, name).source : undefined

function noteLedger(context: StepContext, name: string, of: DataClass, ledger: Ledger): void {
  const source = openSource(context, name)
  if (source) setContact(context, name, { source: { ...source, ledgers: { ...source.ledgers, [of]: ledger } } })
}

/**
 * Returns true if a source has a change whose verdict, form or missing fields differ from those in this follower's
 * ledger.
 */
function contradicts(context: StepContext, settings: OutboxSettings, name: string, of: DataClass): boolean {
  const ledger = openSource(context, name)?.ledgers?.[of]
  if (ledger === undefined) return false
  const ours = claimOf(context, settings[of])
  return !canCombine({ seen: context[of].sync.peers.get(name)?.seen ?? emptyContext(), ledger }, ours, ours.lacks)
}

/**
 * Repeats the handshake with a source. If the two still differ, the upstream then causes a reset, and any other source
 * refuses.
 */
function compareAgain(context: StepContext, settings: OutboxSettings, name: string): void {
  if (isUpstream(context, name)) detachPeers(context, settings)
  else detachPeer(context, settings, name)
  arrange(context, settings)
}

/** Handles a message of the sync protocol, unless it shows that its sender contradicts the ledger. */
export function receiveCheckedSync(
  context: StepContext,
  settings: OutboxSettings,
  from: string,
  message: ClassMessage,
): void {
  const restore = checkpoint(context)
  receiveSyncMessage(context, settings, from, message)
  if (contradicts(context, settings, from, message.to)) {
    restore()
    compareAgain(context, settings, from)
  } else showJoined(context, settings)
}

/** Handles an outbox message, and then checks the other sources against the new ledger. */
export function receiveCheckedBody(context: StepContext, settings: OutboxSettings, from: string, body: Body): void {
  if (body.kind === 'voids') receiveSourceVoids(context, settings, from, body)
  else if (body.kind === 'answer' && isUpstream(context, from)) receiveUpstreamAnswer(context, settings, from, body)
  else receiveAsFollower(context, settings, from, body)
  if (body.kind !== 'voids' && body.kind !== 'answer') return
  // Skip the sender: until its handshake arrives, the sync machine may describe an earlier instance of it.
  for (const name of peerNames(context))
    if (name !== from && classes.some(of => contradicts(context, settings, name, of)))
      compareAgain(context, settings, name)
}

function receiveSourceVoids(context: StepContext, settings: OutboxSettings, from: string, body: BodyOf<'voids'>): void {
  const { of, dots } = body
  const source = openSource(context, from)
  const ledger = source?.ledgers?.[of]
  if (ledger) noteLedger(context, from, of, withVoids(ledger, dots))
  const isOtherForm = source !== undefined && hasOtherForm(claimOf(context, settings[of]), dots)
  receiveAsFollower(context, settings, from, isOtherForm ? { kind: 'again' } : body)
}

/**
 * The upstream's ledger replaces this one, except for the changes that came from another server and are still to be
 * passed on.
 */
function receiveUpstreamAnswer(context: StepContext, settings: OutboxSettings, from: string, answer: Answer): void {
  const wasOpen = isSourceOpen(context, from)
  const verdicts = { ...answer.verdicts }
  for (const of of classes) {
    const { seen, ledger: ours } = claimOf(context, settings[of])
    const theirs = verdicts[of].ledger
    const kept = ledgerWithin(withoutVoids(ours, theirs.voids), seen)
    const ledger = joinLedgers({ seen, ledger: kept }, announced(theirs))
    if (!isSameLedger(ledger, theirs)) verdicts[of] = { ...verdicts[of], ledger }
  }
  receiveAsFollower(context, settings, from, { ...answer, verdicts })
  if (wasOpen) return
  for (const of of classes)
    if (verdicts[of] !== answer.verdicts[of]) noteLedger(context, from, of, answer.verdicts[of].ledger)
}

/** Opens the sync with a second server, or with a neighbor while neither reaches a server. */
export function openMutual(
  context: StepContext,
  settings: OutboxSettings,
  from: string,
  verdicts: Answer['verdicts'],
): void {
  const differing = classes.filter(of => !sameFields(verdicts[of].lacks, lacksOf(context, settings[of])))
  if (differing.length > 0) {
    // An empty store adopts the hidden fields of its neighbor. The other links have assumed the old ones.
    if (hasUpstream(context) || differing.some(of => hasDots(syncedOf(context, of).seen))) return
    for (const of of differing) setLacks(context, settings, of, verdicts[of].lacks)
    detachPeers(context, settings)
    return
  }
  // A merge would drop a removal whose target the source has lost. The link stays closed, since a retry would get the
  // same answer.
  if (classes.some(of => waitsForMissing(syncedOf(context, of), verdicts[of].ledger))) return
  // This follower may have received more since it asked.
  const stillFits = (of: DataClass): boolean =>
    canCombine(announced(verdicts[of].ledger), claimOf(context, settings[of]), verdicts[of].lacks)
  if (!classes.every(stillFits)) {
    detachPeer(context, settings, from)
    return
  }
  for (const of of classes) addLedger(context, settings, from, of, verdicts[of].ledger)
  const ledgers = byClass(of => verdicts[of].ledger)
  setContact(context, from, { source: { ...(contactOf(context, from).source as Source), isOpen: true, ledgers } })
  const role = !hasUpstream(context) ? undefined : 'server'
  notifyMachines(context, settings, { kind: 'connected', peer: from, role })
}

function addLedger(context: StepContext, settings: OutboxSettings, from: string, of: DataClass, theirs: Ledger): void {
  const ours = claimOf(context, settings[of])
  const ledger = joinLedgers(ours, announced(theirs))
  const lacksMore = !haveSameMissing(ledger, ours.ledger)
  for (const [name, { source, isSink }] of context.outbox.contacts) {
    // Only `answer` carries missing dots, so this store's followers must repeat their handshake.
    if (lacksMore && isSink && name !== from) detachPeer(context, settings, name)
    else if (source?.ledgers?.[of] === undefined) noteLedger(context, name, of, ours.ledger)
  }
  adoptLedger(context, settings, of, ledger)
}

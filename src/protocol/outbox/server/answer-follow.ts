/** The serving side of the handshake: answers `follow`, starts the sync with the new sink, and sends it later voids. */

import { type CausalContext, contextLeq } from '../../../clocks/causal-context'
import { emptyReplicaMap } from '../../../clocks/replica-map'
import { show } from '../../../core/base/error'
import { classes, type DataClass } from '../../base/data-class'
import { isEmpty } from '../../base/field-set'
import { commonDots, hasDots } from '../../base/ledger'
import { hasPartialMaps, partialMaps, withPartialMaps } from '../../base/pseudo-fields'
import type { ClassSettings } from '../../kernel/class-settings'
import { partFor, reportRejected } from '../../kernel/effects'
import {
  addVoids,
  byClass,
  contactOf,
  isAuthority,
  isEqualServer,
  noteOnLink,
  post,
  setContact,
  warn,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { type RestartSync, rowsHooks } from '../../kernel/row-hooks'
import { notifySync } from '../../replicated/class-data'
import { isQuietFor } from '../../replicated/kept-writers'
import { notifyMachines, receiveSyncMessage } from '../../replicated/part'
import { newLink } from '../../state/link'
import { newContact } from '../../state/outbox-state'
import { standingDots } from '../../state/pages'
import type { ByClass, Follow, Verdict } from '../../wire/outbox-messages'
import { claimOf, stopSync } from '../client/follow'
import { isFollowing } from '../client/roles'
import { hiddenFrom, writersFor } from '../common/hidden-fields'
import { hasEqualServers } from '../common/other-servers'
import { postVoids, withholdVoids } from '../common/post-voids'
import { lacksRuledMaps } from '../common/ruled-maps'
import type { Inbound, OutboxSettings } from '../common/settings'
import { hasMore, verdictOn } from './follow-verdict'
import { voidsToSend } from './voids-to-send'

/** Ends the sync with a peer that followed this store. */
export function closeSink(context: StepContext, settings: OutboxSettings, name: string): void {
  const { isSink, source } = contactOf(context, name)
  setContact(context, name, { isSink: false, asked: undefined, withheld: undefined })
  if (!isSink) return
  if (isAuthority(context)) setContact(context, name, { eventual: newLink, causal: newLink })
  if (!source?.isOpen) stopSync(context, settings, name)
}

/** Returns false for a follower's own upstream, and while it is still connecting to that. */
export function canAnswer(context: StepContext, from: string): boolean {
  const { upstream } = context.outbox
  return upstream === undefined || (upstream !== from && isFollowing(context))
}

/**
 * Returns true while rows may be arriving from the upstream. A neighbor's repair would restart that download, and has
 * only the rows that the neighbor holds.
 */
function isLoadingRows({ outbox: { upstream }, partial, traffic }: StepContext): boolean {
  return upstream !== undefined && hasPartialMaps(partial.lacks) && traffic.isBusy(upstream, 'data')
}

/**
 * Answers `follow` with a verdict for each class, and starts the sync if both are `open`. If this store cannot answer
 * yet, it keeps the request as `Contact.asked`.
 */
export function answerFollow(context: StepContext, settings: OutboxSettings, from: string, asked: Follow): void {
  closeSink(context, settings, from)
  if (!canAnswer(context, from)) {
    setContact(context, from, { asked })
    return
  }
  for (const of of classes) prepareWriters(context, settings, from, of)
  const sent = byClass(of => voidsToSend({ context, settings, from, of }, asked))
  const [eventual, causal] = classes.map(of => verdictOn(context, settings, from, of, asked, sent[of]))
  if (eventual === undefined || causal === undefined) {
    if (isAuthority(context)) warnOfOtherHistory(context, from)
    return
  }
  const verdicts = { eventual, causal }
  if (classes.some(of => mustAnswerLater({ context, settings, from, of }, asked, verdicts[of]))) {
    setContact(context, from, { asked })
    return
  }
  if (context.outbox.isEdge) for (const of of classes) listTaken(context, from, of)
  post(context, from, { kind: 'answer', round: asked.round, verdicts })
  for (const of of classes) reportRefusals(context, from, verdicts[of])
  if (eventual.action === 'open' && causal.action === 'open') {
    for (const of of classes) withholdVoids(context, from, of, sent[of])
    openSink(context, settings, from, asked, verdicts)
  }
}

/** Only a single server sees each change by itself, and all its followers get one cutoff. So no other starts a list. */
function prepareWriters(context: StepContext, settings: OutboxSettings, from: string, of: DataClass): void {
  const hidden = hiddenFrom(context, settings[of], from)
  if (!isQuietFor(hidden, of)) return
  partFor(context, 'rows')
  rowsHooks(context)?.listWriters(
    context,
    from,
    of,
    hidden,
    isAuthority(context) && !hasEqualServers(context, settings),
  )
}

function warnOfOtherHistory(context: StepContext, from: string): void {
  const text =
    `Store: ${show(from)} has data from another server, whose history or read list differs. ` +
    'It takes nothing from this one.'
  warn(context, text)
}

/** Returns true if the verdict, or the follower's next message, depends on data that has yet to arrive here. */
function mustAnswerLater({ context, settings, from, of }: Inbound, asked: Follow, { action }: Verdict): boolean {
  const { hello, [of]: link } = contactOf(context, from)
  // The rules for a repair need the rows, and so do those of an edge below this one.
  if ((action === 'repair' || hello?.decides) && lacksRuledMaps(context, settings, of)) return true
  // The follower may have the only copy of the repair that this store is forwarding, and a reset would end that.
  if (!asked.isMutual && link.forwarded !== undefined) return true
  return action === 'repair' ? isLoadingRows(context) : awaitsRepair(context, settings, from, of, asked)
}

/** Reports to this store's application why it has refused the changes of a repair. Only a reset has those reasons. */
function reportRefusals(context: StepContext, peer: string, { action, reasons }: Verdict): void {
  if (action === 'reset') for (const { data, reason } of reasons) reportRejected(context, { peer, data, reason })
}

/** Starts sending a follower confirmed state, and the rows that it asks for. */
function openSink(
  context: StepContext,
  settings: OutboxSettings,
  from: string,
  asked: Follow,
  verdicts: ByClass<Verdict>,
): void {
  setContact(context, from, { isSink: true, refusals: newContact.refusals })
  for (const of of classes) startSync(context, settings, from, of, asked)
  if (classes.some(of => partialMaps(verdicts[of].lacks, of).length > 0)) partFor(context, 'rows')
  rowsHooks(context)?.serve(context, from, asked, isAuthority(context) ? restarterOf(settings, from, asked) : undefined)
}

function restarterOf(settings: OutboxSettings, peer: string, asked: Follow): RestartSync {
  return (context, of) => {
    notifyMachines(context, settings, { kind: 'disconnected', peer }, [of])
    startSync(context, settings, peer, of, asked)
  }
}

/** Reports to a client which of its entries this edge has already. */
function listTaken(context: StepContext, client: string, of: DataClass): void {
  const { follower } = context.outbox[of]
  const dots = follower && commonDots(contactOf(context, client)[of].received, standingDots(follower.outbox))
  if (dots && hasDots(dots)) post(context, client, { kind: 'taken', of, dots })
}

/** Connects a sync machine to a follower. An authority also gives it the handshake that `follow` stands for. */
function startSync(context: StepContext, settings: OutboxSettings, from: string, of: DataClass, asked: Follow): void {
  const { event, [of]: link } = contactOf(context, from)

  // The role `client` makes the sync machine send all changes in one message. That matches the rows of partly loaded
  // maps, which also arrive in one update.
  const isClient = isAuthority(context) || (hasPartialMaps(context.partial.lacks) && !asked.isMutual)
  const connected = { kind: 'connected', peer: from, role: isClient ? 'client' : event.role } as const
  const hidden = hiddenFrom(context, settings[of], from)
  if (link.deferred) noteOnLink(context, from, of, { deferred: undefined })
  // Load the sending code now, so that the follower does not wait for a timer.
  settings.sync.sending()
  if (isEmpty(hidden)) notifySync(context, settings[of], connected)
  else settings.peers().joinCopy(context, settings[of], hidden, connected, writersFor(context, settings, of, from))
  const { seen } = asked.claims[of]
  // Only the disks of members count, and a follower is not a member.
  const sync = {
    kind: 'hello',
    session: asked.sessions[of],
    heard: undefined,
    seen,
    saved: emptyReplicaMap<number>(),
    epoch: 0,
  } as const
  if (isAuthority(context) && sync.session !== 0) receiveSyncMessage(context, settings, from, { to: of, sync })
}

/** Returns true if a follower's repair is deferred, and no other server has delivered its content yet. */
export function awaitsRepair(
  context: StepContext,
  settings: OutboxSettings,
  from: string,
  of: DataClass,
  { claims }: Follow,
): boolean {
  const { deferred } = contactOf(context, from)[of]
  if (deferred === undefined) return false
  if (deferred.needs) return true
  const ours = claimOf(context, settings[of])
  return !contextLeq(deferred.news, ours.seen) || hasMore(claims[of], ours, withPartialMaps(claims[of].lacks, of))
}

/** Sends new voids to all followers and equal servers. Call it before merging the placeholders of those changes. */
export function publishVoids(context: StepContext, of: DataClass, dots: CausalContext): void {
  for (const [name, contact] of context.outbox.contacts)
    if (contact.isSink || (isEqualServer(context.outbox, contact) && !contact.event.hidden?.length))
      postVoids(context, name, of, dots)
}

export function addAndPublishVoids(context: StepContext, settings: ClassSettings, voids: CausalContext): void {
  if (!hasDots(voids)) return
  addVoids(context, settings, voids)
  publishVoids(context, settings.of, voids)
}

/** Sends the outbox, in order, to the server and to neighbors. */

import {
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../../clocks/causal-context'
import { encode } from '../../../replica/encode'
import { classes, type DataClass } from '../../base/data-class'
import { commonDots, hasDots, missingAnywhere } from '../../base/ledger'
import { send } from '../../kernel/effects'
import {
  confirmedOf,
  contactOf,
  followerOf,
  isAuthorityPeer,
  isSourceOpen,
  isUpstream,
  ledgerIn,
  moveLink,
  post,
  setContact,
  startTimer,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { dotsOfAll, encodeEntries } from '../../state/entry'
import { endOf, joinOf, standingDots } from '../../state/pages'
import { briefOf } from '../../sync/core/brief'
import { noBytes } from '../../sync/core/item-size'
import { withBlobs } from '../../wire/blobs'
import { outboxBody } from '../../wire/outbox-codec'
import type { Body, Submit } from '../../wire/outbox-messages'
import { skippedTo, split, submitted } from '../common/link-sending'
import type { Outbound, OutboxSettings, Uploading } from '../common/settings'
import { type Batch, shortBatch } from './batch'

/** Longer messages travel in chunks of this size, so that other messages can pass. */
export const chunkBytesMax: number = 64 * 1024
/** The limit of the compact encoding (`sync/core/brief.ts`). Connections send a longer change in full. */
const briefBytesMax = 1000

export const chunkBytes = ({ messageBytes = Infinity }: OutboxSettings): number =>
  Math.min(chunkBytesMax, messageBytes >> 1 || chunkBytesMax)

/** Anything longer is left to `uploading.ts`. */
export const shortBytes = (settings: OutboxSettings): number => Math.min(8 * 1024, chunkBytes(settings))

export const uploadingIn = (context: StepContext, settings: OutboxSettings): Uploading =>
  context.outbox.isServing ? settings.serving().uploading : settings.uploading()

/** Returns the chunks of a long message, or else the message itself. */
export function chunksOf(settings: OutboxSettings, body: Body): readonly Body[] {
  const size = chunkBytes(settings)
  if (!('bytes' in body && body.bytes.length > size)) return [body]
  const all = withBlobs(to => outboxBody.write(to, body))
  return Array.from({ length: Math.ceil(all.length / size) }, (_, i): Body => {
    const bytes = all.subarray(i * size, (i + 1) * size)
    return { kind: 'chunk', isFirst: i === 0, isLast: (i + 1) * size >= all.length, bytes }
  })
}

/** Sends a message behind the chunks that are waiting for a peer. A long one becomes chunks itself. */
export function postInOrder(context: StepContext, settings: OutboxSettings, name: string, body: Body): void {
  const queue = [...contactOf(context, name).queue, ...chunksOf(settings, body)]
  if (queue.length > 1) setContact(context, name, { queue })
  else post(context, name, body)
}

/** Sends the unsent entries. With `mayLoad`, the step may wait for the code of long uploads. */
export function submitAll(context: StepContext, settings: OutboxSettings, mayLoad = false): void {
  const { isServing, upstream } = context.outbox
  if (isServing) settings.serving().submitToAll(context, settings)
  else if (upstream !== undefined) submitTo(context, settings, upstream, of => isOpenTo(context, upstream, of), mayLoad)
}

/** Returns true if a server is the upstream, and takes the entries of a class. */
export function isOpenTo(context: StepContext, name: string | undefined, of: DataClass): boolean {
  return isUpstream(context, name) && isSourceOpen(context, name) && followerOf(context, of).reset === undefined
}

/** Sends a peer its waiting chunks, and the entries of the classes that it gets. */
export function submitTo(
  context: StepContext,
  settings: OutboxSettings,
  to: string,
  getsEntries: (of: DataClass) => boolean,
  mayLoad = true,
): void {
  const { isSlow, upload, queue } = contactOf(context, to)
  if (isSlow) return
  const due = classes.filter(getsEntries)
  if (!upload && queue.length === 0 && due.every(of => submitIfShort({ context, settings, to, of }))) return
  if (upload || mayLoad) uploadingIn(context, settings).sendPortions(context, settings, to, due)
  else startTimer(context, 'upload', 0)
}

/** Returns false if it has left a long upload. */
function submitIfShort(outbound: Outbound): boolean {
  const from = prepareNext(outbound)
  if (from === undefined) return true
  const batch = shortBatch(outbound, from, shortBytes(outbound.settings))
  if (batch && batch.upTo > from) sendShort(outbound, batch)
  return batch !== undefined && contactOf(outbound.context, outbound.to).queue.length === 0
}

/** Returns true if confirmed state has all that the upstream has announced since the last handshake. */
export function hasAllOf(context: StepContext, of: DataClass, upstream: string): boolean {
  const { replica, peers } = context[of].sync
  const peer = peers.get(upstream)
  return peer?.out !== undefined && contextLeq(peer.seen, replica.seen)
}

/**
 * Returns true while the dots of missing entries have yet to arrive. A `drop` of those must not pass them: `dropEntry`
 * would take it for the refusal of a new change, and remove the later entries too.
 */
function awaitsMissingDots({ context, to, of }: Outbound): boolean {
  const missing = contactOf(context, to).source?.missing?.[of]
  if (missing === undefined || hasAllOf(context, of, to)) return false
  return !contextLeq(commonDots(followerOf(context, of).outbox.dots, missing), confirmedOf(context, of).seen)
}

/** Prepares the link for the next submit. Returns the position of its first entry, or undefined if none is due. */
export function prepareNext(outbound: Outbound): number | undefined {
  const { context, to, of } = outbound
  const { outbox } = followerOf(context, of)
  const from = Math.max(contactOf(context, to)[of].sending.next, outbox.first)
  if (from >= endOf(outbox) || awaitsMissingDots(outbound)) return undefined
  // Send entries one by one, because a join would lose their `isVetoed` flags.
  if (!contextsDisjoint(context.outbox[of].irreversible, outbox.dots)) moveLink(context, to, of, split)
  return from
}

/**
 * Moves the link past a batch, and returns the message to send. The caller adds the bytes of a join. Returns undefined
 * if all entries were skipped.
 */
export function beginSubmit({ context, settings, to, of }: Outbound, batch: Batch): Submit | undefined {
  const { upTo, pages, entries, skipped } = batch
  const { outbox } = followerOf(context, of)
  const contact = contactOf(context, to)
  const { sending } = contact[of]
  const isAuthority = isAuthorityPeer(contact)
  const awaited = isAuthority ? skipped : joinContexts(skipped, dotsOfAll(entries))
  if (isUpstream(context, to) && hasDots(awaited)) post(context, to, { kind: 'await', of, dots: awaited })
  if (pages.length + entries.length === 0) {
    moveLink(context, to, of, skippedTo, upTo)
    return undefined
  }
  const seen = isAuthority ? emptyContext() : confirmedOf(context, of).seen
  const isRestart = sending.state !== 'streaming'
  const version = isRestart ? seen : subtractContexts(seen, sending.version)
  moveLink(context, to, of, submitted, upTo, endOf(outbox), seen, context.moment.monotonicMs)
  const isJoined = isAuthority && !sending.isSplit && !entries.some(({ isVoid }) => isVoid)
  const bytes = isJoined
    ? noBytes
    : withBlobs(all =>
        all.head.list([...pages.map(page => page.bytes), encodeEntries(settings[of].type, entries)], all.blob),
      )
  const standing = isRestart && !isAuthority ? standingDots(outbox) : emptyContext()
  const missing = commonDots(version, missingAnywhere(ledgerIn(context, of)))
  return { kind: 'submit', of, isRestart, isJoined, version, missing, standing, bytes }
}

/** Sends a short batch. A join travels as a `changes` message, which the connection compresses. */
export function sendShort(outbound: Outbound, batch: Batch): void {
  const { context, settings, to: name, of } = outbound
  const { sending } = contactOf(context, name)[of]
  const submit = beginSubmit(outbound, batch)
  if (!submit?.isJoined) {
    if (submit) postInOrder(context, settings, name, submit)
    return
  }
  const { type } = settings[of]
  const delta = joinOf(type, [...batch.pages, ...batch.entries])
  const short = briefOf(type, delta)
  const brief = short && short.bytes.length < briefBytesMax ? short : undefined
  const bytes = brief ? noBytes : encode(type, delta)
  // Connections compress the real session ids and consecutive positions to nothing. The receiver reads only `from`,
  // where 0 means a restart.
  const { session, peers } = context[of].sync
  const to = peers.get(name)?.out?.life ?? 1
  const from = sending.state === 'streaming' ? sending.count : 0
  const sync = { kind: 'changes', session, to, from, upTo: from + 1, bytes, brief, isPatient: true } as const
  if (bytes.length > chunkBytes(settings)) postInOrder(context, settings, name, { ...submit, bytes })
  else send(context, name, { to: of, sync })
}

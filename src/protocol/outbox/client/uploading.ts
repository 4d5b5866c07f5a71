/**
 * The lazy module for long uploads. It sends the outbox in portions (`upload-portions.ts`), and limits those in flight:
 * sent to a server, and not acknowledged yet. Each portion is decided alone, so a break loses only those.
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
} from '../../../clocks/causal-context'
import { encode, encodeQuickly } from '../../../replica/encode'
import type { AnyCrdt } from '../../../types/contract'
import { classes, type DataClass } from '../../base/data-class'
import { type InTransfer, knowsTransfers } from '../../base/traffic'
import { send } from '../../kernel/effects'
import {
  confirmedOf,
  contactOf,
  followerOf,
  isAuthorityPeer,
  isServer,
  moveLink,
  setContact,
  setFollower,
  startTimer,
} from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { dotsOfAll } from '../../state/entry'
import type { Flight } from '../../state/link'
import type { Upload } from '../../state/outbox-state'
import { endOf, joinOf } from '../../state/pages'
import type { Body, OutboxMessage } from '../../wire/outbox-messages'
import { acknowledged, flightsOf, launched } from '../common/link-flights'
import { split } from '../common/link-sending'
import type { Outbound, OutboxSettings, Uploading } from '../common/settings'
import { receiveConfirmed } from './own-confirmations'
import { beginSubmit, chunkBytes, chunkBytesMax, chunksOf, prepareNext, sendShort, shortBytes } from './submit'
import { bytesFrom, type Portion, portionFrom } from './upload-portions'

/** The size of a portion on a new or slow connection. */
const portionBytesMin = 48 * 1024
const portionBytesMax = 2 * 1024 * 1024
/**
 * On a faster line, a portion is what it carries in this time. Each portion can cost a pass over the outbox or the
 * state, so many small ones would be slow there.
 */
const portionMs = 1000
/** The portions in flight for each class. */
const portionsMax = 4
/** The most that one step sends to a peer. The connection reports backpressure between steps. */
const stepBytes = 512 * 1024
/** Towards an earlier release, the slowest line on which a portion and its confirmation are not taken for a stall. */
const bytesPerMsMin = 2

const uploadOf = (context: StepContext, name: string): Upload => contactOf(context, name).upload as Upload

function setUpload(context: StepContext, name: string, changes: Partial<Upload>): void {
  setContact(context, name, { upload: { ...uploadOf(context, name), ...changes } })
}

const bytesInFlight = (flights: readonly Flight[]): number => flights.reduce((sum, { bytes }) => sum + bytes, 0)

const lengthOf = (body: Body): number => ('bytes' in body ? body.bytes.length : 0)

/** Sends a peer its waiting chunks, and the next portions of some classes. */
function sendPortions(context: StepContext, settings: OutboxSettings, to: string, due: readonly DataClass[]): void {
  if (contactOf(context, to).upload === undefined)
    setUpload(context, to, {
      portionBytes: Math.min(portionBytesMin, chunkBytes(settings)),
      bytesAfter: 0,
      dueMs: -Infinity,
    })
  const all = due.map((of): Outbound => ({ context, settings, to, of }))
  let sent = sendQueue(context, to, 0)
  for (const outbound of all) {
    dropAcknowledged(outbound)
    while (sent < stepBytes && hasRoom(outbound) && queuePortion(outbound, all)) sent = sendQueue(context, to, sent)
  }
  if (sent >= stepBytes) startTimer(context, 'submit', 0)
  else if (uploadOf(context, to).bytesAfter > 0 && all.length > 0 && all.every(isAllSent)) {
    // Another tab has delivered the rest. An empty message ends the progress in `status()`.
    setUpload(context, to, { bytesAfter: 0 })
    setContact(context, to, { queue: [{ kind: 'await', of: 'eventual', dots: emptyContext() }] })
    sendQueue(context, to, sent)
  }
}

function isAllSent({ context, to, of }: Outbound): boolean {
  const { outbox } = followerOf(context, of)
  return Math.max(contactOf(context, to)[of].sending.next, outbox.first) >= endOf(outbox)
}

/** Sends waiting messages, and returns the bytes that this step has sent by then. */
function sendQueue(context: StepContext, to: string, sentBefore: number): number {
  const { queue } = contactOf(context, to)
  let bytesAfter = queue.reduce((sum, body) => sum + lengthOf(body), uploadOf(context, to).bytesAfter)
  let sent = sentBefore
  let count = 0
  for (; count < queue.length && sent < stepBytes; count++) {
    const body = queue[count] as Body
    sent += lengthOf(body)
    bytesAfter -= lengthOf(body)
    send<OutboxMessage & InTransfer>(context, to, { to: 'outbox', body, bytesAfter })
  }
  if (count > 0) setContact(context, to, { queue: queue.slice(count) })
  return sent
}

const goesToServer = ({ context, to }: Outbound): boolean => isServer(context.outbox, contactOf(context, to))

/** Returns the decided dots. A server's handshake lists some whose confirmation may wait behind a download. */
function decidedDots(outbound: Outbound): CausalContext {
  const { context, to, of } = outbound
  const { seen } = confirmedOf(context, of)
  return goesToServer(outbound) ? joinContexts(seen, context[of].sync.peers.get(to)?.seen ?? seen) : seen
}

/** Returns true if the next portion may leave. Only backpressure limits those for a peer that is no server. */
function hasRoom(outbound: Outbound): boolean {
  const { context, to, of } = outbound
  if (!goesToServer(outbound)) return true
  const { sending } = contactOf(context, to)[of]
  // The server's handshake directly follows its answer, and shows what has arrived on earlier connections.
  if (sending.state === 'starting') return context[of].sync.peers.get(to)?.out !== undefined
  if (sending.state === 'draining') return false
  const { isSplit, count, flights } = sending
  // The server ignores the portions behind a rejection. So the window starts small, most of all where one is likely.
  const portions = Math.min(portionsMax, (isSplit ? 1 : 2) + count - flights.length)
  return flights.length < portions || bytesInFlight(flights) < (portions - 1) * uploadOf(context, to).portionBytes
}

/** Queues the next portion. Returns false if there is no next entry, or it must wait. */
function queuePortion(outbound: Outbound, all: readonly Outbound[]): boolean {
  const { context, settings, to, of } = outbound
  const from = prepareNext(outbound)
  if (from === undefined) return false
  const { outbox, unjoined } = followerOf(context, of)
  if (unjoined && !contextsDisjoint(unjoined, outbox.dots)) moveLink(context, to, of, split)
  const upload = uploadOf(context, to)
  const portion = portionFrom(outbound, from, upload.portionBytes, decidedDots(outbound))
  if (portion.upTo === from) return false
  const isOneOfMany = portion.isFull || upload.bytesAfter > 0
  if (!isOneOfMany && portion.bytes <= shortBytes(settings)) {
    sendShort(outbound, portion)
    return true
  }
  const submit = beginSubmit(outbound, portion)
  if (submit === undefined) return true
  setUpload(context, to, { bytesAfter: bytesAfterPortion(portion, submit.isRestart ? 0 : upload.bytesAfter, all) })
  const join = submit.isJoined ? encodedJoin(settings[of].type, portion, isOneOfMany) : undefined
  const body = join ? { ...submit, bytes: join.bytes, standing: outbox.dots } : submit
  setContact(context, to, { queue: chunksOf(settings, body) })
  if (goesToServer(outbound)) launch(outbound, portion, join)
  return true
}

function encodedJoin(type: AnyCrdt, { pages, entries, bytes }: Portion, isOneOfMany: boolean): Flight['join'] {
  const delta = joinOf(type, [...pages, ...entries])
  // Tight packing of a long upload would take longer than its transfer.
  return { delta, bytes: (isOneOfMany || bytes > chunkBytesMax ? encodeQuickly : encode)(type, delta) }
}

/** Estimates the unsent bytes of all classes. It measures them at the start, and again when they run out. */
function bytesAfterPortion(portion: Portion, bytesAfter: number, all: readonly Outbound[]): number {
  if (portion.isFull && bytesAfter > portion.bytes) return bytesAfter - portion.bytes
  return all.reduce((sum, each) => {
    const { sending, received } = contactOf(each.context, each.to)[each.of]
    return sum + bytesFrom(each, sending.next, joinContexts(decidedDots(each), received))
  }, 0)
}

function launch({ context, to, of }: Outbound, portion: Portion, join: Flight['join']): void {
  const contact = contactOf(context, to)
  const { bytes } = portion
  const sentMs = context.moment.monotonicMs
  const bytesUpTo = bytes + bytesInFlight(classes.flatMap(each => flightsOf(contact[each])))
  const dots = dotsOfAll([...portion.pages, ...portion.entries])
  moveLink(context, to, of, launched, { dots, bytes, bytesUpTo, sentMs, join })
  if (!knowsTransfers(contact.event)) setUpload(context, to, { dueMs: sentMs + bytesUpTo / bytesPerMsMin })
}

/** A portion has arrived once it is confirmed, reported as saved, or taken by an edge. */
function dropAcknowledged(outbound: Outbound): void {
  const { context, to, of } = outbound
  const link = contactOf(context, to)[of]
  const proofs = [confirmedOf(context, of).seen, followerOf(context, of).durable, link.received]
  for (const { dots } of flightsOf(link)) {
    if (!proofs.some(proof => contextLeq(dots, proof))) return
    measureLine(outbound)
    moveLink(context, to, of, acknowledged)
  }
}

/** Adapts the size of portions, when the server has answered the oldest one in flight. */
function measureLine({ context, settings, to, of }: Outbound): void {
  const [flight] = flightsOf(contactOf(context, to)[of])
  if (flight === undefined) return
  const { bytesUpTo, sentMs } = flight
  const tookMs = context.moment.monotonicMs - sentMs
  // A short burst shows little about a line, so the size grows in steps.
  const carried = (bytesUpTo * portionMs) / Math.max(tookMs, portionMs / 4)
  const least = tookMs > 2 * portionsMax * portionMs ? portionBytesMin : uploadOf(context, to).portionBytes
  const portionBytes = Math.min(Math.max(least, carried), portionBytesMax, (settings.messageBytes ?? Infinity) / 2)
  setUpload(context, to, { portionBytes })
}

/** Without `unjoined`, each short connection could be used up by joins that the authority refuses again. */
function beforeResend(outbound: Outbound): void {
  const { context, to, of } = outbound
  measureLine(outbound)
  if (isAuthorityPeer(contactOf(context, to)))
    setFollower(context, of, { unjoined: followerOf(context, of).outbox.dots })
}

export const uploading: Uploading = { sendPortions, beforeResend, receiveConfirmed }

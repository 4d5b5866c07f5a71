/**
 * Decodes the changes that a peer sends, and checks their size, their origin and the sender's permissions. It also has
 * the two answers that block a sender.
 */

import type { CausalContext } from '../../../clocks/causal-context'
import { countReplicas } from '../../../clocks/replica-map'
import { concatBytes } from '../../../codec/byte-values'
import { DecodeError, type Limits } from '../../../codec/format'
import { decode } from '../../../replica/encode'
import { type Delta, type Replica, seedingOf } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { classes } from '../../base/data-class'
import { reportRejected } from '../../kernel/effects'
import { contactOf, moveLink, post, setContact } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { elsewhere, memoryFor, sizeProblem } from '../../replicated/memory-limits'
import { decodeEntries, dotsOf, type Entry } from '../../state/entry'
import { asked } from '../../state/link'
import { schemasOf, versionOfPeer } from '../../state/schema-state'
import { limitsOf } from '../../sync/core/item-size'
import { readBlobs } from '../../wire/blobs'
import { outboxBody } from '../../wire/outbox-codec'
import type { Body, BodyOf, Reason } from '../../wire/outbox-messages'
import { refuseFork } from './seen-dots'
import type { Inbound, OutboxSettings } from './settings'

/** A long message arrives in chunks, so only the memory that it takes is limited. */
export function limitsFor({ context, settings, from, of }: Inbound): Limits {
  const { room } = memoryFor(settings.limits, context, of, settings[of].type, versionOfPeer(context, from))
  const limits = { ...settings.decodeLimits, sizeMax: room.bytes }
  return limitsOf({ limits, room, schemas: schemasOf(context, from) })
}

/**
 * Collects the chunks of a message, and returns it with the last one.
 *
 * @throws DecodeError if it is malformed, or longer than this store could hold.
 */
export function receiveChunk(
  context: StepContext,
  settings: OutboxSettings,
  from: string,
  { isFirst, isLast, bytes }: BodyOf<'chunk'>,
): Body | undefined {
  const before = isFirst ? [] : contactOf(context, from).chunks
  // The first chunks were sent before this store reconnected.
  if (!isFirst && before.length === 0) return undefined
  // The transport may reuse its buffer.
  const chunks = [...before, new Uint8Array(bytes)]
  const size = chunks.reduce((sum, { length }) => sum + length + chunkOverhead, 0)
  const sizeMax = Math.max(...classes.map(of => limitsFor({ context, settings, from, of }).sizeMax ?? 0))
  if (size > sizeMax) throw new DecodeError('limit', 0, `a change of at most ${sizeMax} bytes (limits)`, 'more')
  setContact(context, from, { chunks: isLast ? [] : chunks })
  return isLast ? readBlobs(concatBytes(chunks), { sizeMax }, outboxBody.read) : undefined
}

/** Each chunk counts for this much more, so that a peer cannot send millions of tiny ones. */
const chunkOverhead = 4096

/**
 * Throws if a delta has changes that this store's writer never made, or other content under the dots of initial
 * content.
 */
export function refuseForged(
  type: AnyCrdt,
  before: Replica<AnyCrdt>,
  after: Delta<AnyCrdt>,
  delta: Delta<AnyCrdt>,
): void {
  refuseFork(before, delta)
  const forgery = seedingOf(type)?.forgery(type, delta, after)
  if (forgery !== undefined) throw new DecodeError('malformed', 0, 'the initial content', forgery)
}

/** Returns the error that disconnects a peer whose changes exceed the limits. Its message names the limit. */
export function limitError(problem: string): DecodeError {
  return Object.assign(new DecodeError('limit', 0, 'changes that fit', problem), { message: problem })
}

/**
 * Decodes a `submit` message whose changes are not merged into one delta. It is a list of encoded batches, so that a
 * client can send them as it has stored them.
 */
export function submittedEntries(inbound: Inbound, bytes: Uint8Array): readonly Entry[] {
  const limits = limitsFor(inbound)
  const pages = readBlobs(bytes, { sizeMax: limits.sizeMax ?? Infinity }, from => from.head.list(from.blob))
  return pages.flatMap(page => decodeEntries(typeOf(inbound), page, limits))
}

export const typeOf = ({ settings, of }: Inbound): AnyCrdt => settings[of].type

export const decodeDelta = (inbound: Inbound, bytes: Uint8Array): Delta<AnyCrdt> =>
  decode(typeOf(inbound), bytes, limitsFor(inbound))

/** Returns the dots of a submitted entry. Throws `DecodeError` unless they have exactly one writer. */
export function checkedDots({ delta }: Entry): CausalContext {
  const dots = dotsOf(delta)
  if (countReplicas(dots) !== 1) throw new DecodeError('malformed', 0, 'a change of one writer', dots.ids.length)
  return dots
}

/** Returns the reason if a change exceeds the size limits. */
export function growthProblem(
  { context, settings, of }: Inbound,
  before: Replica<AnyCrdt>,
  after: Replica<AnyCrdt>,
  delta: Delta<AnyCrdt>,
  limits = settings.limits,
): string | undefined {
  return sizeProblem(limits, { type: settings[of].type, before, after, delta, elsewhere: elsewhere(context, of) })
}

/** Ignores the sender's submits until it restarts them, which `body` asks it to do. */
function blockSender({ context, from, of }: Omit<Inbound, 'settings'>, body: Body): void {
  moveLink(context, from, of, asked)
  post(context, from, body)
}

/** Asks the sender to resubmit its entries one by one. */
export const requestResend = (sender: Omit<Inbound, 'settings'>): void =>
  blockSender(sender, { kind: 'resend', of: sender.of, isSplit: true })

/** Refuses entries without recording a rejection, so that another sender can still get them accepted. */
export function sendDrop(sender: Inbound, reason: Reason): void {
  reportRejected(sender.context, { peer: sender.from, data: reason.data, reason: reason.reason })
  blockSender(sender, { kind: 'drop', of: sender.of, reason })
}

/** Returns why the sender has no permission to change some fields. Without fields, any write permission will do. */
export function permissionProblem({ settings, from, of }: Inbound, data: readonly string[]): string | undefined {
  return settings.changeFilter?.({ of, from, writers: [from], data, value: {} }, true)
}

/**
 * Decodes what a follower sends, within this store's limits, and refuses forgeries.
 */

import { DecodeError } from '../../codec/decode-error'
import type { Limits } from '../../codec/format'
import type { Delta, Replica } from '../../replica/replica'
import { seedingOf } from '../../replica/seeding'
import type { AnyCrdt } from '../../types/contract'
import type { DataClass } from '../node-message'
import type { StepContext } from '../part'
import { memoryFor } from '../replicated/memory-limits'
import { schemasOf, versionOfPeer } from '../schema/state'
import { limitsOf } from '../sync/decode-limit'
import { readBlobs } from '../wire/blobs'
import { contactOf, setContact } from './context'
import { decodeEntries, type Entry } from './entry'
import { readBody } from './message-codec'
import type { Body, BodyOf } from './messages'
import type { OutboxSettings } from './settings'
import { refuseFork } from './shown'

/** A long message arrives in chunks, so only the memory that it takes is limited. */
export function limitsFor(context: StepContext, settings: OutboxSettings, from: string, of: DataClass): Limits {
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
  const chunks = [...before, bytes.slice()]
  const size = chunks.reduce((sum, { length }) => sum + length + chunkOverhead, 0)
  const sizeMax = Math.max(
    ...(['eventual', 'causal'] as const).map(of => limitsFor(context, settings, from, of).sizeMax ?? 0),
  )
  if (size > sizeMax) throw new DecodeError('limit', 0, `a change of at most ${sizeMax} bytes (limits)`, 'more')
  setContact(context, from, { chunks: isLast ? [] : chunks })
  if (!isLast) return undefined
  const all = new Uint8Array(size - chunks.length * chunkOverhead)
  let at = 0
  for (const chunk of chunks) {
    all.set(chunk, at)
    at += chunk.length
  }
  return readBlobs(all, { sizeMax }, readBody)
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

/** Decodes the entries of a submit that is no join. It is a list of parts, so that pages travel as they are stored. */
export function submittedEntries(type: AnyCrdt, bytes: Uint8Array, limits: Limits): readonly Entry[] {
  return readBlobs(bytes, { sizeMax: limits.sizeMax ?? Number.POSITIVE_INFINITY }, from =>
    from.head.list(() => from.blob()),
  ).flatMap(part => decodeEntries(type, part, limits))
}

/**
 * The names and positions of a relay stream in NATS, and its follower.
 *
 * Each relay stream has its own JetStream stream, so its sequence numbers have no gaps. A position includes the
 * stream's creation time, because a stream can be lost or removed, and its replacement counts from 1 again.
 */

import { createHash } from 'node:crypto'
import { type Failed, failed, type Ok, ok } from '../../core/base/outcome'
import type { EngineDeadline, EnginePosition, RelayListener } from '../../runtime/engine-adapter'
import {
  fetchMessage,
  type LazyStream,
  type NatsClient,
  type NatsLink,
  type StoredMessage,
  type StreamFound,
  streamInfo,
  streamOf,
  unlessMissing,
} from './nats-link'
import { backgroundDeadline, brokenReason, connectionReporter, poller, timeLeft } from './requests'

/** The names of a stream on the servers. */
export interface StreamAddress {
  readonly stream: string
  readonly subject: string
  /** The subject for notifications of new messages. */
  readonly news: string
  readonly lazy: LazyStream
}

/** A sequence number in the stream that was created at the time `born`. */
interface StreamPosition {
  readonly born: number
  readonly seq: number
  /** The message's timestamp, if this client read it. After a data loss, another message may get the same number. */
  readonly storedMs?: number
}

/** NATS uses stream names as folder names and limits their length, so the name is hashed. */
export function streamAddress(link: NatsLink, name: string): StreamAddress {
  const token = createHash('sha256').update(name).digest('base64url')
  const stream = `${link.name}-stream-${token}`
  const subject = `${link.name}.stream.${token}`
  const config = { name: stream, subjects: [subject], allow_direct: true, description: JSON.stringify(name) }
  return { stream, subject, news: `${link.name}-news.${token}`, lazy: streamOf(link, config) }
}

export const positionText = (born: number, seq: number): EnginePosition => `${born}-${seq}`

export function positionIn(text: EnginePosition): StreamPosition {
  const [born = 0, seq = 0] = text.split('-').map(Number)
  return { born, seq }
}

/** Orders positions. All positions of a newer stream come after those of an older one. */
export function isAfter(text: EnginePosition, other: EnginePosition): boolean {
  const a = positionIn(text)
  const b = positionIn(other)
  return a.born === b.born ? a.seq > b.seq : a.born > b.born
}

export const createdMsOf = ({ created }: StreamFound): number => Date.parse(created)

/**
 * Returns the position to resume from. It moves back if the stream lost its tail, and to the start if it was recreated.
 */
function resumePosition(after: EnginePosition | undefined, found: StreamFound): StreamPosition {
  const born = createdMsOf(found)
  const position = positionIn(after ?? '')
  return { born, seq: position.born === born ? Math.min(position.seq, found.state.last_seq) : 0 }
}

export const infoOf = (client: NatsClient, address: StreamAddress): Promise<StreamFound | undefined> =>
  unlessMissing(streamInfo(client, address.stream))

/** Resolves to true if the stream was deleted or recreated, or lost the message at a position. */
export async function isLost(client: NatsClient, address: StreamAddress, at: StreamPosition): Promise<boolean> {
  const found = await infoOf(client, address)
  if (found === undefined || createdMsOf(found) !== at.born || found.state.last_seq < at.seq) return true
  if (at.storedMs === undefined) return false
  const there = await fetchMessage(client, address.stream, { seq: at.seq })
  return there !== null && there.time.getTime() !== at.storedMs
}

/** Fetches consecutive messages, starting at `from`. If that one was dropped, returns only the first that remains. */
async function messagesFrom(
  client: NatsClient,
  { stream, subject }: StreamAddress,
  from: number,
  count: number,
): Promise<readonly StoredMessage[]> {
  // Only the leader knows which messages were dropped, so it serves the first. Any replica may serve the rest, since
  // messages never change.
  const rest = Array.from({ length: count - 1 }, (_, at) =>
    client.manager.direct.getMessage(stream, { seq: from + at + 1 }).catch(() => null),
  )
  const messages: StoredMessage[] = []
  for (const stored of await Promise.all([
    fetchMessage(client, stream, { seq: from, next_by_subj: subject }),
    ...rest,
  ])) {
    if (!stored) break
    messages.push(stored)
    if (messages[0]?.seq !== from) break
  }
  return messages
}

/** The limits of a batch: its messages, and roughly its bytes. */
const batchMax = 16
const batchBytes = 1024 * 1024
/** The polling interval without notifications. */
const pollMs = 1000
/** Every so many polls, the follower checks that the stream was not lost or recreated. */
const verifyEvery = 10

/** Resolves to the positions at which a stream was removed lately. */
export type Removals = (deadline: EngineDeadline) => Promise<Ok<readonly EnginePosition[]> | Failed>

/** Delivers the messages after a position until there is a gap. Returns an unsubscribe function. */
export function followStream(
  link: NatsLink,
  address: StreamAddress,
  after: EnginePosition | undefined,
  listener: RelayListener,
  removals: Removals = async () => ok([]),
): () => void {
  let at: StreamPosition | undefined
  let batch = 1
  let polls = 0
  let isFailing = false
  /** The number of disconnects when the stream was last verified. */
  let verifiedAt = link.breaks()

  const isActive = () => !isOver() && !link.isClosed()
  const reportConnection = connectionReporter(listener)

  function gap(): void {
    end()
    listener.gap()
  }

  function lost(): void {
    if (!isActive()) return
    address.lazy.forget()
    gap()
  }

  function report(poll: Ok<unknown> | Failed): void {
    isFailing = poll.kind !== 'ok'
    if (isActive()) reportConnection(poll)
  }

  /** Resolves to the position to start from, or to undefined if the next messages were removed with their stream. */
  async function findStart(left: () => EngineDeadline): Promise<Ok<StreamPosition | undefined> | Failed> {
    for (;;) {
      const found = await link.read(client => infoOf(client, address), left())
      if (found.kind !== 'ok') return found
      const born = found.value && createdMsOf(found.value)
      const ends = born === positionIn(after ?? '').born ? ok([]) : await removals(left())
      if (ends.kind !== 'ok') return ends
      if (ends.value.some(end => positionIn(end).born !== born && isAfter(end, after ?? ''))) return ok(undefined)
      if (found.value === undefined) address.lazy.forget()
      const made = await address.lazy.ensure(left())
      if (made.kind !== 'ok') return made
      if (found.value !== undefined) return ok(resumePosition(after, found.value))
    }
  }

  /** Fetches the next batch. Resolves to undefined if there is a gap. */
  async function fetchNext(): Promise<Ok<readonly StoredMessage[] | undefined> | Failed> {
    const left = timeLeft(backgroundDeadline)
    const start = at === undefined ? await findStart(left) : ok(at)
    if (start.kind !== 'ok') return start
    at = start.value
    const from = at
    return from === undefined ? ok(undefined) : link.read(client => fetchAfter(client, from), left())
  }

  /**
   * Fetches the messages after a position. Resolves to undefined if they are from a newer stream.
   *
   * NATS 2.9.10 crashes if it is asked for a message of a stream that it is still creating. A stream with a message is
   * complete, so this waits for one: at the start, and after a reconnect, when the stream may be a new one.
   */
  async function fetchAfter(client: NatsClient, { born, seq }: StreamPosition) {
    const isComplete =
      (seq > 0 && verifiedAt === link.breaks()) || (await streamInfo(client, address.stream)).state.last_seq > 0
    const messages = isComplete ? await messagesFrom(client, address, seq + 1, batch) : []
    // A message does not show which stream of that name it is from.
    return messages.length === 0 || createdMsOf(await streamInfo(client, address.stream)) === born
      ? messages
      : undefined
  }

  /** Passes the next messages to the listener. Returns false if there are none. */
  async function deliver(): Promise<boolean> {
    const next = await fetchNext()
    report(next)
    if (next.kind !== 'ok') {
      // Several large messages may never arrive in time together.
      batch = 1
      return false
    }
    const messages = next.value
    if (messages === undefined) {
      lost()
      return false
    }
    // After a reconnect the stream may have lost its tail, so these may not be the next messages.
    if (verifiedAt !== link.breaks()) {
      await verify()
      return !isOver() && verifiedAt === link.breaks()
    }
    let largest = 1
    for (const { seq, time, data } of messages) {
      if (!isActive()) return false
      if (at?.seq !== seq - 1) {
        gap()
        return false
      }
      largest = Math.max(largest, data.length)
      at = { ...at, seq, storedMs: time.getTime() }
      await listener.message(new Uint8Array(data), positionText(at.born, seq))
    }
    batch = messages.length === batch ? Math.min(2 * batch, batchMax, Math.ceil(batchBytes / largest)) : 1
    return messages.length > 0
  }

  /** Reports a gap if messages or the whole stream were lost, as when all servers crash together. */
  async function verify(): Promise<void> {
    const now = at
    const breaks = link.breaks()
    if (now === undefined || isOver() || !link.isConnected()) return
    const found = await link.read(client => isLost(client, address, now), backgroundDeadline)
    if (found.kind !== 'ok') return
    verifiedAt = breaks
    if (found.value) lost()
  }

  const { wake, end, isOver } = poller(
    async () => {
      while (await deliver());
      if (link.isClosed()) end()
      if (isFailing || ++polls % verifyEvery === 0) await verify()
      return pollMs
    },
    () => unsubscribe(),
  )
  const unsubscribe = link.listen(address.news, () => {
    if (!link.isConnected()) report(failed(brokenReason))
    wake()
  })
  wake()
  return end
}

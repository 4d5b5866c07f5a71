/**
 * The names, positions and messages of a relay stream in NATS.
 *
 * Each relay stream has its own JetStream stream, so its sequence numbers have no gaps. A position includes the
 * stream's creation time, because NATS can lose a stream, and its replacement counts from 1 again.
 */
import { createHash } from 'node:crypto'
import type { EnginePosition } from '../../store/engine-adapter'
import {
  fetchMessage,
  type NatsClient,
  type NatsLink,
  type StoredMessage,
  type StreamFound,
  type StreamMaker,
  streamInfo,
  streamOf,
  unlessMissing,
} from './nats-link'

/** The names of a stream on the servers. */
export interface StreamPlace {
  readonly stream: string
  readonly subject: string
  /** The subject for notifications of new messages. */
  readonly news: string
  readonly made: StreamMaker
}

/** A sequence number in the stream that was created at the time `born`. */
export interface StreamPosition {
  readonly born: number
  readonly seq: number
  /** The message's timestamp, if this client read it. After a data loss, another message may get the same number. */
  readonly storedMs?: number
}

/** NATS uses stream names as folder names and limits their length, so the name is hashed. */
export function streamPlace(link: NatsLink, name: string): StreamPlace {
  const token = createHash('sha256').update(name).digest('base64url')
  const [stream, subject] = [`${link.name}-stream-${token}`, `${link.name}.stream.${token}`]
  const config = { name: stream, subjects: [subject], allow_direct: true, description: JSON.stringify(name) }
  return { stream, subject, news: `${link.name}-news.${token}`, made: streamOf(link, config) }
}

export const positionText = (born: number, seq: number): EnginePosition => `${born}-${seq}`

export function positionIn(text: EnginePosition): StreamPosition {
  const [born = 0, seq = 0] = text.split('-').map(Number)
  return { born, seq }
}

/** Orders positions. All positions of a newer stream come after those of an older one. */
export function isAfter(text: EnginePosition, other: EnginePosition): boolean {
  const [a, b] = [positionIn(text), positionIn(other)]
  return a.born === b.born ? a.seq > b.seq : a.born > b.born
}

export const birthOf = ({ created }: StreamFound): number => Date.parse(created)

/**
 * Returns the position to resume from. It moves back if the stream lost its tail, and to the start if it was recreated.
 */
export function placeAfter(after: EnginePosition | undefined, found: StreamFound): StreamPosition {
  const born = birthOf(found)
  const position = positionIn(after ?? '')
  return { born, seq: position.born === born ? Math.min(position.seq, found.state.last_seq) : 0 }
}

export const infoOf = (client: NatsClient, place: StreamPlace): Promise<StreamFound | undefined> =>
  unlessMissing(streamInfo(client, place.stream))

/** Resolves to true if the stream was deleted or recreated, or lost the message at a position. */
export async function isLost(client: NatsClient, place: StreamPlace, at: StreamPosition): Promise<boolean> {
  const found = await infoOf(client, place)
  if (found === undefined || birthOf(found) !== at.born || found.state.last_seq < at.seq) return true
  if (at.storedMs === undefined) return false
  const there = await fetchMessage(client, place.stream, { seq: at.seq })
  return there !== null && there.time.getTime() !== at.storedMs
}

/** Fetches consecutive messages, starting at `from`. If that one was dropped, returns only the first that remains. */
export async function messagesFrom(
  client: NatsClient,
  { stream, subject }: StreamPlace,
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

/**
 * A stream of messages in NATS JetStream: its names there, places in it, and how messages are asked for.
 *
 * It has a JetStream stream of its own, so that places are numbers without gaps. A place names the birth of the stream,
 * too: NATS can lose a stream, and numbers begin anew in the one that is made in its place.
 */
import { createHash } from 'node:crypto'
import type { EnginePosition } from '../../store/engine-adapter'
import { type NatsClient, type NatsLink, nextOf, type StreamFound, type StreamMaker, streamOf } from './nats-link'

/** Where it is at the servers. */
export interface StreamPlace {
  readonly stream: string
  readonly subject: string
  /** Where it is told that there is a new message. */
  readonly news: string
  readonly made: StreamMaker
}

/** A place in it. */
export interface StreamPosition {
  readonly born: number
  readonly seq: number
  /** When the message there was stored, if it was read here: another one may take its place. */
  readonly storedMs?: number
}

/** A message with its number. */
export interface Numbered {
  readonly seq: number
  readonly storedMs: number
  readonly data: Uint8Array
}

/** Names of streams are short, and folders at the servers; so they have a hash of ours. */
export function streamPlace(link: NatsLink, name: string): StreamPlace {
  const token = createHash('sha256').update(name).digest('base64url')
  const [stream, subject] = [`${link.name}-stream-${token}`, `${link.name}.stream.${token}`]
  const config = { name: stream, subjects: [subject], allow_direct: true, description: JSON.stringify(name) }
  return { stream, subject, news: `${link.name}-news.${token}`, made: streamOf(link, config) }
}

export const positionText = ({ born, seq }: StreamPosition): EnginePosition => `${born}-${seq}`

export function positionIn(text: EnginePosition): StreamPosition {
  const [born, seq] = text.split('-').map(Number)
  return { born: born ?? 0, seq: seq ?? 0 }
}

/** Whether a position is after another; in a younger stream all are. */
export function isAfter(text: EnginePosition, other: EnginePosition): boolean {
  const [a, b] = [positionIn(text), positionIn(other)]
  return a.born === b.born ? a.seq > b.seq : a.born > b.born
}

export const birthOf = ({ created }: StreamFound): number => Date.parse(created)

/**
 * Where to go on after a position: what the stream has lost of its end comes anew, and so does all of a stream that was
 * made anew.
 */
export function placeAfter(after: EnginePosition | undefined, found: StreamFound): StreamPosition {
  const born = birthOf(found)
  const position = after === undefined ? { born, seq: 0 } : positionIn(after)
  return { born, seq: position.born === born ? Math.min(position.seq, found.state.last_seq) : 0 }
}

export const infoOf = ({ manager }: NatsClient, { stream }: StreamPlace): Promise<StreamFound | undefined> =>
  manager.streams.info(stream).catch(error => {
    if (error.status === 404) return undefined
    throw error
  })

/** Whether nothing was dropped from its beginning. */
export async function isWhole(client: NatsClient, place: StreamPlace): Promise<boolean> {
  const found = await infoOf(client, place)
  return found === undefined || found.state.first_seq <= 1
}

/** Returns true if the stream has never had a message. Rejects if there is no such stream. */
export const isUnused = async ({ manager }: NatsClient, { stream }: StreamPlace): Promise<boolean> =>
  (await manager.streams.info(stream)).state.last_seq === 0

/** Whether the stream is not there any more as it was at a position. */
export async function isLost(client: NatsClient, place: StreamPlace, at: StreamPosition): Promise<boolean> {
  const found = await infoOf(client, place)
  if (found === undefined || birthOf(found) !== at.born || found.state.last_seq < at.seq) return true
  if (at.storedMs === undefined) return false
  const there = await client.manager.streams.getMessage(place.stream, { seq: at.seq })
  return there !== null && there.time.getTime() !== at.storedMs
}

/**
 * Messages from a number on without a gap between them; the first may have a higher number, if those before it were
 * dropped.
 */
export async function messagesFrom(
  client: NatsClient,
  { stream, subject }: StreamPlace,
  from: number,
  count: number,
): Promise<readonly Numbered[]> {
  // The leader alone knows what is dropped. A message never changes, so any server may be asked for the others.
  const direct = (seq: number) => client.manager.direct.getMessage(stream, { seq }).catch(() => null)
  const others = Array.from({ length: count - 1 }, (_, at) => direct(from + at + 1))
  const [first, ...rest] = await Promise.all([nextOf(client, stream, subject, from), ...others])
  if (first === undefined || first === null) return []
  const messages: Numbered[] = []
  for (const stored of first.seq === from ? [first, ...rest] : [first]) {
    if (stored === null) break
    messages.push({ seq: stored.seq, storedMs: stored.time.getTime(), data: new Uint8Array(stored.data) })
  }
  return messages
}

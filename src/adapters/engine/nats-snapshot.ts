/**
 * Stores the snapshots of streams in NATS. A snapshot may exceed the message size, so it is split into parts, which a
 * head record lists.
 *
 * The head is written last, by compare-and-set, so the second of two concurrent savers sees the first. It also lists
 * the previous snapshot, whose parts and later messages are kept. That one is the fallback if all servers crash
 * together and lose their latest writes.
 */
import { failed, ok } from '../../core/base/outcome'
import type { EngineDeadline, RelayEngine, RelaySnapshot } from '../../store/engine-adapter'
import { lastOf, type NatsClient, type NatsLink, streamOf, timeLeft } from './nats-link'
import { isAfter } from './nats-stream'
import { strongOver } from './nats-strong'

interface Saved {
  readonly upTo: string
  readonly parts: number
  /** Identifies the parts in their subjects. */
  readonly id: string
  /** The sequence number of the first part, or 0 if there is none. */
  readonly first: number
}

interface Head extends Saved {
  readonly before?: Saved | undefined
}

/** The messages of a stream. */
interface Messages {
  /** Removes the messages up to a position. */
  readonly drop: (client: NatsClient, stream: string, upTo: string) => Promise<unknown>
  /** Resolves to true if no message was removed. */
  readonly isWhole: (client: NatsClient, stream: string) => Promise<boolean>
}

/** How long one part may take before it is requested again. */
const partMs = 4000

export function snapshotsOver(
  link: NatsLink,
  label: string,
  { drop, isWhole }: Messages,
): Pick<RelayEngine, 'saveSnapshot' | 'loadSnapshot'> {
  const { name } = link
  const heads = strongOver(link, label, 'snapshot')
  const partsStream = `${name}-parts`
  const { ensure, forget, bytesMax } = streamOf(link, { name: partsStream, subjects: [`${name}.parts.>`] })
  const partsOf = (stream: string) => `${name}.parts.${Buffer.from(stream).toString('base64url')}`

  async function readHead(stream: string, deadline: EngineDeadline) {
    const outcome = await heads.read([stream], deadline)
    if (outcome.kind !== 'ok') return outcome
    const { value, revision } = outcome.value[0] ?? { revision: '0' }
    return ok({ revision, head: value && (JSON.parse(new TextDecoder().decode(value)) as Head) })
  }

  /** Resolves to undefined when a part is missing. */
  async function loadParts(stream: string, { id, parts, upTo }: Saved, left: () => EngineDeadline) {
    const found: Uint8Array[] = []
    for (let at = 0; at < parts; at++) {
      const load = (client: NatsClient) =>
        lastOf(client, partsStream, `${partsOf(stream)}.${id}.${at}`).catch(error => {
          if (error.status === 404) return null
          throw error
        })
      const part = await link.read(load, left(), partMs)
      if (part.kind !== 'ok') return part
      if (part.value === null) return ok(undefined)
      found.push(part.value.data)
    }
    return ok({ bytes: new Uint8Array(Buffer.concat(found)), upTo })
  }

  /** Resolves to the count of parts and the number of the first. A part that is stored twice does no harm. */
  async function writeParts(stream: string, id: string, bytes: Uint8Array, left: () => EngineDeadline) {
    let [first, parts] = [0, 0]
    for (let from = 0; from < bytes.length; parts++) {
      const [subject, part] = [`${partsOf(stream)}.${id}.${parts}`, bytes.subarray(from, from + bytesMax())]
      const sent = await link.read(({ jetstream }) => jetstream.publish(subject, part), left(), partMs)
      if (sent.kind !== 'ok') return sent
      first ||= sent.value.seq
      from += part.length
    }
    return ok({ first, parts })
  }

  async function save(stream: string, { bytes, upTo }: RelaySnapshot, left: () => EngineDeadline) {
    for (;;) {
      const known = await readHead(stream, left())
      if (known.kind !== 'ok') return known
      const { revision, head } = known.value
      if (head !== undefined && !isAfter(upTo, head.upTo)) return ok(undefined)
      const id = `${upTo}-${Math.random().toString(36).slice(2)}`
      const stored = await writeParts(stream, id, bytes, left)
      if (stored.kind !== 'ok') return stored
      const { first, parts } = stored.value
      const before = head && { upTo: head.upTo, parts: head.parts, id: head.id, first: head.first }
      const next: Head = { upTo, id, parts, first, before }
      const write = { key: stream, revision, value: new TextEncoder().encode(JSON.stringify(next)) }
      const written = await heads.compareAndSet([write], left())
      if (written.kind !== 'ok') return written
      if (written.value.kind === 'changed') continue
      // If this cleanup fails, the next snapshot catches up on it.
      await link.read(async client => {
        if (head !== undefined) await drop(client, stream, head.upTo)
        // A stream that lost its tail reuses sequence numbers, so the new parts may precede the old ones.
        const keptFrom = Math.min(first, before?.first ?? first)
        // NATS treats a purge up to sequence 1 as a purge of everything.
        if (keptFrom > 1)
          await client.manager.streams.purge(partsStream, { filter: `${partsOf(stream)}.>`, seq: keptFrom })
      }, left())
      return ok(undefined)
    }
  }

  /**
   * A missing snapshot is harmless while the stream is complete. Messages are dropped only from the second snapshot on.
   */
  async function withoutSnapshot(stream: string, deadline: EngineDeadline) {
    const whole = await link.read(client => isWhole(client, stream), deadline)
    if (whole.kind !== 'ok') return whole
    return whole.value ? ok(undefined) : failed(lostText(stream))
  }

  return {
    async saveSnapshot(stream, snapshot, deadline) {
      const left = timeLeft(deadline)
      // The stream of parts may have been deleted, or its size limit changed.
      forget()
      const prepared = await ensure(left())
      return prepared.kind === 'ok' ? save(stream, snapshot, left) : prepared
    },
    async loadSnapshot(stream, deadline) {
      const left = timeLeft(deadline)
      for (let missing = ''; left().deadlineMs > 0; ) {
        const found = await readHead(stream, left())
        if (found.kind !== 'ok') return found
        const { head } = found.value
        if (head === undefined) return withoutSnapshot(stream, left())
        // If parts were missing and the head is unchanged, they were lost rather than replaced.
        const isLost = head.id === missing
        const wanted = isLost ? head.before : head
        if (wanted === undefined) return withoutSnapshot(stream, left())
        const loaded = await loadParts(stream, wanted, left)
        if (loaded.kind !== 'ok' || loaded.value !== undefined) return loaded
        if (isLost) return failed(lostText(stream))
        missing = head.id
      }
      return failed('NATS: the snapshot was replaced during every attempt to read it.')
    },
  }
}

const lostText = (stream: string) =>
  `NATS has lost parts of the snapshots of ${stream}. A running store will write a new one. If none is running, pass a new \`name\` to \`natsRelay\` in every store.`

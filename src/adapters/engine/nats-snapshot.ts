/**
 * Snapshots of streams in NATS: in parts, since they may be larger than a message, and a head that names them.
 *
 * The head is written last, and only over the one that was read before, so of two who save at once the second sees the
 * first. It names the snapshot before, too, whose parts stay as long as the messages since then: when servers that died
 * together have lost the end of their streams, that one is loaded.
 */
import { failed, ok } from '../../core/base/outcome'
import type { EngineDeadline, RelayEngine, RelaySnapshot } from '../../store/engine-adapter'
import { lastOf, type NatsClient, type NatsLink, streamOf, timeLeft } from './nats-link'
import { isAfter } from './nats-stream'
import { strongOver } from './nats-strong'

interface Saved {
  readonly upTo: string
  readonly parts: number
  /** Names the parts. */
  readonly id: string
  /** The number of the first part, 0 when there is none. */
  readonly first: number
}

interface Head extends Saved {
  readonly before?: Saved | undefined
}

/** The messages of a stream. */
interface Messages {
  /** Removes those up to a position. */
  readonly drop: (client: NatsClient, stream: string, upTo: string) => Promise<unknown>
  /** Whether none was removed. */
  readonly isWhole: (client: NatsClient, stream: string) => Promise<boolean>
}

/** How long one part may take before it is requested again. */
const partMs = 4000

/** Keeps and loads the snapshots of streams. */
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
      // What cannot be removed now goes with the next snapshot.
      await link.read(async client => {
        if (head !== undefined) await drop(client, stream, head.upTo)
        // A stream that has lost its end gives numbers a second time, so the new parts may be before the old ones.
        const keptFrom = Math.min(first, before?.first ?? first)
        // Before the first number is nothing; a server that is asked for that removes all.
        if (keptFrom > 1)
          await client.manager.streams.purge(partsStream, { filter: `${partsOf(stream)}.>`, seq: keptFrom })
      }, left())
      return ok(undefined)
    }
  }

  /** Before there is a second one no messages are dropped. */
  async function withoutSnapshot(stream: string, deadline: EngineDeadline) {
    const whole = await link.read(client => isWhole(client, stream), deadline)
    if (whole.kind !== 'ok') return whole
    return whole.value ? ok(undefined) : failed(lostText(stream))
  }

  return {
    async saveSnapshot(stream, snapshot, deadline) {
      const left = timeLeft(deadline)
      // The stream of parts may be gone, or have another limit.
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
        // Not replaced by another since: it is lost.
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

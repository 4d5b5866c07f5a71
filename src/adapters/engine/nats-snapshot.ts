/**
 * Snapshots of streams in NATS: in parts, since they may be larger than a message, and a head that names them.
 *
 * The head is written last, and only over the one that was read before, so of two who save at once the second sees the first. It names the
 * snapshot before, too, whose parts stay as long as the messages since then: when servers that died together have lost the end of their
 * streams, that one is loaded.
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

/** Keeps and loads the snapshots of streams. */
export function snapshotsOver(
  link: NatsLink,
  label: string,
  { drop, isWhole }: Messages,
): Pick<RelayEngine, 'saveSnapshot' | 'loadSnapshot'> {
  const { name, bytesMax } = link
  const heads = strongOver(link, label, 'snapshot')
  const partsStream = `${name}-parts`
  const { ensure, forget } = streamOf(link, { name: partsStream, subjects: [`${name}.parts.>`] })
  const partsOf = (stream: string) => `${name}.parts.${Buffer.from(stream).toString('base64url')}`

  async function readHead(stream: string, deadline: EngineDeadline) {
    const outcome = await heads.read([stream], deadline)
    if (outcome.kind !== 'ok') return outcome
    const { value, revision } = outcome.value[0] ?? { revision: '0' }
    return ok({ revision, head: value && (JSON.parse(new TextDecoder().decode(value)) as Head) })
  }

  /** Undefined when a part is not there. */
  async function loadParts(
    client: NatsClient,
    stream: string,
    { id, parts, upTo }: Saved,
  ): Promise<RelaySnapshot | undefined> {
    const found: Uint8Array[] = []
    for (let at = 0; at < parts; at++) {
      const part = await lastOf(client, partsStream, `${partsOf(stream)}.${id}.${at}`).catch(error => {
        if (error.status === 404) return null
        throw error
      })
      if (part === null) return undefined
      found.push(part.data)
    }
    return { bytes: new Uint8Array(Buffer.concat(found)), upTo }
  }

  /** Gives the number of the first part. */
  async function writeParts(client: NatsClient, stream: string, id: string, bytes: Uint8Array): Promise<number> {
    let first = 0
    for (let at = 0; at * bytesMax < bytes.length; at++) {
      const part = bytes.subarray(at * bytesMax, (at + 1) * bytesMax)
      const { seq } = await client.jetstream.publish(`${partsOf(stream)}.${id}.${at}`, part)
      if (at === 0) first = seq
    }
    return first
  }

  async function save(stream: string, { bytes, upTo }: RelaySnapshot, left: () => EngineDeadline) {
    for (;;) {
      const known = await readHead(stream, left())
      if (known.kind !== 'ok') return known
      const { revision, head } = known.value
      if (head !== undefined && !isAfter(upTo, head.upTo)) return ok(undefined)
      const id = `${upTo}-${Math.random().toString(36).slice(2)}`
      const first = await link.read(client => writeParts(client, stream, id, bytes), left())
      if (first.kind !== 'ok') {
        // Perhaps their stream is not there any more.
        forget()
        return first
      }
      const before = head && { upTo: head.upTo, parts: head.parts, id: head.id, first: head.first }
      const next: Head = { upTo, id, parts: Math.ceil(bytes.length / bytesMax), first: first.value, before }
      const write = { key: stream, revision, value: new TextEncoder().encode(JSON.stringify(next)) }
      const written = await heads.compareAndSet([write], left())
      if (written.kind !== 'ok') return written
      if (written.value.kind === 'changed') continue
      // What cannot be removed now goes with the next snapshot.
      await link.read(async client => {
        if (head !== undefined) await drop(client, stream, head.upTo)
        // A stream that has lost its end gives numbers a second time, so the new parts may be before the old ones.
        const keptFrom = Math.min(first.value, before?.first ?? first.value)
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
        const loaded = await link.read(client => loadParts(client, stream, wanted), left())
        if (loaded.kind !== 'ok' || loaded.value !== undefined) return loaded
        if (isLost) return failed(lostText(stream))
        missing = head.id
      }
      return failed('NATS: the snapshot was replaced each time before it was read.')
    },
  }
}

const lostText = (stream: string) =>
  `NATS has lost parts of the snapshots of ${stream}. The next one that a running store makes is whole; when none runs, give \`natsRelay\` another \`name\` in all.`

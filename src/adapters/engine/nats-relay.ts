/** The relay engine on NATS JetStream. */

import { encodeUtf8 } from '../../codec/utf8'
import { getOrAdd } from '../../core/base/objects'
import { type Failed, failed, type Ok, ok } from '../../core/base/outcome'
import type {
  EngineDeadline,
  EngineEntry,
  EngineOutcome,
  EnginePosition,
  RelayEngine,
  RelayInspector,
  RelayRemover,
  RelaySnapshot,
} from '../../runtime/engine-adapter'
import {
  fetchMessage,
  type NatsClient,
  type NatsLink,
  purge,
  streamInfo,
  streamOf,
  subjectToken,
  unlessMissing,
} from './nats-link'
import { awaitRemoval, removeStream } from './nats-removal'
import {
  createdMsOf,
  followStream,
  infoOf,
  isAfter,
  positionIn,
  positionText,
  type StreamAddress,
  streamAddress,
} from './nats-stream'
import { strongOver } from './nats-strong'
import { addTo, allOk, mapOk, oversizedMessage, removeFrom, timeLeft, uncertain } from './requests'

// Stores the snapshots of streams in NATS. A snapshot may exceed the message size, so it is split into parts, which a
// head record lists.
//
// The head is written last, by compare-and-set, so the second of two concurrent savers sees the first. It also lists
// the previous snapshot, whose parts and later messages are kept. That one is the fallback if all servers crash
// together and lose their latest writes.
//
// Heads and parts are in two streams that all relay streams share. So a snapshot outlasts the removal of its stream.

interface Saved {
  readonly upTo: string
  readonly parts: number
  /** Identifies the parts in their subjects. */
  readonly id: string
  /** The sequence number of the first part, or 0 if there is none. */
  readonly first: number
  /** Set if the stream was to be removed after this snapshot. */
  readonly isLast?: true | undefined
}

interface Head extends Saved {
  readonly before?: Saved | undefined
}

/** How long one part may take before it is requested again. */
const partMs = 4000

interface Snapshots {
  readonly reserve: (deadline: EngineDeadline) => Promise<Ok<unknown> | Failed>
  /** With `isLast`, no earlier snapshot is kept, and the call fails if there is a later one. */
  readonly save: (
    stream: string,
    snapshot: RelaySnapshot,
    deadline: EngineDeadline,
    isLast?: true,
  ) => Promise<EngineOutcome<void>>
  readonly load: RelayEngine['loadSnapshot']
  /** Resolves to the positions of the kept snapshots that were saved with `isLast`. */
  readonly removals: (stream: string, deadline: EngineDeadline) => Promise<Ok<readonly EnginePosition[]> | Failed>
}

function snapshotsOver(link: NatsLink, label: string): Snapshots {
  const { name } = link
  const heads = strongOver(link, label, 'snapshot')
  const partsStream = `${name}-parts`
  const { ensure, forget, bytesMax } = streamOf(link, { name: partsStream, subjects: [`${name}.parts.>`] })
  const partsOf = (stream: string) => `${name}.parts.${subjectToken(stream)}`

  async function readHead(stream: string, deadline: EngineDeadline) {
    return mapOk(await heads.read([stream], deadline), ([entry]) => {
      const { value, revision } = entry as EngineEntry
      return { revision, head: value && (JSON.parse(Buffer.from(value).toString()) as Head) }
    })
  }

  /** Resolves to undefined when a part is missing. */
  async function loadParts(stream: string, { id, parts, upTo }: Saved, left: () => EngineDeadline) {
    const found: Uint8Array[] = []
    for (let at = 0; at < parts; at++) {
      const load = (client: NatsClient) =>
        unlessMissing(fetchMessage(client, partsStream, { last_by_subj: `${partsOf(stream)}.${id}.${at}` }))
      const part = await link.read(load, left(), partMs)
      if (part.kind !== 'ok') return part
      if (!part.value) return ok(undefined)
      found.push(part.value.data)
    }
    return ok({ bytes: new Uint8Array(Buffer.concat(found)), upTo })
  }

  /** Resolves to the count of parts and the number of the first. A part that is stored twice does no harm. */
  async function writeParts(stream: string, id: string, bytes: Uint8Array, left: () => EngineDeadline) {
    let first = 0
    let parts = 0
    for (let from = 0; from < bytes.length; parts++) {
      const subject = `${partsOf(stream)}.${id}.${parts}`
      const part = bytes.subarray(from, from + bytesMax())
      const sent = await link.read(({ jetstream }) => jetstream.publish(subject, part), left(), partMs)
      if (sent.kind !== 'ok') return sent
      first ||= sent.value.seq
      from += part.length
    }
    return ok({ first, parts })
  }

  /** Removes the messages up to a position, unless the stream was recreated since. */
  async function drop(client: NatsClient, { stream }: StreamAddress, upTo: string): Promise<void> {
    const { born, seq } = positionIn(upTo)
    if (createdMsOf(await streamInfo(client, stream)) === born) await purge(client, stream, { seq: seq + 1 })
  }

  async function save(stream: string, { bytes, upTo }: RelaySnapshot, deadline: EngineDeadline, isLast?: true) {
    const left = timeLeft(deadline)
    // The stream of parts may have been deleted, or its size limit changed.
    forget()
    const prepared = await ensure(left())
    if (prepared.kind !== 'ok') return prepared
    for (;;) {
      const known = await readHead(stream, left())
      if (known.kind !== 'ok') return known
      const { revision, head } = known.value
      if (head !== undefined && !isAfter(upTo, head.upTo))
        return isLast ? failed(`NATS has a later snapshot of ${stream}.`) : ok(undefined)
      const id = `${upTo}-${Math.random().toString(36).slice(2)}`
      const stored = await writeParts(stream, id, bytes, left)
      if (stored.kind !== 'ok') return stored
      const { first, parts } = stored.value
      const before = head && !isLast ? { ...head, before: undefined } : undefined
      const next: Head = { upTo, id, parts, first, isLast, before }
      const write = { key: stream, revision, value: encodeUtf8(JSON.stringify(next)) }
      const written = await heads.compareAndSet([write], left())
      if (written.kind !== 'ok') return written
      if (written.value.kind === 'changed') continue
      // If this cleanup fails, the next snapshot catches up on it.
      await link.read(async client => {
        if (head) await drop(client, streamAddress(link, stream), head.upTo)
        // A stream that lost its tail reuses sequence numbers, so the new parts may precede the old ones.
        const keptFrom = Math.min(first, before?.first ?? first)
        // NATS treats a purge up to sequence 1 as a purge of everything.
        if (keptFrom > 1) await purge(client, partsStream, { filter: `${partsOf(stream)}.>`, seq: keptFrom })
      }, left())
      return ok(undefined)
    }
  }

  /**
   * A missing snapshot is harmless while the stream is complete. Messages are dropped only from the second snapshot on.
   */
  async function withoutSnapshot(stream: string, deadline: EngineDeadline) {
    const found = await link.read(client => infoOf(client, streamAddress(link, stream)), deadline)
    if (found.kind !== 'ok') return found
    return found.value && found.value.state.first_seq > 1 ? failed(lostText(stream)) : ok(undefined)
  }

  return {
    reserve: ensure,
    save,
    removals: async (stream, deadline) =>
      mapOk(await readHead(stream, deadline), ({ head }) =>
        [head, head?.before].flatMap(saved => (saved?.isLast ? saved.upTo : [])),
      ),
    async load(stream, deadline) {
      const left = timeLeft(deadline)
      for (let missing = ''; left().deadlineMs > 0; ) {
        const found = await readHead(stream, left())
        if (found.kind !== 'ok') return found
        const { head } = found.value
        // If parts were missing and the head is unchanged, they were lost rather than replaced.
        const isLost: boolean = head?.id === missing
        const wanted: Saved | undefined = isLost ? head?.before : head
        if (wanted === undefined) return withoutSnapshot(stream, left())
        const loaded = await loadParts(stream, wanted, left)
        if (loaded.kind !== 'ok' || loaded.value !== undefined) return loaded
        if (isLost) return failed(lostText(stream))
        missing = wanted.id
      }
      return failed('NATS: the snapshot was replaced during every attempt to read it.')
    },
  }
}

const lostText = (stream: string) =>
  `NATS has lost parts of the snapshots of ${stream}. A running store will write a new one. ` +
  'If none is running, pass a new `name` to `natsRelay` in every store.'

/** How many streams without a follower are remembered. Writing to another one first looks it up. */
const idleMax = 100

export function relayOver(link: NatsLink, label: string): RelayEngine {
  const addresses = new Map<string, StreamAddress>()
  const followers = new Map<string, Set<() => void>>()
  /** The names in `addresses` that have no follower, the least recently used first. */
  const idle = new Set<string>()
  const snapshots = snapshotsOver(link, label)

  function markUsed(name: string): void {
    idle.delete(name)
    if (!followers.has(name)) idle.add(name)
    if (idle.size <= idleMax) return
    const oldest = idle.values().next().value as string
    idle.delete(oldest)
    addresses.delete(oldest)
  }

  function addressOf(name: string): StreamAddress {
    markUsed(name)
    return getOrAdd(addresses, name, () => streamAddress(link, name))
  }

  return {
    capability: 'relay',
    label,
    get messageBytesMax() {
      return [...addresses.values()].reduce((least, { lazy }) => Math.min(least, lazy.bytesMax()), link.bytesMax())
    },
    async publish(name, message, deadline) {
      const { lazy, subject, news } = addressOf(name)
      const sent = new Uint8Array(message)
      const left = timeLeft(deadline)
      const stream = await lazy.ensure(left())
      if (stream.kind !== 'ok') return stream
      const append = async ({ jetstream }: NatsClient, timeout: number) => jetstream.publish(subject, sent, { timeout })
      const outcome = oversizedMessage(sent, lazy.bytesMax()) ?? (await lazy.write(append, left()))
      // A failure may mean that the stream was removed.
      if (outcome.kind === 'failed') lazy.forget()
      else link.notify(news)
      return mapOk(outcome, ({ seq }) => positionText(createdMsOf(stream.value), seq))
    },
    async follow(stream, after, listener) {
      const removals = (deadline: EngineDeadline) => snapshots.removals(stream, deadline)
      const stop = followStream(link, addressOf(stream), after, listener, removals)
      addTo(followers, stream, stop)
      markUsed(stream)
      return () => {
        stop()
        if (removeFrom(followers, stream, stop)) markUsed(stream)
      }
    },
    saveSnapshot: (stream, snapshot, deadline) => snapshots.save(stream, snapshot, deadline),
    loadSnapshot(stream, deadline) {
      // The caller starts over, and another process may have removed the stream since its last use.
      addresses.get(stream)?.lazy.forget()
      return snapshots.load(stream, deadline)
    },
    inspector: inspectorOf(link),
    remover: removerOf(link, snapshots, stream => addresses.delete(stream)),
    close: link.close,
  }
}

function removerOf(link: NatsLink, snapshots: Snapshots, forget: (stream: string) => void): RelayRemover {
  return {
    async reserve(streams, deadline) {
      const made = streams.map(stream => streamAddress(link, stream).lazy.ensure(deadline))
      return mapOk(await allOk<unknown>([snapshots.reserve(deadline), ...made]), () => undefined)
    },
    remove(stream, last, deadline) {
      const save = (left: EngineDeadline) => snapshots.save(stream, last, left, true)
      return removeStream(link, streamAddress(link, stream), last.upTo, save, deadline).finally(() => forget(stream))
    },
    async confirm(stream, position, deadline) {
      const left = timeLeft(deadline)
      const ends = await snapshots.removals(stream, left())
      if (ends.kind !== 'ok') return ends
      // A removal saves its snapshot before it checks the stream, and it deletes only the stream of that snapshot.
      const isAtRisk = ends.value.some(end => positionIn(end).born === positionIn(position).born)
      return isAtRisk ? awaitRemoval(link, streamAddress(link, stream), position, left()) : ok(true)
    },
  }
}

/** A client cannot read the server's `sync_interval`, so there are no warnings. */
function inspectorOf(link: NatsLink): RelayInspector {
  async function namesIn({ manager }: NatsClient, prefix: string): Promise<string[]> {
    const names: string[] = []
    for await (const { config, state } of manager.streams.list(`${link.name}.stream.*`))
      if (state.last_seq > 0) names.push(JSON.parse(config.description ?? '""'))
    return names.filter(name => name.startsWith(prefix))
  }
  return {
    async check(deadline) {
      const outcome = await link.read(({ manager }) => manager.getAccountInfo(), deadline)
      if (outcome.kind === 'ok') return ok([])
      return /Violation|not enabled/i.test(outcome.reason) ? outcome : uncertain(outcome.reason)
    },
    streams: (prefix, deadline) => link.read(client => namesIn(client, prefix), deadline, deadline.deadlineMs),
    end: (stream, deadline) =>
      link.read(async client => {
        const found = await infoOf(client, streamAddress(link, stream))
        return found?.state.last_seq ? positionText(createdMsOf(found), found.state.last_seq) : undefined
      }, deadline),
  }
}

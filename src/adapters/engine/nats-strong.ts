/** The strong engine on NATS JetStream. It changes one key at a time. */

import { failed, ok } from '../../core/base/outcome'
import type {
  EngineDeadline,
  EngineEntry,
  EngineOutcome,
  EngineSwap,
  EngineWrite,
  StrongEngine,
} from '../../runtime/engine-adapter'
import {
  fetchMessage,
  type NatsClient,
  type NatsLink,
  purge,
  type StoredMessage,
  streamOf,
  subjectToken,
  writeHeaders,
} from './nats-link'
import { createdMsOf, positionIn, positionText } from './nats-stream'
import {
  absent,
  allOk,
  backgroundDeadline,
  callAll,
  changeReporter,
  conflict,
  mapOk,
  oversizedValue,
  poller,
  swapped,
  timeLeft,
  uncertain,
  valueIfOk,
} from './requests'

// A linearizable register in a JetStream stream, built only on the order of its messages.
//
// JetStream's own compare-and-set checks the revision before it orders the write, so several concurrent writes can
// pass. A former leader may also serve a stale read. Instead:
//
// - Each write names the write that it replaces. Among writes that replace the same one, the first in the stream wins,
//   and all readers ignore the rest.
// - A read first appends an empty mark, which needs a majority. It accepts only responses from a server that has this
//   mark.

/** The stream and subjects of one key. */
export interface ValueSubjects {
  readonly stream: string
  /** The subject of writes. */
  readonly value: string
  /** The subject of the marks that reads leave. Only the last one is kept. */
  readonly mark: string
  readonly both: string
}

/** A message that wrote a value. */
export interface Written {
  readonly seq: number
  /** The number of the message that it replaces, 0 for none. */
  readonly replaces: number
  /** Undefined for a deletion. */
  readonly value: Uint8Array | undefined
}

const replacesHeader = 'Meldkit-Replaces'
const deletesHeader = 'Meldkit-Deletes'

/** Returns the current write at a mark: the first of those that replace the highest sequence number. */
async function winnerAt(client: NatsClient, subjects: ValueSubjects, known: Written | undefined, mark: number) {
  let winner = known
  for (const written of await messagesUpTo(client, subjects, (known?.seq ?? 0) + 1, mark))
    if (!winner || written.replaces > winner.replaces) winner = written
  return winner
}

/**
 * Reads the value linearizably. `known` is an earlier winner. Rejects if the server lags, and the caller then retries.
 */
export async function readValue(
  client: NatsClient,
  subjects: ValueSubjects,
  known: Written | undefined,
): Promise<Written | undefined> {
  return winnerAt(client, subjects, known, await leaveMark(client, subjects))
}

/**
 * Purges the writes before the winner, but only if the winner precedes a mark. A reader stops at a mark, and needs the
 * write that was current there.
 */
export async function purgeOldWrites(
  client: NatsClient,
  subjects: ValueSubjects,
  known: Written | undefined,
): Promise<void> {
  const mark = await leaveMark(client, subjects)
  const found = await winnerAt(client, subjects, known, mark)
  if (found && found.seq <= mark) await purge(client, subjects.stream, { filter: subjects.value, seq: found.seq })
}

async function leaveMark({ jetstream }: NatsClient, { mark }: ValueSubjects): Promise<number> {
  return (await jetstream.publish(mark, undefined, { headers: writeHeaders({ 'Nats-Rollup': 'sub' }) })).seq
}

/** Appends a write and resolves to its sequence number. The write may still lose. */
export async function appendValue(
  { jetstream }: NatsClient,
  subjects: ValueSubjects,
  { replaces, value }: Omit<Written, 'seq'>,
  timeout: number,
): Promise<number> {
  const headers = writeHeaders({
    [replacesHeader]: `${replaces}`,
    ...(value === undefined && { [deletesHeader]: '1' }),
  })
  return (await jetstream.publish(subjects.value, value, { headers, timeout })).seq
}

/** Resolves to true if an appended write won, or to undefined if it was purged before it could be checked. */
export async function hasWon(
  client: NatsClient,
  subjects: ValueSubjects,
  { seq, replaces }: Omit<Written, 'value'>,
): Promise<boolean | undefined> {
  // A write can only follow the one that it replaces. So that one was in a stream that NATS has since lost.
  if (seq <= replaces) return false
  // Nothing was written in between, not even to another key, so no request is needed.
  if (seq === replaces + 1) return true
  const since = await messagesUpTo(client, subjects, replaces + 1, seq)
  if (since.at(-1)?.seq !== seq) return undefined
  return !since.slice(0, -1).some(other => other.replaces >= replaces)
}

/**
 * Fetches the writes from `from` to the first message at or after `upTo`. A server that has that message has all
 * earlier ones.
 */
async function messagesUpTo(
  client: NatsClient,
  subjects: ValueSubjects,
  from: number,
  upTo: number,
): Promise<Written[]> {
  const found: Written[] = []
  for (let seq = from; ; ) {
    const next = await fetchMessage(client, subjects.stream, { seq, next_by_subj: subjects.both })
    if (next === null) throw new Error('The server that answered is behind the rest of the cluster.')
    const written = next.subject === subjects.value ? writtenIn(next) : undefined
    // A write that replaces a later one is based on a lost stream. It is skipped, or it would beat valid writes.
    if (written !== undefined && written.replaces < written.seq) found.push(written)
    if (next.seq >= upTo) return found
    seq = next.seq + 1
  }
}

function writtenIn({ seq, header, data }: StoredMessage): Written {
  const isDeleted = header.get(deletesHeader) !== ''
  return { seq, replaces: Number(header.get(replacesHeader)), value: isDeleted ? undefined : new Uint8Array(data) }
}

/** The polling interval of a watch without notifications. */
const pollMs = 5000
/** Old writes of a key are purged after this many new ones. */
const purgeEvery = 8

/**
 * A cache for one stream and connection. Sequence numbers may be reused once the stream is recreated, or after a
 * disconnect in which the servers lost their latest writes.
 */
interface StreamCache {
  readonly born: number
  readonly breaks: number
  /** The latest winning write that this client has seen, by key. */
  readonly known: Map<string, Written>
}

/** `kind` separates the keys of applications from the records in which the relay engine lists its snapshots. */
export function strongOver(link: NatsLink, label: string, kind: 'key' | 'snapshot' = 'key'): StrongEngine {
  const stream = `${link.name}-values`
  const lazy = streamOf(link, { name: stream, subjects: [`${link.name}.values.>`], allow_rollup_hdrs: true })
  let cache: StreamCache | undefined
  /** The number of this client's writes, by key. */
  const writeCounts = new Map<string, number>()

  function subjectsOf(key: string): ValueSubjects & { readonly news: string } {
    const token = `${kind}.${subjectToken(key)}`
    const subjects = `${link.name}.values.${token}`
    return {
      stream,
      value: `${subjects}.value`,
      mark: `${subjects}.mark`,
      both: `${subjects}.*`,
      news: `${link.name}-news.${token}`,
    }
  }

  /** Creates the stream if needed, and returns the cache that is valid for it. */
  async function prepare(deadline: EngineDeadline) {
    return mapOk(await lazy.ensure(deadline), found => {
      const born = createdMsOf(found)
      const breaks = link.breaks()
      if (born !== cache?.born || breaks !== cache.breaks) cache = { born, breaks, known: new Map() }
      return cache
    })
  }

  /** Caches a winning write and returns its entry. The value is copied, so that callers cannot modify the cache. */
  function learn({ known, born }: StreamCache, key: string, written: Written | undefined): EngineEntry {
    if (written && written.seq > (known.get(key)?.seq ?? 0)) known.set(key, written)
    return { key, value: written?.value?.slice(), revision: written ? positionText(born, written.seq) : absent }
  }

  async function readOne(key: string, now: StreamCache, deadline: EngineDeadline) {
    const outcome = await link.read(client => readValue(client, subjectsOf(key), now.known.get(key)), deadline)
    return mapOk(outcome, written => learn(now, key, written))
  }

  async function read(keys: readonly string[], deadline: EngineDeadline): ReturnType<StrongEngine['read']> {
    const left = timeLeft(deadline)
    const now = await prepare(left())
    return now.kind === 'ok' ? allOk(keys.map(key => readOne(key, now.value, left()))) : now
  }

  async function compareAndSet(
    writes: readonly EngineWrite[],
    deadline: EngineDeadline,
  ): Promise<EngineOutcome<EngineSwap>> {
    if (writes.length !== 1)
      return failed(
        `NATS changes one key at a time, got ${writes.length}. Put the fields in one group, or use etcd or PostgreSQL.`,
      )
    const { key, revision, value: given } = writes[0] as EngineWrite
    const value = given && new Uint8Array(given)
    const left = timeLeft(deadline)
    const prepared = await prepare(left())
    if (prepared.kind !== 'ok') return prepared
    const oversized = oversizedValue(writes, lazy.bytesMax())
    if (oversized) {
      // The limit of the stream may be raised before the next write.
      lazy.forget()
      return oversized
    }
    const now = prepared.value
    const subjects = subjectsOf(key)
    const { born, seq: replaces } = positionIn(revision)
    // A write that is known to lose is not sent.
    if (revision !== absent && born !== now.born) return ok(conflict())
    if ((now.known.get(key)?.seq ?? 0) > replaces) return ok(conflict())
    const appended = await lazy.write((client, ms) => appendValue(client, subjects, { replaces, value }, ms), left())
    if (appended.kind === 'failed') return appended
    link.notify(subjects.news)
    if (appended.kind !== 'ok') return appended
    const written = { seq: appended.value, replaces, value }
    const won = await link.read(client => hasWon(client, subjects, written), left())
    if (won.kind !== 'ok') return uncertain(won.reason)
    if (won.value === undefined) return uncertain('NATS: later writes have hidden the result of this one.')
    if (!won.value) return ok(conflict())
    const count = (writeCounts.get(key) ?? 0) + 1
    writeCounts.set(key, count)
    // Runs in the background. If it fails, the next purge catches up.
    if (count % purgeEvery === 0)
      void link.read(client => purgeOldWrites(client, subjects, written), backgroundDeadline)
    return ok(swapped([learn(now, key, written)]))
  }

  async function watch(keys: readonly string[], changed: (entry: EngineEntry) => void): Promise<() => void> {
    const report = changeReporter(valueIfOk(await read(keys, backgroundDeadline)), changed)
    const ends = keys.map(key => {
      const { wake, end, isOver } = poller(
        async () => {
          const now = await read([key], backgroundDeadline)
          if (link.isClosed()) end()
          if (!isOver()) valueIfOk(now)?.forEach(report)
          return pollMs
        },
        () => unsubscribe(),
      )
      const unsubscribe = link.listen(subjectsOf(key).news, wake)
      wake()
      return end
    })
    return () => callAll(ends)
  }

  return {
    capability: 'strong',
    label,
    isTransactional: false,
    get valueBytesMax() {
      return lazy.bytesMax()
    },
    read,
    compareAndSet,
    watch,
    close: link.close,
  }
}

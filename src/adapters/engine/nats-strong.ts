/** The strong engine on NATS JetStream. It changes one key at a time; `nats-value.ts` makes each key linearizable. */
import { failed, ok } from '../../core/base/outcome'
import type {
  EngineDeadline,
  EngineEntry,
  EngineOutcome,
  EngineSwap,
  EngineWrite,
  StrongEngine,
} from '../../store/engine-adapter'
import { type NatsLink, streamOf, subjectToken } from './nats-link'
import { birthOf, positionIn, positionText } from './nats-stream'
import { appendValue, isCounting, readValue, tidyValue, type ValuePlace, type Written } from './nats-value'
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

/** The polling interval of a watch without notifications. */
const lookMs = 5000
/** Old writes of a key are purged after this many new ones. */
const tidyEvery = 8

/**
 * A cache for one stream and connection. Sequence numbers may be reused once the stream is recreated, or after a
 * disconnect in which the servers lost their latest writes.
 */
interface Life {
  readonly born: number
  readonly breaks: number
  /** The latest winning write that this client has seen, by key. */
  readonly known: Map<string, Written>
}

/** `kind` separates the keys of applications from the heads of snapshots. */
export function strongOver(link: NatsLink, label: string, kind: 'key' | 'snapshot' = 'key'): StrongEngine {
  const stream = `${link.name}-values`
  const made = streamOf(link, { name: stream, subjects: [`${link.name}.values.>`], allow_rollup_hdrs: true })
  let life: Life | undefined
  /** The number of this client's writes, by key. */
  const writeCounts = new Map<string, number>()

  function placeOf(key: string): ValuePlace & { readonly news: string } {
    const token = `${kind}.${subjectToken(key)}`
    const place = `${link.name}.values.${token}`
    return {
      stream,
      value: `${place}.value`,
      mark: `${place}.mark`,
      both: `${place}.*`,
      news: `${link.name}-news.${token}`,
    }
  }

  /** Creates the stream if needed, and returns the cache that is valid for it. */
  async function prepare(deadline: EngineDeadline) {
    return mapOk(await made.ensure(deadline), found => {
      const [born, breaks] = [birthOf(found), link.breaks()]
      if (born !== life?.born || breaks !== life.breaks) life = { born, breaks, known: new Map() }
      return life
    })
  }

  /** Caches a winning write and returns its entry. The value is copied, so that callers cannot modify the cache. */
  function learn({ known, born }: Life, key: string, written: Written | undefined): EngineEntry {
    if (written && written.seq > (known.get(key)?.seq ?? 0)) known.set(key, written)
    return { key, value: written?.value?.slice(), revision: written ? positionText(born, written.seq) : absent }
  }

  async function readOne(key: string, now: Life, deadline: EngineDeadline) {
    const outcome = await link.read(client => readValue(client, placeOf(key), now.known.get(key)), deadline)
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
    const value = given?.slice()
    const left = timeLeft(deadline)
    const prepared = await prepare(left())
    if (prepared.kind !== 'ok') return prepared
    const oversized = oversizedValue(writes, made.bytesMax())
    if (oversized) {
      // The limit of the stream may be raised before the next write.
      made.forget()
      return oversized
    }
    const now = prepared.value
    const place = placeOf(key)
    const { born, seq: replaces } = positionIn(revision)
    // A write that is known to lose is not sent.
    if (revision !== absent && born !== now.born) return ok(conflict())
    if ((now.known.get(key)?.seq ?? 0) > replaces) return ok(conflict())
    const appended = await made.write((client, ms) => appendValue(client, place, { replaces, value }, ms), left())
    if (appended.kind === 'failed') return appended
    link.tell(place.news)
    if (appended.kind !== 'ok') return appended
    const written = { seq: appended.value, replaces, value }
    const counts = await link.read(client => isCounting(client, place, written), left())
    if (counts.kind !== 'ok') return uncertain(counts.reason)
    if (counts.value === undefined) return uncertain('NATS: later writes have hidden the result of this one.')
    if (!counts.value) return ok(conflict())
    const count = (writeCounts.get(key) ?? 0) + 1
    writeCounts.set(key, count)
    // Runs in the background. If it fails, the next purge catches up.
    if (count % tidyEvery === 0) void link.read(client => tidyValue(client, place, written), backgroundDeadline)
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
          return lookMs
        },
        () => unsubscribe(),
      )
      const unsubscribe = link.listen(placeOf(key).news, wake)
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
      return made.bytesMax()
    },
    read,
    compareAndSet,
    watch,
    close: link.close,
  }
}

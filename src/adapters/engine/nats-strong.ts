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
import { type NatsLink, streamOf, timeLeft } from './nats-link'
import { birthOf, positionIn, positionText } from './nats-stream'
import { appendValue, isCounting, readValue, tidyValue, type ValuePlace, type Written } from './nats-value'
import { again } from './polling'

/** The polling interval of a watch without notifications, and the timeout of a request. */
const lookMs = 5000
const answerMs = 3000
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
  let life: Life = { born: 0, breaks: 0, known: new Map() }
  /** The number of this client's writes, by key. */
  const writes = new Map<string, number>()

  function placeOf(key: string): ValuePlace & { readonly news: string } {
    const token = `${kind}.${Buffer.from(key).toString('base64url')}`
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
    const found = await made.ensure(deadline)
    if (found.kind !== 'ok') return found
    const [born, breaks] = [birthOf(found.value), link.breaks()]
    if (born !== life.born || breaks !== life.breaks) life = { born, breaks, known: new Map() }
    return ok(life)
  }

  function learn({ known }: Life, key: string, written: Written | undefined): void {
    if (written !== undefined && written.seq > (known.get(key)?.seq ?? 0)) known.set(key, written)
  }

  async function readOne(key: string, now: Life, deadline: EngineDeadline) {
    const outcome = await link.read(client => readValue(client, placeOf(key), now.known.get(key)), deadline)
    if (outcome.kind !== 'ok') return outcome
    learn(now, key, outcome.value)
    return ok(entryOf(key, now, outcome.value))
  }

  async function read(keys: readonly string[], deadline: EngineDeadline): ReturnType<StrongEngine['read']> {
    const left = timeLeft(deadline)
    const now = await prepare(left())
    if (now.kind !== 'ok') return now
    const outcomes = await Promise.all(keys.map(key => readOne(key, now.value, left())))
    const entries: EngineEntry[] = []
    for (const outcome of outcomes) {
      if (outcome.kind !== 'ok') return outcome
      entries.push(outcome.value)
    }
    return ok(entries)
  }

  async function swap(
    { key, revision, value }: EngineWrite,
    deadline: EngineDeadline,
  ): Promise<EngineOutcome<EngineSwap>> {
    const left = timeLeft(deadline)
    const prepared = await prepare(left())
    if (prepared.kind !== 'ok') return prepared
    if (value !== undefined && value.length > made.bytesMax()) {
      // The limit of the stream may be raised before the next write.
      made.forget()
      return failed(`A value has at most ${made.bytesMax()} bytes, got ${value.length} for ${key}.`)
    }
    const now = prepared.value
    const place = placeOf(key)
    const { born, seq: replaces } = positionIn(revision)
    // A write that is known to lose is not sent.
    if (revision !== absent && born !== now.born) return ok({ kind: 'changed' })
    if ((now.known.get(key)?.seq ?? 0) > replaces) return ok({ kind: 'changed' })
    const appended = await made.write((client, ms) => appendValue(client, place, { replaces, value }, ms), left())
    if (appended.kind === 'failed') return appended
    link.tell(place.news)
    if (appended.kind !== 'ok') return appended
    const written = { seq: appended.value, replaces, value }
    const counts = await link.read(client => isCounting(client, place, written), left())
    if (counts.kind !== 'ok') return { kind: 'unknown', reason: counts.reason }
    if (counts.value === undefined)
      return { kind: 'unknown', reason: 'NATS: later writes have hidden the result of this one.' }
    if (!counts.value) return ok({ kind: 'changed' })
    learn(now, key, written)
    const count = (writes.get(key) ?? 0) + 1
    writes.set(key, count)
    // Runs in the background. If it fails, the next purge catches up.
    if (count % tidyEvery === 0) void link.read(client => tidyValue(client, place, written), { deadlineMs: answerMs })
    return ok({ kind: 'swapped', entries: [entryOf(key, now, written)] })
  }

  async function watch(keys: readonly string[], changed: (entry: EngineEntry) => void): Promise<() => void> {
    const before = await read(keys, { deadlineMs: answerMs })
    const ends = keys.map((key, at) => {
      let told = (before.kind === 'ok' && before.value[at]?.revision) || absent
      const looking = again(async () => {
        const now = await read([key], { deadlineMs: answerMs })
        if (link.isClosed()) end()
        const entry = now.kind === 'ok' ? now.value[0] : undefined
        if (entry === undefined || looking.isOver() || entry.revision === told) return lookMs
        told = entry.revision
        changed(entry)
        return lookMs
      })
      const leave = link.listen(placeOf(key).news, looking.wake)
      const end = () => {
        leave()
        looking.end()
      }
      looking.wake()
      return end
    })
    return () => {
      for (const end of ends) end()
    }
  }

  return {
    capability: 'strong',
    label,
    isTransactional: false,
    get valueBytesMax() {
      return made.bytesMax()
    },
    read,
    async compareAndSet(writes, deadline) {
      const [write] = writes
      if (write === undefined || writes.length > 1)
        return failed(
          `NATS changes one key at a time, got ${writes.length}. Put the fields in one group, or use etcd or PostgreSQL.`,
        )
      return swap({ ...write, value: write.value?.slice() }, deadline)
    },
    watch,
    close: link.close,
  }
}

/** The revision of a key that was never written. */
const absent = '0'

/** Copies the value, so that callers cannot modify the cached bytes. */
function entryOf(key: string, { born }: Life, written: Written | undefined): EngineEntry {
  const revision = written === undefined ? absent : positionText({ born, seq: written.seq })
  return { key, value: written?.value?.slice(), revision }
}

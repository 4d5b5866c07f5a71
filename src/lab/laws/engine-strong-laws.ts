/** The laws of strong engines: reads, compare-and-set and watches. Concurrency is in `engine-race-laws.ts`. */
import type { EngineEntry, EngineOutcome, EngineSwap, StrongEngine } from '../../store/engine-adapter'
import {
  answerOf,
  bytesOf,
  complain,
  demand,
  type EngineLaw,
  type EngineWorld,
  manyBytes,
  oddNames,
  sameBytes,
} from './engine-world'

type World = EngineWorld<StrongEngine>
type Value = Uint8Array | undefined

/** Limits the size of test values, to keep the suite fast. */
const triedBytesMax = 4 * 1024 * 1024

/** Reads one key on a healthy engine. */
export async function readOne(engine: StrongEngine, key: string, { inTime }: World): Promise<EngineEntry> {
  const entries = answerOf(await engine.read([key], inTime), 'a read')
  demand(entries.length === 1 && entries[0]?.key === key, () => `a read of one key returned ${JSON.stringify(entries)}`)
  return entries[0] as EngineEntry
}

/** Writes one key, which nobody else writes, on a healthy engine. */
export async function writeOne(
  engine: StrongEngine,
  before: EngineEntry,
  value: Value,
  { inTime }: World,
): Promise<EngineEntry> {
  const { key, revision } = before
  const swap = answerOf(await engine.compareAndSet([{ key, revision, value }], inTime), 'a compare-and-set')
  if (swap.kind === 'changed')
    return complain('a compare-and-set reported a conflict on a key that no other client had written')
  const [entry] = swap.entries
  demand(swap.entries.length === 1 && entry?.key === key && sameBytes(entry.value, value), () => {
    return 'a compare-and-set did not return the entry that it wrote'
  })
  return entry as EngineEntry
}

const readsWrites: EngineLaw<StrongEngine> = {
  name: 'strong: reads see writes',
  says: 'Every client reads the last written value, including an empty one, and no value after a delete.',
  async run(world) {
    const [a, b] = [world.client(), world.client()]
    let entry = await readOne(a, world.name('x'), world)
    demand(entry.value === undefined, () => 'a key that was never written had a value')
    for (const value of [bytesOf('one'), new Uint8Array(), undefined, manyBytes(1000)]) {
      entry = await writeOne(a, entry, value, world)
      const seen = await readOne(b, entry.key, world)
      demand(sameBytes(seen.value, value), () => `wrote ${value?.length} bytes and read ${seen.value?.length}`)
      demand(seen.revision === entry.revision, () => 'a read returned a different revision than the preceding write')
    }
  },
}

const oldRevisions: EngineLaw<StrongEngine> = {
  name: 'strong: old revisions are refused',
  says: 'A replaced revision never swaps again, even if the key has the same value again or was deleted and recreated.',
  async run(world) {
    const engine = world.client()
    const same = bytesOf('same')
    const absent = await readOne(engine, world.name('x'), world)
    const first = await writeOne(engine, absent, same, world)
    const second = await writeOne(engine, first, same, world)
    const gone = await writeOne(engine, second, undefined, world)
    const last = await writeOne(engine, gone, same, world)
    for (const { revision } of [absent, first, second]) {
      const write = { key: last.key, revision, value: bytesOf('late') }
      const swap = answerOf(await engine.compareAndSet([write], world.inTime), 'a compare-and-set of an old revision')
      demand(swap.kind === 'changed', () => 'a compare-and-set succeeded with a replaced revision')
    }
    demand(sameBytes((await readOne(engine, last.key, world)).value, same), () => 'a rejected write had an effect')
  },
}

const anyKey: EngineLaw<StrongEngine> = {
  name: 'strong: any key',
  says: 'Every well-formed string of up to 200 bytes is a distinct key.',
  async run(world) {
    const engine = world.client()
    const keys = oddNames.map(odd => `${world.name('')}${odd}`)
    for (const key of keys) await writeOne(engine, await readOne(engine, key, world), bytesOf(key), world)
    const entries = answerOf(await engine.read(keys, world.inTime), 'a read of many keys')
    keys.forEach((key, at) => {
      demand(entries[at]?.key === key && sameBytes(entries[at]?.value, bytesOf(key)), () => {
        return `the key ${JSON.stringify(key)} collides with another key, or is returned at the wrong index`
      })
    })
  },
}

const anySize: EngineLaw<StrongEngine> = {
  name: 'strong: any size that is promised',
  says: 'Values up to valueBytesMax are read back unchanged. Larger writes fail and have no effect.',
  async run(world) {
    const engine = world.client()
    const { valueBytesMax } = engine
    const large = manyBytes(Math.min(valueBytesMax, triedBytesMax))
    const entry = await writeOne(engine, await readOne(engine, world.name('x'), world), large, world)
    demand(sameBytes((await readOne(engine, entry.key, world)).value, large), () => 'a large value was changed')
    if (valueBytesMax > 16 * triedBytesMax) return
    const write = { key: entry.key, revision: entry.revision, value: new Uint8Array(valueBytesMax + 1) }
    const outcome = await engine.compareAndSet([write], world.inTime)
    demand(outcome.kind === 'failed', () => `a value beyond valueBytesMax was ${outcome.kind}, expected failed`)
    const after = await readOne(engine, entry.key, world)
    demand(after.revision === entry.revision, () => 'a rejected value had an effect')
  },
}

const allOrNone: EngineLaw<StrongEngine> = {
  name: 'strong: all or none',
  says: 'Several writes take effect together or not at all. A non-transactional engine fails a call with more than one write.',
  async run(world) {
    const engine = world.client()
    const keys = [world.name('x'), world.name('y')]
    const before = answerOf(await engine.read(keys, world.inTime), 'a read of two keys')
    const writes = (value: string) => before.map(({ key, revision }) => ({ key, revision, value: bytesOf(value) }))
    if (!engine.isTransactional) {
      const outcome = await engine.compareAndSet(writes('a'), world.inTime)
      demand(outcome.kind === 'failed', () => `a call with two writes was ${outcome.kind}, expected failed`)
    } else {
      await writeOne(engine, before[1] as EngineEntry, bytesOf('b'), world)
      const swap = answerOf(await engine.compareAndSet(writes('a'), world.inTime), 'a compare-and-set of two keys')
      demand(swap.kind === 'changed', () => 'two writes were applied although one key had changed')
    }
    const x = await readOne(engine, keys[0] as string, world)
    demand(x.value === undefined, () => 'one of two writes was applied without the other')
    if (!engine.isTransactional) return
    const now = answerOf(await engine.read(keys, world.inTime), 'a read of two keys')
    const both = now.map(({ key, revision }) => ({ key, revision, value: bytesOf('both') }))
    const swap = answerOf(await engine.compareAndSet(both, world.inTime), 'a compare-and-set of two keys')
    demand(swap.kind === 'swapped' && swap.entries.length === 2, () => 'two writes of unchanged keys were not applied')
  },
}

const watches: EngineLaw<StrongEngine> = {
  name: 'strong: a watch misses no end',
  says: 'A watch reports the states of its keys in order, always including the last one, and stops when unsubscribed.',
  run: world => watchThrough(world, async () => {}),
}

const watchesAgain: EngineLaw<StrongEngine> = {
  name: 'strong: a watch goes on after a cut',
  says: 'After a reconnect, a watch reports the changes that it missed.',
  needsFaults: true,
  run: world =>
    watchThrough(world, async () => {
      await world.faults.cut()
      await world.sleep(50)
      await world.faults.heal()
    }),
}

/** Writes before and after `disturb`, and compares the notifications with the writes. */
async function watchThrough(world: World, happen: () => Promise<void>): Promise<void> {
  const [watcher, writer] = [world.client(), world.client()]
  const told: EngineEntry[] = []
  let entry = await writeOne(writer, await readOne(writer, world.name('x'), world), bytesOf('before'), world)
  const end = await watcher.watch([world.name('w'), entry.key], state => told.push(state))
  const written: EngineEntry[] = []
  const write = async (value: Value) => {
    entry = await writeOne(writer, entry, value, world)
    written.push(entry)
  }
  for (const value of [bytesOf(1), undefined, bytesOf(2)]) await write(value)
  await happen()
  entry = await world.until('a read after the network healed', async () => {
    const outcome = await writer.read([entry.key], world.inTime)
    return outcome.kind === 'ok' ? outcome.value[0] : undefined
  })
  for (const value of [bytesOf(3), undefined, bytesOf(4)]) await write(value)
  await world.until('the last state of a key that is watched', () => {
    return told.at(-1)?.revision === entry.revision || undefined
  })
  let last = -1
  // Search after the previous match, because a deleted key may have the same revision each time.
  const places = told.map(({ revision }) => {
    last = written.findIndex((other, at) => at > last && other.revision === revision)
    return last
  })
  demand(!places.includes(-1), () => {
    return `a watch reported states out of order, at the positions ${places.join(', ')}`
  })
  for (const [at, place] of places.entries())
    demand(
      sameBytes(told[at]?.value, written[place]?.value),
      () => 'a watch reported a value that differs from the written one',
    )
  end()
  await write(bytesOf(5))
  await world.sleep(50)
  demand(told.at(-1)?.revision !== entry.revision, () => 'a watch continued after it was unsubscribed')
}

const deadlines: EngineLaw<StrongEngine> = {
  name: 'strong: deadlines hold',
  says: 'Without a response, by the deadline a read fails and a write is unknown or fails without effect. A later read shows the result.',
  needsFaults: true,
  async run(world) {
    const engine = world.client()
    const before = await writeOne(engine, await readOne(engine, world.name('x'), world), bytesOf('a'), world)
    for (const fault of ['stall', 'cut'] as const) {
      const entry = await readOne(engine, before.key, world)
      await world.faults[fault]()
      const write = { key: entry.key, revision: entry.revision, value: bytesOf(fault) }
      const outcome = await inTime<EngineOutcome<EngineSwap>>(world, `a write under a ${fault}`, deadline =>
        engine.compareAndSet([write], deadline),
      )
      demand(outcome.kind !== 'ok', () => `a write under a ${fault} was answered`)
      const read = await inTime(world, `a read under a ${fault}`, deadline => engine.read([entry.key], deadline))
      demand(read.kind === 'failed', () => `a read under a ${fault} was ${read.kind}, expected failed`)
      await world.faults.heal()
      const after = await world.until('a read after the network healed', async () => {
        const outcome = await engine.read([entry.key], world.inTime)
        return outcome.kind === 'ok' ? outcome.value[0] : undefined
      })
      const isDone = after.revision !== entry.revision
      demand(!(isDone && outcome.kind === 'failed'), () => 'a write reported as failed had an effect')
      demand(
        sameBytes(after.value, isDone ? write.value : entry.value),
        () => 'the key has neither the old nor the written value',
      )
    }
  },
}

export async function inTime<T>(
  { nowMs, inTime: { deadlineMs: patienceMs } }: Pick<EngineWorld<never>, 'nowMs' | 'inTime'>,
  what: string,
  ask: (deadline: { readonly deadlineMs: number }) => Promise<T>,
): Promise<T> {
  const deadlineMs = 200
  const startMs = nowMs()
  const answer = await ask({ deadlineMs })
  const tookMs = nowMs() - startMs
  demand(
    tookMs <= deadlineMs + patienceMs / 4,
    () => `${what} had a deadline of ${deadlineMs} ms and took ${tookMs} ms`,
  )
  return answer
}

const closes: EngineLaw<StrongEngine> = {
  name: 'strong: closed is closed',
  says: 'After close, which may be called twice, every call fails. Other clients can still read the written values.',
  async run(world) {
    const [a, b] = [world.client(), world.client()]
    const entry = await writeOne(a, await readOne(a, world.name('x'), world), bytesOf('kept'), world)
    await a.close()
    await a.close()
    const { key, revision } = entry
    const read = await a.read([key], world.inTime)
    const written = await a.compareAndSet([{ key, revision, value: undefined }], world.inTime)
    demand(read.kind === 'failed' && written.kind === 'failed', () => {
      return `after close a read was ${read.kind} and a write ${written.kind}`
    })
    demand(
      sameBytes((await readOne(b, key, world)).value, bytesOf('kept')),
      () => 'a value was lost when its writer closed',
    )
  },
}

export const strongLaws: readonly EngineLaw<StrongEngine>[] = [
  ...[readsWrites, oldRevisions, anyKey, anySize, allOrNone, watches, watchesAgain, deadlines, closes],
]

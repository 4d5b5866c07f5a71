/**
 * The laws of strong engines (adapters for linearizable key-value stores): reads, compare-and-set and watches, for one
 * client and for concurrent ones.
 */

import type { EngineEntry, EngineOutcome, EngineSwap, StrongEngine } from '../../runtime/engine-adapter'
import { casRegisterModel } from '../check/built-in-models'
import { times } from '../check/collections'
import { checkLinearizable } from '../check/linearizable'
import { historyRecorder } from '../check/recorder'
import { verdictText } from '../check/verdict'
import {
  answerOf,
  bytesOf,
  demand,
  demandFailed,
  type EngineLaw,
  type EngineWorld,
  engineLaw,
  type FaultPlan,
  failLaw,
  faultLaw,
  fromBytes,
  manyBytes,
  oddNames,
  outages,
  sameContent,
  sleep,
  underFaults,
  until,
  withDeadline,
} from './engine-world'

type StrongWorld = EngineWorld<StrongEngine>
type Value = Uint8Array | undefined

/** Limits the size of test values, to keep the suite fast. */
const triedBytesMax = 4 * 1024 * 1024

/** Reads one key on a healthy engine. Most laws only need the default key. */
async function readOne(world: StrongWorld, engine: StrongEngine, key = world.name('x')): Promise<EngineEntry> {
  const entries = answerOf(await engine.read([key], world.inTime), 'a read')
  if (entries.length !== 1 || entries[0]?.key !== key) failLaw(`a read of one key returned ${JSON.stringify(entries)}`)
  return entries[0]
}

function readAfterHealing(world: StrongWorld, engine: StrongEngine, key: string): Promise<EngineEntry> {
  return until(world, 'a read after the network healed', async () => {
    const outcome = await engine.read([key], world.inTime)
    return outcome.kind === 'ok' && outcome.value[0]
  })
}

async function demandValue(world: StrongWorld, engine: StrongEngine, expected: Value, problem: string): Promise<void> {
  demand(sameContent((await readOne(world, engine)).value, expected), problem)
}

/** Tries to replace all `entries` with `value`. */
function swap(
  world: StrongWorld,
  engine: StrongEngine,
  entries: readonly EngineEntry[],
  value: Value,
  deadline = world.inTime,
): Promise<EngineOutcome<EngineSwap>> {
  const writes = entries.map(({ key, revision }) => ({ key, revision, value }))
  return engine.compareAndSet(writes, deadline)
}

/** Writes an uncontended key on a healthy engine. Without `known`, it reads the default key first. */
async function writeOne(
  world: StrongWorld,
  engine: StrongEngine,
  value: Value,
  known?: EngineEntry,
): Promise<EngineEntry> {
  const before = known ?? (await readOne(world, engine))
  const result = answerOf(await swap(world, engine, [before], value), 'a compare-and-set')
  demand(result.kind !== 'changed', 'a compare-and-set reported a conflict on a key that no other client had written')
  const [entry] = result.entries
  demand(
    result.entries.length === 1 && entry?.key === before.key && sameContent(entry.value, value),
    'a compare-and-set did not return the entry that it wrote',
  )
  return entry
}

export const strongLaws: readonly EngineLaw<StrongEngine>[] = [
  engineLaw(
    'strong: reads see writes',
    'Every client reads the last written value, including an empty one, and no value after a delete.',
    async world => {
      const a = world.client()
      const b = world.client()
      let entry = await readOne(world, a)
      demand(entry.value === undefined, 'a key that was never written had a value')
      for (const value of [bytesOf('one'), new Uint8Array(), undefined, manyBytes(1000)]) {
        entry = await writeOne(world, a, value, entry)
        const seen = await readOne(world, b)
        demand(sameContent(seen.value, value), `wrote ${value?.length} bytes and read ${seen.value?.length}`)
        demand(seen.revision === entry.revision, 'a read returned a different revision than the preceding write')
      }
    },
  ),

  engineLaw(
    'strong: old revisions are refused',
    'A replaced revision never swaps again, even if the key has the same value again or was deleted and recreated.',
    async world => {
      const engine = world.client()
      const same = bytesOf('same')
      const entries = [await readOne(world, engine)]
      for (const value of [same, same, undefined, same])
        entries.push(await writeOne(world, engine, value, entries.at(-1)))
      for (const old of entries.slice(0, 3)) {
        const result = answerOf(
          await swap(world, engine, [old], bytesOf('late')),
          'a compare-and-set of an old revision',
        )
        demand(result.kind === 'changed', 'a compare-and-set succeeded with a replaced revision')
      }
      await demandValue(world, engine, same, 'a rejected write had an effect')
    },
  ),

  engineLaw('strong: any key', 'Every well-formed string of up to 200 bytes is a distinct key.', async world => {
    const engine = world.client()
    const keys = oddNames.map(world.name)
    for (const key of keys) await writeOne(world, engine, bytesOf(key), await readOne(world, engine, key))
    const entries = answerOf(await engine.read(keys, world.inTime), 'a read of many keys')
    keys.forEach((key, at) => {
      demand(
        entries[at]?.key === key && sameContent(entries[at].value, bytesOf(key)),
        `the key ${JSON.stringify(key)} collides with another key, or is returned at the wrong index`,
      )
    })
  }),

  engineLaw(
    'strong: any size that is promised',
    'Values up to valueBytesMax are read back unchanged. Larger writes fail and have no effect.',
    async world => {
      const engine = world.client()
      const { valueBytesMax } = engine
      const large = manyBytes(Math.min(valueBytesMax, triedBytesMax))
      const entry = await writeOne(world, engine, large)
      await demandValue(world, engine, large, 'a large value was changed')
      if (valueBytesMax > 16 * triedBytesMax) return
      demandFailed(
        await swap(world, engine, [entry], new Uint8Array(valueBytesMax + 1)),
        'a value beyond valueBytesMax',
      )
      demand((await readOne(world, engine)).revision === entry.revision, 'a rejected value had an effect')
    },
  ),

  engineLaw(
    'strong: all or none',
    'Several writes take effect together or not at all. ' +
      'A non-transactional engine fails a call with more than one write.',
    async world => {
      const engine = world.client()
      const readBoth = async () =>
        answerOf(await engine.read(['x', 'y'].map(world.name), world.inTime), 'a read of two keys')
      const swapBoth = async (entries: readonly EngineEntry[], value: string) =>
        answerOf(await swap(world, engine, entries, bytesOf(value)), 'a compare-and-set of two keys')
      const before = await readBoth()
      if (engine.isTransactional) {
        await writeOne(world, engine, bytesOf('b'), before[1])
        demand((await swapBoth(before, 'a')).kind === 'changed', 'two writes were applied although one key had changed')
      } else demandFailed(await swap(world, engine, before, bytesOf('a')), 'a call with two writes')
      await demandValue(world, engine, undefined, 'one of two writes was applied without the other')
      if (!engine.isTransactional) return
      const result = await swapBoth(await readBoth(), 'both')
      demand(result.kind === 'swapped' && result.entries.length === 2, 'two writes of unchanged keys were not applied')
    },
  ),

  engineLaw(
    'strong: a watch misses no end',
    'A watch reports the states of its keys in order, always including the last one, and stops when unsubscribed.',
    watchThrough,
  ),

  faultLaw(
    'strong: a watch goes on after a cut',
    'After a reconnect, a watch reports the changes that it missed.',
    world =>
      watchThrough(world, async () => {
        await world.faults.cut()
        await sleep(50)
        await world.faults.heal()
      }),
  ),

  faultLaw(
    'strong: deadlines hold',
    'Without a response, by the deadline a read fails and a write is unknown or fails without effect. ' +
      'A later read shows the result.',
    async world => {
      const engine = world.client()
      const { key } = await writeOne(world, engine, bytesOf('a'))
      for (const fault of outages) {
        const entry = await readOne(world, engine)
        await world.faults[fault]()
        const write = `a write under a ${fault}`
        const read = `a read under a ${fault}`
        const { kind } = await withDeadline(world, write, by => swap(world, engine, [entry], bytesOf(fault), by))
        demand(kind !== 'ok', `${write} was answered`)
        demandFailed(await withDeadline(world, read, by => engine.read([key], by)), read)
        await world.faults.heal()
        const after = await readAfterHealing(world, engine, key)
        const isDone = after.revision !== entry.revision
        demand(!(isDone && kind === 'failed'), 'a write reported as failed had an effect')
        demand(
          sameContent(after.value, isDone ? bytesOf(fault) : entry.value),
          'the key has neither the old nor the written value',
        )
      }
    },
  ),

  engineLaw(
    'strong: closed is closed',
    'After close, which may be called twice, every call fails. Other clients can still read the written values.',
    async world => {
      const a = world.client()
      const b = world.client()
      const entry = await writeOne(world, a, bytesOf('kept'))
      await a.close()
      await a.close()
      const { kind: read } = await a.read([entry.key], world.inTime)
      const { kind: write } = await swap(world, a, [entry], undefined)
      demand(read === 'failed' && write === 'failed', `after close a read was ${read} and a write ${write}`)
      await demandValue(world, b, bytesOf('kept'), 'a value was lost when its writer closed')
    },
  ),
]

/** Writes before and after `disturb`, and compares the notifications with the writes. */
async function watchThrough(world: StrongWorld, disturb?: () => Promise<void>): Promise<void> {
  const watcher = world.client()
  const writer = world.client()
  const reported: EngineEntry[] = []
  const written: EngineEntry[] = []
  let entry = await writeOne(world, writer, bytesOf('before'))
  const unsubscribe = await watcher.watch([world.name('w'), entry.key], state => reported.push(state))
  const write = async (...values: readonly Value[]) => {
    for (const value of values) {
      entry = await writeOne(world, writer, value, entry)
      written.push(entry)
    }
  }
  const isUpToDate = () => reported.at(-1)?.revision === entry.revision
  await write(bytesOf(1), undefined, bytesOf(2))
  await disturb?.()
  entry = await readAfterHealing(world, writer, entry.key)
  await write(bytesOf(3), undefined, bytesOf(4))
  await until(world, 'the last state of a key that is watched', isUpToDate)
  let last = -1
  // Search after the previous match, because a deleted key may have the same revision each time.
  const positions = reported.map(({ revision }) => {
    last = written.findIndex((other, at) => at > last && other.revision === revision)
    return last
  })
  demand(!positions.includes(-1), `a watch reported states out of order, at the positions ${positions.join(', ')}`)
  const areEqual = positions.every((position, at) => sameContent(reported[at]?.value, written[position]?.value))
  demand(areEqual, 'a watch reported a value that differs from the written one')
  unsubscribe()
  await write(bytesOf(5))
  await sleep(50)
  demand(!isUpToDate(), 'a watch continued after it was unsubscribed')
}

export const raceLaws: readonly EngineLaw<StrongEngine>[] = [
  engineLaw(
    'strong: one wins',
    'Exactly one of several concurrent compare-and-sets from the same revision succeeds, and its value is kept.',
    async world => {
      const clients = times(4, world.client)
      for (let round = 0; round < 10; round++) {
        const entry = await readOne(world, clients[0]!)
        const winners: Uint8Array[] = []
        await Promise.all(
          clients.map(async (client, at) => {
            const value = bytesOf(10 * round + at)
            const { kind } = answerOf(await swap(world, client, [entry], value), 'a concurrent compare-and-set')
            if (kind === 'swapped') winners.push(value)
          }),
        )
        demand(
          winners.length === 1,
          `${winners.length} of ${clients.length} clients swapped the same revision, expected 1`,
        )
        await demandValue(world, clients[1]!, winners[0], 'the value of the winner is lost')
      }
    },
  ),

  engineLaw(
    'strong: linearizable',
    'Reads and compare-and-sets are linearizable: each takes effect at one instant between its call and its response.',
    race,
  ),

  faultLaw(
    'strong: linearizable under faults',
    'Broken connections and lost responses cause failed or unknown outcomes, never wrong results.',
    world => race(world, { count: 3, upMs: [20, 50], downMs: [20, 70] }),
  ),
]

/** Three clients read and write two keys. Their history must be linearizable. */
async function race(world: StrongWorld, plan?: FaultPlan): Promise<void> {
  const recorder = historyRecorder()
  const deadline = { deadlineMs: world.inTime.deadlineMs / 50 }
  // Values are unique, so comparing revisions is equivalent to comparing values.
  let values = 0
  const readThenWrite = async (client: string, engine: StrongEngine) => {
    const key = world.name(world.below(2) === 0 ? 'x' : 'y')
    const next = ++values
    const reading = recorder.invoke(client, { name: 'read', key })
    const read = await engine.read([key], deadline)
    if (read.kind !== 'ok') {
      recorder.failed(reading)
      return sleep(5)
    }
    const [entry] = read.value
    const before = entry?.value === undefined ? null : fromBytes(entry.value)
    recorder.ok(reading, { output: before })
    if (entry === undefined || world.below(3) === 0) return
    // Leave time for other clients and for faults.
    await sleep(world.below(4))
    const writing = recorder.invoke(client, { name: 'cas', key, input: [before, next] })
    const outcome = await swap(world, engine, [entry], bytesOf(next), deadline)
    if (outcome.kind === 'ok') recorder.ok(writing, { output: outcome.value.kind === 'swapped' })
    else recorder[outcome.kind](writing)
  }
  await underFaults(world, plan, isFaulty =>
    ['ann', 'bob', 'eve'].map(async client => {
      const engine = world.client()
      for (let round = 0; round < 30 || isFaulty(); round++) await readThenWrite(client, engine)
    }),
  )
  const verdict = checkLinearizable(casRegisterModel(null), recorder.history())
  demand(verdict.kind === 'ok', verdictText(verdict))
}

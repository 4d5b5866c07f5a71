/** The laws of strong engines under concurrent clients. */

import type { StrongEngine } from '../../store/engine-adapter'
import { checkLinearizable } from '../check/linearizable'
import { type HistoryRecorder, historyRecorder } from '../check/recorder'
import { casRegisterModel } from '../check/register-models'
import { verdictText } from '../check/verdict'
import { readOne } from './engine-strong-laws'
import {
  answerOf,
  bytesOf,
  demand,
  type EngineLaw,
  type EngineWorld,
  meaningOf,
  sameBytes,
  whileIt,
} from './engine-world'

const oneWins: EngineLaw<StrongEngine> = {
  name: 'strong: one wins',
  says: 'Exactly one of several concurrent compare-and-sets from the same revision succeeds, and its value is kept.',
  async run(world) {
    const clients = [world.client(), world.client(), world.client(), world.client()]
    for (let round = 0; round < 10; round++) {
      const { key, revision } = await readOne(clients[0] as StrongEngine, world.name('x'), world)
      const swaps = await Promise.all(
        clients.map(async (client, at) => {
          const write = { key, revision, value: bytesOf(10 * round + at) }
          return answerOf(await client.compareAndSet([write], world.inTime), 'a concurrent compare-and-set')
        }),
      )
      const winners = swaps.flatMap((swap, at) => (swap.kind === 'swapped' ? [at] : []))
      demand(
        winners.length === 1,
        () => `${winners.length} of ${clients.length} clients swapped the same revision, expected 1`,
      )
      const { value } = await readOne(clients[1] as StrongEngine, key, world)
      demand(sameBytes(value, bytesOf(10 * round + (winners[0] as number))), () => 'the value of the winner is lost')
    }
  },
}

const linearizable: EngineLaw<StrongEngine> = {
  name: 'strong: linearizable',
  says: 'Reads and compare-and-sets are linearizable: each takes effect at one instant between its call and its response.',
  run: world => race(world, 30, async () => {}),
}

const linearizableUnderFaults: EngineLaw<StrongEngine> = {
  name: 'strong: linearizable under faults',
  says: 'Broken connections and lost responses cause failed or unknown outcomes, never wrong results.',
  needsFaults: true,
  run: world =>
    race(world, 30, async () => {
      for (const fault of ['cut', 'stall', 'cut'] as const) {
        await world.sleep(20 + world.below(30))
        await world.faults[fault]()
        await world.sleep(20 + world.below(50))
        await world.faults.heal()
      }
    }),
}

/** Three clients read and write two keys during `disturb`. Their history must be linearizable. */
async function race(world: EngineWorld<StrongEngine>, rounds: number, happen: () => Promise<void>): Promise<void> {
  const recorder = historyRecorder()
  let values = 0
  const keys = [world.name('x'), world.name('y')]
  const goesOn = whileIt(happen)
  const clients = ['ann', 'bob', 'eve'].map(async who => {
    const engine = world.client()
    for (let round = 0; round < rounds || goesOn.isSo(); round++) {
      const key = keys[world.below(keys.length)] as string
      await readThenWrite({ world, recorder, engine, who, key }, ++values)
    }
  })
  await Promise.all([goesOn.ended, ...clients])
  const verdict = checkLinearizable(casRegisterModel(null), recorder.history())
  demand(verdict.kind === 'ok', () => verdictText(verdict))
}

interface Racer {
  readonly world: EngineWorld<StrongEngine>
  readonly recorder: HistoryRecorder
  readonly engine: StrongEngine
  readonly who: string
  readonly key: string
}

/** Values are unique, so comparing revisions is equivalent to comparing values. */
async function readThenWrite({ world, recorder, engine, who, key }: Racer, next: number): Promise<void> {
  const deadline = { deadlineMs: world.inTime.deadlineMs / 50 }
  const reading = recorder.invoke(who, { name: 'read', key })
  const read = await engine.read([key], deadline)
  if (read.kind !== 'ok') {
    recorder.failed(reading)
    await world.sleep(5)
    return
  }
  const [entry] = read.value
  const before = entry?.value === undefined ? null : meaningOf(entry.value)
  recorder.ok(reading, { output: before })
  if (entry === undefined || world.below(3) === 0) return
  // Leave time for other clients and for faults.
  await world.sleep(world.below(4))
  const writing = recorder.invoke(who, { name: 'cas', key, input: [before, next] })
  const write = { key, revision: entry.revision, value: bytesOf(next) }
  const swap = await engine.compareAndSet([write], deadline)
  if (swap.kind === 'ok') recorder.ok(writing, { output: swap.value.kind === 'swapped' })
  else if (swap.kind === 'failed') recorder.failed(writing)
  else recorder.unknown(writing)
}

export const raceLaws: readonly EngineLaw<StrongEngine>[] = [oneWins, linearizable, linearizableUnderFaults]

/** The laws of strong engines under concurrent clients. */

import type { StrongEngine } from '../../store/engine-adapter'
import { times } from '../check/collections'
import { checkLinearizable } from '../check/linearizable'
import { historyRecorder } from '../check/recorder'
import { casRegisterModel } from '../check/register-models'
import { verdictText } from '../check/verdict'
import { demandValue, readOne, type StrongWorld, swap } from './engine-strong-laws'
import {
  answerOf,
  bytesOf,
  demand,
  type EngineLaw,
  engineLaw,
  type FaultPlan,
  faultLaw,
  fromBytes,
  sleep,
  underFaults,
} from './engine-world'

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

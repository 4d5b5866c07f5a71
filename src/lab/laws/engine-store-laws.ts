/** End-to-end laws, which run real stores on the engine (a database or broker adapter) under test. */

import type { OperationId } from '../../core/base/outcome'
import type { RelayEngine, StrongEngine } from '../../runtime/engine-adapter'
import { causal } from '../../schema/fields/causal'
import { eventual } from '../../schema/fields/eventual'
import { strong } from '../../schema/fields/strong'
import { open } from '../../store/open'
import { maxRegister } from '../../types/max-register'
import { pnCounter } from '../../types/pn-counter'
import { register } from '../../types/register'
import {
  answerOf,
  closeAll,
  demand,
  type EngineLaw,
  type EngineWorld,
  engineLaw,
  type FaultPlan,
  faultLaw,
  sameContent,
  sleep,
  underFaults,
  until,
} from './engine-world'

export const strongStoreLaws: readonly EngineLaw<StrongEngine>[] = [
  engineLaw(
    'strong: stores count right',
    'Concurrent updates from several stores are each applied once and return distinct results.',
    countTogether,
  ),
  faultLaw(
    'strong: stores count right under faults',
    'An unknown update that is retried with its operation id is applied once. A failed update is not applied.',
    world => countTogether(world, { count: 4, upMs: [20, 60], downMs: [30, 110] }),
  ),
]

/** Three stores increment one number. The results must be exactly 1 to n. */
async function countTogether(world: EngineWorld<StrongEngine>, plan?: FaultPlan): Promise<void> {
  const schema = { sum: strong(register(0)) }
  const names = ['ann', 'bob', 'eve']
  const store = world.name('count')
  const stores = await Promise.all(
    names.map(replica => open(schema, { replica, store, engine: { strong: world.client() } })),
  )
  const results: number[] = []
  const count = async ({ sum }: (typeof stores)[number], isFaulty: () => boolean) => {
    for (let n = 0; n < 15 || isFaulty(); n++) {
      let operation: OperationId | undefined
      const result = await until(world, 'an update', async () => {
        const deadline = world.inTime.deadlineMs / 100
        const outcome = await sum.update(n => n + 1, { deadline, ...(operation && { operation }) })
        if (outcome.kind === 'unknown') operation = outcome.operation
        return outcome.kind === 'ok' && outcome
      })
      results.push(result.value)
      if (n >= 15) await sleep(world.below(8))
    }
  }
  await underFaults(world, plan, isFaulty => stores.map(each => count(each, isFaulty)))
  const total = answerOf(await (stores[0] as (typeof stores)[number]).sum.read(), 'a read of a store')
  const sorted = [...results].sort((a, b) => a - b)
  demand(
    total === results.length && sorted.every((result, at) => result === at + 1),
    `${results.length} increments returned ${sorted.join(' ')}, and the sum is ${total}`,
  )
  await closeAll(stores)
}

export const relayStoreLaws: readonly EngineLaw<RelayEngine>[] = [
  engineLaw(
    'relay: stores converge',
    'Stores connected only by the stream converge to equal bytes, ' +
      'including late joiners, and apply changes in causal order.',
    writeTogether,
  ),
  faultLaw(
    'relay: stores converge under faults',
    'Stores converge in causal order while connections break and responses are lost.',
    world => writeTogether(world, { count: 3, upMs: [20, 60], downMs: [30, 90] }),
  ),
]

const chain = { cause: causal(maxRegister()), effect: causal(maxRegister()), count: eventual(pnCounter()) }

/** Ann writes causes, Bob writes an effect for each, and Eve must never see an effect first. Snapshots are frequent. */
async function writeTogether(world: EngineWorld<RelayEngine>, plan?: FaultPlan): Promise<void> {
  const store = world.name('data')
  const openOne = (replica: string) =>
    open(chain, { replica, store, engine: { relay: world.client() }, stream: { gatherMs: 1, snapshotMessages: 10 } })
  const [ann, bob, eve] = await Promise.all([openOne('ann'), openOne('bob'), openOne('eve')])
  let early: string | undefined
  eve.subscribe(({ cause, effect }) => {
    if ((effect ?? 0) > (cause ?? 0)) early = `the effect ${effect} with the cause ${cause}`
  })
  bob.cause.subscribe(value => void bob.effect.change(effect => effect.raise(value ?? 0)))
  let last = 0
  const write = async (isFaulty: () => boolean) => {
    while (last < 30 || isFaulty()) {
      const n = ++last
      ann.cause.change(cause => cause.raise(n))
      for (const each of [ann, bob, eve]) each.count.change(count => count.increment())
      await sleep(world.below(8))
    }
  }
  await underFaults(world, plan, isFaulty => [write(isFaulty)])
  const stores = [ann, bob, eve, await openOne('late')]
  await until(world, 'equal bytes at all stores', () => {
    const isDone = stores.every(({ value: { cause, effect, count } }) => {
      return cause === last && effect === last && count === 3 * last
    })
    const [first, ...others] = stores.map(each => each.export())
    return isDone && others.every(other => sameContent(other, first))
  })
  demand(early === undefined, `a store showed ${early}`)
  await closeAll(stores)
}

/** End-to-end laws, which run real stores on the engine under test. */
import type { OperationId } from '../../core/base/operation-id'
import { causal } from '../../schema/fields/causal'
import { eventual } from '../../schema/fields/eventual'
import { strong } from '../../schema/fields/strong'
import type { RelayEngine, StrongEngine } from '../../store/engine-adapter'
import { open } from '../../store/open'
import { maxRegister } from '../../types/max-register'
import { pnCounter } from '../../types/pn-counter'
import { register } from '../../types/register'
import { answerOf, demand, type EngineLaw, type EngineWorld, sameBytes, whileIt } from './engine-world'

const onceEach: EngineLaw<StrongEngine> = {
  name: 'strong: stores count right',
  says: 'Concurrent updates from several stores are each applied once and return distinct results.',
  run: world => countTogether(world, async () => {}),
}

const onceUnderFaults: EngineLaw<StrongEngine> = {
  name: 'strong: stores count right under faults',
  says: 'An unknown update that is retried with its operation id is applied once. A failed update is not applied.',
  needsFaults: true,
  run: world =>
    countTogether(world, async () => {
      for (const fault of ['cut', 'stall', 'cut', 'stall'] as const) {
        await world.sleep(20 + world.below(40))
        await world.faults[fault]()
        await world.sleep(30 + world.below(80))
        await world.faults.heal()
      }
    }),
}

/** Three stores increment one number. The results must be exactly 1 to n. */
async function countTogether(world: EngineWorld<StrongEngine>, happen: () => Promise<void>): Promise<void> {
  const schema = { sum: strong(register(0)) }
  const names = ['ann', 'bob', 'eve']
  const store = world.name('count')
  const stores = await Promise.all(
    names.map(replica => open(schema, { replica, store, engine: { strong: world.client() } })),
  )
  const results: number[] = []
  const goesOn = whileIt(happen)
  const count = async ({ sum }: (typeof stores)[number]) => {
    for (let n = 0; n < 15 || goesOn.isSo(); n++) {
      let operation: OperationId | undefined
      const result = await world.until('an update', async () => {
        const deadline = world.inTime.deadlineMs / 100
        const outcome = await sum.update(n => n + 1, { deadline, ...(operation && { operation }) })
        if (outcome.kind === 'unknown') operation = outcome.operation
        return outcome.kind === 'ok' ? outcome.value : undefined
      })
      results.push(result)
      if (n >= 15) await world.sleep(world.below(8))
    }
  }
  await Promise.all([goesOn.ended, ...stores.map(count)])
  const total = answerOf(await (stores[0] as (typeof stores)[number]).sum.read(), 'a read of a store')
  const sorted = results.toSorted((a, b) => a - b)
  demand(total === results.length && sorted.every((result, at) => result === at + 1), () => {
    return `${results.length} increments returned ${sorted.join(' ')}, and the sum is ${total}`
  })
  await Promise.all(stores.map(each => each.close()))
}

const converges: EngineLaw<RelayEngine> = {
  name: 'relay: stores converge',
  says: 'Stores connected only by the stream converge to equal bytes, including late joiners, and apply changes in causal order.',
  run: world => writeTogether(world, async () => {}),
}

const convergesUnderFaults: EngineLaw<RelayEngine> = {
  name: 'relay: stores converge under faults',
  says: 'Stores converge in causal order while connections break and responses are lost.',
  needsFaults: true,
  run: world =>
    writeTogether(world, async () => {
      for (const fault of ['cut', 'stall', 'cut'] as const) {
        await world.sleep(20 + world.below(40))
        await world.faults[fault]()
        await world.sleep(30 + world.below(60))
        await world.faults.heal()
      }
    }),
}

const chain = { cause: causal(maxRegister()), effect: causal(maxRegister()), count: eventual(pnCounter()) }

/** Ann writes causes, Bob writes an effect for each, and Eve must never see an effect first. Snapshots are frequent. */
async function writeTogether(world: EngineWorld<RelayEngine>, happen: () => Promise<void>): Promise<void> {
  const store = world.name('data')
  const openOne = (replica: string) =>
    open(chain, { replica, store, engine: { relay: world.client() }, stream: { gatherMs: 1, snapshotMessages: 10 } })
  const [ann, bob, eve] = await Promise.all([openOne('ann'), openOne('bob'), openOne('eve')])
  let early: string | undefined
  eve.subscribe(({ cause, effect }) => {
    if ((effect ?? 0) > (cause ?? 0)) early = `the effect ${effect} with the cause ${cause}`
  })
  bob.cause.subscribe(value => void bob.effect.change(effect => effect.raise(value ?? 0)))
  const goesOn = whileIt(happen)
  let last = 0
  const write = async () => {
    while (last < 30 || goesOn.isSo()) {
      const n = ++last
      ann.cause.change(cause => cause.raise(n))
      for (const each of [ann, bob, eve]) each.count.change(count => count.increment())
      await world.sleep(world.below(8))
    }
  }
  await Promise.all([goesOn.ended, write()])
  const stores = [ann, bob, eve, await openOne('late')]
  await world.until('equal bytes at all stores', () => {
    const isDone = stores.every(({ value: { cause, effect, count } }) => {
      return cause === last && effect === last && count === 3 * last
    })
    const [first, ...others] = stores.map(each => each.export())
    return (isDone && others.every(other => sameBytes(other, first))) || undefined
  })
  demand(early === undefined, () => `a store showed ${early}`)
  await Promise.all(stores.map(each => each.close()))
}

export const relayStoreLaws: readonly EngineLaw<RelayEngine>[] = [converges, convergesUnderFaults]

export const strongStoreLaws: readonly EngineLaw<StrongEngine>[] = [onceEach, onceUnderFaults]

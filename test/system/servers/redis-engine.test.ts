// Redis as an engine: real servers, broken links, and servers that are killed.

import { addWinsSet, causal, eventual, pnCounter } from 'meldkit'
import { redisCache, redisRelay } from 'meldkit/engine/redis'
import { engineLaws } from 'meldkit/laws'
import { open } from 'meldkit/store'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { ServerGroup } from '../../../scripts/servers/group'
import type { ServerNode } from '../../../scripts/servers/process'
import { haveServers } from '../../../scripts/servers/programs'
import { startRedis } from '../../../scripts/servers/redis'
import { type Network, networkTo } from './support/faults'

const isHere = haveServers('redis')

let group: ServerGroup
let network: Network
beforeAll(async () => {
  if (!isHere) return
  group = await startRedis(['one'])
  network = await networkTo(group.nodes)
})
afterAll(async () => {
  await network?.close()
  await group?.stop()
})

describe.skipIf(!isHere)('Redis keeps the laws of engines', () => {
  const faults = {
    cut: () => network.faults.cut(),
    stall: () => network.faults.stall(),
    heal: () => network.faults.heal(),
  }
  const url = () => `redis://${network.addresses[0]}`
  const [cache, relay] = [() => redisCache(url()), () => redisRelay(url())]
  for (const { name, run } of engineLaws({ cache, relay, faults, patienceMs: 30_000 })) test(name, run)

  test('a cache keeps its value when the next one is too large', async () => {
    const [engine, deadline] = [cache(), { deadlineMs: 30_000 }]
    for (const bytes of [1, engine.valueBytesMax + 1])
      await engine.update('large', () => new Uint8Array(bytes), 60_000, deadline)
    expect((await engine.get('large', deadline))?.length).toBe(1)
    await engine.close()
  })
})

describe.skipIf(!isHere)('stores over a stream of Redis', () => {
  const schema = { cart: causal(addWinsSet<string>()), visits: eventual(pnCounter()) }

  test('converge, even if they join late or are closed while Redis loses everything', async () => {
    const [server] = group.nodes as [ServerNode]
    const openOne = (replica: string) =>
      open(schema, {
        replica,
        store: 'shop',
        engine: { relay: redisRelay(`redis://${server.address}`) },
        stream: { gatherMs: 1, snapshotMessages: 20 },
      })
    const first = await Promise.all(['ann', 'bob', 'eve'].map(openOne))
    const [ann, bob, eve] = first as [(typeof first)[0], (typeof first)[0], (typeof first)[0]]
    let written = 0
    const write = async (rounds: number) => {
      for (let n = 0; n < rounds; n++, written++) {
        ann.cart.change(cart => cart.add(`item ${written}`))
        bob.visits.change(visits => visits.increment())
        await new Promise(resolve => setTimeout(resolve, 2))
      }
    }
    const equal = async (stores: readonly (typeof ann)[]) => {
      await expect
        .poll(() => stores.map(({ value: { cart, visits } }) => `${cart.size} ${visits}`))
        .toEqual(stores.map(() => `${written} ${written}`))
      await expect.poll(() => new Set(stores.map(store => Buffer.from(store.export()).toString('hex'))).size).toBe(1)
    }
    await write(60)
    await equal([ann, bob, eve])

    // One store closes and Redis loses its data. The remaining stores keep writing.
    await eve.close()
    await server.kill()
    await write(10)
    await server.start()
    await write(10)
    const late = await Promise.all(['eve', 'zoe'].map(openOne))
    await equal([ann, bob, ...late])
    await Promise.all([ann, bob, ...late].map(store => store.close()))
  })
})

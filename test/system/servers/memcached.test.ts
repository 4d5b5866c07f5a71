// memcached as an engine: a real server, which is killed in the middle, and what stores notice of it.

import { presence, weak } from 'meldkit'
import { memcached } from 'meldkit/engine/memcached'
import { engineLaws } from 'meldkit/laws'
import { open } from 'meldkit/store'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import type { ServerGroup } from '../../../scripts/servers/group'
import { startMemcached } from '../../../scripts/servers/memcached'
import { haveServers } from '../../../scripts/servers/programs'
import { type Network, networkTo } from './support/faults'

const isHere = haveServers('memcached')

let group: ServerGroup
let network: Network
beforeAll(async () => {
  if (!isHere) return
  group = await startMemcached(2)
  network = await networkTo(group.nodes)
})
afterAll(async () => {
  await network?.close()
  await group?.stop()
})

describe.skipIf(!isHere)('memcached keeps the laws of engines', () => {
  const faults = {
    cut: () => network.faults.cut(),
    stall: () => network.faults.stall(),
    heal: () => network.faults.heal(),
  }
  const cache = () => memcached({ servers: network.addresses })
  for (const { name, run } of engineLaws({ cache, faults, patienceMs: 30_000 })) test(name, run)
})

describe.skipIf(!isHere)('a server that is killed', () => {
  test('causes misses only for its own keys, and is used again after a restart', async () => {
    const engine = memcached({ servers: group.nodes.map(({ address }) => address) })
    const deadline = { deadlineMs: 5000 }
    const keys = Array.from({ length: 40 }, (_, at) => `key ${at}`)
    const found = async () => {
      const values = await Promise.all(keys.map(key => engine.get(key, deadline)))
      return keys.filter((_, at) => values[at] !== undefined)
    }
    const putAll = () =>
      Promise.all(keys.map((key, at) => engine.update(key, () => Uint8Array.of(at), 60_000, deadline)))
    await putAll()
    expect(await found()).toEqual(keys)

    const [first] = group.nodes
    const during = putAll()
    await first?.kill()
    await during
    const left = await found()
    expect(left.length).toBeGreaterThan(5)
    expect(left.length).toBeLessThan(35)
    await putAll()
    expect(await found()).toEqual(left)

    await first?.start()
    await expect
      .poll(async () => {
        await putAll()
        return found()
      })
      .toEqual(keys)
    await engine.close()
  })

  test('does not disturb a store, and all is seen again when it is back', async () => {
    const schema = { where: weak(presence<number>(), { expire: '2s' }) }
    const problems: unknown[] = []
    const [ann, bob] = await Promise.all(
      ['ann', 'bob'].map(replica =>
        open(schema, {
          replica,
          store: 'game',
          engine: { cache: memcached({ servers: group.nodes.map(({ address }) => address) }) },
          onError: problem => problems.push(problem),
        }),
      ),
    )
    const seen = () => Object.fromEntries(bob?.where.value ?? [])
    ann?.where.change(where => where.set(1))
    await expect.poll(seen).toEqual({ ann: 1 })
    await Promise.all(group.nodes.map(node => node.kill()))
    // Remote presence expires, and local presence stays visible.
    bob?.where.change(where => where.set(2))
    await expect.poll(seen).toEqual({ bob: 2 })
    await Promise.all(group.nodes.map(node => node.start()))
    await expect.poll(seen).toEqual({ ann: 1, bob: 2 })
    expect(problems).toEqual([])
    await Promise.all([ann?.close(), bob?.close()])
  })
})

test.skipIf(!isHere)('a value above the limit of the server is dropped, and all other values stay', async () => {
  const small = await startMemcached(1, ['--max-item-size=512k'])
  onTestFinished(small.stop)
  const [engine, deadline] = [memcached({ servers: [small.nodes[0]!.address] }), { deadlineMs: 30_000 }]
  onTestFinished(engine.close)
  for (const key of ['old', 'other']) await engine.update(key, () => Uint8Array.of(1), 60_000, deadline)
  for (const key of ['old', 'new']) await engine.update(key, () => new Uint8Array(900_000), 60_000, deadline)
  const values = await Promise.all(['old', 'other', 'new'].map(key => engine.get(key, deadline)))
  expect(values.map(value => value?.length)).toEqual([1, 1, undefined])
})

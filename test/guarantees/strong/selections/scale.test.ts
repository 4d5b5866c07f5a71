// The cost of rules and filters in a large strong map with many clients, in bytes and in rule calls.
// @module-tag slow
// @module-tag long

import { rulesOf } from 'meldkit/store'
import { expect, onTestFinished, test, vi } from 'vitest'
import * as rights from '../../../../src/protocol/selection/rights'
import { isDeep } from '../../../support/depth'
import { inHall } from '../../quorum/maps'
import { openServers, Shop, type User } from './row-rules'
import { newest, onDemand, openTracker } from './tracker'

function countedRules() {
  const calls = { read: 0, write: 0 }
  const rules = rulesOf<typeof Shop, User>(Shop, {
    orders: { read: ({ user, row }) => ++calls.read > 0 && row.owner === user.id, write: () => ++calls.write > 0 },
  })
  return { calls, rules }
}

const size = isDeep ? 200_000 : 4000

test(
  `100 of ${size} rows cost at most 30 KB and one scan`,
  inHall(async world => {
    const { calls, rules } = countedRules()
    const { server, openClient } = await openServers(world, Shop, ['a'], rules)
    const rowAt = (i: number) => ({ owner: i % (size / 100) === 0 ? 'ann' : 'bob', note: `a note about order ${i}` })
    await world.ok(
      server.orders.change(edit => void Array.from({ length: size }, (_, i) => edit.set(`${i}`, rowAt(i)))),
    )
    const ann = await openClient('ann', { onDemand: ['orders'] })
    const all = ann.orders.rows({})
    const load = await world.trafficOf(async () => all.subscribe(() => {}))
    expect([all.value.value.size, calls.read]).toEqual([100, size])
    expect(Math.max(load('ann').received, load('ann').saved)).toBeLessThan(30_000)
    calls.read = 0
    const change = await world.trafficOf(() => world.ok(ann.orders.change(edit => edit.set('0', rowAt(size)))))
    expect([all.value.value.get('0'), calls.write]).toEqual([rowAt(size), 1])
    expect(calls.read).toBeLessThan(10)
    expect(change('ann').received).toBeLessThan(1000)
  }),
  120_000,
)

const issueCount = isDeep ? 100_000 : 4000

test(
  `the newest 50 of ${issueCount} rows cost at most 30 KB, and a later client causes no scan`,
  inHall(async world => {
    const { openClient, watched } = await openTracker(world, issueCount)
    async function join(name: string): Promise<void> {
      const traffic = await world.trafficOf(async () => {
        const { value } = await watched(newest(await openClient(name, onDemand), 50))
        expect([value.keys.length, value.total]).toEqual([50, issueCount / 2])
      })
      expect(Math.max(traffic(name).received, traffic(name).saved)).toBeLessThan(30_000)
    }
    await join('ann')
    const tested = vi.spyOn(rights, 'mayRead')
    onTestFinished(() => tested.mockRestore())
    await join('bob')
    expect(tested.mock.calls.length).toBe(50)
  }),
  120_000,
)

const count = isDeep ? 500 : 20

test(
  `among ${count} subscribers, a change sends bytes only to its reader`,
  inHall(async world => {
    const { calls, rules } = countedRules()
    const { server, openClient } = await openServers(world, Shop, ['a'], rules)
    const names = Array.from({ length: count }, (_, i) => `user${i}`)
    await world.ok(server.orders.change(edit => void names.map(owner => edit.set(owner, { owner, note: '' }))))
    const liveRows = []
    for (const [at, name] of names.entries()) {
      const { orders } = await openClient(name, { onDemand: ['orders'] })
      liveRows.push(at % 2 === 0 ? orders : orders.rows({ where: { owner: name } }))
      liveRows[at]!.subscribe(() => {})
    }
    await world.pass(1000)
    for (const at of [0, 1]) {
      const owner = names[at]!
      calls.read = 0
      const traffic = await world.trafficOf(() =>
        world.ok(server.orders.change(edit => edit.set(owner, { owner, note: 'paid' }))),
      )
      expect([liveRows[at]!.value.kind, liveRows[at]!.value.value?.get(owner)?.note]).toEqual(['current', 'paid'])
      // The old and the new row for each client, and the new one again for its owner.
      expect(calls.read).toBeLessThanOrEqual(2 * count + 1)
      // A quiet subscriber also exchanges heartbeats.
      expect(names.filter(name => traffic(name).received > 8)).toEqual([owner])
    }
  }),
  120_000,
)

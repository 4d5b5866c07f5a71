// Permissions for changing strong data, quorum data and the members.

import { type Outcome, pnCounter, quorum, register, type Schema, strong } from 'meldkit'
import { open, type Store, type StoreOptions } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { afterEach, describe, expect, test } from 'vitest'
import type { IncomingChange } from '../../../src/protocol/base/change-filter'
import { slow } from '../../support/depth'
import { quick } from '../support'

const Shop = {
  stock: strong(register(10), { group: 'goods' }),
  price: strong(register(3), { group: 'goods' }),
  visits: strong(pnCounter()),
  motto: quorum(register('open')),
  votes: quorum(pnCounter(), { repair: 'awaited' }),
}
const soon = { deadline: '30s' } as const
const three = ['a', 'b', 'c']

const ends: (() => Promise<void>)[] = []
afterEach(async () => {
  await Promise.all(ends.splice(0).map(end => end()))
})

type Rule = NonNullable<StoreOptions['canApply']>

/** Opens servers that share a rule, and returns a function that opens more stores. */
async function shop(members: readonly string[], rule: Rule | undefined, schema: Schema = Shop) {
  const hub = inProcessHub({ reconnectMs: 2 })
  const enter = async (replica: string, options: Partial<StoreOptions> = {}): Promise<Store<typeof Shop>> => {
    const store = await open(schema, { replica, peers: [hub.transport(replica)], sync: quick, ...options })
    ends.push(() => store.close())
    return store as unknown as Store<typeof Shop>
  }
  const guard = { members, authorize: () => true, ...(rule && { canApply: rule }) }
  const servers = await Promise.all(members.map(name => enter(name, guard)))
  return { hub, enter, guard, servers, server: servers[0]! }
}

const given = <T>(outcome: Outcome<T>): T => {
  if (outcome.kind !== 'ok') throw new Error(JSON.stringify(outcome))
  return outcome.value
}

describe.each([[['a']], [three]])('a client of %j that may not write', slow, members => {
  test('reads strong and quorum data, and learns immediately which member rejected its change', async () => {
    const { enter, server } = await shop(members, () => false)
    const reader = await enter('reader')
    given(await server.stock.update(() => 7, soon))
    expect(given(await reader.stock.read(soon))).toBe(7)
    expect(await reader.stock.update(() => 0, soon)).toMatchObject({
      kind: 'failed',
      reason: expect.stringMatching(/"[abc]" rejected.*"stock"/),
    })
    expect(await reader.visits.change(visits => visits.increment(), soon)).toMatchObject({
      kind: 'failed',
      reason: expect.stringMatching(/rejected a change of "visits"/),
    })
    given(await server.motto.write('closed', soon))
    expect(given(await reader.motto.read(soon))).toBe('closed')
    expect(await reader.motto.write('free', soon)).toMatchObject({
      kind: 'failed',
      reason: expect.stringMatching(/"motto"/),
    })
    expect(await reader.votes.change(votes => votes.increment(), soon)).toMatchObject({ kind: 'failed' })
    expect(given(await reader.votes.read(soon))).toBe(0)
    expect(given(await server.stock.read(soon))).toBe(7)
    expect(given(await server.visits.read(soon))).toBe(0)
    expect(given(await server.motto.read(soon))).toBe('closed')
  })

  test('cannot change the members, not even to itself', async () => {
    const { enter, server } = await shop(members, () => false)
    const reader = await enter('reader')
    expect(await reader.members.add(['reader'], soon)).toMatchObject({
      kind: 'failed',
      reason: expect.stringMatching(/rejected a change of the members/),
    })
    expect(await reader.members.remove(['a'], soon)).toMatchObject({ kind: 'failed' })
    expect(given(await server.members.list(soon))).toMatchObject({ epoch: 1, members })
    expect(given(await reader.members.list(soon))).toMatchObject({ members })
  })

  test('without canApply everything is allowed', async () => {
    const { enter, server } = await shop(members, undefined)
    const client = await enter('client')
    expect(given(await client.stock.update(stock => stock - 1, soon))).toBe(9)
    given(await client.votes.change(votes => votes.increment(), soon))
    expect(given(await server.votes.read(soon))).toBe(1)
    given(await client.members.add(['client'], soon))
    expect(given(await server.members.list(soon)).members).toEqual([...members, 'client'])
  })
})

test('the rule is asked about the fields that change, and about nothing when a client reads', async () => {
  const asked: IncomingChange[] = []
  const { enter, server } = await shop(['a'], change => {
    asked.push(change)
    return true
  })
  const client = await enter('client')
  given(await client.stock.read(soon))
  given(await client.votes.read(soon))
  expect(asked).toEqual([])
  given(await client.update(['stock', 'price'], () => ({ stock: 4 }), soon))
  expect(asked.splice(0)).toEqual([
    { of: 'strong', from: 'client', writers: ['client'], data: ['stock'], value: { stock: 4 } },
  ])
  given(await client.motto.write('closed', soon))
  expect(asked.splice(0)).toEqual([
    { of: 'quorum', from: 'client', writers: ['client'], data: ['motto'], value: { motto: 'closed' } },
  ])
  expect(given(await server.stock.read(soon))).toBe(4)
})

test.each([[['a']], [three]])('a client of %j changes only the permitted fields of a group', slow, async members => {
  const { enter, server } = await shop(members, ({ data }) => data.every(name => name === 'stock'))
  const client = await enter('client')
  given(await server.price.update(() => 5, soon))
  expect(given(await client.stock.update(stock => stock - 1, soon))).toBe(9)
  expect(await client.price.update(() => 0, soon)).toMatchObject({
    kind: 'failed',
    reason: expect.stringMatching(/"price"/),
  })
  // It changes nothing, so nothing is rejected.
  expect(given(await client.stock.update(stock => stock, soon))).toBe(9)
  expect([given(await server.price.read(soon)), given(await server.stock.read(soon))]).toEqual([5, 9])
})

test('clients of three members that sell at the same time sell each piece once', slow, async () => {
  const { enter, server } = await shop(three, ({ from }) => from !== 'reader')
  const clients = await Promise.all(['k', 'l', 'm', 'n'].map(name => enter(name)))
  const sales = clients.flatMap(client =>
    [1, 2, 3].map(() =>
      client.stock.update(stock => {
        if (stock === 0) throw new Error('sold out')
        return stock - 1
      }, soon),
    ),
  )
  const ends = await Promise.allSettled(sales)
  const sold = ends.filter(end => end.status === 'fulfilled' && end.value.kind === 'ok')
  expect(sold).toHaveLength(10)
  expect(given(await server.stock.read(soon))).toBe(0)
})

test('a client with the permission adds and removes members, and strong data survives', slow, async () => {
  const { enter, guard, servers } = await shop(three, ({ from, of }) => from === 'admin' && of === 'members')
  const admin = await enter('admin')
  // The admin may send its update to any member, so the new one needs the rule too.
  await enter('d', guard)
  given(await servers[0]!.stock.update(() => 6, soon))
  given(await admin.members.add(['d'], soon))
  expect(given(await admin.members.remove(['a'], soon)).members).toEqual(['b', 'c', 'd'])
  expect(given(await servers[1]!.stock.read(soon))).toBe(6)
  expect(await admin.stock.update(() => 0, soon)).toMatchObject({ kind: 'failed' })
})

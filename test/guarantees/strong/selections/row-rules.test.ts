// Read and write rules on the rows of strong maps.

import {
  eventual,
  lwwMap,
  lwwRegister,
  mvMap,
  type OperationId,
  operationId,
  orMap,
  quorum,
  register,
  strong,
  struct,
  text,
} from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { action, actionsOf, callsOf, rulesOf } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../../../support/depth'
import { inHall, members, type World } from '../../quorum/maps'
import { diskText, grantOf, keysOf, openServers, ownOrders, Shop, type ShopStore, type User } from './row-rules'

const put = ({ orders }: ShopStore, key: string, owner: string, note = `secret of ${owner}`) =>
  orders.change(edit => edit.set(key, { owner, note }))

async function openShop(world: World, names: readonly string[], rules = ownOrders) {
  const shop = await openServers(world, Shop, names, rules)
  await world.ok(put(shop.server, 'a1', 'ann'))
  await world.ok(put(shop.server, 'b1', 'bob'))
  return { ...shop, ann: await shop.openClient('ann', { at: names.at(-1)! }) }
}

const denied = { kind: 'failed', reason: expect.stringContaining('no permission to change this row') }

describe.each([[['a']], [members]])('with the members %j', names => {
  test(
    'reads, recipes and iterations see only readable rows',
    slow,
    inHall(async world => {
      const { ann, server } = await openShop(world, names)
      await world.ok(put(server, 'moved', 'bob'))
      await world.ok(put(server, 'moved', 'ann'))
      await world.ok(put(server, 'key of bob', 'bob'))
      await world.ok(server.orders.change(edit => edit.delete('key of bob')))
      const traffic = await world.trafficOf(async () => {
        const byKeys = ann.orders.change((_, now) => [now.has('a1'), now.has('b1'), now.get('b1') ?? null])
        expect(await world.ok(byKeys)).toEqual([true, false, null])
        expect(await world.ok(ann.orders.change((_, now) => now.size))).toBe(2)
        expect(keysOf(await world.ok(ann.orders.read()))).toEqual(['a1', 'moved'])
        expect(await world.ok(ann.revenue.update(sum => sum + 1))).toBe(1)
        await world.ok(ann.orders.change(edit => edit.clear()))
      })
      expect(traffic('ann').text).toContain('secret of ann')
      expect(traffic('ann').text).not.toContain('bob')
      expect(keysOf(await world.ok(server.orders.read()))).toEqual(['b1'])
    }),
  )

  test(
    'writing a hidden row is denied at once, whether or not it guesses the value',
    slow,
    inHall(async world => {
      const { ann, server } = await openShop(world, names)
      const elapsed = world.stopwatch()
      const right = await world.wait(put(ann, 'b1', 'bob'))
      expect(right).toMatchObject(denied)
      expect(await world.wait(put(ann, 'b1', 'ann'))).toEqual(right)
      const iterating = ann.orders.change((edit, now) => edit.set('b1', { owner: 'ann', note: `${now.size}` }))
      expect(await world.wait(iterating)).toEqual(right)
      expect(elapsed()).toBeLessThan(500)
      await world.ok(ann.orders.change(edit => edit.delete('b1')))
      expect((await world.ok(server.orders.read())).get('b1')?.owner).toBe('bob')
    }),
  )

  test(
    'of two buyers of one seat, the second is denied',
    slow,
    inHall(async world => {
      const { ann, openClient } = await openShop(world, names)
      const bob = await openClient('bob', { at: 'a' })
      const sales = await world.wait(Promise.all([put(ann, 'seat', 'ann'), put(bob, 'seat', 'bob')]))
      expect(sales.map(({ kind }) => kind).sort()).toEqual(['failed', 'ok'])
    }),
  )

  test(
    'a subscriber receives nothing about other rows, and a row that leaves is erased from its disk',
    slow,
    inHall(async world => {
      const { ann, server } = await openShop(world, names)
      for (let i = 0; i < 60; i++) await world.ok(put(server, `public ${i}`, 'all', `a note that takes room ${i}`))
      ann.orders.subscribe(() => {})
      await world.pass(1500)
      const before = ann.orders.value
      const quiet = await world.trafficOf(() => world.ok(put(server, 'b2', 'bob')))
      expect([quiet('ann').received, ann.orders.value]).toEqual([0, before])
      const entering = await world.trafficOf(() => world.ok(put(server, 'b2', 'ann', 'lent')))
      expect(entering('ann').received + entering('ann').saved).toBeLessThan(500)
      expect([ann.orders.value.kind, ann.orders.value.value?.get('b2')?.note]).toEqual(['current', 'lent'])
      expect(ann.orders.value.value?.get('a1')).toBe(before.value?.get('a1'))
      expect(diskText(world, 'ann')).toContain('lent')
      await world.ok(put(server, 'b2', 'bob'))
      await world.ok(put(server, 'a1', 'bob'))
      for (let i = 0; i < 60; i++) {
        await world.pass(100)
        expect(diskText(world, 'ann')).not.toMatch(/lent|secret/)
        await world.ok(put(server, `public ${i}`, 'all', `another note that takes room ${i}`))
      }
      expect(ann.orders.value.value?.size).toBe(60)
    }),
  )

  test(
    'a register in the group stays live',
    slow,
    inHall(async world => {
      const { ann, server } = await openShop(world, names)
      ann.revenue.subscribe(() => {})
      await world.pass(1500)
      await world.ok(server.revenue.update(() => 7))
      await world.pass(200)
      expect(ann.revenue.value).toEqual({ kind: 'current', value: 7 })
    }),
  )

  test.each([true, false])(
    'a new user changes the rows, also on disk (subscribed: %s)',
    slow,
    inHall(async (world, isSubscribed) => {
      const { ann, server, servers } = await openShop(world, names)
      const stop = ann.orders.subscribe(() => {})
      await world.pass(1500)
      expect(diskText(world, 'ann')).toContain('secret of ann')
      if (!isSubscribed) stop()
      const write = put(ann, 'p1', 'all', 'in flight')
      servers.at(-1)!.permit('ann', grantOf('bob'))
      await world.ok(write)
      await world.pass(300)
      expect(diskText(world, 'ann')).not.toContain('secret of ann')
      ann.orders.subscribe(() => {})
      await world.ok(put(server, 'b2', 'bob'))
      await world.pass(1500)
      expect([ann.orders.value.kind, keysOf(ann.orders.value.value)]).toEqual(['current', ['b1', 'b2', 'p1']])
    }),
  )

  test(
    'a client that uses whole registers is asked to update',
    slow,
    inHall(async world => {
      const { openClient } = await openShop(world, names)
      const cy = await openClient('cy', { at: names.at(-1)!, schema: { revenue: Shop.revenue } })
      const update = { kind: 'failed', reason: expect.stringContaining('Update Meldkit') }
      const traffic = await world.trafficOf(async () => {
        expect(await world.wait(cy.revenue.read())).toMatchObject(update)
        expect(await world.wait(cy.revenue.update(() => 1))).toMatchObject(update)
      })
      expect(traffic('cy').text).not.toContain('secret')
    }),
  )
})

test(
  'another store does not receive the result of an operation',
  inHall(async world => {
    const { ann, openClient } = await openShop(world, ['a'])
    const bob = await openClient('bob')
    const operation: OperationId = operationId('bob:1', 1)
    const quote = ({ orders }: ShopStore) => orders.change((_, now) => now.get('b1')?.note ?? '', { operation })
    expect(await world.ok(quote(bob))).toBe('secret of bob')
    const traffic = await world.trafficOf(async () =>
      expect(await world.wait(quote(ann))).toMatchObject({ kind: 'unknown', reason: expect.stringMatching(/applied/) }),
    )
    expect(traffic('ann').text).not.toContain('secret')
    expect(await world.ok(quote(bob))).toBe('secret of bob')
    expect(await world.ok(ann.orders.change(() => 'new', { operation: operationId('other:1', 1) }))).toBe('new')
  }),
)

test(
  'a client with other fields in its rows reads only its own, and cannot replace the map',
  inHall(async world => {
    const row = { owner: lwwRegister(''), note: lwwRegister('') }
    const schema = { orders: strong(orMap(struct(row))) }
    const rules = rulesOf<typeof schema, User>(schema, { orders: { read: ({ user, row }) => row.owner === user.id } })
    const { server, openClient } = await openServers(world, schema, ['a'], rules)
    const add = (key: string, owner: string) =>
      world.ok(server.orders.change(edit => void [edit.at(key).owner.set(owner), edit.at(key).note.set(`of ${owner}`)]))
    await add('a1', 'ann')
    await add('b1', 'bob')
    const ann = await openClient('ann', { schema: { orders: strong(orMap(struct({ ...row, size: lwwRegister(0) }))) } })
    const traffic = await world.trafficOf(async () => {
      ann.orders.subscribe(() => {})
      expect(await world.ok(ann.orders.change((_, now) => [now.has('a1'), now.has('b1')]))).toEqual([true, false])
      const outcome = await world.wait(ann.orders.change(edit => edit.at('a1').size.set(1)))
      expect(outcome).toMatchObject({ kind: 'failed', reason: expect.stringContaining('Update the application') })
      await add('a2', 'ann')
      await world.pass(1500)
      await add('a1', 'bob')
    })
    expect(traffic('ann').text).not.toContain('bob')
    expect([ann.orders.value.kind, keysOf(ann.orders.value.value)]).toEqual(['current', ['a2']])
    expect(diskText(world, 'ann')).not.toContain('a1')
  }),
)

test(
  'deleted rows and deleted text are never sent, and a deleted key is free',
  inHall(async world => {
    const schema = { docs: strong(orMap(struct({ owner: lwwRegister(''), body: text() }), { onConflict: 'delete' })) }
    const rules = rulesOf<typeof schema, User>(schema, { docs: { read: ({ user, row }) => row.owner === user.id } })
    const { server, openClient } = await openServers(world, schema, ['a'], rules)
    const ann = await openClient('ann')
    for (const key of ['given', 'deleted'])
      await world.ok(
        server.docs.change(edit => void [edit.at(key).owner.set('bob'), edit.at(key).body.insert(0, 'secret!')]),
      )
    await world.ok(server.docs.change(edit => void [edit.delete('deleted'), edit.at('given').body.delete(0, 6)]))
    await world.ok(server.docs.change(edit => edit.at('given').owner.set('ann')))
    const traffic = await world.trafficOf(async () => {
      await world.ok(
        ann.docs.change(edit => void [edit.at('deleted').owner.set('ann'), edit.at('given').body.insert(0, 'x')]),
      )
      const docs = await world.ok(ann.docs.read())
      expect([`${docs.get('given')?.body}`, `${docs.get('deleted')?.body}`]).toEqual(['x!', ''])
    })
    expect(traffic('ann').text).not.toMatch(/secret|bob/)
  }),
)

test(
  'a rule of an mvMap sees its values, and a rule that throws hides the row',
  inHall(async world => {
    const schema = { tags: strong(mvMap<string>()) }
    const read = ({ user, row }: { user: User; row: readonly string[] }) => {
      if (row.includes('broken')) throw new Error('secret')
      return row.includes(user.id)
    }
    const errors: unknown[] = []
    const rules = rulesOf<typeof schema, User>(schema, { tags: { read } })
    const { server, openClient } = await openServers(world, schema, ['a'], rules, { onError: e => errors.push(e) })
    await world.ok(server.tags.change(edit => void ['ann', 'bob', 'broken'].map(name => edit.set(name, name))))
    const ann = await openClient('ann')
    expect([keysOf(await world.ok(ann.tags.read())), errors.length]).toEqual([['ann'], 1])
    expect(await world.wait(ann.tags.change(edit => edit.set('broken', 'ann')))).toMatchObject(denied)
  }),
)

test(
  'rows that an action writes reach only their readers',
  inHall(async world => {
    const anything = { '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) } } as const
    const actions = actionsOf<typeof Shop, User>(Shop)({
      order: action(anything, ({ user, edit }) => edit.orders.set(user.id, { owner: user.id, note: `of ${user.id}` })),
    })
    const authorize = (_: unknown, { name }: { name: string }) => ({ ...grantOf(name), actions: true })
    const { openClient } = await openServers(world, Shop, ['a'], ownOrders, { actions, authorize })
    const [ann, bob] = [await openClient('ann'), await openClient('bob')]
    for (const store of [ann, bob]) store.orders.subscribe(() => {})
    await world.pass(1500)
    const traffic = await world.trafficOf(() => world.ok(callsOf<typeof actions>(bob).order(null)))
    expect([keysOf(ann.orders.value.value), keysOf(bob.orders.value.value)]).toEqual([[], ['bob']])
    expect(traffic('ann').text).not.toContain('bob')
  }),
)

test(
  'a server never serves the data of its strong engine',
  inHall(async world => {
    const engine = { strong: memoryEngine().strong() }
    const { server, openClient } = await openServers(world, Shop, ['a'], ownOrders, { engine })
    await world.ok(put(server, 'b1', 'bob'))
    const ann = await openClient('ann')
    const traffic = await world.trafficOf(() => world.wait(ann.orders.read()))
    expect(traffic('ann').text).not.toContain('bob')
  }),
)

test(
  'strong and quorum subscribers stay live when a rule of another map gets a new user',
  slow,
  inHall(async world => {
    const schema = { notes: eventual(lwwMap<string>()), stock: strong(register(0)), level: quorum(register(0)) }
    const rules = rulesOf<typeof schema, User>(schema, { notes: { read: ({ user, key }) => key === user.id } })
    const { server, openClient } = await openServers(world, schema, ['a'], rules)
    const ann = await openClient('ann')
    for (const field of [ann.stock, ann.level]) field.subscribe(() => {})
    await world.pass(1500)
    server.permit('ann', grantOf('bob'))
    await world.pass(500)
    await world.ok(server.stock.update(() => 1))
    await world.ok(server.level.write(2))
    await world.pass(500)
    expect([ann.stock.value.value, ann.level.value.value]).toEqual([1, 2])
  }),
)

describe('a write rule', () => {
  const seen: unknown[] = []
  const rules = rulesOf<typeof Shop, User>(Shop, {
    orders: {
      write({ user, key, before, after, now }) {
        seen.push([key, before?.owner, after?.owner, typeof now])
        return [before, after].every(row => (row?.owner ?? user.id) === user.id) || 'Not yours'
      },
    },
  })
  const notYours = { kind: 'failed', reason: expect.stringContaining('Not yours') }

  test(
    'decides on the server about keyed changes, iterations and deletions',
    slow,
    inHall(async world => {
      const { openClient, server } = await openShop(world, members, rules)
      const ann = await openClient('ann 2', { rules, onDemand: ['orders'] })
      seen.length = 0
      await world.ok(put(ann, 'a1', 'ann', 'changed'))
      expect(seen).toEqual([['a1', 'ann', 'ann', 'number']])
      expect(await world.wait(put(ann, 'b1', 'ann'))).toMatchObject(notYours)
      expect(await world.wait(ann.orders.change(edit => edit.delete('b1')))).toMatchObject(notYours)
      expect(await world.wait(ann.orders.change(edit => edit.clear()))).toMatchObject(notYours)
      expect(keysOf(await world.ok(server.orders.read()))).toEqual(['a1', 'b1'])
    }),
  )

  test(
    'decides about the whole values of another schema version',
    inHall(async world => {
      const schema = { seats: strong(orMap(struct({ by: lwwRegister('') }))) }
      const once = rulesOf<typeof schema, User>(schema, { seats: { write: ({ before }) => !before || 'Not yours' } })
      const { server, openClient } = await openServers(world, schema, ['a'], once)
      await world.ok(server.seats.change(edit => edit.at('1').by.set('bob')))
      const newer = { seats: strong(orMap(struct({ by: lwwRegister(''), size: lwwRegister(0) }))) }
      const ann = await openClient('ann', { schema: newer })
      await world.ok(ann.seats.change(edit => edit.at('2').by.set('ann')))
      expect(await world.wait(ann.seats.change(edit => edit.at('1').by.set('ann')))).toMatchObject(notYours)
    }),
  )
})

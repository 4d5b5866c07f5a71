// Rules per row: who receives a row, and who may change it.

import { addWinsSet, eventual, lwwMap, pnCounter, quorum, session, withInitial } from 'meldkit'
import { undoOf } from 'meldkit/edit'
import { rooms } from 'meldkit/rooms'
import { evolve, removed, renamed } from 'meldkit/schema'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, type RowRead, rulesOf } from 'meldkit/store'
import { assert, describe, expect, test } from 'vitest'
import { story } from '../../protocol/outbox/stories'
import { authorize, contains, keysOf, rowStory, rules, schema, type User } from '../../protocol/partial-sync/stories'
import { slow } from '../../support/depth'

const order = (owner: string, item: string) => ({ owner, item })

describe('a read rule', () => {
  test(
    'keeps a row from the connection, the disk and the export of other users',
    slow,
    rowStory(async w => {
      const [ann, bob] = [await w.client('ann'), await w.client('bob')]
      ann.store.orders.change(orders => orders.set('order-of-ann', order('ann', 'secret tea')))
      bob.store.orders.change(orders => orders.set('order-of-bob', order('bob', 'public jam')))
      await w.pass(1000)
      const [late, admin] = [await w.client('bob:phone'), await w.client('admin')]
      expect(keysOf(ann.store.orders.value)).toEqual(['order-of-ann'])
      expect(keysOf(admin.store.orders.value)).toEqual(['order-of-ann', 'order-of-bob'])
      for (const { store, frames, disk } of [bob, late]) {
        expect(keysOf(store.orders.value)).toEqual(['order-of-bob'])
        for (const bytes of [frames, [...disk.records.values()], [store.export()]])
          expect(['public jam', 'secret tea', 'order-of-ann'].map(text => contains(bytes, text))).toEqual([
            true,
            false,
            false,
          ])
        expect(store.status().data.orders).toMatchObject({ isSaved: true, isSynced: true })
      }
    }),
  )

  test(
    'leaves no client behind in the status of the server',
    rowStory(async w => {
      const [ann] = [await w.client('ann'), await w.client('bob')]
      ann.store.orders.change(orders => orders.set('1', order('ann', 'tea')))
      await w.pass(5000)
      expect(Object.values(w.server.status().peers).map(({ behind }) => behind)).toEqual([0, 0])
    }),
  )

  test(
    'moves a row between users when it changes, also for one who is offline',
    rowStory(async w => {
      const [ann, away, bob] = [await w.client('ann'), await w.client('ann:phone'), await w.client('bob')]
      ann.store.orders.change(orders => orders.set('1', order('ann', 'green tea')))
      await w.pass(1000)
      away.line.cut()
      const receipt = ann.store.orders.change(orders => orders.set('1', order('bob', 'black tea')))
      expect(await w.reached(receipt)).toBe('ok')
      expect(ann.store.orders.value.size).toBe(0)
      away.line.heal()
      await w.pass(1000)
      expect(bob.store.orders.value.get('1')).toEqual(order('bob', 'black tea'))
      for (const { store, disk } of [ann, away]) {
        expect(store.orders.value.size).toBe(0)
        expect(contains(disk.records.values(), 'tea')).toBe(false)
      }
    }),
  )

  test(
    'applies again when the user changes, and keeps pending changes',
    slow,
    rowStory(async w => {
      w.server.orders.change(orders => orders.set('1', order('bob', 'secret tea')))
      const { store, disk } = await w.client('ann')
      w.server.permit('ann', { write: true, user: { id: 'ann', isAdmin: true } })
      store.orders.change(orders => orders.set('2', order('ann', 'jam')))
      await w.pass(1000)
      expect(keysOf(store.orders.value)).toEqual(['1', '2'])
      w.server.permit('ann', { write: true, user: { id: 'ann' } })
      await w.pass(1000)
      expect(keysOf(store.orders.value)).toEqual(['2'])
      expect(contains(disk.records.values(), 'secret tea')).toBe(false)
    }),
  )

  test(
    'rejects a change of a hidden row without revealing its content',
    rowStory(async w => {
      w.server.orders.change(orders => orders.set('1', order('ann', 'secret tea')))
      const bob = await w.client('bob')
      expect(await w.reached(bob.store.orders.change(orders => orders.set('1', order('bob', 'jam'))))).toBe('failed')
      await w.pass(1000)
      expect(w.rejections.map(({ reason }) => reason)).toEqual(['There is no permission to change this row.'])
      expect(w.rejections[0]?.change?.before).toEqual({ orders: expect.objectContaining({ size: 0 }) })
      expect([bob.store.orders.value.size, w.server.orders.value.get('1')?.owner]).toEqual([0, 'ann'])
      expect(contains(bob.frames, 'secret')).toBe(false)
    }),
  )

  test(
    'protects the content of a deleted row from a user who takes its key',
    slow,
    rowStory(async w => {
      const [ann, bob] = [await w.client('ann'), await w.client('bob')]
      const history = undoOf(ann.store, ['cards'], { groupMs: 0 })
      ann.store.cards.change(cards => {
        cards.at('1').owner.set('ann')
        cards.at('1').body.insert(0, 'secret plan')
        cards.at('1').votes.increment(3)
      })
      ann.store.cards.change(cards => cards.delete('1'))
      await w.pass(1000)
      expect(await w.reached(bob.store.cards.change(cards => cards.at('1').owner.set('bob')))).toBe('failed')
      history.undo()
      await w.pass(1000)
      for (const store of [ann.store, w.server])
        expect(store.cards.value.get('1')).toMatchObject({ body: 'secret plan', votes: 3 })
      expect(contains(bob.frames, 'secret')).toBe(false)
    }),
  )

  test(
    'gives a new reader neither deleted text nor a write that has lost',
    slow,
    rowStory(async w => {
      const [ann, away, bob] = [await w.client('ann'), await w.client('ann:phone'), await w.client('bob')]
      away.line.cut()
      away.store.orders.change(orders => orders.set('1', order('ann', 'secret tea')))
      ann.store.cards.change(cards => {
        cards.at('1').owner.set('ann')
        cards.at('1').body.insert(0, 'secret plan')
      })
      await w.pass(1000)
      ann.store.orders.change(orders => orders.set('1', order('ann', 'jam')))
      ann.store.cards.change(cards => cards.at('1').body.delete(0, 7))
      await w.pass(1000)
      ann.store.cards.change(cards => cards.at('1').owner.set('bob'))
      ann.line.cut()
      away.line.heal()
      await w.pass(1000)
      ann.store.orders.change(orders => orders.set('1', order('bob', 'jam')))
      ann.line.heal()
      await w.pass(1000)
      expect([bob.store.cards.value.get('1')?.body, bob.store.orders.value.get('1')?.item]).toEqual(['plan', 'jam'])
      expect(contains(bob.frames, 'secret')).toBe(false)
    }),
  )

  test(
    'lets a user undo the deletion of an own row',
    rowStory(async w => {
      const { store } = await w.client('ann')
      store.orders.change(orders => orders.set('1', order('ann', 'tea')))
      const history = undoOf(store, ['orders'])
      expect(await w.reached(store.orders.change(orders => orders.delete('1')))).toBe('ok')
      await w.pass(1000)
      history.undo()
      await w.pass(1000)
      expect([store, w.server].map(({ orders }) => orders.value.get('1')?.item)).toEqual(['tea', 'tea'])
    }),
  )

  test(
    'shows a transaction over a row and another field as a whole',
    slow,
    rowStory(async w => {
      const [ann, phone] = [await w.client('ann'), await w.client('ann:phone')]
      const sizes: number[] = []
      phone.store.subscribe(({ orders, tags }) => sizes.push(orders.size - tags.size))
      for (let i = 0; i < 40; i++) {
        ann.store.transaction('eventual', ({ orders, tags }) => {
          orders.set(`${i}`, order('ann', 'tea'))
          tags.add(`${i}`)
        })
        if (i === 20) phone.line.cut()
        if (i === 30) phone.line.heal()
        await w.pass(i % 3 === 0 ? 100 : 1)
      }
      await w.pass(1000)
      expect([phone.store.orders.value.size, [...new Set(sizes)]]).toEqual([40, [0]])
    }),
  )

  test(
    'hides the rows for which it throws, and reports that once',
    story(true, async w => {
      const read = ({ row }: { row: { owner: string } }) => JSON.parse(row.owner) as boolean
      const server = await w.serve(schema, { rules: rulesOf(schema, { orders: { read } }) })
      server.orders.change(orders => ['true', 'a', 'b', '1'].forEach(key => orders.set(key, order(key, ''))))
      const ann = await w.open(schema, { peers: [w.at.line()] })
      await w.wait(ann.synced())
      expect(keysOf(ann.orders.value)).toEqual(['true'])
      expect(w.errors.splice(0)).toEqual([expect.any(SyntaxError)])
    }),
  )

  test(
    'still brings the dots of hidden rows to the session tokens of other users',
    story(true, async w => {
      const fields = { cards: schema.cards, visits: session(pnCounter()) }
      await w.serve(fields, {
        authorize,
        rules: rulesOf(fields, { cards: { read: ({ user, row }) => row.owner === (user as { id: string }).id } }),
      })
      const [ann, bob] = await Promise.all(
        ['ann', 'bob'].map(replica => w.open(fields, { replica, peers: [w.at.line()] })),
      )
      await w.pass(1000)
      ann!.cards.change(cards => cards.at('1').owner.set('ann'))
      const read = await w.wait(ann!.visits.read())
      assert(read.kind === 'ok')
      const other = await w.wait(bob!.visits.read({ token: read.value.token, deadline: '5s' }))
      expect([other.kind, bob!.cards.value.size]).toEqual(['ok', 0])
    }),
  )
})

describe('a write rule', () => {
  test(
    'sees the key, both rows, the user and the time of the server, once for each changed row',
    slow,
    story(true, async w => {
      const calls: unknown[] = []
      const write = (change: object) => calls.push({ ...change }) > 0
      const server = await w.serve(schema, {
        authorize,
        rules: rulesOf(schema, { orders: { write } }),
        aheadMs: 60_000,
      })
      server.orders.change(orders => Array.from({ length: 5000 }, (_, i) => orders.set(`${i}`, order('bob', 'tea'))))
      const ann = await w.open(schema, { replica: 'ann', peers: [w.at.line()] })
      await w.wait(ann.synced())
      await w.reached(ann.orders.change(orders => orders.delete('7')))
      const now = expect.closeTo(1_800_000_060_000 + w.now(), -3)
      expect(calls).toEqual([{ key: '7', before: order('bob', 'tea'), after: undefined, user: { id: 'ann' }, now }])
    }),
  )

  test(
    'rejects one change, and the later counts of its row stay right',
    rowStory(async w => {
      const { store, line } = await w.client('ann')
      await w.reached(store.cards.change(cards => cards.at('1').votes.increment(5)))
      line.cut()
      for (const votes of [1, 500, 2]) store.cards.change(cards => cards.at('1').votes.increment(votes))
      line.heal()
      await w.pass(2000)
      expect([store, w.server].map(({ cards }) => cards.value.get('1')?.votes)).toEqual([8, 8])
      expect(w.rejections.map(({ reason }) => reason)).toEqual(['Too many votes'])
    }),
  )

  test('fails early on a client, unless it needs the time of the server or a row that is not loaded', async () => {
    const local = await open(schema, { rules })
    expect(() => local.orders.change(orders => orders.set('1', order('ann', 'forbidden')))).toThrow(
      'orders: Not for sale',
    )
    const timed = await open(schema, { rules: rulesOf(schema, { orders: { write: ({ now }) => now < 0 } }) })
    const partial = await open(schema, { rules, onDemand: ['orders'] })
    for (const { orders } of [timed, partial]) orders.change(edit => edit.set('1', order('ann', 'forbidden')))
    await Promise.all([local, timed, partial].map(store => store.close()))
  })
})

const allow = (): boolean => true

describe('after a migration', () => {
  const read = ({ user, row }: RowRead<{ owner: string }, User>) => row.owner === user.id

  test(
    'a removed map keeps its read rule',
    story(true, async w => {
      const next = evolve(schema, { orders: removed() })
      await w.serve(next, { authorize, rules: rulesOf({ ...next, orders: schema.orders }, { orders: { read } }) })
      const ann = await w.open(schema, { replica: 'ann', peers: [w.at.line()] })
      const bob = await w.open(schema, { replica: 'bob', peers: [w.at.line()] })
      const [line, frames] = [w.at.line(), [] as Uint8Array[]]
      line.onFrame = frame => frames.push(frame.slice())
      const newer = await w.open(next, { replica: 'cleo', peers: [line] })
      await w.reached(ann.orders.change(orders => orders.set('1', order('ann', 'secret tea'))))
      await w.reached(ann.tags.change(tags => tags.add('hot')))
      await w.pass(1000)
      expect([ann, bob].map(({ orders }) => orders.value.size)).toEqual([1, 0])
      expect([[...newer.tags.value], contains(frames, 'secret tea')]).toEqual([['hot'], false])
    }),
  )

  test('a server refuses a read rule under the old name of its map', async () => {
    const next = evolve(schema, { purchases: renamed('orders') })
    const message = 'has a read rule for "orders", and the schema has no such map'
    await expect(open(next, { replica: 'server', members: ['server'], authorize, rules })).rejects.toThrow(message)
    await expect(rooms(next, { authorize: () => true, rules, storage: () => memoryStorage() })).rejects.toThrow(message)
  })
})

test.each([
  [{ set: eventual(addWinsSet()) }, { write: () => true }, 'it is not a map'],
  [{ set: quorum(lwwMap()) }, { read: allow }, 'it is not an eventual, causal or strong'],
  [{ set: eventual(withInitial(lwwMap<number>(), { a: 1 })) }, { read: allow }, 'it has initial content'],
  [{ set: eventual(lwwMap()) }, { raed: () => true }, 'must be the functions read and write, got "raed"'],
  [{ set: eventual(lwwMap()) }, { read: undefined }, 'must be the functions read and write'],
])('rulesOf refuses row rules that could not work: %#', (fields, set, message) => {
  expect(() => rulesOf(fields, { set } as never)).toThrow(message)
})

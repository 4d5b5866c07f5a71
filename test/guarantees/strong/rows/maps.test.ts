// Strong maps and sets cost per key: what an operation sends and saves, and what it may assume.

import {
  addWinsSet,
  causalLengthSet,
  count,
  growOnlySet,
  lwwMap,
  lwwRegister,
  mvMap,
  orMap,
  pnCounter,
  register,
  removeWinsSet,
  type Schema,
  strong,
  struct,
  text,
  withInitial,
} from 'meldkit'
import { rulesOf, type Store, type StoreOptions } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { describe, expect, test } from 'vitest'
import { slow } from '../../../support/depth'
import { inHall, members, type World } from '../../quorum/maps'

const Shop = {
  seats: strong(lwwMap<{ by: string }>(), { group: 'shop' }),
  revenue: strong(register(0), { group: 'shop' }),
}
type ShopStore = Store<typeof Shop>
const alone = { members: ['a'] }

/** Clients reach only the member that they name. */
async function openClient<S extends Schema>(
  world: World,
  schema: S,
  name: string,
  at: string,
  options: StoreOptions = {},
) {
  for (const other of [...members, 'ann', 'bob', 'cy']) if (other !== at && other !== name) world.hub.cut(name, other)
  return world.openWith(schema, name, options)
}

async function openShop(world: World, names: readonly string[], size: number, options: StoreOptions = {}) {
  const stores: ShopStore[] = []
  for (const name of names) stores.push(await world.openWith(Shop, name, { members: names, ...options }))
  await world.ok(
    stores[0]!.seats.change(seats => {
      for (let i = 0; i < size; i++) seats.set(`old ${i}`, { by: `buyer ${(i * 2654435761) % 2 ** 32}` })
    }),
  )
  const ann = await openClient(world, Shop, 'ann', 'a', { members: names })
  const bob = await openClient(world, Shop, 'bob', names.at(-1)!, { members: names })
  return { stores, ann, bob }
}

const buy = ({ seats }: ShopStore, by: string, ...ids: string[]) =>
  seats.change((edit, now) => {
    if (ids.some(id => now.has(id))) throw new Error('Taken')
    for (const id of ids) edit.set(id, { by })
  })

describe.each([[['a']], [members]])('with the members %j', names => {
  test(
    'a sale in a large map costs a few hundred bytes, and other rows keep their identity',
    slow,
    inHall(async world => {
      const { ann, bob } = await openShop(world, names, 5000)
      bob.seats.subscribe(() => {})
      await world.pass(2000)
      let calls = 0
      const mine = count((seat: { by: string }) => ++calls > 0 && seat.by === 'ann')
      mine(bob.seats.value.value!)
      calls = 0
      const traffic = await world.trafficOf(async () => {
        await world.ok(buy(ann, 'ann', 'A1'))
        await world.pass(200)
      })
      expect([bob.seats.value.kind, mine(bob.seats.value.value!), calls]).toEqual(['current', 1, 1])
      expect(traffic('ann').sent + traffic('ann').received).toBeLessThan(700)
      expect(traffic('bob').sent + traffic('bob').received).toBeLessThan(400)
      expect(traffic('bob').saved).toBeLessThan(300)
      for (const name of names) expect(traffic(name).saved).toBeLessThan(names.length === 1 ? 700 : 2000)
      for (const name of names) expect(traffic(name).sent).toBeLessThan(5000)
    }),
  )

  test(
    'a register in the group of a map does not carry that map',
    slow,
    inHall(async world => {
      const { ann } = await openShop(world, names, 5000)
      const traffic = await world.trafficOf(async () => {
        expect(await world.ok(ann.revenue.update(sum => sum + 5))).toBe(5)
        expect(await world.ok(ann.update(['revenue'], ({ revenue }) => ({ revenue: revenue + 1 })))).toEqual({
          revenue: 6,
        })
        expect(await world.ok(ann.revenue.read())).toBe(6)
      })
      expect(traffic('ann').sent + traffic('ann').received).toBeLessThan(2000)
    }),
  )

  test(
    'of two buyers with one seat in common, one gets all its seats and the other none',
    slow,
    inHall(async world => {
      const { ann, bob, stores } = await openShop(world, names, 10)
      const sales = await world.wait(Promise.allSettled([buy(ann, 'ann', 'A1', 'A2'), buy(bob, 'bob', 'A2', 'A3')]))
      expect(sales.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected'])
      const seats = await world.ok(stores[0]!.seats.read())
      const owners = ['A1', 'A2', 'A3'].map(id => seats.get(id)?.by)
      expect(owners).toEqual(sales[0].status === 'fulfilled' ? ['ann', 'ann', undefined] : [undefined, 'bob', 'bob'])
    }),
  )

  test(
    'a limit on the size holds, although each buyer writes another key',
    slow,
    inHall(async world => {
      const { ann, bob, stores } = await openShop(world, names, 10)
      const take = (store: ShopStore, id: string) =>
        store.seats.change((edit, now) => now.size < 15 && [edit.set(id, { by: id })].length > 0)
      const taken = [ann, bob].flatMap((store, i) => Array.from({ length: 5 }, (_, j) => take(store, `${i} ${j}`)))
      const outcomes = await world.wait(Promise.all(taken))
      expect(outcomes.map(outcome => outcome.kind)).toEqual(Array(10).fill('ok'))
      expect(outcomes.filter(outcome => outcome.kind === 'ok' && outcome.value)).toHaveLength(5)
      expect((await world.ok(stores[0]!.seats.read())).size).toBe(15)
    }),
  )

  test(
    'all rows survive restarts, across several new snapshots',
    slow,
    inHall(async world => {
      let { ann, stores } = await openShop(world, names, 200)
      for (let round = 0; round < 3; round++) {
        for (let i = 0; i < 45; i++) await world.ok(buy(ann, 'ann', `${round} ${i}`))
        await world.ok(ann.seats.change(seats => seats.delete(`old ${round}`)))
        for (const store of stores) await world.wait(store.close())
        stores = []
        for (const name of names) stores.push(await world.openWith(Shop, name, { members: names }))
        await world.pass(2000)
        expect((await world.ok(stores.at(-1)!.seats.read())).size).toBe(200 + 44 * (round + 1))
        for (const name of names) expect(world.disk(name).records().size).toBeLessThan(45)
      }
    }),
  )
})

test(
  'buyers of different seats do not wait for each other',
  inHall(async world => {
    const { ann, bob } = await openShop(world, ['a'], 10)
    await world.wait(Promise.all([buy(ann, 'ann', 'A0'), buy(bob, 'bob', 'B0')]))
    world.hub.setDelay(500)
    const elapsed = world.stopwatch()
    const sales = await world.wait(Promise.all([buy(ann, 'ann', 'A1'), buy(bob, 'bob', 'B1')]))
    expect(sales.map(({ kind }) => kind)).toEqual(['ok', 'ok'])
    expect(elapsed()).toBeLessThan(1100)
  }),
)

test(
  'many clients on one row take turns, instead of all retrying',
  slow,
  inHall(async world => {
    const schema = { counts: strong(lwwMap<number>()) }
    const server = await world.openWith(schema, 'a', alone)
    const names = Array.from({ length: 12 }, (_, i) => `client ${i}`)
    for (const name of names) for (const other of names) if (name < other) world.hub.cut(name, other)
    const clients: Store<typeof schema>[] = []
    for (const name of names) clients.push(await world.openWith(schema, name, alone))
    let runs = 0
    const add = ({ counts }: (typeof clients)[number]) =>
      counts.change(edit => void [runs++, edit.set('n', (edit.get('n') ?? 0) + 1)])
    await world.wait(Promise.all(clients.map(add)))
    expect((await world.ok(server.counts.read())).get('n')).toBe(12)
    expect(runs).toBeLessThanOrEqual(3 * 12)
  }),
)

test(
  'a recipe that looks for the first free seat needs few round trips',
  slow,
  inHall(async world => {
    const { ann } = await openShop(world, ['a'], 500)
    let runs = 0
    const free = ann.seats.change((edit, now) => {
      runs++
      let i = 0
      while (now.has(`old ${i}`)) i++
      edit.set(`old ${i}`, { by: 'ann' })
      return i
    })
    expect(await world.ok(free)).toBe(500)
    expect(runs).toBeLessThan(25)
  }),
)

test(
  'an error on rows that were only assumed is not reported',
  inHall(async world => {
    const { ann } = await openShop(world, ['a'], 3)
    expect(await world.ok(ann.seats.change((_, now) => now.get('old 0')!.by))).toBe('buyer 0')
    expect(await world.ok(ann.seats.change((_, now) => [...now.keys()].sort()))).toEqual(['old 0', 'old 1', 'old 2'])
    expect(await world.ok(ann.seats.change((_, now) => Object.keys(JSON.parse(JSON.stringify(now))).length))).toBe(3)
    await world.ok(ann.seats.change(seats => seats.clear()))
    await expect(world.wait(ann.seats.change((_, now) => now.get('old 0')!.by))).rejects.toThrow(TypeError)
  }),
)

test(
  'a resumed sale returns its first result, also from another store',
  inHall(async world => {
    const { ann, bob, stores } = await openShop(world, ['a'], 3)
    const next = (store: ShopStore, options = {}) =>
      store.seats.change((edit, now) => {
        const by = `${now.get('A1')?.by ?? ''}x`
        edit.set('A1', { by })
        return by
      }, options)
    await world.ok(next(ann))
    world.disk('a').hold()
    const lost = await world.wait(next(ann, { deadline: 100 }))
    world.disk('a').release()
    if (lost.kind !== 'unknown') throw new Error(`The outcome is ${lost.kind}.`)
    await world.ok(next(bob))
    for (const store of [ann, stores[0]!]) expect(await world.ok(next(store, { operation: lost.operation }))).toBe('xx')
    expect((await world.ok(bob.seats.read())).get('A1')).toEqual({ by: 'xxx' })
  }),
)

test(
  'every type with rows is changed by key',
  slow,
  inHall(async world => {
    const schema = {
      mv: strong(mvMap<number>()),
      cards: strong(orMap(struct({ title: text(), likes: pnCounter() }))),
      added: strong(addWinsSet<number>()),
      removed: strong(removeWinsSet<string>()),
      length: strong(causalLengthSet<boolean | null>()),
      grown: strong(growOnlySet<string>()),
      plan: strong(withInitial(lwwMap<string>(), { A1: 'free', A2: 'free' })),
    }
    let server = await world.openWith(schema, 'a', alone)
    const [ann, bob] = [
      await openClient(world, schema, 'ann', 'a', alone),
      await openClient(world, schema, 'bob', 'a', alone),
    ]
    for (const [i, store] of [ann, bob, server, ann, bob].entries()) {
      await world.ok(store.mv.change(edit => edit.set(`k${i % 2}`, i)))
      await world.ok(
        store.cards.change(edit => {
          edit.at('one').title.insert(0, `${i}`)
          edit.at('one').likes.increment()
          edit.at(`own ${i}`).title.insert(0, 'x')
          edit.delete(`own ${i - 1}`)
        }),
      )
      await world.ok(store.added.change(edit => void [edit.add(i), edit.delete(i - 2)]))
      await world.ok(store.removed.change(edit => (edit.has('x') ? edit.delete('x') : edit.add('x'))))
      await world.ok(store.length.change(edit => (edit.has(null) ? edit.delete(null) : edit.add(null))))
      await world.ok(store.grown.change(edit => edit.add(`${i % 3}`)))
      await world.ok(
        store.plan.change(edit => (i === 0 ? edit.delete('A1') : edit.set('A2', `${edit.has('A1')} ${i}`))),
      )
    }
    await world.wait(server.close())
    server = await world.openWith(schema, 'a', alone)
    await world.pass(2000)
    for (const store of [server, ann]) {
      const values = []
      for (const name of Object.keys(schema)) values.push(await world.ok(store[name as 'mv'].read()))
      const [mv, cards, added, removed, length, grown, plan] = JSON.parse(JSON.stringify(values))
      expect({ mv, cards, removed, length, plan }).toEqual({
        mv: { k0: [4], k1: [3] },
        cards: { one: { title: '43210', likes: 5 }, 'own 4': { title: 'x', likes: 0 } },
        removed: ['x'],
        length: [null],
        plan: { A2: 'false 4' },
      })
      expect([added.sort(), grown.sort()]).toEqual([
        [3, 4],
        ['0', '1', '2'],
      ])
    }
  }),
)

test(
  'clients of two schema versions keep the fields that they do not know',
  slow,
  inHall(async world => {
    const v1 = { cards: strong(orMap(struct({ title: lwwRegister('') }))) }
    const v2 = { cards: strong(orMap(struct({ title: lwwRegister(''), owner: lwwRegister('') }))) }
    await world.openWith(v1, 'a', alone)
    const [ann, bob] = [await openClient(world, v1, 'ann', 'a', alone), await openClient(world, v2, 'bob', 'a', alone)]
    bob.cards.subscribe(() => {})
    for (const round of ['one', 'two']) {
      await world.ok(bob.cards.change(cards => cards.at('x').owner.set(`bob ${round}`)))
      for (let i = 0; i < 80; i++) await world.ok(ann.cards.change(cards => cards.at('x').title.set(`${round} ${i}`)))
      await world.pass(500)
      expect(bob.cards.value.value?.get('x')).toEqual({ title: `${round} 79`, owner: `bob ${round}` })
    }
  }),
)

test(
  'rules and permissions apply to each write of a round',
  inHall(async world => {
    const rules = rulesOf(Shop, { seats: ({ after }) => after.size <= 4 || 'The hall is full.' })
    const authorize = (_: unknown, { name }: { name: string }) => ({ strong: name !== 'cy' })
    const { ann, bob, stores } = await openShop(world, ['a'], 3, { rules, authorize })
    const sales = await world.wait(Promise.all([buy(ann, 'ann', 'A1'), buy(bob, 'bob', 'B1')]))
    expect(sales.map(sale => sale.kind === 'ok' || sale.reason)).toEqual([
      true,
      expect.stringContaining('The hall is full.'),
    ])
    const cy = await openClient(world, Shop, 'cy', 'a', alone)
    expect((await world.wait(cy.seats.change(seats => seats.delete('A1')))).kind).toBe('failed')
    expect([...(await world.ok(stores[0]!.seats.read())).keys()].sort()).toEqual(['A1', 'old 0', 'old 1', 'old 2'])
  }),
)

test(
  'a member that was away receives only what it has missed, and then counts for the majority',
  slow,
  inHall(async world => {
    const { ann, stores } = await openShop(world, members, 5000)
    await world.part('cut', 'c', ['a', 'b'])
    for (let i = 0; i < 5; i++) await world.ok(buy(ann, 'ann', `A${i}`))
    await world.part('heal', 'c', ['a', 'b'])
    await world.pass(2000)
    const traffic = await world.trafficOf(() => world.ok(buy(ann, 'ann', 'A5')))
    expect(traffic('c').received).toBeLessThan(3000)
    await world.part('cut', 'a', ['b', 'c'])
    await world.restore('copy', world.disk('c').records())
    expect((await world.ok(stores[2]!.seats.read())).size).toBe(5006)
    const text = Buffer.concat([...world.disk('copy').records().values()]).toString('latin1')
    expect(text).toContain('A5')
  }),
)

test(
  'a new member receives the whole map',
  slow,
  inHall(async world => {
    const { ann, stores } = await openShop(world, ['a'], 300)
    await world.ok(buy(ann, 'ann', 'A1'))
    const b = await world.openWith(Shop, 'b', alone)
    await world.ok(stores[0]!.members.add(['b']))
    await world.ok(stores[0]!.members.remove(['a']))
    await world.pass(100)
    await world.wait(stores[0]!.close())
    expect((await world.ok(b.seats.read())).size).toBe(301)
  }),
)

describe('after a reload without a connection', () => {
  async function reloaded(world: World, options: StoreOptions = {}) {
    const shop = await openShop(world, ['a'], 500, options)
    shop.bob.seats.subscribe(() => {})
    shop.bob.revenue.subscribe(() => {})
    await world.pass(1500)
    await world.ok(buy(shop.ann, 'ann', 'A1'))
    await world.ok(shop.ann.revenue.update(() => 30))
    await world.pass(500)
    await world.wait(shop.bob.close())
    world.hub.cut('a', 'bob')
    return { ...shop, bob: await world.openWith(Shop, 'bob', alone) }
  }

  test(
    'the last value is stale, and becomes current with the rows that it lacks',
    slow,
    inHall(async world => {
      const { ann, bob } = await reloaded(world)
      expect(bob.revenue.value).toMatchObject({ kind: 'stale', value: 30 })
      bob.seats.subscribe(() => {})
      await world.ok(buy(ann, 'ann', 'A2'))
      await world.pass(10_000)
      const { kind, value, reason } = bob.seats.value
      expect([kind, value?.size, typeof reason]).toEqual(['stale', 501, 'string'])
      const traffic = await world.trafficOf(async () => {
        world.hub.heal('a', 'bob')
        await world.pass(3000)
      })
      expect([bob.seats.value.kind, bob.seats.value.value?.size]).toEqual(['current', 502])
      expect(bob.seats.value.value?.get('A1')).toBe(value?.get('A1'))
      expect(traffic('bob').received).toBeLessThan(1500)
    }),
  )

  test(
    'a field that the client may no longer read leaves its disk',
    slow,
    inHall(async world => {
      let read: true | string[] = true
      const { bob } = await reloaded(world, { authorize: () => ({ read, strong: true }) })
      read = ['revenue']
      await world.part('heal', 'bob', ['a'])
      await world.pass(2000)
      expect(bob.seats.value.kind).toBe('pending')
      expect([...world.disk('bob').records().keys()].filter(key => key.startsWith('live/'))).toEqual(['live/revenue'])
    }),
  )

  test(
    'a damaged value is dropped',
    inHall(async world => {
      const { bob } = await reloaded(world)
      await world.wait(bob.close())
      world.disk('bob').damage('live/seats')
      const again = await world.openWith(Shop, 'bob', alone)
      expect([again.seats.value.kind, again.revenue.value.kind]).toEqual(['pending', 'stale'])
    }),
  )
})

test(
  'sales succeed at 2 s to the members and 400 ms between them, although the buyers use different members',
  slow,
  inHall(async world => {
    const far = inProcessHub({ delayMs: 1000 })
    world.hub.setDelay(200)
    const stores: ShopStore[] = []
    for (const name of members)
      stores.push(await world.openWith(Shop, name, { peers: [world.hub.transport(name), far.server(name)] }))
    for (const name of members)
      stores.push(await world.openWith(Shop, `buyer at ${name}`, { peers: [far.client(`buyer at ${name}`, name)] }))
    await world.pass(8000)
    stores[5]!.seats.subscribe(() => {})
    const shopping = stores.map(async (store, i) => {
      const kinds = []
      for (let j = 0; j < 5; j++) kinds.push((await buy(store, `${i}`, `${i} ${j}`)).kind)
      return kinds
    })
    expect((await world.wait(Promise.all(shopping))).flat()).toEqual(Array(30).fill('ok'))
    await world.pass(15_000)
    expect([stores[5]!.seats.value.kind, stores[5]!.seats.value.value?.size]).toEqual(['current', 30])
  }),
)

test(
  'a busy member does not keep the clients of another one waiting',
  slow,
  inHall(async world => {
    const { ann, bob } = await openShop(world, members, 10)
    world.hub.setDelay(200)
    let isBusy = true
    const busy = (async () => {
      for (let i = 0; isBusy; i++) expect((await buy(ann, 'ann', `A${i}`)).kind).toBe('ok')
    })()
    for (let i = 0; i < 5; i++) {
      const elapsed = world.stopwatch()
      await world.ok(buy(bob, 'bob', `B${i}`))
      expect(elapsed()).toBeLessThan(8000)
    }
    isBusy = false
    await world.wait(busy)
  }),
)

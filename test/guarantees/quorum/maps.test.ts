// Quorum maps exchange and save only changes: with restarts, partitions, rules, damage, other members and other
// schemas.

import * as m from 'meldkit'
import type { StoreOptions } from 'meldkit/store'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { diceFrom, seed } from '../../lab/check/support/dice'
import { byDepth, slow } from '../../support/depth'
import { Hall, inHall, members, type World } from './maps'

beforeEach(() => void vi.spyOn(console, 'warn').mockImplementation(() => {}))
afterEach(() => vi.restoreAllMocks())

const size = 400
/** Far less than a map of that size. */
const fewBytes = 2000
const fields = ['seats', 'exact'] as const
type Name = (typeof fields)[number]

const logOf = (world: World, name: string): string[] =>
  [...world.disk(name).records().keys()].filter(key => key.startsWith('quorum/\u0001'))
const sole = { members: ['a'] }

/** Opens a copy of a member's disk as the only member, and returns the keys that it holds. */
async function keysOnDisk(world: World, name: string, field: Name): Promise<string[]> {
  const records = [...world.disk(name).records()].filter(([key]) => key.startsWith('quorum/'))
  await world.restore('copy', new Map(records))
  const copy = await world.open('copy', { members: ['copy'], peers: [] })
  const keys = [...(await world.ok(copy[field].read())).keys()].filter(key => !key.startsWith('old')).sort()
  await world.wait(copy.close())
  return keys
}

describe('a reader', slow, () => {
  test(
    'gets the whole value from a change, and keeps the identity of other rows',
    { tags: ['slow'] },
    inHall(async world => {
      const [a] = await world.openMembers()
      await world.fill(a.seats, size)
      const viewer = await world.open('viewer')
      viewer.seats.subscribe(() => {})
      await world.pass(1100)
      const before = viewer.seats.value.value!
      expect(await world.ok(viewer.seats.read())).toBe(before)
      await world.ok(a.seats.change(seats => seats.delete('old 1')))
      expect((await world.sell((await world.open('buyer')).seats, 'new')).size).toBe(size)
      await world.pass(200)
      const after = viewer.seats.value.value!
      expect([...after.keys()].filter(key => after.get(key) !== before.get(key))).toEqual(['new'])
      expect(after.has('old 1')).toBe(false)
    }),
  )

  test(
    'pays neither for many writers, nor for members that restart',
    { tags: ['slow'] },
    inHall(async world => {
      let all = await world.openMembers()
      await world.fill(all[0].seats, size)
      for (let i = 0; i < 40; i++) {
        const buyer = await world.open(`buyer ${i}`)
        await world.sell(buyer.seats, `new ${i}`)
        await world.wait(buyer.close())
      }
      const reader = await world.open('reader')
      await world.ok(reader.seats.read())
      await world.sell(all[0].seats, 'missed')
      await world.wait(Promise.all(all.map(store => store.close())))
      all = await world.openMembers()
      await world.pass(1000)
      const traffic = await world.trafficOf(async () => {
        expect((await world.sell(all[1].seats, 'one')).size).toBe(size + 42)
        expect((await world.sell(reader.seats, 'two')).size).toBe(size + 43)
      })
      for (const name of ['reader', 'b']) expect(traffic(name).sent + traffic(name).received).toBeLessThan(2 * fewBytes)
    }),
  )

  test(
    'catches up when it has missed more than the members remember',
    inHall(async world => {
      const [a, reader] = [await world.open('a', sole), await world.open('reader', sole)]
      await world.fill(a.seats, 3)
      const before = await world.ok(reader.seats.read())
      await world.ok(a.seats.change(seats => seats.delete('old 0')))
      for (let i = 0; i < 100; i++) await world.ok(a.seats.change(seats => seats.set('old 1', { by: `${i}` })))
      const traffic = await world.trafficOf(() => world.ok(reader.seats.read()))
      const after = await world.ok(reader.seats.read())
      expect(Object.fromEntries(after)).toEqual({ 'old 1': { by: '99' }, 'old 2': { by: 'buyer 2' } })
      expect(after.get('old 2')).toBe(before.get('old 2'))
      expect(traffic('reader').received).toBeLessThan(fewBytes)
    }),
  )

  test.each([
    [0, true],
    [size, true],
    [size, false],
  ])(
    'forgets what a sole member with %i rows has lost by a restore, read back: %s',
    inHall(async (world, rows: number, isReadBack: boolean) => {
      const [a, reader] = [await world.open('a', sole), await world.open('reader', sole)]
      await world.fill(a.seats, rows)
      const backup = new Map(world.disk('a').records())
      await world.sell(reader.seats, 'lost')
      if (isReadBack) await world.ok(reader.seats.read())
      await world.wait(a.close())
      await world.restore('a', backup)
      const restored = await world.open('a', sole)
      await world.pass(1000)
      await world.wait(restored.members.acceptLoss())
      await world.sell(reader.seats, 'new')
      expect((await world.ok(reader.seats.read())).size).toBe(rows + 1)
      expect(await keysOnDisk(world, 'a', 'seats')).toEqual(['new'])
    }),
  )
})

test.each([true, false])(
  'a value that was replaced before a read reaches only a reader with history: %s',
  slow,
  inHall(async (world, history: boolean) => {
    const a = await world.open('a', { ...sole, authorize: () => ({ history }) })
    await world.fill(a.seats, size)
    const reader = await world.open('reader', sole)
    await world.ok(reader.seats.read())
    for (const by of ['secret', 'public']) await world.ok(a.seats.change(seats => seats.set('old 1', { by })))
    const traffic = await world.trafficOf(async () => {
      expect((await world.ok(reader.seats.read())).get('old 1')).toEqual({ by: 'public' })
    })
    expect(traffic('reader').received).toBeLessThan(fewBytes)
    expect(traffic('reader').text.includes('secret')).toBe(history)
  }),
)

test(
  'the whole map is sent once, although the reader retries while it waits',
  slow,
  inHall(async world => {
    const a = await world.open('a', sole)
    await world.fill(a.seats, size)
    const [quick, slow] = [await world.open('quick', sole), await world.open('slow', sole)]
    const once = (await world.trafficOf(() => world.ok(quick.seats.read())))('quick').received
    world.hub.setDelay(1000)
    const traffic = await world.trafficOf(() => world.ok(slow.seats.read()).then(() => world.pass(3000)))
    expect(traffic('slow').received).toBeLessThan(1.5 * once)
  }),
)

describe.each(fields)('read repair of %s', slow, field => {
  /** The reader has read the map. Then c misses two changes, and a is out of the reader's reach. */
  async function behind(world: World, options?: StoreOptions) {
    const [a] = await world.openMembers(options)
    await world.fill(a[field], size)
    const reader = await world.open('reader')
    await world.ok(reader[field].read())
    await world.part('cut', 'c', ['a'])
    for (const id of ['x', 'y']) await world.sell(a[field], id)
    await world.part('cut', 'reader', ['a'])
    return { a, reader }
  }

  test(
    'sends only what is missing',
    inHall(async world => {
      const { reader } = await behind(world)
      const traffic = await world.trafficOf(() => world.ok(reader[field].read()))
      expect(traffic('reader').sent + traffic('c').saved).toBeLessThan(fewBytes)
      expect(await keysOnDisk(world, 'c', field)).toEqual(['x', 'y'])
    }),
  )

  test(
    'costs no more for a reader that may not write',
    { tags: ['slow'] },
    inHall(async world => {
      const { a, reader } = await behind(world, { canApply: ({ from }) => from !== 'reader' })
      const traffic = await world.trafficOf(async () => {
        for (let i = 0; i < 50; i++) {
          await world.sell(a[field], `new ${i}`)
          expect((await world.ok(reader[field].read())).size).toBe(size + 3 + i)
        }
      })
      expect(traffic('reader').sent / 50).toBeLessThan(500)
      expect(traffic('reader').received / 50).toBeLessThan(1000)
    }),
  )
})

test(
  'a rule sees the whole map with the change, and a rejected row shows nowhere',
  slow,
  inHall(async world => {
    const canApply: StoreOptions['canApply'] = ({ value }) => (value.seats as Map<string, unknown>).size <= size + 1
    const [a] = await world.openMembers({ canApply })
    await world.fill(a.seats, size)
    const buyer = await world.open('buyer')
    await world.sell(buyer.seats, 'last')
    expect(await world.wait(buyer.seats.change(seats => seats.set('extra', { by: 'bo' })))).toMatchObject({
      kind: 'failed',
    })
    expect((await world.ok(buyer.seats.read())).has('extra')).toBe(false)
    expect((await world.ok(buyer.seats.change(seats => seats.set('last', { by: 'bo' })))).size).toBe(size + 1)
  }),
)

describe('the log', () => {
  test(
    'is replaced by snapshots, at a bounded cost for each change',
    slow,
    inHall(async world => {
      const a = await world.open('a', sole)
      await world.fill(a.seats, size)
      const lengths: number[] = []
      const traffic = await world.trafficOf(async () => {
        for (let i = 0; i < 200; i++) {
          await world.sell(a.seats, `new ${i}`)
          lengths.push(logOf(world, 'a').length)
        }
      })
      expect(lengths.filter(length => length === 0).length).toBeGreaterThan(1)
      expect(traffic('a').saved / 200).toBeLessThan(1000)
      expect(await keysOnDisk(world, 'a', 'seats')).toHaveLength(200)
    }),
  )

  const harms: Record<string, (records: Map<string, Uint8Array>, log: string[]) => unknown> = {
    'a damaged record': (records, log) => records.set(log[1]!, records.get(log[1]!)!.with(9, 1).with(10, 2)),
    'a missing record': (records, log) => records.delete(log[0]!),
    'no snapshot': records => records.delete('quorum/seats'),
  }
  test.each(Object.keys(harms))(
    'with %s counts as lost data, which the member gets back',
    slow,
    inHall(async (world, harm: string) => {
      const [a] = await world.openMembers()
      await world.fill(a.seats, size)
      for (const id of ['x', 'y', 'z']) await world.sell(a.seats, id)
      await world.wait(a.close())
      const records = new Map(world.disk('a').records())
      harms[harm]!(records, logOf(world, 'a'))
      await world.restore('a', records)
      const again = await world.open('a')
      expect(again.status().damaged).toEqual(['quorum/seats'])
      await world.pass(10_000)
      expect(again.status().recovering).toEqual({})
      await world.part('cut', 'a', ['b'])
      expect((await world.ok(again.seats.read())).size).toBe(size + 3)
      await world.pass(100)
      expect(logOf(world, 'a')).toEqual([])
      expect(await keysOnDisk(world, 'a', 'seats')).toEqual(['x', 'y', 'z'])
    }),
  )
})

test(
  'new members get the snapshot and the log, and a reader goes on with them',
  slow,
  inHall(async world => {
    const a = await world.open('a', sole)
    await world.fill(a.seats, size)
    const reader = await world.open('reader', sole)
    await world.sell(reader.seats, 'x')
    await world.open('d', sole)
    await world.ok(a.members.add(['d']))
    await world.ok(reader.members.remove(['a']))
    expect((await world.sell(reader.seats, 'y')).size).toBe(size + 2)
    expect(await keysOnDisk(world, 'd', 'seats')).toEqual(['x', 'y'])
  }),
)

test(
  'a member that lacks the field logs its changes, and has them after a restart',
  inHall(async world => {
    const other = { exact: Hall.exact }
    const [a, host] = [await world.open('a'), await world.openWith(other, 'b')]
    await world.fill(a.seats, size)
    const traffic = await world.trafficOf(() => world.sell(a.seats, 'x'))
    expect(traffic('b').sent + traffic('b').saved).toBeLessThan(fewBytes)
    await world.wait(host.close())
    await world.openWith(other, 'b')
    await world.pass(1000)
    await world.sell(a.seats, 'y')
    expect(logOf(world, 'b')).toHaveLength(2)
    expect(await keysOnDisk(world, 'b', 'seats')).toEqual(['x', 'y'])
  }),
)

test(
  'rows keep the fields of a newer schema through the log of an older member',
  slow,
  inHall(async world => {
    const title = m.lwwRegister('')
    const Old = { cards: m.quorum(m.orMap(m.struct({ title }))) }
    const New = { cards: m.quorum(m.orMap(m.struct({ title, likes: m.pnCounter() }))) }
    const [a, client] = [await world.openWith(Old, 'a', sole), await world.openWith(New, 'client', sole)]
    await world.ok(
      a.cards.change(cards => Array.from({ length: size }, (_, i) => cards.at(`${i}`).title.set(`${i ** 3}`))),
    )
    await world.ok(client.cards.change(cards => cards.at('1').likes.increment()))
    await world.ok(a.cards.change(cards => cards.at('1').title.set('tea')))
    expect((await world.ok(client.cards.read())).get('1')).toEqual({ title: 'tea', likes: 1 })
    expect(logOf(world, 'a')).toHaveLength(2)
    await world.wait(a.close())
    const updated = await world.openWith(New, 'a', sole)
    expect((await world.ok(updated.cards.read())).get('1')).toEqual({ title: 'tea', likes: 1 })
  }),
)

/** Each type with a function that adds or removes a key. */
// biome-ignore lint/suspicious/noExplicitAny: one function for the mutators of several types
type Toggle = (edit: any, key: string, isOn: boolean) => unknown
const inSet: Toggle = (set, key, isOn) => (isOn ? set.add(key) : set.delete(key))
const inMap: Toggle = (map, key, isOn) => (isOn ? map.set(key, 1) : map.delete(key))
const types: Record<string, readonly [m.AnyCrdt, Toggle]> = {
  addWinsSet: [m.addWinsSet(), inSet],
  removeWinsSet: [m.removeWinsSet(), inSet],
  causalLengthSet: [m.causalLengthSet(), inSet],
  growOnlySet: [m.growOnlySet(), (set, key) => set.add(key)],
  mvMap: [m.mvMap(), inMap],
  orMap: [m.orMap(m.text()), (map, key, isOn) => (isOn ? map.at(key).insert(0, 'a') : map.delete(key))],
  withInitial: [m.withInitial(m.lwwMap<number>(), { k0: 1 }), inMap],
}

test.each(Object.keys(types))(
  'every read of %s has all earlier changes, while stores reach changing majorities',
  slow,
  inHall(async (world, name: string) => {
    const [type, toggle] = types[name]!
    const dice = diceFrom(seed)
    const schema = { rows: m.quorum(type as m.AddWinsSet<string>) }
    for (const member of members) await world.openWith(schema, member)
    const clients = [await world.openWith(schema, 'x'), await world.openWith(schema, 'y')]
    const model = new Set(name === 'withInitial' ? ['k0'] : [])
    for (let i = 0; i < byDepth(25, 100, 2000); i++) {
      const [at, away, key, isOn] = [dice(2), members[dice(3)]!, `k${dice(5)}`, name === 'growOnlySet' || dice(2) === 0]
      await world.part('cut', 'xy'[at]!, [away])
      const isChange = dice(3) > 0
      if (isChange) model[isOn ? 'add' : 'delete'](key)
      const { rows } = clients[at]!
      const value = await world.ok(isChange ? rows.change(edit => toggle(edit, key, isOn)) : rows.read())
      expect([...value.keys()].sort()).toEqual([...model].sort())
      await world.part('heal', 'xy'[at]!, [away])
    }
  }),
)

describe('after a reload without a connection', () => {
  const Board = { ...Hall, motd: m.quorum(m.register('')), votes: m.quorum(m.pnCounter()) }

  async function reloaded(world: World) {
    const [a, viewer] = [await world.openWith(Board, 'a', sole), await world.openWith(Board, 'viewer', sole)]
    await world.fill(a.seats, size)
    const backup = new Map(world.disk('a').records())
    for (const handle of [viewer.seats, viewer.exact, viewer.motd, viewer.votes]) handle.subscribe(() => {})
    await world.pass(1500)
    const traffic = await world.trafficOf(() => world.sell(a.seats, 'x'))
    expect(traffic('viewer').saved).toBeLessThan(500)
    await world.ok(a.motd.write('tea'))
    await world.ok(a.votes.change(votes => votes.increment(3)))
    await world.pass(500)
    await world.wait(viewer.close())
    world.hub.cut('a', 'viewer')
    return { a, backup, viewer: await world.openWith(Board, 'viewer', sole) }
  }

  test(
    'the last values are stale, and a map becomes current with the rows that it lacks',
    slow,
    inHall(async world => {
      const { a, viewer } = await reloaded(world)
      expect([viewer.motd.value, viewer.votes.value, viewer.exact.value]).toMatchObject([
        { kind: 'stale', value: 'tea' },
        { kind: 'stale', value: 3 },
        { kind: 'stale', value: { size: 0 } },
      ])
      viewer.seats.subscribe(() => {})
      await world.sell(a.seats, 'y')
      await world.pass(10_000)
      const { kind, value } = viewer.seats.value
      expect([kind, value?.size]).toEqual(['stale', size + 1])
      const traffic = await world.trafficOf(() => world.part('heal', 'a', ['viewer']).then(() => world.pass(3000)))
      expect([viewer.seats.value.kind, viewer.seats.value.value?.size]).toEqual(['current', size + 2])
      expect(viewer.seats.value.value?.get('x')).toBe(value?.get('x'))
      expect(traffic('viewer').received + traffic('viewer').saved).toBeLessThan(fewBytes)
    }),
  )

  test(
    'a saved row that the member has lost is dropped',
    slow,
    inHall(async world => {
      const { a, viewer, backup } = await reloaded(world)
      await world.wait(a.close())
      await world.restore('a', backup)
      const restored = await world.openWith(Board, 'a', sole)
      await world.part('heal', 'a', ['viewer'])
      await world.pass(3000)
      await world.wait(restored.members.acceptLoss())
      expect((await world.ok(viewer.seats.read())).has('x')).toBe(false)
      expect((await world.ok(restored.seats.read())).has('x')).toBe(false)
    }),
  )

  test(
    'a value of another type is not shown, and one with other record fields is',
    inHall(async world => {
      const title = m.lwwRegister('')
      const Old = { cards: m.quorum(m.orMap(m.struct({ title }))), motd: Board.motd }
      const New = { cards: m.quorum(m.orMap(m.struct({ title, likes: m.pnCounter() }))), motd: Board.votes }
      const [a, viewer] = [await world.openWith(Old, 'a', sole), await world.openWith(Old, 'viewer', sole)]
      await world.ok(a.cards.change(cards => cards.at('1').title.set('tea')))
      await world.ok(a.motd.write('tea'))
      for (const handle of [viewer.cards, viewer.motd]) handle.subscribe(() => {})
      await world.pass(1500)
      await world.wait(viewer.close())
      const updated = await world.openWith(New, 'viewer', { ...sole, peers: [] })
      expect(updated.motd.value.kind).toBe('pending')
      expect(updated.cards.value.value?.get('1')).toEqual({ title: 'tea', likes: 0 })
    }),
  )
})

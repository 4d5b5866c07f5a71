// Old and new stores write at the same time, through each kind of step.

import {
  addWinsSet,
  bounded,
  causal,
  eventual,
  list,
  lwwRegister,
  movableList,
  orMap,
  pnCounter,
  presence,
  quorum,
  register,
  session,
  strong,
  struct,
  text,
  tree,
  weak,
} from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { added, evolve, inside, mapped, removed, renamed, retyped, withGuarantee } from 'meldkit/schema'
import { memoryStorage } from 'meldkit/storage/memory'
import type { Storage, StorageSession } from 'meldkit/store'
import { expect, test } from 'vitest'
import { planOf } from '../../../src/store/make-plan'
import { withVersions } from '../../protocol/schema-versions/support'
import { slow } from '../../support/depth'

const inCents = { to: (euros: number) => euros * 100, back: (cents: number) => cents / 100 }
const first = {
  name: eventual(lwwRegister('')),
  euros: causal(lwwRegister(1)),
  tags: eventual(list<string>()),
  old: eventual(pnCounter()),
}
const second = evolve(first, {
  title: retyped('name', text()),
  cents: mapped('euros', inCents),
  tags: retyped('tags', addWinsSet<string>()),
  old: removed(),
  slug: added(eventual(lwwRegister('')), { from: ['name'], initial: ({ name }) => name.toLowerCase() }),
  likes: added(eventual(pnCounter()), { from: ['old'], initial: ({ old }) => old }),
})

test(
  'both versions write at once, and a release can be rolled back',
  slow,
  withVersions(async ({ start, stop, pass }) => {
    const storage = memoryStorage()
    const [old, now, other] = [
      await start(first, 'old'),
      await start(second, 'new', { storage }),
      await start(second, 'other'),
    ]
    const slugs: string[] = []
    now.slug.subscribe(slug => slugs.push(slug))
    old.name.change(name => name.set('Tea'))
    old.old.change(count => count.increment(10))
    old.tags.change(tags => tags.push('z', 'a', 'm', 'a'))
    now.cents.change(cents => cents.set(250))
    await pass(500)
    now.transaction('eventual', edit => {
      const { title } = edit
      title.insert(3, 'p')
      edit.title.insert(4, 'o')
      title.insert(title.length, 't')
      edit.tags.remove('a')
      edit.likes.increment()
    })
    other.likes.change(likes => likes.increment())
    old.tags.change(tags => tags.push('b'))
    await pass(500)
    const seenByOld = { name: 'Teapot', euros: 2.5, tags: ['z', 'm', 'b'], old: 10 }
    expect(old.value).toEqual(seenByOld)
    expect({ ...now.value, tags: [...now.tags.value].sort() }).toEqual({
      title: 'Teapot',
      cents: 250,
      tags: ['b', 'm', 'z'],
      slug: 'teapot',
      likes: 12,
    })
    expect(slugs).toEqual(['tea', 'teapot'])
    expect(now.cents.why().winners).toMatchObject([{ value: 250 }])
    expect(Object.keys(now.status().data).sort()).toEqual(Object.keys(second).sort())
    expect(now.status().schema).toMatchObject({ version: 1, olderWriters: ['old'], conflicts: [] })
    expect(['old' in now, 'name' in now]).toEqual([false, false])
    await stop(now)
    expect((await start(first, 'new', { storage, on: [] })).value).toEqual(seenByOld)
  }),
)

test(
  'steps reach records in maps, lists and trees, through three versions',
  withVersions(async ({ start, pass }) => {
    const v1 = { boards: causal(orMap(list(struct({ rows: movableList(tree(struct({ euros: lwwRegister(0) }))) })))) }
    const v2 = evolve(v1, {
      boards: inside('boards', { lanes: inside('rows', { cents: mapped('euros', inCents) }) }),
      dump: added(causal(lwwRegister('')), { from: ['boards'], initial: ({ boards }) => JSON.stringify(boards) }),
    })
    const v3 = evolve(v2, {
      boards: inside('boards', {
        a: added(text()),
        lanes: inside('lanes', {
          price: mapped('cents', { to: cents => `${cents}`, back: Number }),
          a: added(pnCounter()),
        }),
      }),
    })
    const [old, now] = [await start(v1, 'old'), await start(v3, 'new')]
    old.boards.change(boards => {
      const nodes = boards.at('x').push().rows.push()
      nodes.at(nodes.create(null)).euros.set(2)
    })
    now.boards.change(boards => {
      const nodes = boards.at('y').push().lanes.push()
      const node = nodes.at(nodes.create(null))
      node.price.set('300')
      node.a.increment()
    })
    await pass(500)
    expect(JSON.stringify(now.boards.value.get('x'))).toContain('{"a":0,"price":"200"}')
    expect(JSON.stringify(old.boards.value.get('y'))).toContain('{"euros":3}')
    expect(now.dump.value).toBe(JSON.stringify(old.boards.value))
    expect(now.export()).toEqual(old.export())
  }),
)

test(
  'strong, quorum and weak fields',
  withVersions(async ({ start, pass, wait }) => {
    const v1 = {
      euros: strong(register(1), { group: 'till' }),
      name: strong(register(''), { group: 'till' }),
      sold: strong(pnCounter()),
      stock: strong(register(5)),
      row: strong(struct({ euros: lwwRegister(0) })),
      fee: quorum(register(0)),
      motd: quorum(register('')),
      bids: weak(presence<number>()),
    }
    const v2 = evolve(v1, {
      cents: mapped('euros', inCents),
      title: renamed('name'),
      sold: retyped('sold', register(0)),
      left: retyped('stock', pnCounter()),
      row: inside('row', { cents: mapped('euros', inCents) }),
      feeCents: mapped('fee', inCents),
      motd: retyped('motd', text()),
      offers: mapped('bids', inCents),
    })
    const [members, seen] = [['new'], {}]
    const old = await start(v1, 'old', { members })
    const now = await start(v2, 'new', { members, canApply: ({ value }) => Boolean(Object.assign(seen, value)) })
    await pass(500)
    const values = async (...asked: Promise<unknown>[]) =>
      (await wait(Promise.all(asked))).map(outcome => Object(outcome).value)
    old.bids.change(bid => bid.set(2))
    await values(
      old.euros.update(n => n + 1),
      old.fee.write(3),
      old.motd.write('hi'),
    )
    expect(seen).toMatchObject({ offers: 200, feeCents: 300, cents: 200 })
    now.offers.change(offer => offer.set(700))
    await values(
      old.sold.change(n => n.increment(5)),
      now.sold.update(n => n + 1),
      old.stock.update(n => n - 1),
      now.left.change(n => n.decrement()),
      now.row.change(row => row.cents.set(50)),
    )
    expect(
      await values(
        now.update(['cents', 'title'], ({ cents }) => ({ cents: cents + 50, title: 'tea' })),
        now.feeCents.write(400),
        now.motd.change(motd => motd.insert(2, '!')),
        now.left.read(),
      ),
    ).toEqual([{ cents: 250, title: 'tea' }, 400, 'hi!', 3])
    expect(
      await values(
        ...[old.euros, old.name, old.sold, old.stock, old.row, old.fee, old.motd].map(field => field.read()),
      ),
    ).toEqual([2.5, 'tea', 6, 3, { euros: 0.5 }, 4, 'hi!'])
    expect([[...old.bids.value.values()].sort(), [...now.offers.value.values()].sort()]).toEqual([
      [2, 7],
      [200, 700],
    ])
  }),
)

test(
  'each side names permissions in its own version',
  withVersions(async ({ start, pass }) => {
    await start(first, 'server', { authorize: () => ({ write: ['name'] }) })
    const now = await start(second, 'new')
    const server = await start(second, 'server', {
      on: [1],
      authorize: () => ({ read: ['title', 'cents', 'old'], write: ['cents', 'old'] }),
    })
    const old = await start(first, 'old', { on: [1] })
    await pass(500)
    expect([...now.status().readOnly].sort()).toEqual(['cents', 'likes', 'slug', 'tags'])
    expect(() => now.cents.change(cents => cents.set(1))).toThrow(/^cents: this field is read-only/)
    expect(old.status().readOnly).toEqual(['name', 'tags'])
    old.euros.change(euros => euros.set(3))
    server.title.change(title => title.set('Tea'))
    server.tags.change(tags => tags.add('secret'))
    await pass(500)
    expect([server.cents.value, old.name.value, old.tags.value.length]).toEqual([300, 'Tea', 0])
    expect(() => server.permit('old', { write: ['euros'] })).toThrow(/write cannot list "euros"/)
  }),
)

test(
  'replaying after a rejection converts nothing twice and writes no default',
  withVersions(async ({ start, pass }) => {
    const Row = evolve(struct({ euros: lwwRegister(0) }), {
      cents: mapped('euros', inCents),
      label: added(lwwRegister(''), { from: ['euros'], initial: ({ euros }) => `${euros} EUR` }),
    })
    const schema = { ...second, rows: eventual(orMap(Row)), row: eventual(Row) }
    const rejected: string[] = []
    const server = await start(schema, 'server', { canApply: ({ value }) => value.title !== 'bad' })
    const client = await start(schema, 'client', { onRejected: ({ data }) => void rejected.push(...data) })
    await pass(500)
    client.title.change(title => title.set('bad'))
    client.transaction('eventual', ({ rows, row }) => {
      for (const each of [rows.at('a'), rows.at('b'), row]) each.cents.set(200)
      rows.at('b').label.set('')
    })
    await pass(5000)
    expect([rejected, client.title.value]).toEqual([['title'], ''])
    server.rows.change(rows => rows.at('a').cents.set(300))
    expect(server.row.value).toEqual({ cents: 200, label: '2 EUR' })
    expect(Object.fromEntries(server.rows.value)).toEqual({
      a: { cents: 300, label: '3 EUR' },
      b: { cents: 200, label: '' },
    })
  }),
)

test(
  'a field keeps its data under another guarantee',
  withVersions(async ({ start, pass, wait }) => {
    const v1 = { a: causal(pnCounter()), b: causal(pnCounter()), c: causal(pnCounter()) }
    const v2 = evolve(v1, {
      a: withGuarantee('a', type => eventual(type)),
      b: withGuarantee('b', type => session(type)),
      c: withGuarantee('c', type => bounded(type, { staleness: '5s' })),
    })
    const members = ['old', 'new']
    const [old, now] = [await start(v1, 'old', { members }), await start(v2, 'new', { members })]
    for (const store of [old, now]) for (const field of [store.a, store.b, store.c]) field.change(n => n.increment())
    await pass(3000)
    expect(old.value).toEqual({ a: 2, b: 2, c: 2 })
    expect([now.a.value, await wait(now.b.read()), now.c.value]).toMatchObject([
      2,
      { value: { value: 2 } },
      { kind: 'fresh', value: 2 },
    ])
  }),
)

test.each(['eventual', 'causal'])(
  'only a field that became causal waits for a lost earlier change: %s',
  withVersions(async ({ start, stop, wait }, guarantee: string) => {
    const v1 = { chat: eventual(addWinsSet<string>()) }
    const v2 = evolve(v1, { chat: withGuarantee('chat', type => causal(type)) })
    const disk = memoryStorage()
    const old = await start(v1, 'old', { storage: disk, on: [] })
    for (const line of ['question '.repeat(100), 'answer'])
      await wait(old.chat.change(chat => chat.add(line)).reached('saved'))
    await stop(old)
    const storage: Storage = {
      ...disk,
      async open(...args) {
        const session = (await disk.open(...args)) as StorageSession
        const damaged = [...session.records]
          .filter(([, bytes]) => Buffer.from(bytes).includes('question'))
          .map(([key]) => key)
        return { ...session, damaged, records: new Map([...session.records].filter(([key]) => !damaged.includes(key))) }
      },
    }
    const now = await start(guarantee === 'causal' ? v2 : v1, 'old', { storage, on: [], onError() {} })
    expect(now.chat.value.has('answer')).toBe(guarantee === 'eventual')
  }),
)

test(
  'evolved schemas can be spread, combined and picked from',
  withVersions(async ({ start }) => {
    const other = evolve({ a: eventual(text()) }, { b: renamed('a') })
    expect([first, evolve(first, {}), { ...second, ...other }].map(schema => planOf(schema).version)).toEqual([0, 1, 2])
    expect(planOf({ ...second, more: eventual(text()) }).earlier).toContain(first.tags.type)
    const [old, picked] = [await start(first, 'old'), await start({ slug: second.slug }, 'new', { on: [] })]
    old.name.change(name => name.set('Tea'))
    picked.import(old.export())
    expect(picked.value).toEqual({ slug: 'tea' })
  }),
)

test(
  'renamed and mapped fields on an engine, strong and relayed',
  withVersions(async ({ start, pass, wait }) => {
    const v1 = { name: first.name, euros: first.euros, owner: strong(register('')), fee: strong(register(1)) }
    const v2 = evolve(v1, {
      title: renamed('name'),
      cents: mapped('euros', inCents),
      boss: renamed('owner'),
      feeCents: mapped('fee', inCents),
    })
    const server = memoryEngine()
    const onEngine = () => ({ on: [], engine: { strong: server.strong(), relay: server.relay() } })
    const old = await wait(start(v1, 'old', onEngine()))
    old.name.change(name => name.set('Tea'))
    old.euros.change(euros => euros.set(2))
    await wait(old.owner.update(() => 'Ann'))
    await wait(old.fee.update(fee => fee + 1))
    const now = await wait(start(v2, 'new', onEngine()))
    await pass(500)
    expect([now.title.value, now.cents.value]).toEqual(['Tea', 200])
    now.title.change(title => title.set('Teas'))
    now.cents.change(cents => cents.set(450))
    expect(await wait(now.feeCents.update(fee => fee + 50))).toMatchObject({ value: 250 })
    await wait(
      now.update(['boss', 'feeCents'], ({ boss, feeCents }) => ({ boss: `${boss}a`, feeCents: feeCents + 100 })),
    )
    await pass(500)
    expect([old.name.value, old.euros.value]).toEqual(['Teas', 4.5])
    expect(await wait(Promise.all([old.owner.read(), old.fee.read()]))).toMatchObject([
      { value: 'Anna' },
      { value: 3.5 },
    ])
  }),
)

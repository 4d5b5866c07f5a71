// Stores whose schemas have more or fewer fields: on disk, on the wire, in exports and backups.

import {
  addWinsSet,
  causal,
  eventual,
  list,
  lwwMap,
  lwwRegister,
  movableList,
  openStruct,
  orMap,
  pnCounter,
  register,
  richText,
  strong,
  struct,
  text,
  tree,
} from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import type { Storage, StorageSession } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { withVersions } from './support'

const Old = struct({ title: lwwRegister(''), owner: struct({ name: lwwRegister('') }) })
const New = struct({
  amount: lwwRegister(1),
  title: lwwRegister(''),
  owner: struct({ name: lwwRegister(''), bio: text() }),
})
const first = { items: eventual(orMap(Old)), visits: eventual(pnCounter()) }
const second = { ...first, items: eventual(orMap(New)), notes: causal(text()), prices: eventual(lwwMap<number>()) }

async function recordsOf(storage: Storage, removed = /^$/) {
  const session = (await storage.open()) as StorageSession
  const records = new Map(session.records)
  await session.write([...records.keys()].filter(key => removed.test(key)).map(key => ({ key, value: undefined })))
  await session.close()
  return records
}

// biome-ignore lint/suspicious/noExplicitAny: one story for containers of different types.
type Any = any
const containers: [
  string,
  (row: Any) => Any,
  (edit: Any) => Any,
  (edit: Any, value: Any) => Any,
  (value: Any) => unknown,
][] = [
  ['struct', row => row, edit => edit, edit => edit, value => value],
  ['orMap', orMap, edit => edit.at('a'), edit => edit.at('a'), value => value.get('a')],
  ['list', list, edit => edit.push(), edit => edit.at(0), value => value[0]],
  ['movableList', movableList, edit => edit.push(), edit => edit.at(0), value => value[0]],
  [
    'tree',
    tree,
    edit => edit.at(edit.create(null)),
    (edit, value) => edit.at(value.roots[0].id),
    value => value.roots[0].value,
  ],
  [
    'nested containers',
    row => orMap(openStruct({ rows: list(row) })),
    edit => edit.at('a').rows.push(),
    edit => edit.at('a').rows.at(0),
    value => value.get('a').rows[0],
  ],
]

describe.each(containers)('records in %s', slow, (_, around, create, find, read) => {
  const [before, after]: Any[] = [Old, New].map(row => ({ data: causal(around(row)) }))
  const write = (store: Any) =>
    store.data.change((edit: Any) => {
      const row = create(edit)
      row.title.set('milk')
      row.amount.set(3)
      row.owner.bio.insert(0, 'hi')
    })
  const rename = (store: Any) => {
    const { value } = store.data
    expect(read(value)).toEqual({ title: 'milk', owner: { name: '' } })
    store.data.change((edit: Any) => find(edit, value).title.set('tea'))
  }
  const expectAll = (store: Any) =>
    expect(read(store.data.value)).toEqual({ title: 'tea', amount: 3, owner: { name: '', bio: 'hi' } })

  test(
    'survive a rollback and a backup',
    withVersions(async ({ start, stop }) => {
      const [storage, copy] = [memoryStorage(), memoryStorage()]
      const now: Any = await start(after, 'a', { storage })
      write(now)
      await now.backup(copy)
      await stop(now)
      for (const disk of [storage, copy]) {
        const old = await start(before, 'a', { storage: disk })
        rename(old)
        await stop(old)
        const again = await start(after, 'a', { storage: disk })
        expectAll(again)
        await stop(again)
      }
    }),
  )

  test(
    'pass through the export of an old store',
    withVersions(async ({ start }) => {
      const [now, old] = [await start(after, 'a', { on: [] }), await start(before, 'b', { on: [] })]
      write(now)
      old.import(now.export())
      rename(old)
      const fresh = await start(after, 'c', { on: [] })
      fresh.import(old.export())
      expectAll(fresh)
      expect(fresh.export()).toEqual(old.export())
    }),
  )

  test(
    'pass through two old relays',
    withVersions(async ({ start, pass }) => {
      const [now, far] = [await start(after, 'a'), await start(after, 'd', { on: [2] })]
      await start(before, 'b', { on: [0, 1] })
      const old = await start(before, 'c', { on: [1, 2] })
      write(now)
      await pass(200)
      rename(old)
      await pass(200)
      for (const store of [now, far]) expectAll(store)
    }),
  )
})

test(
  'single changes of both versions arrive without a retry, and removals take unknown fields along',
  slow,
  withVersions(async ({ start, pass }) => {
    const [old, now] = [await start(first, 'old'), await start(second, 'new')]
    for (let i = 0; i < 20; i++) {
      now.items.change(items => items.at('a').amount.set(i))
      old.items.change(items => items.at('a').title.set(`${i}`))
      await pass(50)
      expect(now.items.value.get('a')).toMatchObject({ amount: i, title: `${i}` })
    }
    old.items.change(items => items.delete('a'))
    await pass(50)
    expect([now.items.value.size, old.status().schema.unknownBytes]).toEqual([0, 0])
    expect(old.export()).toEqual(now.export())
  }),
)

test(
  'old members without causal fields relay and save causal data, also after a restart',
  withVersions(async ({ start, stop, pass, wait }) => {
    const [storage, members] = [memoryStorage(), ['a', 'b']]
    const [now, near] = [await start(second, 'a', { members }), await start(first, 'b', { on: [0, 1], members })]
    const far = await start(first, 'c', { on: [1], storage })
    await pass(100)
    expect((await wait(now.notes.change(notes => notes.insert(0, 'hi')).reached('all', { deadline: 400 }))).kind).toBe(
      'ok',
    )
    await pass(200)
    await stop(now, near, far)
    await start(first, 'c', { storage })
    await start(first, 'd', { on: [0, 1] })
    const late = await start(second, 'e', { on: [1] })
    await pass(200)
    expect(late.notes.value).toBe('hi')
  }),
)

/** Syncs `count` rows, one with `padding`, and then a few changes, which must take `saving` times fewer bytes. */
const syncsDifferences = (count: number, saving: number, options = {}, padding = '') =>
  withVersions(async ({ start, stop, pass, traffic }, name: string) => {
    const schema = {
      ...second,
      more: eventual(struct({ tags: addWinsSet<string>(), photo: lwwRegister(new Uint8Array()) })),
    }
    const disks = [
      { storage: memoryStorage(), ...options },
      { storage: memoryStorage(), ...options },
    ]
    const both = async (on = [0]) =>
      [await start(first, name, { ...disks[0], on }), await start(schema, 'new', { ...disks[1], on })] as const
    let [old, now] = await both()
    now.transaction('eventual', ({ items, prices }) => {
      if (padding) items.at('item 0').title.set(padding)
      for (let i = 0; i < count; i++) {
        items.at(`item ${i}`).amount.set(i)
        prices.set(`item ${i}`, i)
      }
    })
    await pass(1000)
    await stop(old, now)
    const whole = traffic.bytes
    ;[old, now] = await both([])
    old.items.change(items => items.delete('item 1'))
    now.transaction('eventual', ({ items, prices, more }) => {
      items.at('item 2').owner.bio.insert(0, 'hi')
      prices.delete('item 3')
      more.tags.add('new')
      more.photo.set(Uint8Array.of(1))
    })
    await stop(old, now)
    ;[old, now] = await both()
    await pass(1000)
    expect(traffic.bytes - whole).toBeLessThan(whole / saving)
    await stop(now)
    const late = await start(schema, 'late', options)
    await pass(1000)
    expect([late.items.value.size, late.prices.value.size, late.more.value.tags.size]).toEqual([
      count - 1,
      count - 1,
      1,
    ])
    expect(Buffer.compare(late.export(), now.export())).toBe(0)
  })

describe.each(['a', 'z'])('states travel in fragments, then only their differences (old store %s)', name => {
  const padding = Array.from({ length: 8000 }, (_, i) => (i * 7919) % 10_007).join()
  const options = { members: [name, 'new'], sync: { largeEntries: 1 } }
  test('between members with a low threshold', slow, () => syncsDifferences(40, 3, options, padding)(name))
  test('with large states', slow, () => syncsDifferences(5500, 20)(name))
})

test(
  'status lists other versions, and what is kept for them',
  slow,
  withVersions(async ({ start, stop, pass }) => {
    const [old, now] = [await start(first, 'old'), await start(second, 'new')]
    await start(second, 'same')
    now.notes.change(notes => notes.insert(0, 'x'.repeat(5000)))
    now.items.change(items => items.at('a').amount.set(2))
    await pass(100)
    expect(now.status().schema).toEqual({
      version: 0,
      olderWriters: ['old'],
      newerWriters: [],
      conflicts: [],
      unknownBytes: 0,
      unknownFields: {},
    })
    const { newerWriters, unknownBytes, unknownFields } = old.status().schema
    expect([newerWriters, Object.keys(unknownFields)]).toEqual([
      ['new', 'same'],
      ['items', 'notes'],
    ])
    expect(unknownBytes).toBeGreaterThan(5000)
    await stop(old)
    await start({ ...second, visits: causal(pnCounter()) }, 'odd')
    await pass(100)
    expect(now.status().schema).toMatchObject({ olderWriters: [], conflicts: ['visits'] })
  }),
)

test(
  'a version that the storage had before counts as older, although it has more fields',
  withVersions(async ({ start, stop, pass }) => {
    const storage = memoryStorage()
    await stop(await start(second, 'a', { storage }))
    const now = await start(first, 'a', { storage })
    await start(second, 'b')
    await pass(100)
    expect(now.status().schema.olderWriters).toEqual(['b'])
  }),
)

test(
  'two types under one name meet at an old relay, and every store opens again',
  withVersions(async ({ start, stop, pass }) => {
    const [storage, counting] = [memoryStorage(), { ...first, extra: eventual(pnCounter()) }]
    const [one, other] = [
      await start(counting, 'a', { storage }),
      await start({ ...first, extra: eventual(text()) }, 'c', { on: [1] }),
    ]
    await start(first, 'b', { on: [0, 1] })
    other.extra.change(extra => extra.insert(0, 'hi'))
    await pass(100)
    one.extra.change(extra => extra.increment())
    await pass(100)
    await stop(one)
    const again = await start(counting, 'a', { storage, on: [] })
    expect([again.extra.value, other.extra.value, Object.keys(again.status().schema.unknownFields)]).toEqual([
      1,
      'hi',
      ['extra'],
    ])
  }),
)

describe.each([
  ['with', /^$/],
  ['without', /^schema\//],
])('a storage %s descriptions', (kind, removed) => {
  const schema = { ...first, stock: strong(register(0)) }
  const withDisk = <Args extends unknown[]>(
    body: (reopen: (schema: object) => Promise<Any>, storage: Storage, ...args: Args) => Promise<void>,
  ) =>
    withVersions<Args>(async ({ start, stop, wait }, ...args) => {
      const options = { storage: memoryStorage(), members: ['a'] }
      const old = await start(schema, 'a', options)
      old.items.change(items => items.at('a').title.set('milk'))
      old.visits.change(visits => visits.increment())
      await wait(old.stock.update(() => 5))
      await stop(old)
      await recordsOf(options.storage, removed)
      await body(next => start(next, 'a', options), options.storage, ...args)
    })

  test(
    'opens with fields added to records and a counter removed',
    slow,
    withDisk(async reopen => {
      const now = await reopen({ items: second.items })
      expect(now.items.value.get('a')).toEqual({ title: 'milk', amount: 1, owner: { name: '', bio: '' } })
    }),
  )

  test(
    'never shows other fields as empty after a field of records is removed',
    withDisk(async reopen => {
      const visits = await reopen({ visits: first.visits }).then(
        now => now.visits.value,
        error => error.message,
      )
      expect(visits).toEqual(kind === 'with' ? 1 : expect.stringMatching(/"items".*removed\(\)/))
    }),
  )

  test.each([
    ['another type', { visits: eventual(text()) }],
    ['another type inside a record', { items: eventual(orMap(struct({ title: text() }))) }],
    ['another class', { visits: causal(pnCounter()) }],
    ['a field that becomes strong', { visits: strong(pnCounter()) }],
    ['a field that was strong', { stock: eventual(register(0)) }],
    ['another group', { stock: strong(register(0), { group: 'shop' }) }],
  ])(
    'rejects %s, and stays as it was',
    withDisk(async (reopen, storage, _: string, change: object) => {
      const before = await recordsOf(storage)
      await expect(reopen({ ...schema, ...change })).rejects.toMatchObject({
        code: 'schema',
        message: expect.stringContaining('evolve('),
      })
      expect(await recordsOf(storage)).toEqual(before)
    }),
  )
})

test(
  'an export describes types that cannot be guessed, unless that is turned off',
  withVersions(async ({ start }) => {
    const now = await start({ page: eventual(richText({ glow: {} })) }, 'a', { on: [] })
    const old = await start({ visits: first.visits }, 'b', { on: [] })
    now.page.change(page => page.insert(0, 'hi'))
    expect(() => old.import(now.export({ fieldNames: false }))).toThrow('upgrade')
    old.import(now.export())
    expect(old.export()).toEqual(now.export())
  }),
)

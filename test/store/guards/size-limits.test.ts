// Size limits apply to local and remote changes. Existing data above a limit stays, and can be removed.

import { addWinsSet, causal, eventual, list, lwwMap, pnCounter, quorum, text } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, type StoreOptions } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { describe, expect, test, vi } from 'vitest'
import { slow } from '../../support/depth'
import { closedAfterEach, quick, until } from '../support'

const schema = {
  files: eventual(lwwMap<string>()),
  likes: eventual(pnCounter()),
  notes: eventual(text()),
  rows: eventual(list<number>()),
  tags: causal(addWinsSet<string>()),
  story: causal(text()),
}
const opened = closedAfterEach()
const start = async (options: StoreOptions = {}) => {
  const store = await open(schema, { sync: quick, ...options })
  opened.push(store)
  return store
}
const limits = { fieldBytesMax: 200_000, storeBytesMax: 500_000 }
const unlimited = { fieldBytesMax: Number.MAX_SAFE_INTEGER, storeBytesMax: Number.MAX_SAFE_INTEGER }
const letters = (count: number) => 'a'.repeat(count)
/** Returns the export of a counter that this many writers have incremented. */
const ofManyWriters = async (count: number) => {
  let bytes: Uint8Array | undefined
  for (let i = 0; i < count; i++) {
    const store = await open(schema)
    if (bytes !== undefined) store.import(bytes)
    store.likes.change(likes => likes.increment())
    bytes = store.export()
    await store.close()
  }
  return bytes as Uint8Array
}
type Opened = Awaited<ReturnType<typeof start>>

describe('a change of this store', () => {
  test('is refused above the field limit, and the error names the field, size, limit and option', async () => {
    const store = await start({ limits })
    store.notes.change(notes => notes.insert(0, letters(50_000)))
    const before = store.value
    expect(() => store.notes.change(notes => notes.insert(0, letters(60_000)))).toThrow(
      /^"notes" would take 22\d{4} bytes .* at most 200000\. Nothing was changed\. .*limits\.fieldBytesMax/,
    )
    expect(store.value).toBe(before)
    store.notes.change(notes => notes.insert(0, letters(10_000)))
    expect(store.notes.value).toHaveLength(60_000)
  })

  test('is refused if eventual and causal data together exceed the store limit', async () => {
    const store = await start({ limits })
    store.notes.change(notes => notes.insert(0, letters(90_000)))
    store.story.change(story => story.insert(0, letters(90_000)))
    store.files.change(files => files.set('a', letters(60_000)))
    expect(() => store.tags.change(tags => tags.add(letters(30_000)))).toThrow(/^All data would take .*storeBytesMax/)
    expect(store.tags.value.size).toBe(0)
  })

  test('counts towards the limit however small it is', slow, async () => {
    const store = await start({ limits })
    const fill = () => {
      for (let i = 0; i < 5000; i++) store.files.change(files => files.set(`key ${i}`, 'some text'))
    }
    expect(fill).toThrow(/"files" would take/)
    expect(store.files.value.size).toBeGreaterThan(500)
    expect(store.files.value.size).toBeLessThan(2000)
  })

  test('counts deleted text as long as it is kept', async () => {
    const store = await start({ limits })
    const replace = () => {
      store.notes.change(notes => notes.insert(0, letters(40_000)))
      store.notes.change(notes => notes.delete(0, 40_000))
    }
    replace()
    replace()
    expect(replace).toThrow(/"notes" would take/)
  })

  test('an import that does not fit changes nothing, in either class', slow, async () => {
    const full = await start({ limits: unlimited })
    full.likes.change(likes => likes.increment())
    full.story.change(story => story.insert(0, letters(200_000)))
    const store = await start({ limits })
    expect(() => store.import(full.export())).toThrow(/"story" would take/)
    expect(store.likes.value).toBe(0)
  })
})

describe('a store that holds more than its limits', slow, () => {
  const fill: [string, (store: Opened) => void, (store: Opened) => void, (store: Opened) => void][] = [
    [
      'a text',
      store => store.notes.change(notes => notes.insert(0, letters(300_000))),
      store => store.notes.change(notes => notes.delete(10, 5)),
      store => store.notes.change(notes => notes.insert(0, 'a')),
    ],
    [
      'a map',
      store => store.files.change(files => files.set('photo', letters(300_000))),
      store => store.files.change(files => files.delete('photo')),
      store => store.files.change(files => files.set('other', 'a')),
    ],
    [
      'a list',
      store => store.rows.change(rows => rows.insert(0, ...Array.from({ length: 60_000 }, (_, i) => i))),
      store => store.rows.change(rows => rows.delete(3, 1000)),
      store => store.rows.change(rows => rows.insert(0, 1)),
    ],
    [
      'a set',
      store => store.tags.change(tags => tags.add(letters(300_000))),
      store => store.tags.change(tags => tags.remove(letters(300_000))),
      store => store.tags.change(tags => tags.add('a')),
    ],
  ]

  test.each(fill)('opens with %s, and accepts only removals, local or remote', async (_, add, remove, addMore) => {
    const storage = memoryStorage('large')
    const before = await open(schema, { replica: 'server', storage, limits: unlimited })
    add(before)
    await before.close()
    const hub = inProcessHub({ reconnectMs: 1 })
    const server = await start({ replica: 'server', storage, limits, peers: [hub.transport('server')] })
    expect(() => addMore(server)).toThrow(/would take/)
    const client = await start({ replica: 'client', limits: unlimited, peers: [hub.transport('client')] })
    await client.synced()
    remove(client)
    expect(await client.synced()).toMatchObject({ kind: 'ok' })
    await until(() => JSON.stringify(server.value) === JSON.stringify(client.value))
  })

  test('is made smaller by its own removals', async () => {
    const storage = memoryStorage('large')
    const before = await open(schema, { replica: 'server', storage, limits: unlimited })
    for (const [, add] of fill) add(before)
    await before.close()
    const server = await start({ replica: 'server', storage, limits })
    for (const [, , remove] of fill) remove(server)
    expect(server.files.value.size).toBe(0)
    server.files.change(files => files.delete('none'))
  })
})

describe('a change of a peer without limits', () => {
  const attacks: [string, (store: Opened, i: number) => void, RegExp][] = [
    ['repeated characters', store => store.notes.change(notes => notes.insert(0, letters(60_000))), /"notes"/],
    [
      'entries',
      (store, i) =>
        store.files.change(files => {
          for (let j = 0; j < 500; j++) files.set(`${i} ${j}`, '')
        }),
      /"files"/,
    ],
    ['numbers', store => store.rows.change(rows => rows.insert(0, ...Array.from({ length: 5000 }, () => 1))), /"rows"/],
    [
      'elements',
      (store, i) =>
        store.tags.change(tags => {
          for (let j = 0; j < 500; j++) tags.add(`${i} ${j}`)
        }),
      /"tags"/,
    ],
  ]

  test.each(attacks)('is rejected where it does not fit: %s', slow, async (_, attack, field) => {
    const hub = inProcessHub({ reconnectMs: 1 })
    const onRefused = vi.fn()
    const server = await start({ replica: 'server', limits, onRefused, peers: [hub.transport('server')] })
    const client = await start({
      replica: 'client',
      limits: unlimited,
      onRefused: () => {},
      peers: [hub.transport('client')],
    })
    await client.synced()
    for (let i = 0; i < 20; i++) attack(client, i)
    await until(() => onRefused.mock.calls.length > 0)
    expect(onRefused.mock.calls[0]?.[1]).toMatch(field)
    expect(onRefused.mock.calls[0]?.[1]).toMatch(/limits\.\w+BytesMax/)
    expect(server.export().length).toBeLessThan(200_000)
  })

  test('is rejected if it has too many writers, and the store itself can still write', slow, async () => {
    const hub = inProcessHub({ reconnectMs: 1 })
    const onRefused = vi.fn()
    const server = await start({
      replica: 'server',
      limits: { writersMax: 50 },
      onRefused,
      peers: [hub.transport('server')],
    })
    const client = await start({ replica: 'client', onRefused: () => {}, peers: [hub.transport('client')] })
    await client.synced()
    client.import(await ofManyWriters(60))
    await until(() => onRefused.mock.calls.length > 0)
    expect(onRefused.mock.calls[0]?.[1]).toMatch(
      /names? 6\d writers, and this store allows at most 50\. .*limits\.writersMax/,
    )
    expect(server.likes.value).toBe(0)
    server.import(await ofManyWriters(49))
    server.likes.change(likes => likes.increment())
    expect(server.likes.value).toBe(50)
  })

  test('is refused by members that keep quorum data', async () => {
    const hub = inProcessHub({ reconnectMs: 1 })
    const data = { set: quorum(addWinsSet<string>()) }
    const at = async (name: string, options: StoreOptions) => {
      const store = await open(data, {
        replica: name,
        members: ['server'],
        peers: [hub.transport(name)],
        sync: quick,
        ...options,
      })
      opened.push(store)
      return store
    }
    const server = await at('server', { limits })
    const client = await at('client', {})
    expect(await client.set.change(set => set.add(letters(80_000)))).toMatchObject({ kind: 'ok' })
    expect((await client.set.change(set => set.add(letters(80_001)), { deadline: '2s' })).kind).not.toBe('ok')
    expect(await client.set.change(set => set.remove(letters(80_000)))).toMatchObject({ kind: 'ok' })
    expect(await server.set.read()).toMatchObject({ kind: 'ok' })
  })
})

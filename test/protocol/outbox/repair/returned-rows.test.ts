// A room with private rows loses data. Its clients return their rows, or pass them to the application.

import { addWinsSet, causal, eventual, lwwMap, lwwRegister, orMap, pnCounter, struct, text } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { type Rejection, rulesOf } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { slow } from '../../../support/depth'
import { story } from '../stories'

const card = struct({ column: lwwRegister(''), tags: addWinsSet<string>(), votes: pnCounter(), body: text() })
const schema = {
  notes: eventual(lwwMap<{ owner: string; text: string }>()),
  cards: causal(orMap(card, { onConflict: 'keep' })),
  likes: causal(pnCounter()),
}

async function room(options: object = {}) {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
  const state = { forbidden: '', readers: ['guest'] }
  const rules = rulesOf<typeof schema, string>(schema, {
    notes: {
      read: ({ user, row }) => row.owner === user || row.owner === 'all',
      write: ({ after }) => after?.text !== state.forbidden || 'Not this text',
    },
    cards: { read: () => true },
  })
  const authorize = ({ credentials: user }: { credentials: string }) => ({ user, write: !state.readers.includes(user) })
  const app = await testRooms(schema, { rules, authorize, onError() {}, ...options })
  onTestFinished(async () => {
    await app.close()
    warn.mockRestore()
  })
  const reports: Rejection[] = []
  const client = (credentials: string) => app.client('r', { credentials, onRejected: each => void reports.push(each) })
  const ann = await client('ann')
  async function write(key: string, text: string, owner = 'ann') {
    ann.notes.change(notes => notes.set(key, { owner, text }))
    await app.advance('5s')
  }
  await write('old', 'Monday')
  const backup = await app.server.backup('r')
  async function restore(bytes = backup) {
    await app.server.restore('r', bytes)
    await app.advance('10s')
  }
  const texts = (store = ann) => [...store.notes.value.values()].map(({ text }) => text).sort()
  return { app, ann, client, write, restore, texts, reports, state }
}

function hooks() {
  const saved = new Map<string, Uint8Array>()
  return {
    load: (name: string) => saved.get(name),
    save: (name: string, bytes: Uint8Array) => void saved.set(name, bytes),
  }
}

describe('after a restored backup', () => {
  test.each([
    ['a storage', () => ({})],
    ['load and save', hooks],
  ])('a client returns its new and changed rows to %s, also a second time', slow, async (_, options) => {
    const { app, client, write, restore, texts, reports } = await room(options())
    await write('new', 'draft')
    await write('new', 'Tuesday')
    await write('old', 'Sunday')
    await restore()
    await restore()
    await write('new', 'Friday')
    const [phone, bob] = [await client('ann'), await client('bob')]
    await app.advance('1m')
    expect([texts(), texts(phone), texts(bob), reports]).toEqual([['Friday', 'Sunday'], ['Friday', 'Sunday'], [], []])
  })

  test('the application receives the rows that a rule refuses, and the rest return', async () => {
    const { write, restore, texts, reports, state } = await room()
    for (const text of ['tea', 'beer', 'milk']) await write(text, text)
    state.forbidden = 'beer'
    await restore()
    expect(texts()).toEqual(['Monday', 'milk', 'tea'])
    const rows = new Map([['beer', { owner: 'ann', text: 'beer' }]])
    expect(reports).toMatchObject([{ data: ['notes'], reason: expect.stringContaining('Not this text'), rows }])
  })

  test('a user who may no longer write receives rows whose text or counter was newer', slow, async () => {
    const { app, ann, restore, reports, state } = await room()
    for (const key of 'abc') ann.cards.change(cards => cards.at(key).column.set('todo'))
    await app.advance('5s')
    const backup = await app.server.backup('r')
    ann.cards.change(cards => [cards.at('a').body.insert(0, 'tea'), cards.at('b').votes.increment()])
    await app.advance('5s')
    state.readers.push('ann')
    await restore(backup)
    expect(reports.map(({ rows }) => Object.fromEntries(rows!))).toEqual([
      { a: expect.objectContaining({ body: 'tea' }), b: expect.objectContaining({ votes: 1 }) },
    ])
  })

  test.each([
    ['is not bothered if the author returns', 'online', []],
    ['receives the row if the author stays away', 'wait', ['news']],
    ['receives the row when it closes', 'close', ['news']],
  ])('a reader %s', slow, async (_, next, keys) => {
    const { app, ann, client, write, restore, reports } = await room()
    const guest = await client('guest')
    await write('news', 'Party', 'all')
    await app.offline(ann)
    await restore()
    if (next === 'online') await app.online(ann)
    if (next === 'close') await guest.close()
    await app.advance('1m')
    expect(reports.flatMap(({ rows }) => [...rows!.keys()])).toEqual(keys)
  })
})

test('a server that reopens its full disk still knows which changes it lacks', slow, async () => {
  const disks = new Map<string, ReturnType<typeof memoryStorage>>()
  const storage = (name: string) => disks.get(name) ?? disks.set(name, memoryStorage()).get(name)!
  const { app, ann, client, write, texts } = await room({ storage })
  const bob = await client('bob')
  storage('r').failWith(new Error('No space left'))
  // Bob learns the ids of both changes, and holds only the second row.
  await write('secret', 'Diary')
  await write('news', 'Party', 'all')
  await app.offline()
  const closed = app.server.close().catch(() => {})
  await app.advance('1m')
  await closed
  await app.restart()
  await app.online(bob)
  await app.advance('5s')
  storage('r').failWith(undefined)
  await app.advance('1m')
  await app.online(ann)
  await app.advance('1m')
  expect(texts(await app.server.open('r'))).toEqual(['Diary', 'Monday', 'Party'])
})

test.each([false, true])(
  'a row that only a pending change has kept removes nothing from the server (reloaded: %s)',
  slow,
  story(true, async (w, isReloaded: boolean) => {
    const disk = w.disk()
    const first = await w.serve(schema, { disk })
    first.cards.change(cards => cards.at('a').column.set('todo'))
    const line = w.at.line()
    const options = { disk: w.disk(), peers: [line], onDemand: ['cards'] }
    const ann = await w.open(schema, options)
    ann.cards.rows({ where: { column: 'todo' } }).subscribe(() => {})
    await w.pass(2000)
    line.capacity = { up: 10, down: 1e6, hiddenBytes: 0 }
    ann.cards.change(cards => cards.at('a').tags.add('pending'.repeat(50)))
    first.cards.change(cards => [cards.at('a').column.set('done'), cards.at('a').tags.add('saved')])
    await w.pass(500)
    const backup = disk.copy()
    first.cards.change(cards => cards.at('b').column.set('todo'))
    await w.pass(500)
    expect(ann.cards.value.get('a')?.tags.size).toBe(1)
    w.crash(first)
    line.capacity = undefined
    if (isReloaded) await w.close(ann).then(() => w.open(schema, options))
    const server = await w.serve(schema, { disk: backup })
    await w.pass(20_000)
    const { a, b } = Object.fromEntries(server.cards.value)
    expect([a?.column, a?.tags.size, b?.column]).toEqual(['done', 2, 'todo'])
  }),
)

test(
  'the tab with the storage keeps a change that the server accepted before it arrived there',
  slow,
  story(true, async w => {
    const disk = w.disk()
    const first = await w.serve(schema, { disk })
    const [tabs, storage] = [w.channel(), w.disk()]
    const tab = (name: string) =>
      w.open(schema, { name, replica: 'ann', disk: storage, peers: [tabs, w.at.line()], onDemand: ['cards'] })
    await tab('holder')
    const second = await tab('second')
    await w.pass(2000)
    disk.delayMs = 100_000
    tabs.cut('second')
    const receipt = second.transaction('causal', ({ cards, likes }) => [
      cards.at('a').votes.increment(),
      likes.increment(),
    ])
    await w.pass(1000)
    tabs.heal('second')
    expect(await w.reached(receipt, 'saved')).toBe('ok')
    await w.pass(1000)
    w.crash(second)
    w.crash(first)
    disk.delayMs = 2
    const server = await w.serve(schema, { disk })
    await w.pass(20_000)
    expect([server.cards.value.get('a')?.votes, server.likes.value]).toEqual([1, 1])
  }),
)

// Initial content in stores: guarantees, storage, permissions, and other releases.
// @module-tag slow

import {
  bounded,
  causal,
  enableWinsFlag,
  eventual,
  lwwRegister,
  movableList,
  pnCounter,
  quorum,
  type Schema,
  session,
  strong,
  struct,
  text,
  withInitial,
} from 'meldkit'
import { memoryEngine } from 'meldkit/engine/memory'
import { added, evolve, inside, renamed } from 'meldkit/schema'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, type Store, type StoreOptions } from 'meldkit/store'
import { expect, test } from 'vitest'
import { fieldOf } from '../../../src/edit/field'
import { undoStackOf } from '../../../src/edit/undo-stack'
import { merge } from '../../../src/replica/merge'
import type { Seeding } from '../../../src/replica/replica'
import { seeding } from '../../../src/schema/initial/seeding'
import { onEngine, type Stores, withStores } from '../../store/virtual-stores'
import { templates } from './support'

const { note, tags, cards, rows } = templates
const schema = { note: causal(note), twin: causal(note), tags: causal(tags), cards: eventual(cards) }
const undeclared = { note: causal(text()), twin: causal(text()) }
const offline = { peers: [] }

type Start = <S extends Schema>(schema: S, name: string, options?: StoreOptions) => Promise<Store<S>>

function story(name: string, body: (start: Start, stores: Stores) => Promise<void>): void {
  const run = withStores(async stores => {
    const { clock, hub, errors, wait } = stores
    const opened: { close(): Promise<void> }[] = []
    const fail = (...problem: unknown[]) => void errors.push(problem)
    await body(async (schema, replica, options) => {
      const usual = {
        replica,
        clock,
        peers: [hub.transport(replica)],
        onError: fail,
        onRefused: fail,
        onRejected: fail,
      }
      const opening = open(schema as Schema, { ...usual, ...options })
      const store = await (options?.engine ? wait(opening) : opening)
      opened.push(store)
      return store as never
    }, stores)
    await wait(Promise.all(opened.map(store => store.close())))
  })
  test(name, () => run())
}

story('concurrent first edits share one copy', async (start, { pass }) => {
  const [a, b] = [await start(schema, 'a'), await start(schema, 'b')]
  a.note.change(edit => edit.insert(8, 'tea'))
  b.note.change(edit => edit.insert(0, '# '))
  b.twin.change(edit => edit.insert(8, 'jam'))
  await pass(500)
  for (const store of [a, b]) expect([store.note.value, store.twin.value]).toEqual(['# Agenda: tea', 'Agenda: jam'])
})

story('deleted content stays deleted after compaction, a reload, and a fresh client', async (start, { pass, wait }) => {
  const options = { storage: memoryStorage(), members: ['a'] }
  const first = await start(schema, 'a', options)
  first.note.change(edit => edit.insert(0, 'x'.repeat(2000)))
  first.note.change(edit => edit.clear())
  first.tags.change(edit => edit.clear())
  await pass(130_000)
  await wait(first.close())
  const a = await start({ ...schema, later: causal(note) }, 'a', options)
  expect([a.note.value, a.tags.value.size, a.later.value]).toEqual(['', 0, 'Agenda: '])
  const b = await start(schema, 'b', offline)
  b.note.change(edit => edit.insert(8, 'tea'))
  b.tags.change(edit => edit.add('mine'))
  a.import(b.export())
  b.import(a.export())
  for (const store of [a, b]) expect([store.note.value, ...store.tags.value]).toEqual(['tea', 'mine'])
})

story('undo stops at the content', async start => {
  const store = await start(schema, 'a')
  const history = undoStackOf(fieldOf('test', store.note))
  store.note.change(edit => edit.replace(0, 6, 'Plan'))
  while (history.cross('undo'));
  expect(store.note.value).toBe('Agenda: ')
})

story('every guarantee has it', async (start, { pass, wait }) => {
  const all = { s: strong(note), q: quorum(note), own: session(note), fresh: bounded(note, { staleness: '1s' }) }
  const members = ['a', 'b']
  const [a, b] = [await start(all, 'a', { members }), await start(all, 'b', { members })]
  await pass(500)
  for (const name of ['s', 'q', 'own', 'fresh'] as const) {
    const read = () => wait<unknown>(name === 'fresh' ? b.fresh.fresh() : b[name].read())
    expect(JSON.stringify(await read())).toContain('"Agenda: "')
    await wait(Promise.all([a, b].map(store => store[name].change(edit => edit.insert(8, 'x')))))
    await pass(500)
    expect(JSON.stringify(await read())).toContain('"Agenda: xx"')
  }
})

story('an engine carries it', async (start, { pass }) => {
  const engine = memoryEngine()
  const both = [await start(schema, 'a', onEngine(engine)), await start(schema, 'b', onEngine(engine))]
  for (const store of both) store.note.change(edit => edit.insert(8, 'x'))
  await pass(2000)
  expect(both.map(store => store.note.value)).toEqual(['Agenda: xx', 'Agenda: xx'])
})

for (const [which, served] of Object.entries({ declares: schema, lacks: undeclared }))
  story(`permissions hold at a server that ${which} it`, async (start, { pass, hub }) => {
    const writers = new Set<string>()
    const server = await start(served, 'server', {
      authorize: (_, { name }) => (name === 'reader' ? {} : { read: ['note'], write: ['note'] }),
      canApply: change => change.writers.every(name => writers.add(name)),
    })
    hub.cut('reader', 'writer')
    const [reader, writer] = [await start(schema, 'reader'), await start(schema, 'writer')]
    await pass(500)
    expect([reader.note.value, writers.size]).toEqual(['Agenda: ', 0])
    server.twin.change(edit => edit.set('secret'))
    writer.note.change(edit => edit.insert(8, 'tea'))
    await pass(2000)
    for (const store of [server, reader, writer]) expect(store.note.value).toBe('Agenda: tea')
    expect([reader.twin.value, writer.twin.value, ...writers]).toEqual(['secret', 'Agenda: ', 'writer'])
  })

const rule: StoreOptions = { canApply: ({ value }) => !String(value.note).includes('!') }
const quiet = { onRejected() {} }

story('a rejected first edit leaves the content and later edits', async (start, { pass }) => {
  const [a, b] = [await start(schema, 'a', quiet), await start(schema, 'b')]
  a.transaction('causal', edit => {
    edit.note.replace(0, 1, '!')
    edit.twin.clear()
    edit.tags.remove('new')
  })
  a.note.change(edit => edit.insert(8, 'tea'))
  await pass(500)
  b.tags.change(edit => edit.add('mine'))
  const server = await start(schema, 'server', rule)
  await pass(5000)
  for (const store of [server, a, b])
    expect([store.note.value, store.twin.value, store.tags.value.size]).toEqual(['Agenda: tea', 'Agenda: ', 3])
})

story('so does one from before a reload', async (start, { pass, wait }) => {
  const storage = memoryStorage()
  const first = await start(schema, 'a', { storage })
  first.note.change(edit => edit.insert(0, '!'))
  first.twin.change(edit => edit.insert(8, 'jam'))
  await wait(first.close())
  const both = [await start(schema, 'server', rule), await start(schema, 'a', { storage, ...quiet })]
  await pass(5000)
  for (const store of both) expect([store.note.value, store.twin.value]).toEqual(['Agenda: ', 'Agenda: jam'])
})

story('a peer with a forged seed is refused', async (start, { pass, errors }) => {
  const change: Seeding['change'] = (type, replica, make) => {
    const { delta: seed } = seeding.seeds(type)[0]!
    const forged = { ...seed, state: make({ ...replica, id: seed.seen.ids[0]! })[1].state } as typeof replica
    return [merge(type, replica, forged), forged]
  }
  const forger = await start({ note: causal({ ...note, seeding: { ...seeding, change } }) }, 'forger')
  const server = await start(schema, 'server')
  forger.note.change(edit => edit.insert(0, 'Pay me: '))
  await pass(500)
  expect([forger.note.value, server.note.value]).toEqual(['Pay me: ', 'Agenda: '])
  expect(String(errors.splice(0))).toContain('forged initial content for note')
})

story('new or changed content does not enter a field with data', async (start, { pass }) => {
  const old = await start({ ...undeclared, note: causal(note) }, 'old')
  for (const field of [old.note, old.twin]) field.change(edit => edit.insert(edit.length, 'tea'))
  const topics = causal(withInitial(text(), 'Topics: '))
  const next = await start({ note: topics, twin: topics }, 'next')
  await pass(500)
  for (const field of [next.note, next.twin]) field.change(edit => edit.insert(edit.length, 's'))
  await pass(500)
  for (const store of [old, next]) expect([store.note.value, store.twin.value]).toEqual(['Agenda: teas', 'teas'])
})

story('concurrent first edits of different content keep both', async (start, { pass }) => {
  const [a, b] = [await start(schema, 'a'), await start({ note: causal(withInitial(text(), 'Topics: ')) }, 'b')]
  for (const store of [a, b]) store.note.change(edit => edit.insert(8, 'x'))
  await pass(500)
  expect(a.note.value).toBe(b.note.value)
  expect(['Agenda: xTopics: x', 'Topics: xAgenda: x']).toContain(a.note.value)
})

story('renamed fields and wider rows share their content with the old version', async (start, { pass, wait }) => {
  const first = { ...schema, rows: strong(rows) }
  const second = evolve(first, {
    minutes: renamed('note'),
    cards: inside('cards', { name: renamed('title'), amount: added(pnCounter()) }),
    rows: inside('rows', { name: renamed('title'), amount: added(pnCounter()) }),
  })
  const Wider = movableList(struct({ title: lwwRegister(''), done: enableWinsFlag(), by: text() }))
  const third = { cards: eventual(withInitial(Wider, [{ title: 'one' }, { title: 'two', done: true }])) }
  const options = { members: ['b'] }
  const [a, b, c] = [
    await start(first, 'a', options),
    await start(second, 'b', options),
    await start(third, 'c', options),
  ]
  a.note.change(edit => edit.insert(0, '# '))
  b.minutes.change(edit => edit.insert(8, 'tea'))
  a.cards.change(edit => edit.delete(0))
  b.cards.change(edit => edit.at(1).amount.increment())
  c.cards.change(edit => edit.at(1).done.disable())
  await pass(1000)
  expect([b.minutes.value, b.cards.value]).toEqual(['# Agenda: tea', [{ name: 'two', amount: 1, done: false }]])
  await wait(b.rows.change(edit => edit.delete('tea')))
  const outcome = await wait(b.rows.read())
  expect(JSON.stringify(outcome)).toContain('{"milk":{"amount":0,"done":false,"name":"Milk"}}')
})

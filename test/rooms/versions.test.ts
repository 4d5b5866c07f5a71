// Named versions of a room: saved, compared and restored.

import fc from 'fast-check'
import * as meldkit from 'meldkit'
import { rooms } from 'meldkit/rooms'
import { evolve, mapped, renamed } from 'meldkit/schema'
import { memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'
import { expect, onTestFinished, test } from 'vitest'
import { random } from '../../bench/shared/random'
import { compareValues, type TextDifference } from '../../src/rooms/versions'
import { systemClock } from '../../src/runtime/platform'
import { slow } from '../support/depth'
import { deadline, items, serve, table, until } from './support'

test('a version is saved, listed, read, compared, restored and removed, also after a restart', async () => {
  const { hooks } = table()
  const first = await serve(hooks)
  const room = await first.server.open('a')
  room.note.change(note => note.insert(0, 'green tea with milk'))
  room.cart.change(cart => cart.add('tea'))
  const draft = await first.server.versions('a').save('Draft')
  room.note.change(note => note.replace(0, 5, 'black'))
  room.cart.change(cart => [cart.remove('tea'), cart.add('jam')])
  const final = await first.server.versions('a').save('Final')
  await first.server.close()

  const { server, join } = await serve(hooks)
  const versions = server.versions('a')
  expect(await versions.list()).toEqual([draft, final])
  expect([await server.versions('b').list(), server.openRooms()]).toEqual([[], []])
  expect((await versions.at(draft.id)).note).toBe('green tea with milk')
  expect(await versions.compare(draft.id, final.id)).toEqual([
    { kind: 'set', path: ['cart', 'tea'], before: 'tea', after: undefined },
    { kind: 'set', path: ['cart', 'jam'], before: undefined, after: 'jam' },
    { kind: 'text', path: ['note'], index: 0, before: 'green', after: 'black' },
  ])
  const ann = await join('a')
  await versions.restore(draft.id, ['cart'])
  await until(() => items(ann).join() === 'tea')
  expect(await versions.compare(draft.id)).toMatchObject([{ path: ['note'] }])
  await versions.remove(final.id)
  expect(await versions.list()).toEqual([draft])
  for (const call of [versions.at, versions.restore, versions.remove, versions.compare])
    await expect(call(final.id)).rejects.toThrow('has no version')
  await expect(versions.restore(draft.id, ['stock'] as never)).rejects.toThrow(
    'eventual and causal fields (cart, note)',
  )
})

test('versions keep their order when the clock goes back', async () => {
  let behindMs = 0
  const { server } = await serve({ clock: { ...systemClock, wallMs: () => 1_800_000_000_000 - behindMs } })
  for (const name of ['first', 'second', 'third']) {
    await server.versions('a').save(name)
    behindMs += 60_000
  }
  expect((await server.versions('a').list()).map(({ name }) => name)).toEqual(['first', 'second', 'third'])
})

test('each version costs its size, and removing it frees that', slow, async () => {
  const { hooks, rows } = table()
  const { server } = await serve(hooks)
  const next = random(1)
  ;(await server.open('a')).note.change(note => note.insert(0, Array.from({ length: 3000 }, next).join('')))
  const versions = server.versions('a')
  const all = [await versions.save('1'), await versions.save('2'), await versions.save('3'), await versions.save('4')]
  const copies = () => (rows.get('a~versions')?.length ?? 0) / all[0]!.size
  expect(copies()).toBeCloseTo(4, 0)
  for (const { id } of all.slice(1)) await versions.remove(id)
  await server.close()
  expect(copies()).toBeCloseTo(1, 0)
  expect(await (await serve(hooks)).server.versions('a').compare(all[0]!.id)).toEqual([])
})

test('a version that cannot be stored is an error', slow, async () => {
  const full = memoryStorage()
  const { server, errors } = await serve({
    storage: room => (room === 'a' ? memoryStorage() : full),
    closeDeadline: 200,
  })
  await server.versions('a').save('1')
  full.failWith(new Error('disk full'))
  await expect(server.versions('a').save('2')).rejects.toThrow('is not saved')
  await server.close()
  expect(errors.splice(0).join()).toContain('disk full')
})

test('a restore is an ordinary change: a concurrent edit survives it', slow, async () => {
  const { server, join } = await serve()
  const ann = await join('a')
  await ann.note.change(note => note.insert(0, 'one two')).reached('accepted', deadline)
  const { id } = await server.versions('a').save('')
  await ann.note.change(note => note.replace(0, 3, 'ONE')).reached('accepted', deadline)
  const offline = await join('a', { peers: [] })
  offline.import(ann.export())
  offline.note.change(note => note.insert(7, ' three'))
  await server.versions('a').restore(id)
  ann.import(offline.export())
  await until(() => ann.note.value === 'one two three')
})

const { causal, eventual, struct, text, lwwRegister } = meldkit
const row = () => struct({ title: lwwRegister(''), body: text() })

async function roomOf<const S extends object>(schema: S) {
  const server = await rooms(schema as never, { port: 0, host: '127.0.0.1' })
  onTestFinished(() => server.close())
  // biome-ignore lint/suspicious/noExplicitAny: each type has other mutators.
  return { room: (await server.open('a')) as any, versions: server.versions('a') }
}

// biome-ignore lint/suspicious/noExplicitAny: each type has other mutators.
type Step = (edit: any, n: number) => unknown
const kinds: [string, meldkit.AnyCrdt, Step][] = [
  ['pnCounter', meldkit.pnCounter(), (counter, n) => counter.increment(n)],
  ['mvRegister', meldkit.mvRegister(), (register, n) => register.set(n)],
  ['lwwMap', meldkit.lwwMap(), (map, n) => [map.delete(`k${n - 1}`), map.set(`k${n}`, { n })]],
  ['orMap', meldkit.orMap(row()), (map, n) => [map.delete(`k${n - 1}`), map.at(`k${n}`).body.insert(0, `${n}`)]],
  ['list', meldkit.list(), (list, n) => list.insert(0, n)],
  ['movableList', meldkit.movableList(), (list, n) => [list.insert(0, n), n > 1 && list.move(0, 1)]],
  [
    'richText',
    meldkit.richText({ bold: {} }),
    (rich, n) => [rich.insert(0, `word ${n} `), rich.mark(n, 7, 'bold', true), n > 1 && rich.unmark(10, 14, 'bold')],
  ],
  [
    'richDocument',
    meldkit.richDocument(),
    (rich, n) => [rich.insert(0, `word ${n}\n`), rich.mark(0, 7 * n, 'color', `#${n}`)],
  ],
  ['tree', meldkit.tree(lwwRegister('')), (tree, n) => tree.at(tree.create(null)).set(`${n}`)],
]

test.each(kinds)('a %s is restored', slow, async (_, type, step) => {
  const { room, versions } = await roomOf({ field: causal(type) })
  room.field.change((edit: unknown) => step(edit, 1))
  const { id } = await versions.save('one')
  for (const n of [2, 3]) room.field.change((edit: unknown) => step(edit, n))
  expect(await versions.compare(id)).not.toEqual([])
  await versions.restore(id)
  expect(await versions.compare(id)).toEqual([])
})

test('a version of an earlier schema is read and restored through its migrations', async () => {
  const may = { name: eventual(text()), euros: eventual(lwwRegister(0)) }
  const june = evolve(may, {
    title: renamed('name'),
    cents: mapped('euros', { to: euros => euros * 100, back: cents => cents / 100 }),
  })
  const where = { port: 0, host: '127.0.0.1', ...table().hooks }
  const old = await rooms(may, where)
  ;(await old.open('a')).transaction('eventual', all => [all.name.insert(0, 'Tea'), all.euros.set(4)])
  const { id } = await old.versions('a').save('May')
  await old.close()
  const server = await rooms(june, where)
  onTestFinished(server.close)
  const room = await server.open('a')
  room.transaction('eventual', all => [all.title.insert(0, 'Green '), all.cents.set(500)])
  await server.versions('a').restore(id, ['title', 'cents'])
  expect([await server.versions('a').at(id), room.value]).toEqual(Array(2).fill({ title: 'Tea', cents: 400 }))
})

test('nothing is restored if one type cannot go back', async () => {
  const { room, versions } = await roomOf({ note: eventual(text()), visits: causal(meldkit.gCounter()) })
  const { id } = await versions.save('empty')
  room.note.change((note: meldkit.TextEdit) => note.insert(0, 'tea'))
  room.visits.change((visits: { increment: () => void }) => visits.increment())
  await expect(versions.restore(id)).rejects.toThrow('visits cannot be restored')
  expect(room.note.value).toBe('tea')
})

test('the differences of a text lead from the one to the other', () => {
  const words = fc.array(fc.constantFrom('a', 'tea', ' ', '\n', '😀'), { maxLength: 30 }).map(all => all.join(''))
  const apply = (shown: string, { index, before, after }: TextDifference) => {
    expect(shown.slice(index, index + before.length)).toBe(before)
    return shown.slice(0, index) + after + shown.slice(index + before.length)
  }
  fc.assert(
    fc.property(
      words,
      words,
      (a, b) => (compareValues({ text: a }, { text: b }) as TextDifference[]).reduce(apply, a) === b,
    ),
  )
})

test.each(['list', 'movableList'] as const)(
  'a restore keeps an offline edit on its row in a %s, after a restart',
  slow,
  async name => {
    const { eventual, lwwRegister, struct } = meldkit
    const Row = struct({ title: lwwRegister('tea'), done: lwwRegister(false) })
    const schema = { rows: eventual(name === 'list' ? meldkit.list(Row) : meldkit.movableList(Row)) }
    const storages = new Map<string, ReturnType<typeof memoryStorage>>()
    const storage = (room: string) => storages.get(room) ?? storages.set(room, memoryStorage()).get(room)!
    const start = () => rooms(schema, { host: '127.0.0.1', port: 0, storage })
    const first = await start()
    const before = await first.open('a')
    before.rows.change(rows => [rows.push(), rows.push(), rows.push()])
    const version = await first.versions('a').save('Three equal rows')
    before.rows.change(rows => rows.delete(0))
    const phone = await open(schema)
    onTestFinished(() => phone.close())
    phone.import(before.export())
    phone.rows.change(rows => rows.at(1).done.set(true))
    await first.close()

    const server = await start()
    onTestFinished(() => server.close())
    await server.versions('a').restore(version.id)
    const room = await server.open('a')
    room.import(phone.export())
    expect(room.rows.value.map(row => row.done)).toEqual([false, false, true])
  },
)

// Typical beginner mistakes fail immediately, with a suggested fix.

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
  strong,
  struct,
  text,
  tree,
  weak,
} from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'
import { afterEach, expect, test, vi } from 'vitest'

afterEach(() => void vi.restoreAllMocks())

const never = (given: unknown) => given as never

test.each([
  ['struct({ title: "" })', () => struct({ title: never('') }), 'title: expected a type such as lwwRegister, got "".'],
  ['struct({ title: text })', () => struct({ title: never(text) }), 'such as lwwRegister, got function text'],
  ['orMap()', () => orMap(never(undefined)), 'orMap: expected a type such as lwwRegister'],
  ['orMap({ title: … })', () => orMap(never({ title: text() })), 'such as lwwRegister, got {"title":'],
  ['list("")', () => list(never('')), 'list: expected a type such as lwwRegister'],
  ['movableList(5)', () => movableList(never(5)), 'movableList: expected a type such as lwwRegister'],
  ['tree({})', () => tree(never({})), 'tree: expected a type such as lwwRegister'],
  ['bounded(type)', () => bounded(lwwRegister(1), never(undefined)), 'such as { staleness: "5s" }, got undefined.'],
  ['a misspelt staleness', () => bounded(lwwRegister(1), never({ stale: '5s' })), 'got {"stale":"5s"}.'],
  ['weak()', () => weak(never(undefined)), 'Weak: expected presence(), lwwRegister() or register(), got undefined.'],
])('%s is refused', (_, make, message) => {
  expect(make).toThrow(message)
})

test('two guarantees for one field are refused', async () => {
  const twice = { a: eventual(never(causal(text()))) }
  await expect(open(twice)).rejects.toThrow('Schema: "a" has two nested guarantees. Keep one: eventual(')
})

test('a function that was not called is shown by its name', async () => {
  await expect(open({ a: eventual(never(text)) })).rejects.toThrow('got the function text. Call it: text(…).')
  const storage = never(memoryStorage)
  await expect(open({ a: eventual(text()) }, { storage })).rejects.toThrow('got the function memoryStorage. Call it')
})

test('a misspelt option is ignored with a warning', async () => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined)
  const shop = await open({ votes: eventual(pnCounter()) }, never({ replica: 'till-1', peer: [] }))
  expect(warn.mock.calls).toEqual([
    [expect.stringContaining('open has no option "peer" and ignores it. The options are replica, store, peers,')],
  ])
  await shop.close()
})

test.each(['hello', undefined, 5])('a change by %j, which is no function, names its field', async given => {
  const schema = {
    note: eventual(text()),
    here: weak(presence()),
    stock: strong(register(1)),
    tags: strong(addWinsSet()),
    votes: quorum(pnCounter()),
  }
  const shop = await open(schema, { replica: 'till-1', members: ['till-1'] })
  expect(() => shop.note.change(never(given))).toThrow('note.change needs a function, such as note.change(edit => …)')
  expect(() => shop.here.change(never(given))).toThrow('here.change needs a function')
  await expect(shop.stock.update(never(given))).rejects.toThrow('such as stock.update(value => …), got')
  await expect(shop.tags.change(never(given))).rejects.toThrow('tags.change needs a function')
  await expect(shop.votes.change(never(given))).rejects.toThrow('votes.change needs a function')
  await shop.close()
})

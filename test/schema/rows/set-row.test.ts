// `setRow` writes a whole row wherever a recipe has the mutators of an `orMap`, and only what differs.

import {
  addWinsSet,
  bounded,
  causal,
  change,
  eventual,
  list,
  lwwMap,
  lwwRegister,
  merge,
  orMap,
  pnCounter,
  quorum,
  type Replica,
  replica,
  session,
  strong,
  struct,
  text,
  tree,
  view,
} from 'meldkit'
import { undoOf } from 'meldkit/edit'
import { plainOf } from 'meldkit/laws'
import { setRow } from 'meldkit/rows'
import { evolve, inside, mapped, renamed, retyped } from 'meldkit/schema'
import { action, actionsOf, callsOf, rulesOf } from 'meldkit/store'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { noKeysUsed, recording } from '../../../src/guarantees/row-log/used-keys'
import { network } from '../../protocol/partial-sync/support'
import { slow } from '../../support/depth'

const Card = struct({
  title: text(),
  done: lwwRegister(false),
  likes: pnCounter(),
  tags: addWinsSet<string>(),
  steps: list<string>(),
  notes: orMap(struct({ body: text() })),
})
const Cards = orMap(Card, { onConflict: 'keep' })
const tea = { title: 'tea', done: true, likes: 2, tags: ['hot'], steps: ['boil'], notes: { n: { body: 'green' } } }
const set = (of: Replica<typeof Cards>, row: Partial<typeof tea>) =>
  change(Cards, of, cards => setRow(cards, 'a', row))[0]
const alice = set(replica(Cards, 'alice'), tea)
const shown = (of: Replica<typeof Cards>) => plainOf(view(Cards, of).get('a'))

test('writes every nested type, and nothing for an equal row', () => {
  expect(shown(alice)).toEqual(tea)
  expect(set(alice, structuredClone(tea))).toBe(alice)
  expect(shown(set(alice, { tags: [], notes: {} as never }))).toEqual({ ...tea, tags: [], notes: {} })
})

test('creates a row whose fields all have their initial values', () => {
  expect(view(Cards, set(replica(Cards, 'alice'), { done: false })).has('a')).toBe(true)
})

test('keeps concurrent edits of other fields, and of other parts of a text', () => {
  const bob = set(replica(Cards, 'bob', alice), { ...tea, title: 'green tea', likes: 3 })
  const merged = merge(Cards, set(alice, { ...tea, title: 'tea time', done: false, likes: 3 }), bob)
  expect(shown(merged)).toEqual({ ...tea, title: 'green tea time', done: false, likes: 4 })
})

test.each(['keep', 'delete'] as const)('follows onConflict %s, and starts a deleted key empty', onConflict => {
  const Rows = orMap(Card, { onConflict })
  const [first] = change(Rows, replica(Rows, 'alice'), rows => setRow(rows, 'a', tea))
  const [edited] = change(Rows, replica(Rows, 'bob', first), rows => setRow(rows, 'a', { ...tea, done: false }))
  const [deleted] = change(Rows, first, rows => rows.delete('a'))
  const merged = plainOf(view(Rows, merge(Rows, deleted, edited)))
  expect(merged).toEqual(onConflict === 'keep' ? { a: { ...tea, done: false } } : {})
  const [again] = change(Rows, deleted, rows => setRow(rows, 'a', { title: 'tea', likes: 2 }))
  expect(view(Rows, again).get('a')).toMatchObject({ title: 'tea', likes: 2, done: false, steps: [] })
})

test('works on nested maps, between other edits, and leaves `at` usable as a callback', () => {
  const [next] = change(Cards, alice, cards => {
    for (const card of ['a'].map(cards.at)) card.likes.increment()
    setRow(cards, 'a', { likes: 10 })
    setRow(cards.at('a').notes, 'n', { body: 'black' })
    cards.at('a').likes.increment()
  })
  expect(shown(next)).toEqual({ ...tea, likes: 11, notes: { n: { body: 'black' } } })
})

test('names the path of a bad value, and what is not an orMap', slow, () => {
  expect(() => set(alice, { notes: { n: { body: 1 as never } } })).toThrow(/^At a\.notes\.n\.body: /)
  expect(() => set(alice, { titel: 'x' } as never)).toThrow(/^At a: Expected only the fields .* got "titel"/)
  expect(() => change(Cards, alice, cards => setRow(cards, 1 as never, {}))).toThrow(/key/)
  const Others = struct({ map: lwwMap(), nodes: tree(Card), items: list(Card) })
  change(Others, replica(Others, 'alice'), ({ map, nodes, items }) => {
    for (const other of [map, nodes, items, undefined, view(Cards, alice)])
      expect(() => setRow(other as never, 'a', {})).toThrow('setRow: expected the mutators of an orMap')
  })
})

test('uses only its own key of a strong map', () => {
  const used = noKeysUsed()
  change(Cards, alice, cards => setRow(recording(cards, used), 'b', tea))
  expect(used).toEqual({ keys: new Set(['b']), isWhole: false })
})

test('works under every guarantee, in transactions and in actions', slow, async () => {
  const schema = {
    plain: eventual(Cards),
    ordered: causal(Cards),
    mine: session(Cards),
    recent: bounded(Cards, { staleness: '1m' }),
    voted: quorum(Cards),
    agreed: strong(Cards),
  }
  const actions = actionsOf(schema)({
    add: action(z.string(), ({ edit }, key) => {
      for (const cards of [edit.agreed, edit.plain]) setRow(cards, key, tea)
    }),
  })
  const net = network(schema)
  const [server, ann] = [await net.open('server', { actions }), await net.open('ann')]
  ann.transaction('eventual', ({ plain }) => setRow(plain, 'a', tea))
  ann.ordered.change(cards => setRow(cards, 'a', tea))
  await ann.mine.change(cards => setRow(cards, 'a', tea))
  ann.recent.change(cards => setRow(cards, 'a', tea))
  await ann.voted.change(cards => setRow(cards, 'a', tea))
  await ann.agreed.change(cards => setRow(cards, 'a', { title: 'jam' }))
  await ann.agreed.change(cards => setRow(cards, 'a', tea))
  await callsOf<typeof actions>(ann).add('b')
  await ann.synced()
  const read = async (outcome: Promise<unknown>) => ((await outcome) as { value: unknown }).value
  for (const value of [server.plain.value, await read(server.agreed.read())])
    expect(plainOf(value)).toEqual({ a: tea, b: tea })
  const others = [server.ordered.value, await read(server.voted.read()), await read(server.recent.fresh())]
  others.push(((await read(server.mine.read())) as { value: unknown }).value)
  for (const value of others) expect(plainOf(value)).toEqual({ a: tea })
})

test('is one step of undo, and leaves nothing when the server rejects it', async () => {
  const schema = { cards: eventual(Cards) }
  const rules = rulesOf(schema, { cards: ({ after }) => after.get('a')?.title !== 'beer' || 'Not sold here' })
  const net = network(schema)
  const [server, ann] = [
    await net.open('server', { rules, authorize: () => ({ write: true }) }),
    await net.open('ann', { onRejected() {} }),
  ]
  const history = undoOf(ann, ['cards'], { groupMs: 0 })
  ann.cards.change(cards => setRow(cards, 'a', tea))
  ann.cards.change(cards => setRow(cards, 'a', { title: 'jam', likes: 0, tags: [], notes: {} }))
  history.undo()
  expect(plainOf(ann.cards.value)).toEqual({ a: tea })
  await ann.synced()
  const receipt = ann.cards.change(cards => setRow(cards, 'a', { title: 'beer', likes: 9, tags: ['cold'] }))
  ann.cards.change(cards => setRow(cards, 'a', { done: false }))
  expect((await receipt.reached('accepted')).kind).toBe('failed')
  await ann.synced()
  for (const store of [server, ann]) expect(plainOf(store.cards.value)).toEqual({ a: { ...tea, done: false } })
})

test('writes migrated rows in their stored form', async () => {
  const v1 = {
    items: eventual(orMap(struct({ name: lwwRegister(''), ms: lwwRegister(0) }))),
    prices: eventual(lwwMap<{ cents: number }>()),
  }
  const v2 = evolve(v1, {
    items: inside('items', {
      title: renamed('name'),
      at: mapped('ms', { to: ms => new Date(ms), back: date => date.getTime() }),
    }),
    prices: retyped('prices', orMap(struct({ cents: lwwRegister(0) }))),
  })
  const [old, now] = [await network(v1).open('server'), await network(v2).open('ann')]
  now.items.change(items => setRow(items, 'a', { title: 'tea', at: new Date(7) }))
  now.prices.change(prices => setRow(prices, 'a', { cents: 450 }))
  old.import(now.export())
  expect(plainOf(old.value)).toEqual({ items: { a: { name: 'tea', ms: 7 } }, prices: { a: { cents: 450 } } })
})

// Edge cases of the handles that `rows` returns.

import { count, eventual, lwwRegister, orMap, struct } from 'meldkit'
import { evolve, inside, renamed } from 'meldkit/schema'
import { open } from 'meldkit/store'
import { expect, onTestFinished, test, vi } from 'vitest'
import { rowsCode } from '../../src/guarantees/eventual/handle'
import { lazy } from '../../src/runtime/lazy'
import { story } from '../protocol/outbox/stories'
import { keysOf, rowStory, schema } from '../protocol/partial-sync/stories'

const nothing = () => {}

test(
  'a recipe can subscribe and unsubscribe',
  rowStory(async w => {
    w.server.cards.change(cards => ['a', 'b'].forEach(key => cards.at(key).votes.increment()))
    const { store } = await w.client('ann', { onDemand: ['cards'] })
    const unsubscribe = store.cards.rows({ keys: ['a'] }).subscribe(nothing)
    await w.pass(1000)
    store.tags.change(() => {
      unsubscribe()
      store.cards.rows({ keys: ['b'] }).subscribe(nothing)
    })
    await w.pass(31_000)
    expect(keysOf(store.cards.value)).toEqual(['b'])
  }),
)

test('before the code for rows has loaded, views work, and an invalid filter stops no listener', async () => {
  const errors: unknown[] = []
  const store = await open(schema, { onError: error => errors.push(error) })
  const loaded = { ...rowsCode }
  const fetch = async () => loaded.get()
  onTestFinished(() => void Object.assign(rowsCode, loaded))
  Object.assign(rowsCode, lazy('rows', fetch))
  expect(count(() => true)(store.cards.rows({}).value.value)).toBe(0)
  const sizes: number[] = []
  store.cards.rows({ key: 'a' } as never).subscribe(nothing)
  store.cards.rows({ prefix: 'a' }).subscribe(({ value }) => sizes.push(value.size))
  await vi.waitFor(() => expect(sizes).toEqual([0]))
  store.cards.change(cards => cards.at('a').votes.increment())
  await store.close()
  expect([sizes, errors.map(String)]).toEqual([[0, 1], [expect.stringContaining('a filter has only keys')]])
})

test(
  'a filter finds its rows on a server that has renamed the property',
  story(true, async w => {
    const v1 = { cards: eventual(orMap(struct({ column: lwwRegister(''), owner: lwwRegister('') }))) }
    const server = await w.serve(evolve(v1, { cards: inside('cards', { lane: renamed('column') }) }))
    server.cards.change(cards => {
      for (const key of ['todo', 'done', 'other']) cards.at(key).lane.set(key)
      cards.at('other').owner.set('bob')
    })
    const old = await w.open(v1, { onDemand: ['cards'], peers: [w.at.line()] })
    const todo = old.cards.rows({ where: { column: 'todo', owner: '' } })
    todo.subscribe(nothing)
    await w.pass(1000)
    expect([keysOf(todo.value.value), todo.value.isComplete]).toEqual([['todo'], true])
    expect(old.cards.value.has('other')).toBe(false)
  }),
)

test('a handle ends a day after its last use, unless it has a subscriber', async () => {
  let nowMs = 0
  const clock = { wallMs: () => 0, monotonicMs: () => nowMs, after: () => nothing }
  await rowsCode.load()
  const store = await open(schema, { clock })
  onTestFinished(() => store.close())
  const rowsOf = (key: string) => store.cards.rows({ keys: [key] })
  const keys = ['idle', 'asked again', 'subscribed', 'left late']
  const handles = keys.map(rowsOf)
  rowsOf('subscribed').subscribe(nothing)
  const unsubscribe = rowsOf('left late').subscribe(nothing)
  nowMs = 20 * 3_600_000
  rowsOf('asked again')
  unsubscribe()
  nowMs = 25 * 3_600_000
  rowsOf('new')
  expect(keys.filter((key, i) => rowsOf(key) !== handles[i])).toEqual(['idle'])
})

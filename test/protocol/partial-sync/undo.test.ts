// Saved undo histories of maps whose rows come and go.

import { undoOf } from 'meldkit/edit'
import { expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { bytesOf, type Client, contains, rowStory } from './stories'

const onDemand = ['cards', 'orders']
const nothing = () => {}
const order = (owner: string, item: string) => ({ owner, item })
const historyOf = ({ store }: Client) => undoOf(store, ['cards', 'orders'], { groupMs: 0 })

test(
  'an undo after a reload restores a row that was loaded after the first step',
  slow,
  rowStory(async w => {
    for (const key of ['b', 'a']) {
      w.server.orders.change(orders => orders.set(key, order('ann', 'tea')))
      w.server.cards.change(cards => cards.at(key).column.set('doing'))
    }
    const first = await w.client('ann', { onDemand })
    const { orders, cards } = first.store
    historyOf(first)
    for (const key of ['a', 'b']) {
      for (const field of [orders, cards]) field.rows({ keys: [key] }).subscribe(nothing)
      await w.pass(1000)
      orders.change(edit => edit.set(key, order('ann', 'jam')))
      cards.change(edit => edit.at(key).column.set('done'))
      await w.pass(1000)
    }
    const { undo } = historyOf(await first.reload())
    await w.pass(60_000)
    undo()
    undo()
    await w.pass(1000)
    const rowsOf = (key: string) => [w.server.orders.value.get(key)?.item, w.server.cards.value.get(key)?.column]
    expect([...rowsOf('a'), ...rowsOf('b')]).toEqual(['jam', 'done', 'tea', 'doing'])
  }),
)

test(
  'a saved step that grows to another row reverts both',
  rowStory(async w => {
    w.server.orders.change(orders => ['a', 'b'].forEach(key => orders.set(key, order('ann', 'tea'))))
    const first = await w.client('ann')
    first.line.cut()
    undoOf(first.store, ['orders'], { groupMs: Number.POSITIVE_INFINITY })
    for (const key of ['a', 'b']) {
      first.store.orders.change(orders => orders.set(key, order('ann', 'jam')))
      await w.pass(1000)
    }
    const { store } = await first.reload()
    undoOf(store, ['orders']).undo()
    expect([...store.orders.value.values()].map(({ item }) => item)).toEqual(['tea', 'tea'])
  }),
)

test.each([{}, { onDemand }])('a deletion can be undone after a reload, with %j', slow, options =>
  rowStory(async w => {
    w.server.orders.change(orders => orders.set('1', order('ann', 'tea')))
    const first = await w.client('ann', options)
    first.store.orders.rows({}).subscribe(nothing)
    await w.pass(1000)
    historyOf(first)
    first.store.orders.change(orders => orders.delete('1'))
    await w.pass(1000)
    historyOf(await first.reload()).undo()
    await w.pass(1000)
    expect(w.server.orders.value.get('1')?.item).toBe('tea')
  })(),
)

test(
  'a row that becomes hidden does not stay in the saved history of other rows',
  rowStory(async w => {
    w.server.orders.change(orders => orders.set('1', order('ann', 'secret tea')))
    const ann = await w.client('ann')
    historyOf(ann)
    ann.store.orders.change(orders => orders.set('2', order('ann', 'jam')))
    await w.pass(1000)
    w.server.orders.change(orders => orders.set('1', order('bob', 'secret tea')))
    await w.pass(1000)
    expect(contains(ann.disk.records.values(), 'secret')).toBe(false)
  }),
)

test(
  'typing in a row saves its text once',
  slow,
  rowStory(async w => {
    const body = Array.from({ length: 4000 }, (_, i) => (i * i).toString(36)).join(' ')
    w.server.cards.change(cards => cards.at('1').body.insert(0, body))
    const ann = await w.client('ann')
    historyOf(ann)
    for (let i = 0; i < 10; i++) {
      ann.store.cards.change(cards => cards.at('1').body.insert(i, 'x'))
      w.server.cards.change(cards => cards.at('1').body.insert(100, 'y'))
      await w.pass(1000)
    }
    const records = [...ann.disk.records].flatMap(([key, bytes]) => (key.startsWith('undo/') ? [bytes] : []))
    expect(records.length).toBe(10)
    expect(bytesOf(records.toSorted((a, b) => b.length - a.length).slice(1))).toBeLessThan(4000)
  }),
)

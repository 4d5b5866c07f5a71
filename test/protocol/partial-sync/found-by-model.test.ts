// Regression tests for bugs in row sync that `test/system/outbox-model/model.test.ts` found. They do not depend on its
// seeds.

import { addWinsSet, causal, eventual, lwwMap } from 'meldkit'
import { rulesOf } from 'meldkit/store'
import { expect, test } from 'vitest'
import { emptyContext } from '../../../src/clocks/causal-context'
import { fieldSet } from '../../../src/protocol/base/field-set'
import { emptyLedger } from '../../../src/protocol/base/ledger'
import { rowsPseudoField } from '../../../src/protocol/base/pseudo-fields'
import { withoutHidden } from '../../../src/protocol/outbox/common/agreement'
import { noise } from '../../codec/pack-samples'
import { slow } from '../../support/depth'
import { type Story, story } from '../outbox/stories'
import { keysOf, rowStory, rules, type Shop, schema } from './stories'

const onDemand = ['cards', 'orders']
const asAnn = { rules, authorize: () => ({ write: true, user: { id: 'ann' } }) }
const order = (owner: string) => ({ owner, item: 'tea' })

test(
  'with a read list, rows are incomplete until they are loaded',
  rowStory(
    async w => {
      const { store } = await w.client('ann', { onDemand })
      expect(store.orders.rows({}).value.isComplete).toBe(false)
    },
    { authorize: () => ({ read: ['orders'], user: { id: 'ann' } }) },
  ),
)

test('the ledger for a read list does not take a marker for a field with missing changes', () => {
  const missingElsewhere = { ...emptyContext(), ids: ['ann#1'], values: [[1, 1]] } as never
  const ledger = { ...emptyLedger, missing: new Map([['orders', emptyContext()]]), missingElsewhere }
  const hidden = fieldSet(['orders', rowsPseudoField('eventual', 'orders')], true)
  expect(withoutHidden(ledger, hidden).missing.size).toBe(0)
})

test(
  'a tab still shares its pending changes with a tab that has loaded rows through it',
  slow,
  story(true, async w => {
    await w.serve(schema, asAnn)
    const [tabs, line] = [w.channel(), w.at.line()]
    const outer = await w.open(schema, { onDemand, peers: [tabs, line] })
    const inner = await w.open(schema, { onDemand, peers: [tabs] })
    await w.pass(1000)
    line.cut()
    outer.tags.change(tags => tags.add('offline'))
    await w.pass(1000)
    expect([...inner.tags.value]).toEqual(['offline'])
  }),
)

test(
  'a tab learns at once that the server has accepted a hidden row from another tab',
  story(true, async w => {
    await w.serve(schema, asAnn)
    const tabs = w.channel()
    const start = () => w.open(schema, { peers: [tabs, w.at.line()] })
    const [first, second] = [await start(), await start()]
    await w.pass(1000)
    first.orders.change(orders => orders.set('gift', order('bob')))
    await w.pass(1000)
    expect([second.status().server.pending, second.orders.value.size]).toEqual([0, 0])
  }),
)

test(
  'rows that stay readable for a changed user are still there after an offline reload',
  slow,
  rowStory(async w => {
    const [ann, admin] = [await w.client('ann'), await w.client('admin')]
    const give = ({ orders }: Shop, prefix: string) =>
      orders.change(edit => {
        for (let at = 0; at < 40; at++) edit.set(`${prefix}${at}`, order('ann'))
      })
    w.server.tags.change(tags => tags.add('new'))
    await w.reached(give(admin.store, 'a'))
    give(w.server, 'b')
    await w.pass(1000)
    w.server.permit('ann', { write: true, user: { id: 'ann', isAdmin: false } })
    await w.pass(1000)
    give(w.server, 'c')
    await w.pass(1000)
    ann.line.cut()
    const { store } = await ann.reload()
    expect([store.orders.value.size, store.status().damaged]).toEqual([120, []])
  }),
)

test(
  'a hidden row goes when the server refuses the pending change that has kept it',
  slow,
  story(true, async w => {
    let permissions = { write: true, user: { id: 'ann' } }
    const server = await w.serve(schema, { rules, authorize: () => permissions })
    server.orders.change(orders => orders.set('mine', order('ann')))
    const [tabs, line] = [w.channel(), w.at.line()]
    const outer = await w.open(schema, { peers: [tabs, line] })
    const inner = await w.open(schema, { peers: [tabs] })
    await w.pass(1000)
    line.cut()
    inner.orders.change(orders => orders.set('mine', { owner: 'ann', item: 'milk' }))
    permissions = { write: false, user: { id: 'nobody' } }
    await w.pass(1000)
    line.heal()
    await w.pass(2000)
    expect([outer.orders.value.size, inner.orders.value.size]).toEqual([0, 0])
  }),
)

test(
  'two users on one channel share no pending changes of a class without read rules',
  story(true, async w => {
    const mixed = { orders: eventual(lwwMap<string>()), tags: causal(addWinsSet<string>()) }
    await w.serve(mixed, {
      rules: rulesOf(mixed, { orders: { read: ({ user, row }) => row === user } }),
      authorize: (_, { name }) => ({ write: true, user: name }),
    })
    const [hub, line] = [w.channel(), w.at.line()]
    hub.cut('ann')
    const ann = await w.open(mixed, { replica: 'ann', peers: [hub, line] })
    const bob = await w.open(mixed, { replica: 'bob', peers: [hub, w.at.line()] })
    await w.pass(1000)
    hub.heal('ann')
    line.cut()
    ann.tags.change(tags => tags.add('offline'))
    await w.pass(1000)
    expect(bob.tags.value.size).toBe(0)
  }),
)

/** Each of some new clients makes a transaction with a tag and an order. */
async function buy(w: Story, ...names: string[]): Promise<void> {
  for (const name of names) {
    const store = await w.open(schema, { peers: [w.at.line()] })
    const receipt = store.transaction('eventual', ({ tags, orders }) => {
      tags.add(name)
      orders.set(name, order('ann'))
    })
    await w.reached(receipt)
  }
}

/** Returns a list that gains each value in which the tags and the orders differ. */
function splitsIn(store: Shop): unknown[] {
  const splits: unknown[] = []
  store.subscribe(({ tags, orders }) => void (tags.size !== orders.size && splits.push([...tags])))
  return splits
}

test.each(['online', 'offline'])(
  'a new tab sees no transaction in part while it catches up with an %s tab',
  slow,
  state =>
    story(true, async w => {
      await w.serve(schema, asAnn)
      const [tabs, line] = [w.channel(), w.at.line()]
      await w.open(schema, { peers: [tabs, line] })
      await w.open(schema, { peers: [tabs] })
      await w.pass(1000)
      await buy(w, 'a', 'b', 'c')
      if (state === 'offline') line.cut()
      await w.pass(1000)
      const late = await w.open(schema, { peers: [tabs] })
      const splits = splitsIn(late)
      await w.pass(1000)
      expect([splits, late.orders.value.size]).toEqual([[], 3])
    })(),
)

test(
  'a new client sees no transaction in part if the server has an earlier snapshot',
  slow,
  story(true, async w => {
    await w.serve(schema, asAnn)
    await w.open(schema, { peers: [w.at.line()] })
    await buy(w, ...'abcdefghijkl')
    const late = await w.open(schema, { peers: [w.at.line()] })
    const splits = splitsIn(late)
    await w.pass(1000)
    expect([splits, late.orders.value.size]).toEqual([[], 12])
  }),
)

test(
  'a client sees no transaction in part if the server accepts several in one step',
  story(true, async w => {
    await w.serve(schema, { ...asAnn, disk: w.disk(100) })
    const start = () => w.open(schema, { peers: [w.at.line()] })
    const [reader, ...writers] = [await start(), await start(), await start(), await start()]
    await w.pass(1000)
    const splits = splitsIn(reader)
    writers.forEach((writer, at) => {
      for (const item of ['forbidden', `tea ${at}`])
        writer.transaction('eventual', ({ tags, orders }) => {
          tags.add(item)
          orders.set(item, { owner: 'ann', item })
        })
    })
    await w.pass(1000)
    expect([splits, reader.orders.value.size]).toEqual([[], 3])
  }),
)

test(
  'a tab with a late line sees no transaction in part when a tab that is ahead starts to follow it',
  slow,
  story(true, async w => {
    await w.serve(schema, asAnn)
    const [tabs, quick, late] = [w.channel(), w.at.line(), w.at.line()]
    const first = await w.open(schema, { peers: [tabs, quick] })
    const inner = await w.open(schema, { peers: [tabs] })
    await buy(w, 'a')
    await w.pass(1000)
    const behind = await w.open(schema, { peers: [tabs, late] })
    await w.pass(1000)
    const splits = [behind, inner].map(splitsIn)
    late.latencyMs = 3000
    await buy(w, 'b')
    await w.pass(200)
    expect([inner.orders.value.size, behind.orders.value.size]).toEqual([2, 1])
    await w.close(first)
    await w.pass(1000)
    expect([splits, behind.orders.value.size]).toEqual([[[], []], 2])
    await buy(w, 'c')
    await w.pass(30_000)
    expect([splits, inner.orders.value.size, behind.orders.value.size]).toEqual([[[], []], 3, 3])
  }),
)

test(
  'a tab gets a whole transaction through its neighbor, also if a row of a new writer enters with it',
  story(true, async w => {
    const server = await w.serve(schema, asAnn)
    const other = await w.open(schema, { peers: [w.at.line()] })
    const tabs = w.channel()
    await w.open(schema, { peers: [tabs, w.at.line()] })
    const inner = await w.open(schema, { peers: [tabs] })
    other.cards.change(cards => {
      cards.at('gift').owner.set('bob')
      cards.at('gift').column.set('done')
    })
    await w.pass(1000)
    const counts: number[] = []
    inner.note.subscribe(note => void (note.length > 0 && counts.push(inner.cards.value.size)))
    server.transaction('causal', ({ cards, note }) => {
      cards.at('gift').owner.set('ann')
      note.insert(0, 'A gift for you')
    })
    await w.pass(1000)
    expect(counts).toEqual([1])
  }),
)

test(
  'the cut of a window leaves the disk when its map is hidden',
  story(true, async w => {
    const server = await w.serve(schema, asAnn)
    server.orders.change(orders => {
      orders.set('first', { owner: 'ann', item: 'a secret' })
      orders.set('second', { owner: 'ann', item: 'tea' })
    })
    const disk = w.disk()
    const store = await w.open(schema, { replica: 'ann', onDemand, peers: [w.at.line()], disk })
    const window = store.orders.rows({ sortBy: 'item', limit: 1 })
    window.subscribe(() => {})
    await w.pass(1000)
    expect(window.value.total).toBe(2)
    server.permit('ann', { read: ['tags'], user: { id: 'ann' } })
    await w.pass(1000)
    const secrets = [...disk.records].filter(([, bytes]) => Buffer.from(bytes).includes('a secret'))
    expect([secrets.map(([key]) => key), window.value.total]).toEqual([[], 0])
  }),
)

test(
  'an import does not restore a deleted row of a filter that is loaded and empty',
  story(true, async w => {
    const server = await w.serve(schema, asAnn)
    async function load() {
      const store = await w.open(schema, { onDemand, peers: [w.at.line()] })
      store.orders.rows({}).subscribe(() => {})
      await w.pass(1000)
      return store
    }
    const first = await load()
    first.orders.change(orders => orders.set('gift', order('ann')))
    await w.pass(1000)
    const bytes = first.export()
    server.orders.change(orders => orders.delete('gift'))
    const second = await load()
    second.import(bytes)
    expect(second.orders.value.size).toBe(0)
  }),
)

test(
  'a tab without a server connection never hides its new row when a row of a new writer arrives with it',
  slow,
  story(true, async w => {
    const server = await w.serve(schema, asAnn)
    const other = await w.open(schema, { peers: [w.at.line()] })
    const [tabs, line] = [w.channel(), w.at.line()]
    await w.open(schema, { peers: [tabs, line] })
    const inner = await w.open(schema, { peers: [tabs] })
    other.cards.change(cards => {
      cards.at('gift').owner.set('bob')
      cards.at('gift').column.set('done')
    })
    await w.pass(1000)
    const shown = new Set<string>()
    inner.cards.subscribe(cards => void shown.add(keysOf(cards).join()))
    inner.transaction('causal', ({ cards, note }) => {
      cards.at('own').owner.set('ann')
      note.insert(0, 'My card')
    })
    // A long download delays the next two changes, so that they travel in one patch.
    line.capacity = { up: 1_000_000, down: 4000, hiddenBytes: 100 }
    const next = noise(1)
    server.note.change(note => note.insert(0, Array.from({ length: 50_000 }, () => next().toString(36)).join('')))
    await w.pass(50)
    server.cards.change(cards => cards.at('gift').owner.set('ann'))
    await w.pass(100_000)
    expect([...shown]).toEqual(['own', 'gift,own'])
  }),
)

test(
  'a row that is edited during a reset stays while that change is pending, also if the new state lacks it',
  slow,
  rowStory(async w => {
    // This client keeps a partial copy from before the card, so the server sends its writer only with the row.
    await w.client('ben', { onDemand })
    const author = await w.client('cem')
    author.store.cards.change(cards => {
      cards.create('a')
      cards.at('a').body.insert(0, 'Draft')
    })
    const { store, line } = await w.client('ann', { onDemand })
    store.cards.rows({ where: { column: 'todo' } }).subscribe(() => {})
    await w.pass(1000)

    line.latencyMs = 50
    w.server.permit('ann', { write: true, user: { id: 'ann', isAdmin: false } })
    await w.pass(50)
    w.server.cards.change(cards => cards.at('a').column.set('done'))
    // The client has asked for the new state by now.
    await w.pass(110)
    const receipt = store.cards.change(cards => cards.at('a').votes.increment())
    const bodies = new Set<string | undefined>()
    for (; store.status().server.pending > 0; await w.pass(5)) bodies.add(store.cards.value.get('a')?.body)
    expect([[...bodies], await w.reached(receipt)]).toEqual([['Draft'], 'ok'])
  }),
)

// Scripted tests of peers that may not read all fields.

import { addWinsSet, type Edit, lwwRegister, openStruct, type Replica, text, view } from 'meldkit'
import { beforeEach, describe, expect, test } from 'vitest'
import type { ChangeFilter } from '../../../src/protocol/base/change-filter'
import { historyOf } from '../../../src/protocol/base/field-set'
import { shownOf } from '../../../src/protocol/kernel/outbox-context'
import { emptyPartial, peersOf } from '../../../src/protocol/state/partial-state'
import { status } from '../../../src/protocol/status'
import { slow } from '../../support/depth'
import type { NodeRequest } from '../support/full-node'
import { asClient } from '../support/full-node'
import { type Network, network, textOf } from '../support/pair'

const Board = openStruct({ chat: addWinsSet<string>(), plans: addWinsSet<string>(), notes: text() })
const Logs = openStruct({ log: addWinsSet<string>() })
const weak = ['here', 'rounds'].map(name => ({
  name,
  expireMs: 60_000,
  gatherMs: 0,
  isRepeated: true,
  writersMax: 100,
}))
const options = {
  eventual: Board,
  causal: Logs,
  strong: ['goods', 'safe'],
  groups: { goods: ['stock', 'price'], safe: ['safe'] },
  weak,
  sync: { isReliable: true },
  topology: asClient,
}

let net: Network
let hiddenNow: readonly string[] = []
/** A client may not change a field that it may not read. */
const changeFilter: ChangeFilter = ({ data }) => (data.some(name => hiddenNow.includes(name)) ? 'hidden' : undefined)
beforeEach(() => {
  net = network(options)
  hiddenNow = []
  net.start('hub', ['hub'], { ...options, topology: {}, changeFilter } as never)
})

const link = (client: string, hidden: readonly string[], server = 'hub') => {
  const pair = [client, server].sort().join(' ')
  hiddenNow = hidden
  net.cutPairs.add(pair)
  if (net.state(client) === undefined) net.start(client, ['hub'])
  net.deliverAll([
    [server, { kind: 'disconnected', peer: client }],
    [client, { kind: 'disconnected', peer: server }],
  ])
  net.cutPairs.delete(pair)
  net.deliverAll([
    [server, { kind: 'connected', peer: client, role: 'client', hidden, hasOutbox: true }],
    [client, { kind: 'connected', peer: server, role: 'server', hidden, denied: hidden, hasOutbox: true }],
  ])
  net.run(3000)
}
const add = (name: string, field: 'chat' | 'plans', word: string) =>
  net.ask(name, {
    kind: 'change',
    of: 'eventual',
    recipe: edit => (edit as Record<string, { add(word: string): void }>)[field]?.add(word),
  })
const words = (name: string, field: 'chat' | 'plans'): readonly string[] =>
  [...view(Board, shownOf(net.state(name), 'eventual') as unknown as Replica<typeof Board>)[field]].sort()
const copies = () => net.state('hub').partial.copies.size
/** Returns the text in all messages to a node. */
const sentTo = (name: string) => net.sent.flatMap(({ to, message }) => (to === name ? [textOf(message)] : [])).join()

describe('a server', () => {
  test('syncs all except the hidden fields, in both directions', () => {
    add('hub', 'chat', 'hello')
    add('hub', 'plans', 'secret')
    link('ann', ['plans'])
    add('ann', 'chat', 'hi')
    net.run(100)
    expect([words('ann', 'chat'), words('ann', 'plans')]).toEqual([['hello', 'hi'], []])
    expect([words('hub', 'chat'), words('hub', 'plans')]).toEqual([['hello', 'hi'], ['secret']])
    expect(sentTo('ann')).toContain('hello')
    expect(sentTo('ann')).not.toContain('secret')
  })

  test('keeps one partial copy per set of hidden fields, only while it has clients and only for affected data', () => {
    for (const name of ['ann', 'bob']) link(name, ['plans'])
    expect(copies()).toBe(1)
    link('cy', ['notes', 'plans'])
    expect(copies()).toBe(2)
    link('bob', [])
    expect(copies()).toBe(2)
    for (const peer of ['ann', 'cy']) net.dispatch('hub', { kind: 'disconnected', peer })
    expect(copies()).toBe(0)
  })

  test('keeps no partial copy while all clients read all fields', () => {
    link('ann', [])
    add('ann', 'chat', 'hi')
    net.run(2000)
    expect(net.state('hub').partial).toEqual(emptyPartial())
    expect(peersOf(net.state('hub'), 'eventual')).toBe(net.state('hub').eventual.sync.peers)
  })

  test('knows what its partial clients have', () => {
    link('ann', ['plans'])
    add('hub', 'chat', 'hi')
    net.run(3000)
    const { peers } = status(net.state('hub'))
    expect(peers.get('ann')).toMatchObject({ behind: { eventual: 0, causal: 0 }, needsUpgrade: false })
  })

  test('refuses requests for registers with only hidden fields, and answers the rest', () => {
    link('ann', ['plans', 'price', 'stock'])
    const read = (key: string): NodeRequest => ({ kind: 'read', key })
    expect(net.ask('ann', read('safe'))).toMatchObject({ kind: 'ok' })
    expect(net.ask('ann', read('goods'))).toMatchObject({
      kind: 'failed',
      reason: 'The server does not let this store read stock, price.',
    })
    const name = { operation: 'ann/9' as never, attempt: 1, call: 1 }
    const ask = { kind: 'prepare', ballot: { counter: 1, proposer: 'ann' } } as const
    net.sent.length = 0
    net.dispatch('hub', {
      kind: 'message',
      from: 'ann',
      message: { to: 'strong', kind: 'ask', epoch: 1, key: 'goods', name, ask },
    })
    expect(net.sent.map(({ message }) => message)).toEqual([
      { to: 'strong', kind: 'denied', name, reason: 'This store may not read stock, price.' },
      { to: 'strong', kind: 'refusal', name },
    ])
  })

  test('neither sends nor accepts hidden weak data', () => {
    const publish = (name: string, field: string) =>
      net.ask(name, { kind: 'say', datum: field, content: `${field} of ${name}` })
    const writersAt = (name: string, at: number) => net.state(name).weak.data[at]!.slots.size
    for (const field of ['here', 'rounds']) publish('hub', field)
    link('ann', ['rounds'])
    for (const field of ['here', 'rounds']) publish('ann', field)
    net.run(100)
    expect(sentTo('ann')).toContain('here of hub')
    expect(sentTo('ann')).not.toContain('rounds of hub')
    expect([writersAt('hub', 0), writersAt('hub', 1)]).toEqual([2, 1])
  })
})

describe('a client', () => {
  test('gets a field from the beginning when it may read it later, and loses none of its changes', () => {
    add('hub', 'plans', 'secret')
    link('ann', ['plans'])
    net.dispatch('ann', { kind: 'disconnected', peer: 'hub' })
    add('ann', 'chat', 'offline')
    link('ann', [])
    expect([words('ann', 'chat'), words('ann', 'plans')]).toEqual([['offline'], ['secret']])
    expect([words('hub', 'chat'), words('hub', 'plans')]).toEqual([['offline'], ['secret']])
    expect(net.disk('ann').has('partial')).toBe(false)
  })

  test('shows nothing of a field that it may not read any more, also after a restart, and empties it nowhere', () => {
    add('hub', 'plans', 'secret')
    link('ann', [])
    expect(words('ann', 'plans')).toEqual(['secret'])
    link('ann', ['plans'])
    expect(words('ann', 'plans')).toEqual([])
    net.stop('ann')
    net.start('ann', ['hub'])
    expect([words('ann', 'plans'), net.state('ann').partial.lacks]).toEqual([[], ['plans']])
    link('ann', ['plans'])
    expect(words('hub', 'plans')).toEqual(['secret'])
  })

  test('reports the changes that are dropped with a field', () => {
    link('ann', [])
    net.dispatch('ann', { kind: 'disconnected', peer: 'hub' })
    add('ann', 'chat', 'kept')
    add('ann', 'plans', 'dropped')
    link('ann', ['plans'])
    expect([words('hub', 'chat'), words('hub', 'plans')]).toEqual([['kept'], []])
    const { effect } = net.rejections[0]!
    expect(effect).toMatchObject({ peer: 'hub', of: 'eventual', data: ['plans'] })
    expect(net.rejections.length).toBe(1)
  })

  test('explains why it cannot change a field that it cannot read', () => {
    link('ann', ['plans'])
    expect(add('ann', 'plans', 'mine')).toMatchObject({
      kind: 'failed',
      reason: expect.stringMatching(/^plans: the field cannot be changed/),
    })
    expect(add('ann', 'chat', 'mine')).toMatchObject({ kind: 'ok' })
  })

  test('opens storages of earlier releases, which record no hidden fields', () => {
    net.start('ann', ['hub'])
    add('ann', 'chat', 'hi')
    net.run(10)
    expect([...net.disk('ann').keys()].filter(key => !key.includes('/'))).toEqual([])
    net.stop('ann')
    net.start('ann', ['hub'])
    expect([words('ann', 'chat'), net.state('ann').partial.lacks]).toEqual([['hi'], []])
  })
})

describe('two tabs', () => {
  test('that lack fields sync their common fields, and forward changes to the server for each other', () => {
    add('hub', 'plans', 'secret')
    for (const name of ['ann', 'bob']) link(name, ['plans'])
    for (const name of ['ann', 'bob']) net.dispatch(name, { kind: 'disconnected', peer: 'hub' })
    net.meet('ann', 'bob')
    add('bob', 'chat', 'offline')
    net.run(100)
    net.stop('bob')
    link('ann', ['plans'])
    expect([words('hub', 'chat'), words('hub', 'plans')]).toEqual([['offline'], ['secret']])
  })

  describe.each([
    ['ann', 'bob'],
    ['bob', 'ann'],
  ])('that share pending changes and lose a field, %s first', slow, (...order) => {
    const type = (name: string, character: string) =>
      net.ask(name, { kind: 'change', of: 'eventual', recipe: edit => Object(edit).notes.insert(0, character) })
    const characters = (name: string) =>
      [...String(view(Board, shownOf(net.state(name), 'eventual') as never).notes)].sort().join('')

    test.each([
      ['nobody', false],
      ['ann', false],
      ['bob', false],
      ['nobody', true],
    ])('deliver each one once (%s restarts; the field was changed: %s)', (restarted, isChanged) => {
      // It is too long to share a disk record with the later changes.
      add('hub', 'plans', Array.from({ length: 500 }, (_, i) => i).join())
      for (const name of order) link(name, [])
      for (const name of order) {
        net.cutPairs.add(`${name} hub`)
        net.dispatch(name, { kind: 'disconnected', peer: 'hub' })
      }
      net.meet('ann', 'bob')
      type('ann', 'a')
      type('bob', 'b')
      if (isChanged) add('bob', 'plans', 'dropped')
      type('bob', 'c')
      net.run(100)
      if (restarted !== 'nobody') {
        net.stop(restarted)
        net.start(restarted, ['hub'])
        net.meet('ann', 'bob')
      }
      for (const name of order) link(name, ['plans'])
      type('ann', 'd')
      type('bob', 'e')
      net.run(20_000)
      expect(['hub', ...order].map(characters)).toEqual(['abcde', 'abcde', 'abcde'])
      expect(words('hub', 'plans')).toHaveLength(1)
    })
  })

  test('a tab that restarts and loses a field still delivers the changes of a closed tab', () => {
    for (const name of ['ann', 'bob']) {
      link(name, [])
      net.cutPairs.add(`${name} hub`)
      net.dispatch('hub', { kind: 'disconnected', peer: name })
    }
    net.meet('ann', 'bob')
    for (const name of ['ann', 'bob']) add(name, 'chat', name)
    net.run(100)
    for (const name of ['ann', 'bob']) net.stop(name)
    net.start('ann', ['hub'])
    link('ann', ['plans'])
    expect(words('hub', 'chat')).toEqual(['ann', 'bob'])
  })
})

test('fields of non-text types are hidden too', () => {
  const Prices = openStruct({ shown: lwwRegister(0), cost: lwwRegister(0) })
  const shop = network({ eventual: Prices, causal: Logs, strong: [], sync: { isReliable: true } })
  for (const name of ['hub', 'ann']) shop.start(name, ['hub'])
  const set = (name: string, field: 'shown' | 'cost', value: number) =>
    shop.ask(name, {
      kind: 'change',
      of: 'eventual',
      recipe: edit => (edit as Record<string, { set(value: number): void }>)[field]?.set(value),
    })
  set('hub', 'cost', 7)
  shop.deliverAll([
    ['hub', { kind: 'connected', peer: 'ann', role: 'client', hidden: ['cost'], hasOutbox: true }],
    ['ann', { kind: 'connected', peer: 'hub', role: 'server', hidden: ['cost'], hasOutbox: true }],
  ])
  set('ann', 'shown', 9)
  shop.run(3000)
  const shown = (name: string) =>
    view(Prices, shop.state(name).eventual.sync.replica as unknown as Replica<typeof Prices>)
  expect([shown('hub'), shown('ann')]).toEqual([
    { shown: 9, cost: 7 },
    { shown: 9, cost: 0 },
  ])
})

test('a client without history never receives text that was deleted while another one was connected', () => {
  const edit = (recipe: (notes: Edit<typeof Board>['notes']) => unknown) =>
    net.ask('hub', { kind: 'change', of: 'eventual', recipe: board => recipe(Object(board).notes) })
  link('ann', [historyOf('eventual')])
  edit(notes => notes.insert(0, 'SECRET kept'))
  edit(notes => notes.delete(0, 7))
  link('bob', [historyOf('eventual')])
  for (const name of ['ann', 'bob'])
    expect(view(Board, shownOf(net.state(name), 'eventual') as never).notes).toBe('kept')
  expect([copies(), sentTo('ann').includes('SECRET'), sentTo('bob').includes('SECRET')]).toEqual([1, true, false])
})

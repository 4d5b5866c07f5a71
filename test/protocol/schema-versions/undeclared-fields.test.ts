// Members with different schemas keep and transfer the fields that they do not declare.
// @module-tag slow

import { addWinsSet, quorum, register, struct } from 'meldkit'
import { expect, test } from 'vitest'
import type { NodeRequest } from '../support/full-node'
import { type Network, network } from '../support/pair'

const Board = struct({ tags: addWinsSet<string>() })
const first = { eventual: Board, causal: Board, strong: ['stock'] }
const second = { ...first, strong: ['stock', 'orders'], quorum: { theme: quorum(register('light')) } }
const members = ['ann', 'bob', 'cy']

const put = (key: string, value: number): NodeRequest => {
  return { kind: 'update', key, change: () => ({ data: { [key]: value }, result: null }) }
}
const write = (theme: string): NodeRequest => {
  return { kind: 'quorum', key: 'theme', recipe: edit => (edit as { set(to: string): void }).set(theme) }
}
const read = (key: string): NodeRequest => ({ kind: 'read', key })

/** Ann and bob were upgraded, and have written what cy does not know. */
function halfUpgraded(): Network {
  const net = network(second)
  for (const name of ['ann', 'bob']) net.start(name, members)
  net.start('cy', members, first)
  net.run(50)
  expect(net.ask('ann', put('orders', 7))).toMatchObject({ kind: 'ok' })
  expect(net.ask('bob', write('dark'))).toMatchObject({ kind: 'ok' })
  return net
}

test('a membership change by a member with an older schema transfers all fields', () => {
  const net = halfUpgraded()
  for (const name of ['dan', 'eve']) net.start(name, [])
  net.run(10)
  net.ask('cy', { kind: 'members', add: ['dan', 'eve'], remove: ['ann', 'bob'] }, { id: 'admin' })
  net.run(5000)
  expect(net.reply('admin')).toMatchObject({ kind: 'ok', value: { members: ['cy', 'dan', 'eve'] } })
  for (const name of ['ann', 'bob']) net.stop(name)
  expect(net.ask('dan', read('orders'))).toMatchObject({ value: { data: { orders: 7 } } })
  expect(net.ask('eve', { kind: 'quorum', key: 'theme' })).toMatchObject({ value: { value: 'dark' } })
})

test('strong fields move to members that do not declare them, and appear after an upgrade', () => {
  const net = network(second)
  for (const name of members) net.start(name, members)
  net.run(50)
  net.ask('ann', put('orders', 7))
  const next = ['dan', 'eve', 'fay']
  for (const name of next) net.start(name, [], first)
  net.run(10)
  net.ask('ann', { kind: 'members', add: next, remove: members }, { id: 'admin' })
  net.run(5000)
  expect(net.reply('admin')).toMatchObject({ kind: 'ok', value: { members: next } })
  for (const name of members) net.stop(name)
  for (const name of next) {
    net.stop(name)
    net.start(name, [])
  }
  net.run(50)
  expect(net.ask('fay', read('orders'))).toMatchObject({ value: { data: { orders: 7 } } })
})

test('strong fields that no member declares are transferred, and reappear when declared again', () => {
  const net = network(second)
  for (const name of members) net.start(name, members)
  net.run(50)
  net.ask('ann', put('orders', 7))
  for (const name of members) {
    net.stop(name)
    net.start(name, members, first)
  }
  const next = ['dan', 'eve', 'fay']
  for (const name of next) net.start(name, [], first)
  net.run(50)
  net.ask('bob', { kind: 'members', add: next, remove: members }, { id: 'admin' })
  net.run(5000)
  expect(net.reply('admin')).toMatchObject({ kind: 'ok' })
  for (const name of members) net.stop(name)
  for (const name of next) {
    net.stop(name)
    net.start(name, [])
  }
  net.run(50)
  expect(net.ask('fay', read('orders'))).toMatchObject({ value: { data: { orders: 7 } } })
})

// The changes that a session token lists, and the empty changes with which a member keeps tokens short.

import { addWinsSet, lwwRegister, type SessionToken, struct } from 'meldkit'
import { expect, test } from 'vitest'
import { isTokenLong, missingIn, tokenIn } from '../../../src/guarantees/session/frontier'
import { type Network, network } from '../../protocol/support/pair'
import { slow } from '../../support/depth'

const Tags = struct({ tags: addWinsSet<string>() })
const options = { eventual: struct({ title: lwwRegister('') }), causal: Tags, strong: [] }

const add = (net: Network, name: string, tag: string) =>
  net.ask(name, {
    kind: 'change',
    of: 'causal',
    recipe: ((edit: { tags: { add(tag: string): void } }) => edit.tags.add(tag)) as never,
  })

/** The length of a token is roughly proportional to its entries. */
const lengthOf = (token: SessionToken) => token.length

test('a local change stands for all changes received before it', () => {
  const net = network(options)
  const members = ['a', 'b', 'c']
  for (const name of members) net.start(name, members)
  for (const name of members) add(net, name, name)
  net.run(3000)
  const three = tokenIn(net.state('a'))
  add(net, 'a', 'last')
  const one = tokenIn(net.state('a'))
  expect(lengthOf(one)).toBeLessThan(lengthOf(three) / 2)
  expect(missingIn(net.state('a'), three)).toBe(0)
  expect(missingIn(net.state('b'), three)).toBe(0)
  expect(missingIn(net.state('b'), one)).toBe(1)
  net.run(3000)
  expect(missingIn(net.state('b'), one)).toBe(0)
})

test('a change does not cover data that is imported after it', () => {
  const net = network(options)
  for (const name of ['a', 'b', 'c']) {
    net.cut.add(name)
    net.start(name, ['a', 'b', 'c'])
  }
  const take = (name: string, from: string) =>
    net.ask(name, { kind: 'join', of: 'causal', delta: net.state(from).causal.sync.replica })
  add(net, 'a', 'one')
  take('c', 'a')
  add(net, 'b', 'two')
  take('a', 'b')
  const token = tokenIn(net.state('a'))
  expect(missingIn(net.state('c'), token)).toBe(1)
  take('c', 'b')
  expect(missingIn(net.state('c'), token)).toBe(0)
})

test('members that keep reading do not trigger endless empty changes in each other', slow, () => {
  const net = network(options)
  const members = Array.from({ length: 12 }, (_, i) => `m${i}`)
  for (const name of members) net.start(name, members)
  for (let i = 0; i < 30; i++) {
    net.start('guest', members)
    add(net, 'guest', `${i}`)
    net.run(20)
    net.stop('guest')
  }
  let made = 0
  for (let round = 0; round < 5; round++) {
    for (const name of members) {
      if (!isTokenLong(net.state(name))) continue
      made++
      net.ask(name, { kind: 'attest', of: 'causal' })
    }
    net.run(200)
  }
  expect(made).toBeGreaterThan(0)
  expect(made).toBeLessThanOrEqual(members.length)
  for (const name of members) expect(lengthOf(tokenIn(net.state(name)))).toBeLessThan(400)
  expect(isTokenLong(net.state('guest'))).toBe(false)
})

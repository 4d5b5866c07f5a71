// Members and non-members: which member lists are trusted, and which votes count.

import { addWinsSet, operationId, quorum, register, struct } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { copiesOf } from '../../../src/guarantees/quorum/copy'
import type { StrongAsk } from '../../../src/guarantees/strong/wire/messages'
import type { ChangeFilter } from '../../../src/protocol/base/change-filter'
import { votersOf } from '../../../src/protocol/base/members'
import type { AskName } from '../../../src/protocol/wire/node-message'
import type { NodeMessage, NodeRequest } from '../../protocol/support/full-node'
import { type Network, network } from '../../protocol/support/pair'
import { slow } from '../../support/depth'

const Board = struct({ tags: addWinsSet<string>() })
const nobody: ChangeFilter = () => 'No.'
const options = {
  eventual: Board,
  causal: Board,
  strong: ['stock'],
  quorum: { motto: quorum(register('')) },
  changeFilter: nobody,
}
const three = ['ann', 'bob', 'cy']

function started(changeFilter: ChangeFilter = nobody, names: readonly string[] = three): Network {
  const net = network({ ...options, changeFilter })
  for (const name of names) net.start(name, three)
  net.run(50)
  return net
}

const put = (stock: number): NodeRequest => ({
  kind: 'update',
  key: 'stock',
  change: () => ({ data: { stock }, result: null }),
})
const change = (add: readonly string[], remove: readonly string[]): NodeRequest => ({ kind: 'members', add, remove })
const read: NodeRequest = { kind: 'read', key: 'stock' }
const name: AskName = { operation: operationId('eve', 1), attempt: 7, call: 1 }
const deliver = (net: Network, to: string, from: string, message: NodeMessage) =>
  net.dispatch(to, { kind: 'message', from, message })
const asks = (net: Network, from: string, key: string, ask: StrongAsk) =>
  deliver(net, 'ann', from, { to: 'strong', kind: 'ask', epoch: 1, key, name, ask })
const membersAt = (net: Network, at: string) => [...votersOf(net.state(at).members)].sort()

/** Asks for a change of the members, and waits until it is carried out. */
function changed(net: Network, at: string, add: readonly string[], remove: readonly string[]): void {
  net.ask(at, change(add, remove), { id: `${at} ${add}` })
  net.run(10_000)
  expect(net.reply(`${at} ${add}`)).toMatchObject({ kind: 'ok' })
}

describe('a newer member list', () => {
  const later = { epoch: 9, members: ['eve'], next: undefined, removed: three }

  test('from a client is checked with the members first', () => {
    const net = started()
    deliver(net, 'ann', 'eve', { to: 'members', members: later })
    net.run(5000)
    expect(membersAt(net, 'ann')).toEqual(three)
    expect(net.sent.some(({ from, to, message }) => from === 'ann' && to === 'bob' && 'epoch' in message)).toBe(true)
  })

  test('is ignored if it forms no quorum system', () => {
    const net = started(() => undefined)
    for (const from of ['bob', 'eve']) deliver(net, 'ann', from, { to: 'members', members: { ...later, members: [] } })
    expect(membersAt(net, 'ann')).toEqual(three)
    expect(net.ask('ann', read)).toMatchObject({ kind: 'ok' })
  })

  test.each([
    ['without a joint epoch', [2, ['eve'], null, three]],
    ['to nobody', [2, three, [], []]],
    ['to more than can decide', [2, three, Array.from({ length: 99 }, (_, i) => `n${i}`), []]],
    ['to what is no list of members', 'eve'],
  ])('a client that may change the members does not change them %s', slow, (_, members) => {
    const net = started(() => undefined)
    const row = { writer: 'eve', number: 1, result: null, version: 1, place: 1 }
    const value = { value: { members }, version: 1, places: 1, dropped: 0, rows: [row] }
    asks(net, 'eve', '/members', { kind: 'accept', ballot: { counter: 1, proposer: 'z' }, value })
    net.run(5000)
    expect(net.sent.find(({ message }) => 'reason' in message)).toMatchObject({
      to: 'eve',
      message: { reason: /rejected a change of the members/ },
    })
    expect(membersAt(net, 'ann')).toEqual(three)
  })

  test('a member that was removed while it was away learns of it', slow, () => {
    const net = started(nobody, [...three, 'dan'])
    net.cut.add('cy')
    changed(net, 'ann', ['dan'], ['cy'])
    net.cut.delete('cy')
    net.run(10_000)
    expect(net.state('cy').isRemoved).toBe(true)
  })

  // Replaces every member that cy knows.
  function missedTwo(changeFilter: ChangeFilter): Network {
    const net = started(changeFilter, [...three, 'dan', 'eli'])
    net.cut.add('cy')
    changed(net, 'ann', ['dan'], ['bob'])
    net.cut.delete('cy')
    net.cutPairs.add('ann cy')
    net.cutPairs.add('bob cy')
    net.cutPairs.add('cy dan')
    net.cutPairs.add('cy eli')
    changed(net, 'dan', ['eli'], ['ann'])
    for (const gone of ['ann', 'bob']) net.stop(gone)
    net.cutPairs.clear()
    return net
  }

  test('is trusted from a peer that may change members, after two missed changes', slow, () => {
    const net = missedTwo(({ from }) => (from === 'dan' ? undefined : 'No.'))
    net.dispatch('cy', { kind: 'connected', peer: 'dan' })
    net.run(10_000)
    expect(membersAt(net, 'cy')).toEqual(['cy', 'dan', 'eli'])
  })

  test('is trusted from the members that the store was reopened with', slow, () => {
    const net = missedTwo(nobody)
    net.dispatch('cy', { kind: 'connected', peer: 'dan' })
    net.run(10_000)
    expect(membersAt(net, 'cy')).toEqual(three)
    net.stop('cy')
    net.start('cy', ['cy', 'dan', 'eli'])
    net.dispatch('cy', { kind: 'connected', peer: 'dan' })
    net.run(10_000)
    expect(membersAt(net, 'cy')).toEqual(['cy', 'dan', 'eli'])
    expect(net.ask('cy', read)).toMatchObject({ kind: 'ok' })
  })

  test('is trusted from any peer by a new store', () => {
    const net = started()
    net.start('zoe', [])
    net.dispatch('zoe', { kind: 'connected', peer: 'ann' })
    net.run(5000)
    expect(membersAt(net, 'zoe')).toEqual(three)
  })
})

describe('votes', () => {
  const ballot = { counter: Number.MAX_SAFE_INTEGER, proposer: 'z' }
  const value = { value: { stock: 0 }, version: 1, places: 1, dropped: 0, rows: [] }

  test('are given to members alone, whatever ballot a client makes up', () => {
    const net = started()
    asks(net, 'eve', 'stock', { kind: 'prepare', ballot })
    asks(net, 'eve', 'stock', { kind: 'accept', ballot, value })
    net.run(5000)
    expect(net.ask('bob', put(4))).toMatchObject({ kind: 'ok' })
    expect(net.ask('cy', read)).toMatchObject({ value: { data: { stock: 4 } } })
  })

  test('are given on registers of another schema to members only', () => {
    const net = started()
    const small = { counter: 1, proposer: 'z' }
    asks(net, 'eve', 'foreign', { kind: 'accept', ballot: small, value })
    expect(net.state('ann').strong.acceptors.has('foreign')).toBe(false)
    expect(net.sent.at(-1)).toMatchObject({ to: 'eve', message: { kind: 'refusal' } })
    asks(net, 'bob', 'foreign', { kind: 'accept', ballot: small, value })
    expect(net.state('ann').strong.acceptors.has('foreign')).toBe(true)
  })

  test.each(['stock', 'motto'])('of a non-member do not count: %s', key => {
    const net = started()
    for (const away of ['bob', 'cy']) net.cut.add(away)
    const isStrong = key === 'stock'
    net.ask('ann', isStrong ? read : { kind: 'quorum', key }, { id: 'reader' })
    const { message } = net.sent.findLast(({ message }) => 'name' in message)!
    const asked = (message as { readonly name: AskName }).name
    for (const from of ['eve', 'eva', 'evi']) {
      if (isStrong) {
        const answer = { kind: 'promised', accepted: ballot, value } as const
        deliver(net, 'ann', from, { to: 'strong', kind: 'answer', name: asked, answer })
        deliver(net, 'ann', from, { to: 'strong', kind: 'proxy offer', name: asked })
        deliver(net, 'ann', from, { to: 'strong', kind: 'denied', name: asked, reason: 'No.' })
        deliver(net, 'ann', from, { to: 'strong', kind: 'refusal', name: asked })
      } else {
        deliver(net, 'ann', from, { to: 'quorum', kind: 'nothing', name: asked })
        deliver(net, 'ann', from, { to: 'quorum', kind: 'denied', name: asked, reason: 'No.' })
        deliver(net, 'ann', from, { to: 'quorum', kind: 'refusal', name: asked })
      }
    }
    expect(net.reply('reader')).toBe(undefined)
    net.cut.clear()
    net.run(2000)
    expect(net.reply('reader')).toMatchObject({ kind: 'ok' })
  })
})

test('a client cannot exhaust the versions of a quorum register', () => {
  const net = started(() => undefined)
  const copyOf = (seq: number) => copiesOf(register('')).encode({ version: { seq, writer: 'eve/1' }, value: 'mine' })
  for (const seq of [Number.MAX_SAFE_INTEGER, 7])
    deliver(net, 'ann', 'eve', { to: 'quorum', kind: 'write', name, epoch: 1, key: 'motto', copy: copyOf(seq) })
  net.run(100)
  const answers = net.sent.filter(({ to }) => to === 'eve').map(({ message }) => 'kind' in message && message.kind)
  expect(answers).toEqual(['refusal', 'stored'])
  const recipe = ((edit: { set(text: string): void }) => edit.set('ours')) as never
  expect(net.ask('ann', { kind: 'quorum', key: 'motto', recipe })).toMatchObject({ kind: 'ok' })
})

test('a client switches to another member when its proxy is down', () => {
  const net = started(() => undefined)
  net.start('kim', three)
  expect(net.ask('kim', put(5))).toMatchObject({ kind: 'ok' })
  const first = net.state('kim').strong.proxy!
  net.cut.add(first)
  net.ask('kim', put(6), { id: 'later' })
  net.run(2000)
  expect(net.reply('later')).toMatchObject({ kind: 'ok' })
  expect(net.state('kim').strong.proxy).not.toBe(first)
})

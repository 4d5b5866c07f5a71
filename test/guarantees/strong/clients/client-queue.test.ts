// Clients change one strong register through members. They take turns, and their changes are agreed in batches.

import { addWinsSet, type OperationId, operationId, struct } from 'meldkit'
import { expect, test } from 'vitest'
import type { StrongAsk } from '../../../../src/guarantees/strong/wire/messages'
import type { ChangeFilter } from '../../../../src/protocol/base/change-filter'
import type { NodeRequest } from '../../../protocol/support/full-node'
import { type Network, network } from '../../../protocol/support/pair'
import { slow } from '../../../support/depth'

const Board = struct({ tags: addWinsSet<string>() })
const three = ['ann', 'bob', 'cy']
const add: NodeRequest = {
  kind: 'update',
  key: 'stock',
  change({ stock = 0 }) {
    return { data: { stock: (stock as number) + 1 }, result: stock as number }
  },
}
const read: NodeRequest = { kind: 'read', key: 'stock' }
const names = Array.from({ length: 40 }, (_, i) => `client${i}`)

function started(members: readonly string[], clients: readonly string[], changeFilter?: ChangeFilter): Network {
  const net = network({
    eventual: Board,
    causal: Board,
    strong: ['stock'],
    sync: { isReliable: true },
    ...(changeFilter && { changeFilter }),
  })
  for (const name of [...members, ...clients]) net.start(name, members)
  for (const name of members) {
    for (const peer of members) if (peer !== name) net.dispatch(name, { kind: 'connected', peer })
  }
  net.run(50)
  return net
}

const onlyReads: ChangeFilter = ({ from }) => (from === 'eve' ? 'It may only read.' : undefined)

/** Sends a request from all clients at once, and runs the network. */
const askAll = (net: Network, clients: readonly string[], number: number) =>
  net.deliverAll(clients.map(name => [name, { kind: 'request', operation: operationId(name, number), request: add }]))

const resultsOf = (net: Network, clients: readonly string[]) =>
  clients.map(name => {
    const reply = net.reply(name)
    return reply?.kind === 'ok' && reply.value.kind === 'updated' ? reply.value.result : reply
  })

test('40 concurrent changes of one register each succeed exactly once', slow, () => {
  const net = started(three, names)
  for (const number of [1, 2, 3]) {
    askAll(net, names, number)
    net.run(1000)
    const results = resultsOf(net, names) as readonly number[]
    expect(results.toSorted((a, b) => a - b)).toEqual(names.map((_, at) => at + (number - 1) * names.length))
  }
  expect(net.ask('ann', read)).toMatchObject({ value: { data: { stock: 120 } } })
})

test('the changes of many clients are agreed in batches', slow, () => {
  const net = started(three, names)
  askAll(net, names, 1)
  net.run(1000)
  net.sent.length = 0
  askAll(net, names, 2)
  net.run(1000)
  const rounds = net.sent.filter(
    ({ from, to, message }) => from === 'ann' && to === 'bob' && message.to === 'strong' && message.kind === 'ask',
  )
  expect(rounds.length).toBeLessThan(names.length)
})

test('a client that reaches one of three members changes and reads', () => {
  const net = started(three, ['kim'])
  for (const name of ['bob', 'cy']) net.cutPairs.add([name, 'kim'].sort().join(' '))
  net.ask('kim', add, { id: 'kim' })
  net.run(3000)
  expect(net.reply('kim')).toMatchObject({ kind: 'ok' })
  net.ask('kim', read, { id: 'look' })
  net.run(3000)
  expect(net.reply('look')).toMatchObject({ value: { data: { stock: 1 } } })
})

test('a client that is silent in its turn delays the queue only briefly, and no client gives up', () => {
  const net = started(['ann'], ['eve', 'kim'])
  for (const name of ['eve', 'kim']) net.ask(name, read)
  const name = { operation: operationId('eve', 9) as OperationId, attempt: 7, call: 1 }
  const ask = { kind: 'prepare', ballot: { counter: 1, proposer: 'eve' } } as const
  net.dispatch('ann', {
    kind: 'message',
    from: 'eve',
    message: { to: 'strong', kind: 'proxy ask', epoch: 1, key: 'stock', name, ask },
  })
  net.ask('kim', add, { id: 'kim' })
  net.run(400)
  expect(net.reply('kim')).toBeUndefined()
  expect(net.sent.some(({ to, message }) => to === 'kim' && 'kind' in message && message.kind === 'queued')).toBe(true)
  net.run(300)
  expect(net.reply('kim')).toMatchObject({ kind: 'ok' })
})

/** Requests a turn for a client, and never uses it. */
function askSilently(net: Network, from: string, attempt: number): void {
  const name = { operation: operationId(from, 9) as OperationId, attempt, call: 1 }
  const ask = { kind: 'prepare', ballot: { counter: 1, proposer: from } } as const
  net.dispatch('ann', {
    kind: 'message',
    from,
    message: { to: 'strong', kind: 'proxy ask', epoch: 1, key: 'stock', name, ask },
  })
}

test('a silent client gets a short turn if turns are short, and then moves to the back', slow, () => {
  const net = started(['ann'], ['eve', 'kim', ...names])
  for (const number of [1, 2]) {
    askAll(net, names, number)
    net.run(500)
  }
  askSilently(net, 'eve', 7)
  net.ask('kim', add, { id: 'kim' })
  expect(net.reply('kim')).toBeUndefined()
  net.run(110)
  expect(net.reply('kim')).toMatchObject({ value: { result: 80 } })
  // Of two silent clients, only the one that was not silent before delays kim.
  askSilently(net, 'lea', 7)
  askSilently(net, 'eve', 8)
  net.ask('kim', add, { id: 'kim again' })
  net.run(110)
  expect(net.reply('kim again')).toMatchObject({ value: { result: 81 } })
})

test('a client that may only read gets no turn to write', () => {
  const net = started(['ann'], ['eve', 'kim'], onlyReads)
  for (const name of ['eve', 'kim']) net.ask(name, read)
  askSilently(net, 'eve', 7)
  net.ask('kim', add, { id: 'kim' })
  expect(net.reply('kim')).toMatchObject({ kind: 'ok' })
})

test('a change by a member waits for the current turn, and nothing is lost', slow, () => {
  const net = started(three, names)
  askAll(net, names, 1)
  net.deliverAll(
    [...names, ...three].map(name => [name, { kind: 'request', operation: operationId(name, 2), request: add }]),
  )
  net.run(3000)
  expect(new Set(resultsOf(net, [...names, ...three])).size).toBe(43)
  expect(net.ask('ann', read)).toMatchObject({ value: { data: { stock: 83 } } })
})

test('clients of three members that compete are all served', slow, () => {
  const net = started(three, names)
  for (const [at, name] of names.entries()) {
    for (const member of three) if (member !== three[at % 3]) net.cutPairs.add([member, name].sort().join(' '))
  }
  for (const number of [1, 2]) {
    askAll(net, names, number)
    net.run(5000)
    expect(resultsOf(net, names).filter(result => typeof result !== 'number')).toEqual([])
  }
  expect(net.ask('ann', read)).toMatchObject({ value: { data: { stock: 80 } } })
})

test('with a change filter, the clients of all members share one queue, which no forbidden change enters', slow, () => {
  const all = [...names, 'eve']
  const net = started(three, all, onlyReads)
  for (const [at, name] of all.entries()) {
    const own = name === 'eve' ? 'bob' : three[at % 3]
    for (const member of three) if (member !== own) net.cutPairs.add([member, name].sort().join(' '))
  }
  for (const number of [1, 2]) {
    net.sent.length = 0
    askAll(net, all, number)
    net.run(500)
    expect(resultsOf(net, names).filter(result => typeof result !== 'number')).toEqual([])
    expect(net.reply('eve')).toMatchObject({ kind: 'failed', reason: expect.stringMatching(/It may only read/) })
  }
  const hasLed = (name: string) =>
    net.sent.some(({ from, message }) => from === name && message.to === 'strong' && message.kind === 'ask')
  expect(three.filter(hasLed)).toEqual(['ann'])
  const nothing: NodeRequest = { kind: 'update', key: 'stock', change: data => ({ data, result: 'same' }) }
  net.ask('eve', nothing, { id: 'eve again' })
  net.run(500)
  expect(net.reply('eve again')).toMatchObject({ value: { result: 'same' } })
  expect(net.ask('ann', read)).toMatchObject({ value: { data: { stock: 80 } } })
})

test('a member checks a change against the state that it sent, not the base that the client claims', () => {
  const filtered: unknown[] = []
  const net = started(three, ['kim', 'eve'], ({ from, data }) => void filtered.push([from, data]))
  for (const name of ['kim', 'eve'])
    for (const member of ['ann', 'cy']) net.cutPairs.add([member, name].sort().join(' '))
  net.ask('kim', add, { id: 'kim' })
  net.run(500)
  const ask = (call: number, ask: StrongAsk) => {
    const name = { operation: operationId('eve', 9) as OperationId, attempt: 7, call }
    net.dispatch('bob', {
      kind: 'message',
      from: 'eve',
      message: { to: 'strong', kind: 'proxy ask', epoch: 1, key: 'stock', name, ask },
    })
    net.run(100)
    return net.sent.findLast(({ to, message }) => to === 'eve' && message.to === 'strong')?.message
  }
  const ballot = { counter: 1, proposer: 'eve' }
  const row = { writer: 'eve', number: 9, result: null, version: 2, place: 2 }
  const made = { value: { stock: 5 }, version: 2, places: 2, dropped: 0, rows: [row] }
  // It has left out the change before it.
  expect(ask(2, { kind: 'accept', ballot, value: made })).toMatchObject({ answer: { kind: 'refused' } })
  const found = ask(3, { kind: 'prepare', ballot }) as unknown as { answer: { value: { rows: [] } } }
  const { rows } = found.answer.value
  filtered.length = 0
  expect(ask(4, { kind: 'accept', ballot, value: { ...made, rows: [...rows, row] } })).toMatchObject({
    answer: { kind: 'accepted' },
  })
  expect(filtered).toEqual([['eve', ['stock']]])
})

test('clients continue when the member with the queue is down', () => {
  const net = started(three, ['kim', 'lea'])
  for (const member of ['ann', 'cy'])
    for (const name of ['kim', 'lea']) net.cutPairs.add([member, name].sort().join(' '))
  askAll(net, ['kim', 'lea'], 1)
  net.run(3000)
  expect(net.state('ann').strong.queues.has('stock')).toBe(true)
  net.cut.add('ann')
  askAll(net, ['kim', 'lea'], 2)
  net.run(6000)
  expect(new Set(resultsOf(net, ['kim', 'lea']))).toEqual(new Set([2, 3]))
})

test('a client leaves a member that reaches no majority for one that does', () => {
  const net = started(three, ['kim'])
  expect(net.ask('kim', add)).toMatchObject({ kind: 'ok' })
  for (const other of ['bob', 'cy']) net.cutPairs.add(`ann ${other}`)
  net.ask('kim', add, { id: 'kim' })
  net.run(6000)
  expect(net.reply('kim')).toMatchObject({ kind: 'ok' })
  expect(net.ask('bob', read)).toMatchObject({ value: { data: { stock: 2 } } })
})

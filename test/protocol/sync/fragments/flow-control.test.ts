// The flow control of fragments and range comparisons, and the isolation of rejected changes.

import { change, type Delta, lwwMap, replica, type SyncMessage, type SyncOptions, struct, view } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { byteWriter } from '../../../../src/codec/byte-writer'
import { sendsOnly } from '../../../../src/protocol/sync/core/sync'
import {
  assemblyOf,
  encodeHead,
  encodeState,
  sealFor,
  withFragment,
} from '../../../../src/protocol/sync/fragments/fragment'
import { decodeQuery } from '../../../../src/protocol/sync/ranges/range-codec'
import { type Envelope, network } from '../support/by-hand'
import { findOut } from '../support/ranges'
import { same } from '../support/same'

const Board = struct({ rows: lwwMap<number>() })
type Version = Delta<typeof Board>
const written = (writer: string, count: number, from?: Version) =>
  change(Board, replica(Board, writer, from), ({ rows }) => {
    for (let i = 0; i < count; i++) rows.set(`${writer}${i}`, i)
  })[0]
const altered = (envelope: Envelope | undefined, changes: object) =>
  ({ ...envelope, message: { ...envelope?.message, ...changes } }) as Envelope

function meeting(ann: Version, bob?: Version, options: Partial<SyncOptions<typeof Board>> = {}) {
  const net = network(Board, [], 'arrival', { largeEntries: 5, ...options })
  net.start('ann', ann, ['ann', 'bob'])
  net.start('bob', bob, ['ann', 'bob'])
  return {
    ...net,
    sizes: () => ['ann', 'bob'].map(name => view(Board, net.replica(name)).rows.size),
    sent: () => net.inFlight.splice(0).map(({ message }) => message),
    /** Runs the network, and returns the messages of one kind instead of delivering them. */
    hold(kind: SyncMessage['kind']) {
      const held: Envelope[] = []
      net.run(envelope => envelope.message.kind === kind && held.push(envelope) > 0)
      return held
    },
  }
}

describe('a transfer in three fragments', () => {
  const large = written('m', 610)

  test('resends a missing fragment once, and restarts if the peer has dropped all', () => {
    const net = meeting(large)
    const [progress] = net.hold('had')
    const numbers = [1, 1, 1, 0].map(count => {
      net.deliver(altered(progress, { count }))
      return net.sent().map(message => 'number' in message && message.number)
    })
    expect(numbers).toEqual([[1, 2], [1], [], [0, 1]])
  })

  test('answers a fragment that comes too early, too late or for another session', () => {
    const net = meeting(large)
    const [first] = net.hold('fragment')
    net.deliver(altered(first, { number: 1, head: undefined }))
    net.deliver(altered(first, { to: 1 }))
    expect(net.sent()).toMatchObject([{ kind: 'had', count: 0 }, { kind: 'hello' }])
    net.deliver(first!)
    expect([net.hold('ack').length, net.sizes()]).toEqual([1, [610, 610]])
    net.deliver(first!)
    expect(net.sent()).toMatchObject([{ kind: 'ack', upTo: 1 }])
  })
})

test('a transfer has at most 65,536 fragments', () => {
  const assembly = assemblyOf(Board, encodeHead(Board, written('m', 1)))
  const add = (number: number) => withFragment(assembly, number, true, encodeState(Board, Board.bottom))
  expect(add(65_535).count).toBe(65_536)
  expect(() => add(65_536)).toThrow(expect.objectContaining({ code: 'limit' }))
})

test.each([
  [5, {}, 'full-state fallback'],
  [6, {}, 'state in fragments'],
  [5, { windowBytes: 10 }, 'state in fragments'],
  [5, { messageBytes: 10 }, 'state in fragments'],
])('an empty peer gets %i rows under %j as a %s', (count, options, note) => {
  const net = meeting(written('m', count), undefined, options)
  net.run()
  expect([net.notes('ann'), net.sizes()]).toEqual([[note], [count, count]])
})

describe('a range comparison', () => {
  const common = written('m', 10)
  const [ann, bob] = [written('a', 1, common), written('b', 2, common)]

  test('that both peers start is continued by the first name, and needs no retry', () => {
    const net = meeting(ann, bob)
    const answers = net.hold('answer')
    expect(answers).toMatchObject([{ to: 'ann' }])
    for (const stale of [{ round: 1 }, { begun: 1 }, { session: 1 }, { to: 1 }])
      expect(net.deliver(altered(answers[0], stale))).toEqual([])
    net.deliver(answers[0]!)
    expect(net.inFlight.map(({ message }) => message.kind)).toEqual(['changes', 'hello'])
    net.run()
    expect(net.sizes()).toEqual([13, 13])
  })

  test.each(['ask', 'answer'] as const)('ends with a refusal if an %s is damaged', kind => {
    const net = meeting(ann, common)
    expect(net.deliver(altered(net.hold(kind)[0], { bytes: Uint8Array.of(1) }))).toMatchObject([{ kind: 'refused' }])
  })

  test.each([
    ['sends nothing to a peer with forbidden changes', () => 'no', []],
    ['only sends the difference if this replica may not receive', sendsOnly, ['changes', 'hello']],
  ])('%s', (_, canApply, kinds) => {
    const net = meeting(ann, bob, { canApply })
    net.deliver(net.hold('answer')[0]!)
    expect([net.sent().map(({ kind }) => kind), net.sizes()]).toEqual([kinds, [11, 12]])
  })

  test('drops the entries of subranges that are empty on the peer', () => {
    const other = written('b', 65)
    expect(same(Board, findOut(Board, written('a', 32), other).theirs!, other)).toBe(true)
  })

  test.each([
    ['the names of fields', [0, 1, 'rows']],
    ['the outline of a type', [2, 1, ['other'], null]],
    ['five bits of a hash', [0, 1, ['other'], 0, 1, 32]],
    ['32 bits', [0, 1, ['other'], 0, 1, 31, 1, 2 ** 32]],
  ])('refuses a query without %s', (cause, items) => {
    const writer = byteWriter()
    for (const item of items) typeof item === 'number' ? writer.uint(item) : writer.value(item)
    expect(() => decodeQuery(Board, sealFor(Board, writer), {})).toThrow(cause)
  })
})

describe('a rejection of stored data together with a new change', () => {
  function rejected(key: string) {
    const stored = written('m', 1)
    const net = meeting(stored, undefined, {
      judge: (_, { after }) => (view(Board, after).rows.has(key) ? { reason: 'no', data: [] } : undefined),
    })
    net.inFlight.shift()
    const copied = { from: 'hub', seen: stored.seen }
    net.step('ann', { kind: 'start', replica: net.replica('ann'), members: ['bob'], epoch: 1, copied })
    net.change('ann', ({ rows }) => rows.set('new', 1))
    const reports = () => net.effects('ann').filter(({ kind }) => kind === 'rejected')
    return { ...net, reports, rejection: net.hold('rejected')[0]! }
  }

  test.each([
    ['new', 1, 'made'],
    ['m0', 0, 'mixed'],
  ])('isolates the row %s, and is reported once despite duplicates', (key, accepted, origin) => {
    const net = rejected(key)
    expect(net.deliver(altered(net.rejection, { by: 1 }))).toEqual([{ kind: 'note', note: 'old session dropped' }])
    net.deliver(net.rejection)
    expect(net.deliver(net.rejection)).toEqual([])
    net.run()
    expect(net.deliver(net.rejection)).toEqual([])
    expect([net.sizes()[1], net.reports()]).toMatchObject([accepted, [{ origin }]])
  })

  test('is not reported if the data is the snapshot of a connected server', () => {
    const net = rejected('m0')
    net.step('ann', { kind: 'connected', peer: 'hub', role: 'server' })
    net.deliver(net.rejection)
    net.run()
    expect(net.reports()).toEqual([])
    net.step('ann', { kind: 'disconnected', peer: 'hub' })
    net.change('ann', ({ rows }) => rows.set('later', 1))
    net.pass(10)
    expect(net.reports()).toHaveLength(1)
  })
})

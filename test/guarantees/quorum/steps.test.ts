// Quorum fields message by message: the rounds of an operation, the checks of a replica, and the cache and log of maps.

import { lwwMap, operationId, pnCounter, quorum, register } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { type QuorumMessage, quorumCodec } from '../../../src/guarantees/quorum/codec'
import { copiesOf } from '../../../src/guarantees/quorum/copy'
import { quorumPart } from '../../../src/guarantees/quorum/part'
import { membersKey } from '../../../src/protocol/base/members'
import {
  endedWith,
  requestName,
  type ScriptedNode,
  type ScriptOptions,
  scriptedNode,
} from '../../quorum/support/scripted-node'
import { errorNaming } from '../../support/naming'

type FieldOptions = Parameters<typeof quorum>[1]

const Count = register(0)
const read = { kind: 'quorum', key: 'q' }
const write = { ...read, recipe: (edit: { set(n: number): void }) => edit.set(1) }
const copyAt = (seq: number) => copiesOf(Count).encode({ version: { seq, writer: 'w/1' }, value: seq })
const nodeOf = (self: string, members: string, field: FieldOptions = {}, more: ScriptOptions = {}) =>
  scriptedNode(self, members, { quorum: { q: quorum(Count, field) }, ...more })
const send = (node: ScriptedNode, from: string, more: object = {}) =>
  node.receive(from, { to: 'quorum', kind: 'read', key: 'q', epoch: 1, name: requestName(from), ...more })
const [nothing, stored, refusal] = [{ kind: 'nothing' }, { kind: 'stored' }, { kind: 'refusal' }]
const denied = { kind: 'denied', reason: 'No.' }

describe('an operation', () => {
  test('waits for earlier ones, and is cancelled as `unknown` only if it may be stored', () => {
    const kim = nodeOf('kim', 'a', {}, { operationsMax: 4 })
    const lines = [1, 1, 2, 3, 4, 5].map(number => kim.request(write, number, number === 3))
    expect(lines).toEqual([['read > a'], [], [], [], [], ['failed']])
    expect([2, 3, 1].map(kim.cancel)).toEqual(['failed', 'unknown', 'failed'])
    expect([kim.respond('a', nothing), kim.cancel(4), kim.wait(1000)]).toEqual([['write > a'], 'unknown', []])
  })

  test('that was reported as failed is not stored by a retry', () => {
    const kim = nodeOf('kim', 'a')
    kim.request(write)
    kim.respond('a', nothing)
    expect(kim.respond('a', refusal)).toEqual(['failed'])
    kim.request(write, 1, true)
    expect(kim.respond('a', nothing)).toEqual(['unknown'])
  })

  test('with `queue` pauses longer after each failed round', () => {
    const kim = nodeOf('kim', 'a', { otherwise: 'queue' })
    kim.request(read)
    for (const ms of [200, 400, 600])
      expect([...kim.respond('a', refusal), ...kim.wait(ms)]).toEqual([`${ms} read > a`])
    expect([kim.respond('a', nothing), kim.request(read, 2)]).toEqual([['ok'], ['read > a']])
  })

  test.each([
    [read, '10000 failed'],
    [write, '2400 failed'],
    [{ ...write, deadlineAtMs: 103_000 }, '3000 failed'],
  ])('gives up sooner if its own quorum is not connected (%#)', (request, expected) => {
    const kim = nodeOf('kim', 'ab', { read: 1, write: 2 }, { peers: '' })
    kim.connect('a', { roundTripMs: 300 })
    kim.request(request)
    expect(kim.wait(10_000).at(-1)).toBe(expected)
  })

  test.each([
    [[], 'failed'],
    [['b'], 'unknown'],
  ])('that %j has stored ends with a denial as %s', (holders, kind) => {
    const kim = nodeOf('kim', 'ab')
    kim.request(write)
    for (const peer of 'ab') kim.respond(peer, nothing)
    for (const peer of holders) kim.respond(peer, stored)
    expect([kim.respond('eve', denied, kim.lastTo('a')), kim.respond('a', denied), kim.wait(1000)]).toEqual([
      [],
      [kind],
      [],
    ])
  })

  test('continues among new members if its quorum sizes fit them', () => {
    const [fits, tooLarge] = [nodeOf('kim', 'b'), nodeOf('kim', 'abc', { read: 3 })]
    for (const kim of [fits, tooLarge]) kim.request(write)
    fits.respond('b', nothing)
    expect([fits.replaceMembers('c'), fits.respond('c', refusal)]).toEqual([['write > c'], ['unknown']])
    expect(tooLarge.replaceMembers('ab')).toEqual(['failed'])
  })

  test('on a field that has another type on its member names that member', () => {
    const kim = scriptedNode('kim', 'a', { quorum: { q: quorum(pnCounter()) } })
    kim.request(read)
    kim.respond('a', { kind: 'found', copy: copyAt(1) })
    expect(kim.outcome()).toMatchObject(endedWith('failed', 'another type on a'))
  })

  test('on a hidden field is refused by the client itself, and by its member', () => {
    const [kim, a] = [nodeOf('kim', 'a'), nodeOf('a', 'a')]
    kim.connect('a', { denied: ['q'] })
    a.connect('kim', { hidden: ['q'] })
    expect([kim.request(read), send(a, 'kim')]).toEqual([['failed'], ['denied > kim', 'refusal > kim']])
  })

  test('on an unknown field fails', () => {
    const kim = nodeOf('kim', 'a')
    kim.request({ ...read, key: 'other' })
    expect(kim.outcome()).toMatchObject(endedWith('failed', 'no quorum field'))
  })
})

test.each([membersKey, 'group', '\u0001q'])('a quorum field cannot have the key %j', key => {
  const options = { quorum: { [key]: quorum(Count) }, groups: { group: ['n'] } }
  expect(() => scriptedNode('a', 'a', options).request({ ...read, key })).toThrow(errorNaming('argument', 'Rename'))
})

describe('a replica with a change filter', () => {
  const filtered: ScriptOptions = { changeFilter: ({ from }) => (from === 'kim' ? undefined : 'Read only.') }
  const denial = ['denied > eve', 'refusal > eve']

  test.each([
    ['eve', 5, ['stored > eve']],
    ['eve', 6, denial],
    ['kim', 5 + 2 ** 20, ['stored > kim']],
    ['kim', 6 + 2 ** 20, ['refusal > kim']],
    ['b', 6 + 2 ** 20, ['stored > b']],
  ])('at version 5 answers a write of %s with version %i', (from, seq, expected) => {
    const a = nodeOf('a', 'ab', {}, filtered)
    send(a, 'b', { kind: 'write', copy: copyAt(5) })
    expect(send(a, from, { kind: 'write', copy: copyAt(seq) })).toEqual(expected)
  })

  test.each([
    [{ kind: 'found', copy: copyAt(5) }, ['stored > eve']],
    [{ kind: 'found', copy: copyAt(4) }, denial],
    [nothing, denial],
  ])('confirms the read repair of a read-only client only if a quorum has the value (%#)', (answer, expected) => {
    const a = nodeOf('a', 'ab', { repair: 'awaited' }, filtered)
    expect(send(a, 'eve', { kind: 'write', copy: copyAt(5) })).toEqual(['read > b'])
    expect(a.respond('b', answer)).toEqual(expected)
  })

  test('runs one quorum read per client, up to the limit', () => {
    const a = nodeOf('a', 'ab', { repair: 'awaited' }, { ...filtered, operationsMax: 2 })
    const lines = [
      send(a, 'eve'),
      send(a, 'eve'),
      send(a, 'eve', { name: requestName('eve', 2) }),
      send(a, 'kim', { epoch: 2 }),
      send(a, 'kim'),
      send(a, 'dan'),
    ]
    expect(lines).toEqual([['read > b'], [], ['read > b'], [], ['read > b'], []])
    expect(a.respond('b', refusal)).toEqual([])
    expect(send(nodeOf('kim', 'ab', { repair: 'awaited' }, filtered), 'eve')).toEqual(['refusal > eve'])
  })
})

describe('a map', () => {
  const Seats = lwwMap<string>()
  const mapNode = (self: string, members = 'a', more: ScriptOptions = {}) =>
    scriptedNode(self, members, { quorum: { q: quorum(Seats) }, ...more })
  const sell = (node: ScriptedNode, number: number, buyer = 'x') =>
    node.request({ ...read, recipe: (seats: Map<string, string>) => seats.set(`${number}`, buyer) }, number)
  const sizeRead = (node: ScriptedNode) =>
    (node.outcome() as { value: { value: Map<string, string> } }).value.value.size

  function exchange(kim: ScriptedNode, member: ScriptedNode) {
    const { self } = member.state()
    member.receive('kim', kim.lastTo(self))
    return kim.receive(self, member.lastTo('kim'))
  }

  function withOneSeat() {
    const a = mapNode('a')
    sell(a, 1, Array.from({ length: 330 }, (_, i) => (i * 7919 + 100_000).toString(36).slice(-4)).join(''))
    return a
  }

  test('is saved as a log until that outgrows its snapshot, also across restarts', () => {
    for (const isRestarted of [false, true]) {
      let a = withOneSeat()
      const records = [2, 3, 4].map(number => {
        if (isRestarted) a = mapNode('a', 'a', { disk: a.disk })
        a.wait(number)
        sell(a, number)
        return [...a.disk.keys()].filter(key => key.startsWith('quorum/')).length
      })
      expect([records, sizeRead(a)]).toEqual([[2, 3, 1], 4])
    }
  })

  test('is sent whole once per attempt and connection', () => {
    const a = withOneSeat()
    const reading = (attempt: number) => send(a, 'kim', { known: [0], name: requestName('kim', 1, attempt) }).length
    a.connect('kim')
    expect([1, 1, 2].map(reading)).toEqual([1, 0, 1])
    a.connect('kim')
    expect([2, 2].map(reading)).toEqual([1, 0])
    a.disconnect('kim')
    expect([2, 2].map(reading)).toEqual([1, 1])
  })

  test('is repaired less and less often on a member that ignores it', () => {
    const [kim, a, b] = [mapNode('kim', 'ab'), withOneSeat(), mapNode('b', 'ab')]
    const repairs = [1, 2, 3, 4, 5].filter(number => {
      kim.request(read, number)
      exchange(kim, a)
      return exchange(kim, b).includes('write > b')
    })
    expect(repairs).toEqual([1, 2, 4])
  })

  test('is cached from a late answer too, so that its member sends only later changes', () => {
    const [kim, a, b] = [mapNode('kim', 'abc'), mapNode('a', 'abc'), mapNode('b', 'abc')]
    kim.request(read)
    const asked = kim.lastTo<{ known: number[] }>('c')
    for (const member of [a, b]) exchange(kim, member)
    const c = withOneSeat()
    c.receive('kim', asked)
    const late = c.lastTo<{ hash: number }>('kim')
    kim.receive('c', late)
    kim.request(read, 2)
    expect(kim.lastTo<{ known: number[] }>('c').known).toContain(late.hash)
  })

  test('leaves the cache when its member has lost an acknowledged change', () => {
    const [kim, a, emptied] = [mapNode('kim'), mapNode('a'), mapNode('a')]
    sell(kim, 1)
    expect([exchange(kim, a), exchange(kim, a)]).toEqual([['write > a'], ['ok']])
    kim.request(read, 2)
    expect([exchange(kim, emptied), exchange(kim, emptied), sizeRead(kim)]).toEqual([['read > a'], ['ok'], 0])
  })

  test('leaves the cache when the only member that had it is removed', () => {
    const kim = mapNode('kim')
    kim.request(read)
    expect([exchange(kim, withOneSeat()), sizeRead(kim)]).toEqual([['ok'], 1])
    kim.replaceMembers('b')
    kim.request(read, 2)
    expect([kim.respond('b', nothing), sizeRead(kim)]).toEqual([['ok'], 0])
  })
})

test.each([
  [
    { kind: 'write', copy: [1] },
    { kind: 'write', terms: undefined },
    { kind: 'write', terms: 'terms' },
  ],
  [{ kind: 'write', copy: [0, 1] }, undefined, { kind: 'write' }],
  [{ kind: 'found', copy: [0, 0] }, undefined, undefined],
  [{ kind: 'repair' }, { kind: 'read', terms: undefined }, { kind: 'read', terms: 'terms' }],
])('%j is adapted or dropped for the two earlier releases', (message, ...expected) => {
  const whole = { ...message, terms: 'terms' } as unknown as QuorumMessage
  expect([false, true].map(isLate => quorumCodec.forEarlier!(whole, isLate))).toMatchObject(expected)
})

describe('while a long message travels to a member', () => {
  const traffic = { isBusy: () => true, isFull: () => false }
  const requestOn = (kim: ScriptedNode, number: number) =>
    kim.deliver({ kind: 'request', operation: operationId('kim', number), request: read, traffic })

  test('a read waits for the answer to the earlier request, and is then sent once', () => {
    const kim = nodeOf('kim', 'a')
    expect([requestOn(kim, 1), kim.cancel(), requestOn(kim, 2)]).toEqual([['read > a'], 'failed', []])
    const late = kim.lastTo('a')
    expect([1, 2].map(() => kim.respond('a', nothing, late))).toEqual([['read > a'], []])
    expect(kim.respond('a', nothing)).toEqual(['ok'])
  })

  test.each([
    [{ traffic }, [], 15_000],
    [{}, ['write > a'], 10_000],
  ])('a write is not repeated, and its round is extended (%#)', (more, lines, endMs) => {
    const kim = nodeOf('kim', 'a')
    const startMs = kim.nowMs()
    kim.request(write)
    kim.respond('a', nothing)
    const timerOf = (name: string) => [...kim.timers].findLast(([timer]) => timer.endsWith(name))!
    const [timer, { detail }] = timerOf('again')
    kim.timers.delete(timer)
    kim.wait(5000)
    expect(kim.deliver({ kind: 'timer', timer, detail, ...more })).toEqual(lines)
    expect(timerOf('deadline')[1].atMs - startMs).toBe(endMs)
  })
})

test.each([
  [{}, 32],
  [{ read: 3, write: 1 }, 33],
])('with the quorums %j, a silent member receives %i of 33 reads', (sizes, expected) => {
  const kim = nodeOf('kim', 'abc', sizes)
  const lines = Array.from({ length: 33 }, (_, at) => [...kim.request(read, at + 1), kim.cancel(at + 1)])
  expect(lines.flat().filter(line => line === 'read > c')).toHaveLength(expected)
})

test('a member reports which copies have changed, which it must transfer, and their size', () => {
  const part = quorumPart({ q: quorum(Count), other: quorum(Count) }, {} as never, 1)
  const a = nodeOf('a', 'a')
  const before = a.state()
  send(a, 'kim', { kind: 'write', copy: copyAt(1) })
  const after = a.state()
  expect([{}, before, after].map(each => part.changedKeys!(each as never, after))).toEqual([['q'], ['q'], []])
  expect([before, after].map(each => part.transfers!.held(each))).toEqual([[], ['q']])
  expect(part.bytes!(after)).toBeGreaterThan(part.bytes!(before))
})

test('a member that finds its data lost restarts its reads, but not its writes', () => {
  const lines = [read, write].map(request => {
    const a = nodeOf('a', 'abc', {}, { recovers: true })
    a.receive('b', { to: 'recovery', kind: 'handshake', history: { floor: 0, lives: [] }, marks: new Map() })
    a.request(request)
    if (request === write) a.respond('b', nothing)
    return a.request({ kind: 'catchUp' }, 2).filter(line => /^(read|write)/.test(line))
  })
  expect(lines).toEqual([['read > b', 'read > c'], []])
})

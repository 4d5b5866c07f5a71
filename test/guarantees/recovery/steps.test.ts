// The detection of lost data, message by message. A mark is the number of a member's write, which its peers remember.

import { describe, expect, test } from 'vitest'
import { lostWrites } from '../../../src/core/base/protocol'
import { recoveryPart } from '../../../src/guarantees/recovery/part'
import {
  countOf,
  decodeReport,
  type Mark,
  noWrites,
  type RecoveryMessage,
  reportRecord,
} from '../../../src/guarantees/recovery/report'
import type { WithRecovery } from '../../../src/guarantees/recovery/state'
import { witnessedRecord } from '../../../src/guarantees/recovery/witnesses'
import { ballotOf } from '../../../src/quorum/protocols/acceptor'
import { requestName, type ScriptedNode, type ScriptOptions, scriptedNode } from '../../quorum/support/scripted-node'
import { naming } from '../../support/naming'

const mark = (count: number, instanceId = 5): Mark => ({ life: instanceId, count })
const report = (kind: string, last?: Mark, marks: Record<string, Mark> = {}, loss?: string) => ({
  to: 'recovery',
  kind,
  history: last ? { floor: 0, lives: [last] } : noWrites,
  marks: new Map(Object.entries(marks)),
  loss,
})
const started = (members = 'abc', more: ScriptOptions = {}, self = 'a') =>
  scriptedNode(self, members, { recovers: true, ...more })
const prepare = (node: ScriptedNode, from = 'b', counter = 1, kind = 'ask') =>
  node.receive(from, {
    to: 'strong',
    kind,
    epoch: 1,
    key: 'n',
    name: requestName(from),
    ask: { kind: 'prepare', ballot: ballotOf(counter, from) },
  })
const savedMarks = (node: ScriptedNode, record = reportRecord) =>
  Object.fromEntries(decodeReport(node.disk.get(record)!).marks)
const lostAt = (node: ScriptedNode) => [...node.state().voting.lost.keys()]
const stateOf = (node: ScriptedNode) => node.state() as ReturnType<ScriptedNode['state']> & WithRecovery
const vote = ['promised > b', 'update > b']

function running() {
  const a = started()
  a.receive('b', report('handshake'))
  return a
}

describe('after a restart, a member delays its votes', () => {
  const restarted = (more: ScriptOptions = {}) => started('abc', { disk: started().disk, ...more })
  const votesIn = (lines: readonly string[]) => lines.filter(line => line.includes('promised'))

  test('until each other member has sent a handshake', () => {
    const a = restarted()
    expect([prepare(a), a.receive('b', report('handshake')), a.receive('c', report('update'))].flat()).toEqual([])
    expect(a.receive('c', report('handshake'))).toEqual(vote)
    expect([a.wait(100), a.timers.size]).toEqual([[], 0])
  })

  test('but not after its first start', () => {
    expect(prepare(started())).toEqual(vote)
  })

  test.each([
    [100, 450],
    [101, 505],
  ])('with round trips of %i ms, for %i ms after a connection', (roundTripMs, ms) => {
    const a = restarted({ peers: '' })
    a.wait(50)
    expect(a.connect('b', { roundTripMs })).toEqual(['ask > b'])
    prepare(a)
    expect(votesIn(a.wait(1000))).toEqual([`${ms} promised > b`])
  })

  test('again if a slow connection is its first', () => {
    const a = restarted({ peers: '' })
    a.wait(500)
    a.connect('b', { roundTripMs: 200 })
    prepare(a)
    expect(votesIn(a.wait(1000))).toEqual(['1000 promised > b'])
    a.connect('c', { roundTripMs: 200 })
    expect(prepare(a, 'b', 2)).toEqual(vote)
  })

  test('and repeats its handshake only if messages can be lost', () => {
    expect([restarted().wait(100), restarted({ sync: {} }).wait(100)]).toEqual([[], ['100 ask > b', '100 ask > c']])
  })
})

describe("another member's mark", () => {
  test('is passed on once per instance, and saved 50 ms after the first change', () => {
    const a = running()
    expect(a.receive('b', report('ask', mark(1)))).toEqual(['handshake > b', 'update > c'])
    a.wait(49)
    expect([a.receive('b', report('update', mark(2))), savedMarks(a)]).toEqual([[], {}])
    a.wait(1)
    expect(savedMarks(a)).toEqual({ b: mark(2) })
    a.wait(50)
    a.receive('b', report('update', mark(2)))
    expect(a.timers.size).toBe(0)
    a.receive('b', report('update', mark(3)))
    expect(a.timers.size).toBe(1)
  })

  test('is returned to a member that lacks the write', () => {
    const a = running()
    a.receive('b', report('update', mark(2)))
    expect(['update', 'handshake'].map(kind => a.receive('b', report(kind, mark(9, 6))))).toEqual([
      ['handshake > b'],
      [],
    ])
    expect(a.lastTo<RecoveryMessage>('b').marks.get('b')).toEqual(mark(2))
  })

  test('from a third member is sent to its owner if the instance is new, and kept if it is larger', () => {
    const a = running()
    const lines = [mark(2), mark(3), mark(3, 6)].map(b =>
      a.receive('c', report('update', undefined, { b, c: b, kim: b })),
    )
    expect(lines).toEqual([['update > b'], [], ['update > b']])
    a.request({ kind: 'save' })
    expect(savedMarks(a)).toEqual({ b: mark(3) })
  })
})

describe('a member that lacks a write', () => {
  const proof = report('update', undefined, { a: mark(9) })

  test('warns once, and stops voting across restarts until the loss is accepted', () => {
    const a = running()
    expect(a.receive('b', proof)).toEqual(['update > b', 'update > c', 'update > b', 'update > c'])
    expect([a.receive('c', proof), prepare(a)]).toEqual([[], ['refusal > b']])
    expect(a.warnings).toEqual([expect.stringMatching(/older copy.*caught up from a majority/)])
    expect(lostAt(started('abc', { disk: a.disk }))).toEqual(['a'])
    a.request({ kind: 'acceptLoss' })
    expect([prepare(a), a.timers.has('recovery catch up')]).toEqual([vote, false])
    expect(lostAt(started('abc', { disk: a.disk }))).toEqual([])
  })

  test.each([
    ['update', 500],
    ['handshake', 0],
  ])('catches up only from a majority with data, which a `%s` shows within %i ms', (kind, ms) => {
    const a = running()
    a.receive('c', report('update', undefined, {}, 'damaged'))
    a.request({ kind: 'catchUp' })
    expect(a.wait(0)).toEqual([])
    a.receive('c', report(kind))
    expect(a.wait(ms)).toEqual([`${ms} prepare > b`, `${ms} prepare > c`])
  })

  test('is forgotten once it is removed', () => {
    const a = running()
    for (const peer of 'bc') a.receive(peer, report('update', undefined, {}, 'older'))
    expect([a.replaceMembers('abd', 'c'), lostAt(a)]).toEqual([
      ['ask > b', 'ask > d', 'update > b', 'update > d'],
      ['b'],
    ])
  })
})

test.each([
  ['abc', 'strong/n', ['a'], false],
  ['abc', 'strong/\u00011 n', ['a'], false],
  ['a', 'strong/n', [], true],
  ['a', lostWrites, ['a'], false],
  ['bc', lostWrites, [], false],
])('among %s, a damaged %j stops the votes of %j', (members, record, lost, isKept) => {
  const a = started(members, { disk: new Map([[record, Uint8Array.of(1)]]) })
  expect([lostAt(a), a.disk.has(record)]).toEqual([lost, isKept])
})

describe('a sole member', () => {
  const read = (a: ScriptedNode, client = 'kim') => prepare(a, client, 0, 'proxy ask')
  const write = (a: ScriptedNode, n: number) =>
    a.request({ kind: 'update', key: 'n', change: () => ({ data: { n }, result: null }) }, n)

  test('sends each new mark once per connection, before its data', () => {
    const a = started('a')
    const [plain, marked] = [['promised > kim'], ['update > kim', 'promised > kim']]
    a.connect('kim')
    expect(read(a)).toEqual(plain)
    for (const act of [() => write(a, 1), () => write(a, 2), () => a.connect('kim')]) {
      act()
      expect([read(a), read(a)]).toEqual([marked, plain])
    }
    a.connect('kim', { hasOutbox: false })
    expect(read(a)).toEqual(plain)
  })

  test.each<[string, ScriptOptions, string]>([
    ['a writer', {}, 'refusal'],
    ['a read-only client', { changeFilter: () => 'Read only.' }, 'promised'],
    ['a client of a member without storage', { isVolatile: true }, 'promised'],
  ])('that receives an unknown mark from %s stops only if it is trusted', (_, options, answer) => {
    const a = started('a', options)
    a.receive('kim', report('update', undefined, { a: { ...mark(9), proof: 1 } }))
    expect(read(a)).toEqual([`${answer} > kim`])
    expect(a.warnings).toEqual(answer === 'refusal' ? [expect.stringMatching(/"kim" has seen.*have stopped/)] : [])
  })

  test.each([{ kind: 'acceptLoss' }, { kind: 'inMemory', sinceMs: 100_000 }])(
    'after %j ignores earlier marks',
    request => {
      const a = started('a')
      expect(a.request(request)).toEqual(['ok'])
      const lostAfter = (count: number) => {
        a.receive('kim', report('update', undefined, { a: mark(count) }))
        return lostAt(a)
      }
      expect([10_000_000, 10_000_001].map(lostAfter)).toEqual([[], ['a']])
    },
  )

  test('has clients that save its latest mark, and return it after a restart', () => {
    const kim = started('a', {}, 'kim')
    for (const count of [1, 2]) {
      kim.receive('a', report('update', mark(count), {}, 'older'))
      kim.request({ kind: 'witnessed', member: 'a', mark: mark(count, 6) })
      kim.wait(50)
      expect(savedMarks(kim, witnessedRecord)).toEqual({ a: mark(count) })
    }
    kim.receive('a', report('update', mark(2), {}, 'older'))
    expect([kim.timers.size, lostAt(kim), kim.disconnect('a'), lostAt(kim)]).toEqual([0, ['a'], [], []])
    expect(started('a', { disk: kim.disk }, 'kim').lastTo('a')).toEqual(report('update', undefined, { a: mark(2) }))
  })
})

describe('the number of a write', () => {
  const countAt = (a: ScriptedNode) => countOf(stateOf(a).recovery.history)

  test('goes to the member that counts the vote, or to all if the vote is for its own request', () => {
    const a = running()
    const before = countAt(a)
    expect([prepare(a, 'c'), prepare(a, 'b', 0)]).toEqual([['promised > c', 'update > c'], ['refused > b']])
    expect(countAt(a)).toBe(before + 1)
    expect(running().request({ kind: 'read', key: 'n' })).toEqual([
      'prepare > b',
      'prepare > c',
      'update > b',
      'update > c',
    ])
  })

  test('is given only to the first vote of a member without storage', () => {
    const a = started('abc', { isVolatile: true })
    a.receive('b', report('handshake'))
    expect([countAt(a), prepare(a), prepare(a, 'b', 2), countAt(a)]).toEqual([0, vote, ['promised > b'], 1])
  })

  test('in a backup makes the restored member catch up, and an unused member has none', () => {
    const { backup } = recoveryPart({} as never, ['n'])
    const disk = new Map(backup!(stateOf(running())).map(({ key, value }) => [key, value]))
    expect([lostAt(started('abc', { disk })), backup!(stateOf(started('a')))]).toEqual([['a'], []])
  })
})

test('a member warns once per loss of another, and names the fields that may have stopped', () => {
  const [a, kim] = [running(), started('a', {}, 'kim')]
  for (const loss of ['damaged', 'older', undefined, 'older']) a.receive('b', report('update', undefined, {}, loss))
  kim.receive('a', report('update', undefined, {}, 'older'))
  const expected = [naming('"b"', 'damaged', 'majority'), naming('"b"', 'older copy'), naming('"a"', 'Some or all')]
  expect([...a.warnings, ...kim.warnings]).toEqual(expected.map(each => expect.stringMatching(each)))
  a.disconnect('b')
  expect(lostAt(a)).toEqual(['b'])
})

test('a member of an earlier release ends the wait for its handshake with a request, on a reliable connection', () => {
  const lines = [{ isReliable: true }, {}].map(sync => {
    const a = started('ab', { disk: started('ab').disk, sync })
    return [prepare(a, 'kim', 0, 'proxy ask'), prepare(a, 'b', 9)].map(each => each.includes('promised > b'))
  })
  expect(lines).toEqual([
    [false, true],
    [false, false],
  ])
})

test('a sole member that finds a loss notifies the clients that have its mark, and again when it is accepted', () => {
  const a = started('a')
  a.request({ kind: 'update', key: 'n', change: () => ({ data: { n: 1 }, result: null }) })
  for (const client of ['kim', 'gone', 'idle']) a.connect(client)
  for (const client of ['kim', 'gone']) prepare(a, client, 0, 'proxy ask')
  a.disconnect('gone')
  const returned = (last: Mark) => a.receive('eve', report('update', undefined, { a: last }))
  expect([returned(mark(9, a.state().life)), lostAt(a)]).toEqual([[], []])
  expect([returned(mark(Number.MAX_SAFE_INTEGER)), a.lastTo('kim')]).toMatchObject([
    ['update > kim'],
    { loss: 'older', history: noWrites },
  ])
  expect([returned(mark(9)), a.warnings.length]).toEqual([[], 1])
  a.request({ kind: 'acceptLoss' }, 2)
  const { loss, history } = a.lastTo<RecoveryMessage>('kim')
  expect([loss, history.lives.length, Number.isSafeInteger(countOf(history))]).toEqual([undefined, 1, true])
})

// The pure rules behind strong and quorum fields, at boundaries that tests with whole stores rarely reach.

import { describe, expect, test } from 'vitest'
import { operationId } from '../../src/core/base/outcome'
import { abstains, capSize } from '../../src/guarantees/membership/operations'
import {
  answerWaitMs,
  forgetTiming,
  giveUpAtMs,
  majorityTripMs,
  recordAnswer,
  recordRequest,
  roundTripMs,
} from '../../src/guarantees/membership/round-trips'
import { classifyProposal, isReadOnly } from '../../src/guarantees/strong/clients/permissions'
import {
  carriedBefore,
  isNextEpoch,
  isRenewed,
  membersFromJson,
  renewal,
} from '../../src/guarantees/strong/consensus/members-register'
import type { RegisterValue } from '../../src/guarantees/strong/register/register-value'
import {
  digestOf,
  keepRuns,
  takeRuns,
  trimRows,
  withDigest,
  withinBytes,
} from '../../src/guarantees/strong/register/results'
import { diffOf, isSameState, withDiffs } from '../../src/guarantees/strong/register/state-diff'
import { strongCodec } from '../../src/guarantees/strong/wire/message-codec'
import { repeats, type StrongMessage } from '../../src/guarantees/strong/wire/messages'
import { membersKey, membersOf } from '../../src/protocol/base/members'
import { noTraffic } from '../../src/protocol/base/traffic'
import type { CasState } from '../../src/quorum/protocols/cas-state'
import { decodeMessage, encodeMessage } from '../protocol/support/full-node'

type Context = Parameters<typeof recordAnswer>[0]

const requestName = (call: number, attempt = 1) => ({ operation: operationId('ann', 2), attempt, call })

/** The parts of member `a` that the rules read. `handshakesMs` has its connected peers. */
function memberA(handshakesMs: Record<string, number>, members = 'abc', lost = '') {
  const contacts = new Map(Object.entries(handshakesMs).map(([peer, ms]) => [peer, { event: { roundTripMs: ms } }]))
  const voting = { lost: new Map([...lost].map(name => [name, 'lost'])) }
  const context = {
    self: 'a',
    members: membersOf(1, [...members]),
    outbox: { contacts },
    voting,
    traffic: noTraffic,
    moment: { monotonicMs: 0 },
  }
  return context as unknown as Context & { moment: { monotonicMs: number } }
}

describe('timeouts', () => {
  test('follow the median of the last five answers, and restart from the handshake', () => {
    const node = memberA({ b: 10 })
    const medians = [100, 100, 100, 100, 20, 20, 20].map((ms, call) => {
      recordRequest(node, 'b', requestName(call))
      node.moment.monotonicMs += ms
      recordAnswer(node, 'b', requestName(call))
      return roundTripMs(node, 'b')
    })
    expect(medians).toEqual([10, 100, 100, 100, 100, 100, 20])
    forgetTiming(node, 'b')
    expect(roundTripMs(node, 'b')).toBe(10)
  })

  test('time a resent request from its first copy on a connection, and not at all without one', () => {
    const node = memberA({ b: 10 })
    for (const record of [recordRequest, recordRequest, recordAnswer]) {
      for (const peer of ['b', 'c']) record(node, peer, requestName(1))
      node.moment.monotonicMs += 150
    }
    expect(answerWaitMs(node, ['b'])).toBe(600)
    expect(roundTripMs(node, 'c')).toBe(0)
  })

  test.each([
    [16, 8, 600],
    [17, 8, 200],
    [17, 0, 600],
  ])('time at most 16 requests, including the oldest: of %i, answer %i results in %i ms', (count, call, ms) => {
    const node = memberA({ b: 10 })
    for (let each = 0; each < count; each++) recordRequest(node, 'b', requestName(each))
    node.moment.monotonicMs += 300
    recordAnswer(node, 'b', requestName(call))
    expect(answerWaitMs(node, ['b'])).toBe(ms)
  })

  test('double up to a limit, and more slowly without a connection', () => {
    const node = memberA({ b: 150 })
    expect([0, 1, 2, 3, 9].map(misses => answerWaitMs(node, ['b'], misses))).toEqual([300, 300, 600, 1200, 2000])
    expect([11, 12].map(misses => answerWaitMs(node, ['c'], misses))).toEqual([200, 400])
  })

  test('use the fastest connected majority', () => {
    expect(majorityTripMs(memberA({ b: 90, c: 30 }))).toBe(30)
    expect(majorityTripMs(memberA({ b: 90 }))).toBe(90)
  })

  test('end an operation sooner without enough connections, but never before its deadline', () => {
    const node = memberA({ b: 10 })
    expect([1, 2].map(needed => giveUpAtMs(node, ['b', 'c'], needed, 5, {}))).toEqual([10_005, 2405])
    expect(giveUpAtMs(node, ['b'], 1, 5, { deadlineAtMs: 50_000 })).toBe(50_000)
    expect(giveUpAtMs(memberA({ b: 2000 }), ['b'], 1, 0, {})).toBe(16_000)
  })
})

test.each([
  ['abc', 'b', 2, false],
  ['abc', 'a', 2, true],
  ['ab', 'a', 2, false],
  ['ab', 'ab', 2, true],
  ['a', 'a', 1, true],
  ['bcd', 'a', 2, false],
])('among %s, with data lost on %s and quorums of %i, a abstains: %s', (members, lost, size, expected) => {
  expect(abstains(memberA({}, members, lost), size)).toBe(expected)
})

const row = (writer: string, number: number, place: number, result: unknown = null) => ({
  writer,
  number,
  result,
  version: place,
  place,
})

function stateOf(...rows: ReturnType<typeof row>[]): CasState<RegisterValue> {
  const places = rows.at(-1)?.place ?? 0
  return { value: { n: 1 }, version: places, places, dropped: 0, rows }
}

describe("a client's proposal", () => {
  const bob = row('bob', 1, 1)
  const ann = row('ann', 2, 2)
  test.each([
    ['reads the newest state', 'same', [bob], [bob]],
    ['reads another branch', 'outdated', [row('cy', 1, 1)], [bob]],
    ['extends the newest state', 'next', [bob, ann], [bob]],
    ['follows its own last change', 'next', [ann], [row('ann', 1, 1)]],
    ['extends another branch', 'outdated', [bob, ann], [row('bob', 2, 1)]],
    ['skips a position', 'outdated', [bob, row('ann', 2, 3)], [bob]],
    ['was already applied', 'made', [bob, ann], [ann, row('bob', 2, 3)]],
    ['was applied with another result', 'outdated', [bob, ann], [bob, row('ann', 2, 2, 'other')]],
  ])('that %s is `%s`', (_, expected, proposed, newest) => {
    expect(classifyProposal(stateOf(...proposed), requestName(1), stateOf(...newest))).toBe(expected)
  })

  test('is a duplicate only for the same client and attempt, and no later call', () => {
    const queued = { from: 'ann', name: requestName(2) }
    expect([1, 2, 3].map(call => repeats('ann', requestName(call), queued))).toEqual([true, true, false])
    expect(repeats('bob', requestName(2), queued)).toBe(false)
    expect(repeats('ann', requestName(2, 9), queued)).toBe(false)
  })

  test.each([{ places: 9 }, { version: 9 }, { value: { n: 2 } }, { rows: [bob, ann] }, { rows: [row('cy', 1, 1)] }])(
    'does not apply to a state with %j',
    change => {
      expect(isSameState(stateOf(bob), structuredClone(stateOf(bob)))).toBe(true)
      expect(isSameState(stateOf(bob), { ...stateOf(bob), ...change })).toBe(false)
    },
  )
})

describe('the register of members', () => {
  const first = membersOf(1, ['a'])
  const joint = { members: [2, ['a'], ['a', 'b'], []] }
  const settled = { members: [3, ['a', 'b'], null, []], carried: ['stock'] }

  test('changes only through a joint epoch', () => {
    expect(isNextEpoch(first, undefined, joint)).toBe(true)
    expect(isNextEpoch(first, joint, settled)).toBe(true)
    expect(isNextEpoch(first, undefined, settled)).toBe(false)
    expect(isNextEpoch(first, joint, { members: [3, ['b'], null, []] })).toBe(false)
  })

  test('lists transferred keys only when it ends the joint epoch', () => {
    const during = membersOf(2, ['a'], ['a', 'b'])
    expect(carriedBefore(during, settled)).toEqual(['stock'])
    expect(carriedBefore(during, joint)).toBeUndefined()
    expect(carriedBefore(first, settled)).toBeUndefined()
  })

  test('is renewed only from the settled epoch that the member knows', () => {
    expect([undefined, joint, settled].map(value => isRenewed(renewal(first)(value, 0).result))).toEqual([
      true,
      false,
      false,
    ])
  })

  test.each([
    [1.5, ['a'], null, []],
    [1, ['a', 'a'], null, []],
    [1, ['a'], [1], []],
    [1, ['a'], null, 'b'],
  ])('rejects the members %j, %j, %j, %j', (...json) => {
    expect(membersFromJson(json)).toBeUndefined()
  })
})

describe('results', () => {
  test('beyond the limit become digests, oldest first, by which their caller finds them', () => {
    const [older, newer] = [['x'.repeat(100)], ['y'.repeat(100)]]
    const rows = withinBytes([row('a', 1, 1, [1]), row('b', 1, 2, older), row('c', 1, 3, newer)], 150)
    expect(rows.map(each => each.result)).toEqual([[1], digestOf(older), newer])
    expect(withDigest(digestOf(older), [newer, older])).toEqual(older)
  })

  test('that are large outlast one more write, unless they are much larger than the value', () => {
    const large = ['x'.repeat(17_000)]
    const rows = Array.from({ length: 300 }, (_, at) => row(`${at}`, 1, at + 1, at >= 297 ? large : null))
    const keptBeside = (n: unknown) => trimRows(rows, { n }).flatMap((each, at) => (each.result === large ? at : []))
    expect([keptBeside(large), keptBeside(1)]).toEqual([[298], []])
  })

  test('of an unknown operation are returned once, and only to its own store', () => {
    const [store, id] = [{}, operationId('ann', 1)]
    keepRuns(store, id, [[1]])
    expect([takeRuns({}, id), takeRuns(store, id), takeRuns(store, id)]).toEqual([[], [[1]], []])
  })
})

test('a client is read-only only if the filter rejects it without reading the value', () => {
  expect(isReadOnly(() => 'No.', 'n', 'eve', { n: 1 })).toBe(true)
  expect(isReadOnly(({ value }) => `Not ${value.n}.`, 'n', 'eve', { n: 1 })).toBe(false)
  expect(isReadOnly(() => 'No.', membersKey, 'eve', undefined)).toBe(false)
})

test('a difference can remove a field, the value or the oldest operation', () => {
  const before = stateOf(row('ann', 1, 1))
  for (const change of [{ value: {} }, { value: undefined }, { rows: [], dropped: 1 }]) {
    const diff = diffOf(before, { ...before, ...change })
    expect([withDiffs(before, [diff]), diff.hasAllRows]).toEqual([{ ...before, ...change }, false])
  }
  expect(withDiffs(before, [])).toBe(before)
})

describe('a strong message', () => {
  const about = { to: 'strong', key: 'n', name: requestName(1) }
  const ballot = { counter: 1, proposer: 'a' }
  const accept = (value: unknown) =>
    ({ ...about, kind: 'ask', epoch: 1, ask: { kind: 'accept', ballot, value } }) as StrongMessage
  const names = (count: number) => Array.from({ length: count }, (_, i) => `${i}`)
  const withFields = (count: number) =>
    accept({ ...stateOf(), value: Object.fromEntries(names(count).map(name => [name, 0])) })
  const reading = (fields: string[]) => ({
    ...about,
    kind: 'rows ask',
    uses: fields.map(name => ({ name, digest: 0, layout: 0 })),
  })

  test.each([
    ['a state to accept', accept(stateOf()), accept(undefined)],
    ['at most 1024 data', withFields(1024), withFields(1025)],
    ['at most 1024 fields', reading(names(1024)), reading(names(1025))],
    ['each once', reading(['a', 'b']), reading(['a', 'a'])],
  ])('is decoded only with %s', (cause, valid, invalid) => {
    const resent = (message: object) => decodeMessage(encodeMessage(message as StrongMessage))
    expect(resent(valid)).toMatchObject(about)
    expect(() => resent(invalid)).toThrow(cause)
  })

  test.each([
    ['a field of bytes', Uint8Array.of(1), [true, true]],
    ['nested bytes', [Uint8Array.of(1)], [false, true]],
    ['a date', new Date(0), [false, false]],
  ])('with %s reaches only the earlier releases that can read it', (_, n, expected) => {
    const message = accept({ ...stateOf(), value: { n } })
    expect([false, true].map(isLate => strongCodec.forEarlier!(message, isLate) === message)).toEqual(expected)
  })
})

test('a capped map drops its oldest entry only beyond the limit', () => {
  const keysAfter = (max: number) => [...capSize(new Map(Object.entries({ a: 1, b: 2 })), max).keys()]
  expect([keysAfter(2), keysAfter(1)]).toEqual([['a', 'b'], ['b']])
})

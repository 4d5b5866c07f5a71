// The timers, retries and unusual answers of quorum operations, and quorums of different sizes.

import { configuration, counts, operationId, quorumRead, quorumWrite } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { abdRead, abdWrite } from '../../../src/quorum/protocols/abd'
import { abdReplica } from '../../../src/quorum/protocols/abd-replica'
import { acceptor, ballotOf } from '../../../src/quorum/protocols/acceptor'
import type { CasOptions } from '../../../src/quorum/protocols/cas-operation'
import { casRead } from '../../../src/quorum/protocols/cas-paxos'
import type { CasState } from '../../../src/quorum/protocols/cas-state'
import { backOffMs } from '../../../src/quorum/protocols/rounds'
import { play as begin, table } from '../support/by-hand'
import { common, found, play, refused, stored, tagged } from '../support/play'

const id = operationId('app', 1)
const three = ['a', 'b', 'c']
const moment = { wallMs: 0, monotonicMs: 0, random: 0 }
const read = (...given: Parameters<typeof common>) => quorumRead(common(...given))
const write = (...given: Parameters<typeof common>) => quorumWrite({ ...common(...given), write: tagged(5) })

describe('a plain operation', () => {
  test('sets its deadline once, and a retry timer only if the plan has one', () => {
    const played = begin(read({ againMs: 40 }))
    played.deliver({ kind: 'timer', timer: 'again' })
    expect([played.waits, begin(read()).waits]).toEqual([[500, 40, 40], [500]])
  })

  test('ignores a timer before it begins, a second start, and everything after its end', () => {
    const operation = read()
    const { initial } = operation
    const events = [
      [initial, { kind: 'timer', timer: 'deadline' }],
      [play(operation).state, { kind: 'begin' }],
      [play(operation, 'deadline').state, { kind: 'abort' }],
      [play(operation).state, { kind: 'answer', from: 'a', call: 1, answer: stored }],
      [play(operation).state, { kind: 'answer', from: 'a', call: 9, answer: found(1) }],
    ] as const
    for (const [state, event] of events) {
      const step = operation.step(state, { ...moment, ...event })
      expect(step.state, JSON.stringify(event)).toBe(state)
      expect(step.effects.filter(({ kind }) => kind !== 'note')).toEqual([])
    }
  })

  test('reports the size of the quorum that it needed', () => {
    const sizes = { r: 1, w: 3 }
    const outcomes = [play(read({}, sizes), 'deadline').outcome, play(write({}, sizes), 'deadline').outcome]
    expect(outcomes).toMatchObject([{ needed: 1 }, { needed: 3 }])
  })

  test('resends only to members without an answer, and counts a second loss', () => {
    const events = [['a', 1, stored], ['b', 2, 'lost'], 'again'] as const
    expect(play(write(), ...events).asks.slice(3)).toEqual(['write b #2', 'write c #3'])
    expect(play(write(), ...events, ['c', 3, refused]).outcome).toBeUndefined()
    expect(play(write(), ...events, ['c', 3, refused], ['b', 2, 'lost']).outcome?.kind).toBe('unknown')
  })

  test('replaces a lost request once, even if a refusal follows', () => {
    const { asks } = play(write({ standIns: ['d', 'e'] }), ['a', 1, 'lost'], ['a', 1, refused])
    expect(asks.slice(3)).toEqual(['write d for a #4'])
  })

  test('keeps as many requests open as the plan asks for', () => {
    const { asks } = play(read({ atOnce: 2 }, { r: 1, w: 3 }), ['a', 1, refused])
    expect(asks).toEqual(['read a #1', 'read b #2', 'read c #3'])
    expect(play(read({ atOnce: 1, notFound: 'waits' })).asks).toHaveLength(3)
  })

  test('does not count an answer from another epoch, which may have stored the write', () => {
    const answers = [
      ['a', 1, { ...stored, epoch: 2 }],
      ['b', 2, refused],
      ['c', 3, refused],
    ] as const
    expect(play(write({}, { w: 1 }), ...answers).outcome).toMatchObject({ kind: 'unknown', got: 0 })
  })

  test.each([
    ['sloppy', 'lost', 'unknown'],
    ['sloppy', 'refused unsent', 'failed'],
    ['strict', 'refused unsent', 'unknown'],
  ] as const)('with %s counting, a write that is %s and then refused by all is %s', (counting, first, kind) => {
    const refusals = [
      ['d', 4, refused],
      ['b', 2, refused],
      ['c', 3, refused],
    ] as const
    const { outcome } = play(write({ counting, standIns: ['d'] }, { w: 1 }), ['a', 1, first], ...refusals)
    expect(outcome?.kind).toBe(kind)
  })

  test('gives an expiry only to hints', () => {
    const { asks } = begin(write({ down: ['a'], standIns: ['d'] }))
    expect(asks.filter(({ ask }) => 'expiresMs' in ask).map(({ to }) => to)).toEqual(['d'])
  })
})

describe('an awaited read repair', () => {
  test.each([
    [2, ['write b #3']],
    [3, ['write b #3', 'write e for c #4']],
  ])('with a write quorum of %i adds members, and then unused stand-ins', (w, expected) => {
    const operation = read({ counting: 'sloppy', down: ['c'], standIns: ['d', 'e'], atOnce: 2 }, { r: 1, w })
    const { asks, outcome } = play(operation, ['a', 2, found(1)])
    expect([asks, outcome]).toEqual([['read d for c #1', 'read a #2', ...expected], undefined])
  })

  test('does not wait for a stale replica if the other replicas are a write quorum', () => {
    const { asks, outcome } = play(read({}, { r: 3 }), ['a', 1, found(2)], ['b', 2, found(1)], ['c', 3, found(2)])
    expect([asks.slice(3), outcome]).toMatchObject([['write b #4'], { kind: 'ok', value: tagged(2) }])
  })
})

describe('a register operation', () => {
  const options = {
    id,
    configuration: configuration(counts(three, { read: 1, write: 3 })),
    deadlineMs: 900,
    againMs: 30,
  }
  const replicas = () => table(abdReplica('shut'), three)

  test('queries a read quorum, stores on a write quorum, and sets its deadline once', () => {
    const [played, all] = [begin(abdWrite({ ...options, value: 'open' })), replicas()]
    played.reach(all, 'a')
    expect([played.asks.map(({ ask }) => ask.kind), played.waits]).toEqual([Array(3).fill('store'), [900, 30, 30]])
    played.reach(all, 'a', 'b')
    expect(played.outcome()).toBeUndefined()
  })

  test('ignores a timer before it begins', () => {
    const { step, initial } = abdRead<string>(options)
    expect(step(initial, { ...moment, kind: 'timer', timer: 'deadline' })).toEqual({ state: initial, effects: [] })
  })

  test('counts each answer and each failure once, and an answer after a failure', () => {
    const played = begin(
      abdWrite({
        ...options,
        configuration: common().plan.configuration,
        value: 'open',
        resume: { seq: 1, writer: id },
      }),
    )
    const { call } = played.asks[0]!
    for (const from of 'aabb')
      played.deliver(
        from === 'a'
          ? { kind: 'failure', from, call, isCertain: true }
          : { kind: 'answer', from, call, answer: { kind: 'stored' } },
      )
    expect(played.outcome()).toBeUndefined()
    played.deliver({ kind: 'answer', from: 'a', call, answer: { kind: 'stored' } })
    expect(played.outcome()).toMatchObject({ kind: 'ok', by: ['b', 'a'], refused: [] })
  })

  test('that is resumed stays unknown once all members have failed or lack the write', () => {
    const played = begin(abdWrite({ ...options, value: 'open', resume: 'find' }))
    expect(played.asks[0]?.ask).toMatchObject({ kind: 'query', trace: id })
    played.deliver({ kind: 'failure', from: 'a', call: 1, isCertain: true })
    played.reach(replicas(), 'b', 'c')
    expect(played.outcome()?.kind).toBe('unknown')
  })

  test.each([
    [16, [1, 2, 1, 3, 2], ['w/1', 'w/2']],
    [16, [2, 2], []],
    [0, [1, 2], []],
  ])('a replica that remembers %i writes lists each overwritten one once: %j', (pastMax, order, past) => {
    const { ask, states } = table(abdReplica(0, { pastMax }), ['a'])
    for (const seq of order)
      ask('a', { kind: 'store', epoch: 0, stored: { version: { seq, writer: `w/${seq}` }, value: seq } })
    expect(states.get('a')?.past).toEqual(past)
    const traces = [Math.max(...order), 9].map(seq =>
      ask('a', { kind: 'query', epoch: 0, trace: operationId('w', seq) }),
    )
    expect(traces).toMatchObject([{ isTraced: true }, { isTraced: false }])
  })
})

describe('a CASPaxos round', () => {
  const acceptors = () => table(acceptor<CasState<number>>(), three)
  const start = (options: Partial<CasOptions<number>> = {}) =>
    begin(casRead<number>(id, { system: counts(three, { read: 2, write: 2 }), proposer: 'p', ...options }))
  const refuse = (played: ReturnType<typeof start>, from: string, counter: number) => {
    const { call } = played.asks.at(-1)!
    played.deliver({ kind: 'answer', from, call, answer: { kind: 'refused', ballot: ballotOf(counter, 'q') } })
  }

  test.each([true, false])('prepares on a read quorum, and accepts on a write quorum (promising: %s)', isPromising => {
    const [played, all] = [start({ system: counts(three, { read: 1, write: 3 }), isPromising }), acceptors()]
    played.reach(all, 'a')
    expect(played.asks.map(({ ask }) => [ask.kind, 'next' in ask])).toEqual(Array(3).fill(['accept', isPromising]))
    played.reach(all, 'a', 'b')
    expect(played.outcome()).toBeUndefined()
  })

  test('counts each resent accept as an attempt', () => {
    const played = start({ attemptsMax: 3 })
    played.reach(acceptors(), 'a', 'b')
    const outcomes = [1, 2, 3].map(() => {
      played.deliver({ kind: 'timer', timer: 'attempt' })
      return played.outcome()?.kind
    })
    expect(outcomes).toEqual([undefined, undefined, 'failed'])
  })

  test('restarts at once when its first conflict rules out a quorum, and backs off after later ones', () => {
    const played = start()
    const sent = [...'abab'].map((from, i) => {
      refuse(played, from, 10 + 10 * i)
      return played.count()
    })
    expect([sent, played.waits]).toEqual([
      [3, 6, 6, 6],
      [200, 1, 200, 1],
    ])
    expect(played.notes).toEqual(['ballot conflict', 'ballot conflict'])
  })

  test.each([
    [1, 10],
    [2, 20],
    [5, 160],
    [6, 160],
  ])('after %i conflicts backs off for 1 to %i ms', (conflicts, mostMs) => {
    expect([0, 2 ** 32 - 1].map(random => backOffMs(10, conflicts, random))).toEqual([1, mostMs])
  })
})

// The queues of strong and quorum calls, and the operations of the node, with a protocol that the test answers.

import { describe, expect, test, vi } from 'vitest'
import { failed, type OperationId, ok, operationId, unknown } from '../../../src/core/base/outcome'
import { CallQueues, type CallRequest } from '../../../src/runtime/calls/call-queues'
import { NodeOperations } from '../../../src/runtime/calls/node-operations'
import type { Protocol, Reply } from '../../../src/runtime/calls/round'
import { sharesMax } from '../../../src/runtime/calls/shared-ids'
import { Waiters } from '../../../src/runtime/waiters'
import { slow } from '../../support/depth'
import { fakeClock } from '../fake-clock'
import { microtasks } from '../microtasks'

const operation = operationId('me', 1)
const done = ok({ kind: 'done' } as never) as Reply
const bug = new Error('bug')
const broken = (): never => {
  throw bug
}
const failedWith = (reason: string | RegExp) => ({ kind: 'failed', reason: expect.stringMatching(reason) })
const state = () => ({ self: 'me', life: 5 })

/** Requests are names. Those with the same first letter are equal reads, and those that start with `+` combine. */
function queuesWith(callBytes = 1) {
  const [clock, onError, waiting] = [fakeClock(), vi.fn(), vi.fn()]
  const waiters = new Waiters(clock, onError)
  const queues = new CallQueues({ clock, waiters, onError, state, observer: { waiting } } as never)
  const rounds: string[] = []
  const ids: (OperationId | undefined)[] = []
  const running: ((reply: Reply) => void)[] = []
  const outcomes: Record<string, Reply> = {}
  function begin(names: string, id: OperationId | undefined) {
    rounds.push(names)
    ids.push(id)
    return { operation: id ?? operation, outcome: new Promise<Reply>(resolve => running.push(resolve)), stop: failed }
  }
  const protocol: Required<Protocol<string>> = {
    start: (name, attempt) => begin(name, attempt.operation),
    isSameRead: (first, next) => first[0] === next[0],
    canCombine: (first, next) => first[0] === '+' && next[0] === '+',
    combine: (shares, attempt) => ({
      ...begin(shares.map(share => share.enter() && share.request).join(''), attempt.operation),
      split: () => shares.map(() => done),
      bytesIn: () => callBytes * shares.length,
    }),
  }
  function call(request: string, options: Partial<CallRequest> = {}): void {
    const usual = {
      kind: 'strong',
      label: 'stock',
      keys: ['a'],
      isQueued: false,
      isRead: false,
      deadlineAtMs: Infinity,
    }
    void queues.run({ ...usual, isReachable: () => true, request, protocol, ...options } as never).then(reply => {
      outcomes[request] = reply
    })
  }
  async function pass(ms = 0): Promise<void> {
    clock.forward(ms)
    await microtasks()
  }
  /** Answers the oldest round after some time. */
  async function answer(reply = done, ms = 0): Promise<void> {
    await pass(ms)
    running.shift()?.(reply)
    await microtasks()
  }
  async function answerAll(): Promise<void> {
    while (running.length > 0) await answer()
  }
  const many = (count: number, name: string, options?: Partial<CallRequest>) => {
    for (let i = 0; i < count; i++) call(`${name}${i}`, options)
  }
  const sizes = () => rounds.map(names => names.split('+').length - 1)
  return {
    clock,
    waiters,
    onError,
    waiting,
    protocol,
    rounds,
    ids,
    outcomes,
    call,
    many,
    sizes,
    pass,
    answer,
    answerAll,
  }
}

describe('the order of calls', () => {
  test('a queue runs one call at a time, beside other queues and calls without a queue', async () => {
    const { call, rounds, waiting, outcomes, answer, answerAll, clock } = queuesWith()
    for (const [name, keys] of Object.entries({ a1: ['a'], a2: ['a'], a3: ['a'], b: ['b'], m: [], n: [] }))
      call(name, { keys })
    expect(rounds).toEqual(['a1', 'b', 'm', 'n'])
    await answer()
    expect([rounds.slice(4), outcomes]).toEqual([['a2'], { a1: done }])
    await answerAll()
    expect(waiting.mock.calls).toEqual([1, 1, -1, -1].map(change => [change, 'strong']))
    expect(clock.counts().waiting).toBe(0)
  })

  test('a transaction waits for all its queues, and later calls wait for it', async () => {
    const { call, rounds, answer } = queuesWith()
    call('a')
    call('b', { keys: ['b'] })
    call('+abc', { keys: ['a', 'b', 'c'] })
    call('+c', { keys: ['c'] })
    await answer()
    expect(rounds).toEqual(['a', 'b'])
    await answer()
    expect(rounds.slice(2)).toEqual(['+abc'])
    await answer()
    expect(rounds.slice(3)).toEqual(['+c'])
  })

  test('a transaction that gives up frees the idle queue that it held up', async () => {
    const { call, rounds, pass } = queuesWith()
    call('a')
    call('ab', { keys: ['a', 'b'], deadlineAtMs: 10 })
    call('b', { keys: ['b'] })
    await pass(10)
    expect(rounds).toEqual(['a', 'b'])
  })

  test.each<[string, Record<string, Partial<CallRequest>>, string[]]>([
    ['changes combine up to one that cannot', { '+a': {}, '+b': {}, c: {}, '+d': {} }, ['+a+b', 'c', '+d']],
    ['a retry runs alone', { '+a': {}, '+b': { operation }, '+c': {} }, ['+a', '+b', '+c']],
    ['queued calls stay apart', { '+a': {}, '+b': { isQueued: true }, '+c': { isQueued: true } }, ['+a', '+b+c']],
    ['equal reads share an answer', { r1: { isRead: true }, r2: { isRead: true }, s: { isRead: true } }, ['r1', 's']],
    ['equal reads need no combined round', { '+r': { isRead: true }, '+s': { isRead: true } }, ['+r']],
    ['a change is no read', { r1: { isRead: true }, r2: {}, r3: { isRead: true } }, ['r1', 'r2', 'r3']],
    [
      'a read with an id runs alone',
      { r1: { isRead: true }, r2: { isRead: true, operation }, r3: { isRead: true } },
      ['r1', 'r2', 'r3'],
    ],
  ])('%s', async (_, calls, expected) => {
    const { call, rounds, outcomes, answerAll } = queuesWith()
    call('first')
    for (const [name, options] of Object.entries(calls)) call(name, options)
    await answerAll()
    expect(rounds).toEqual(['first', ...expected])
    expect(Object.values(outcomes)).toEqual(['first', ...Object.keys(calls)].map(() => done))
  })

  test('after a shared round fails, its calls run alone and before later ones', async () => {
    const { call, rounds, waiting, answer, answerAll } = queuesWith()
    for (const name of ['first', '+a', '+b', 'c']) call(name)
    await answer()
    await answer(failed('too large'))
    await answerAll()
    expect(rounds).toEqual(['first', '+a+b', '+a', '+b', 'c'])
    expect(waiting.mock.calls.reduce((sum, [change]) => sum + change, 0)).toBe(0)
  })

  test('shared rounds have rising ids, and a new writer after an unknown outcome', async () => {
    const { call, ids, answer } = queuesWith()
    call('first')
    for (const reply of [done, done, unknown(operation, 'lost')]) {
      for (const name of ['+a', '+b']) call(name)
      await answer(reply)
    }
    const [one, two, three] = ids.slice(1).map(id => `${id}`.split('/')) as [string[], string[], string[]]
    expect([one[0], two[0]]).toEqual(['me:5+shared', 'me:5+shared'])
    expect(Number(two[1])).toBeGreaterThan(Number(one[1]))
    expect(Number.parseInt(three[0]!.slice(3), 10)).toBeGreaterThan(5)
  })
})

describe('the size of rounds', () => {
  test('small calls share a round up to the limit', async () => {
    const { many, sizes, answerAll } = queuesWith()
    many(3 * sharesMax, '+')
    await answerAll()
    expect(Math.max(...sizes())).toBe(sharesMax)
  })

  test.each([
    ['grows while rounds are quick', 0, {}, (sizes: number[]) => sizes.at(-1)! > sizes[2]!],
    ['stays 1 while they are slow', 1000, {}, (sizes: number[]) => sizes.at(-1) === 1],
    ['does not grow by reads', 0, { isRead: true }, (sizes: number[]) => sizes.at(-1) === 1],
    [
      'does not grow while members are away',
      0,
      { isReachable: () => false },
      (sizes: number[]) => sizes.at(-1) === sizes[1],
    ],
  ])('with large calls it %s', async (_, ms, options, holds) => {
    const { many, sizes, answer, protocol } = queuesWith(100_000)
    protocol.isSameRead = () => false
    many(60, '+', options)
    await answer()
    for (let i = 0; i < 2; i++) await answer(done, ms)
    expect(sizes()).toHaveLength(4)
    expect(sizes()).toSatisfy(holds)
  })
})

describe('calls that give up', () => {
  test('a deadline names overload only for a call that waited while the members were reachable', async () => {
    const { call, outcomes, pass, clock } = queuesWith()
    const control = new AbortController()
    clock.forward(100)
    call('running', { deadlineAtMs: 120 })
    call('waiting', { deadlineAtMs: 110 })
    call('offline', { deadlineAtMs: 110, isReachable: () => false })
    call('retry', { deadlineAtMs: 110, operation })
    call('read', { deadlineAtMs: 110, operation, isRead: true })
    call('aborted', { signal: control.signal })
    control.abort()
    await pass(20)
    expect(outcomes).toEqual({
      running: failedWith(/20 ms\.$/),
      waiting: failedWith(/10 ms.*"stock" is overloaded/),
      offline: failedWith(/10 ms\.$/),
      retry: unknown(operation, expect.stringMatching(/10 ms\.$/)),
      read: failedWith('10 ms'),
      aborted: failedWith(/aborted\.$/),
    })
  })

  test('a call that leaves a shared round is unknown, and is not run again', async () => {
    const { call, outcomes, rounds, answer, answerAll } = queuesWith()
    call('first')
    call('+a', { deadlineAtMs: 10 })
    call('+b')
    await answer()
    await answer(failed('too large'), 10)
    await answerAll()
    expect([rounds, outcomes['+a']?.kind, outcomes['+b']]).toEqual([['first', '+a+b', '+b'], 'unknown', done])
  })

  test.each([
    [true, ['slow', 'patient'], failedWith('overloaded')],
    [false, ['slow', 'late'], undefined],
  ])(
    'a call with less time than a round is refused if the members are reachable: %s',
    async (isUp, started, outcome) => {
      const { call, rounds, outcomes, answer, pass } = queuesWith()
      await pass(1000)
      call('slow')
      call('late', { deadlineAtMs: 1150, isReachable: () => isUp })
      call('patient')
      await answer(done, 100)
      expect([rounds, outcomes.late]).toEqual([started, outcome])
    },
  )

  test('a long queue refuses hopeless calls on arrival, but only soon after another refusal', async () => {
    const { call, many, outcomes, answer, pass } = queuesWith()
    await pass(1000)
    call('slow')
    call('late', { deadlineAtMs: 1150 })
    call('next')
    await answer(done, 100)
    call('in a short queue', { deadlineAtMs: 1200 })
    many(300, 'p')
    call('hopeless', { deadlineAtMs: 1100 + 40_000 })
    call('in time', { deadlineAtMs: 1100 + 70_000 })
    await pass()
    expect(Object.keys(outcomes).sort()).toEqual(['hopeless', 'late', 'slow'])
    await pass(1000)
    call('later', { deadlineAtMs: 5000 })
    await pass()
    expect([outcomes.hopeless, outcomes.later]).toEqual([failedWith('overloaded'), undefined])
  })

  test('a guarantee has at most 1000 calls that watch the connection, and they end when it is lost', slow, async () => {
    const { call, many, outcomes, pass, waiters } = queuesWith()
    let isLost = false
    const isDisconnected = () => isLost
    many(1001, 'w', { isDisconnected })
    call('quorum', { isDisconnected, kind: 'quorum' })
    call('patient')
    await pass()
    expect(outcomes).toEqual({ w1000: failedWith(/overloaded.*1000/) })
    isLost = true
    waiters.settle()
    await pass()
    call('again', { isDisconnected })
    await pass()
    expect([outcomes.w999, outcomes.again, outcomes.patient]).toEqual([
      failedWith('lost'),
      failedWith('lost'),
      undefined,
    ])
  })

  test.each([
    [done, 160],
    [failed('no'), 100],
  ])('patience counts from the last success of the queue: %j', async (reply, endMs) => {
    const { call, outcomes, answer, answerAll, pass, clock } = queuesWith()
    await pass(1000)
    call('first', { patienceMs: () => 500 })
    call('next', { patienceMs: () => 100 })
    await answer(reply, 60)
    await pass(endMs - 61)
    expect([outcomes.next, clock.counts().holding]).toEqual([undefined, 1])
    await pass(1)
    await answerAll()
    expect([outcomes.next, clock.counts().waiting]).toEqual([failedWith(`${endMs} ms`), 0])
  })

  test.each([
    [failed('silent members'), 10_000, failed('silent members')],
    [failed('silent members'), 5000, undefined],
    [done, 10_000, undefined],
  ])('after the outcome %j in %i ms, a call that has waited long ends with %j', async (reply, ms, outcome) => {
    const { call, outcomes, answer, pass } = queuesWith()
    const watching = { isDisconnected: () => false }
    await pass(20_000)
    for (const name of ['first', 'stuck', 'patient']) call(name)
    call('old', watching)
    await answer(done, 10_000 - ms)
    await pass(ms)
    call('new', watching)
    await answer(reply)
    expect([outcomes.old, outcomes.new, outcomes.patient]).toEqual([outcome, undefined, undefined])
  })
})

describe('an exception', () => {
  test.each(['first', 'second'])('at the start of the %s call ends it, and the queue goes on', async name => {
    const { call, protocol, outcomes, onError, answerAll, pass } = queuesWith()
    const { start } = protocol
    protocol.start = (request, attempt) => (request === name ? broken() : start(request, attempt))
    call('first')
    call('second')
    await answerAll()
    await pass()
    call('third')
    await answerAll()
    expect(outcomes).toEqual({ first: done, second: done, third: done, [name]: failedWith('bug') })
    expect(onError.mock.calls).toEqual([[bug]])
  })

  test.each([
    [false, { kind: 'unknown', operation }],
    [true, { kind: 'failed' }],
  ])('in a running operation frees its queue; it is a read: %s', async (isRead, outcome) => {
    const { call, outcomes, rounds, pass } = queuesWith()
    const start = () => ({ operation, outcome: Promise.reject(bug), stop: broken })
    call('broken', { isRead, protocol: { start } })
    call('next')
    await pass()
    expect([outcomes.broken, rounds]).toEqual([{ ...failedWith('bug'), ...outcome }, ['next']])
  })
})

describe('the operations of a node', () => {
  function operationsWith(end: () => Reply | undefined = () => undefined) {
    const shell = { ask: vi.fn(), request: vi.fn(end), insist: vi.fn() }
    const operations = new NodeOperations({ state, currentNode: () => ({ shell }) } as never)
    const start = ({ kind = 'update', isRead = false, isQueued = false, ...attempt }: Record<string, unknown> = {}) =>
      operations.start(
        { kind } as never,
        { isRetry: 'operation' in attempt, ...attempt } as never,
        { isRead, isQueued } as never,
      )
    return { shell, operations, start }
  }

  test('have rising ids and their deadlines, and a new writer after an unknown outcome', async () => {
    const { shell, operations, start } = operationsWith()
    const first = start()
    operations.replied(first.operation!, done)
    const second = start({ deadlineAtMs: 9, answerByMs: 8 })
    await microtasks()
    operations.replied(second.operation!, unknown(second.operation!, 'lost'))
    expect([first, second, start()].map(each => each.operation)).toEqual(['me:5/1', 'me:5/2', 'me:6/3'])
    expect(shell.ask.mock.calls).toEqual([['me:5/2', { kind: 'update', deadlineAtMs: 9, answerByMs: 8 }, false]])
    expect([await first.outcome, first.stop('late')]).toEqual([done, done])
  })

  test.each([
    [{}, 'failed'],
    [{ operation }, 'unknown'],
    [{ operation, isRead: true }, 'failed'],
  ])('%j is %s if it is stopped before the node has it', async (options, kind) => {
    const { shell, start } = operationsWith()
    expect(start(options).stop('late').kind).toBe(kind)
    await microtasks()
    expect([shell.ask.mock.calls, shell.request.mock.calls]).toEqual([[], []])
  })

  test.each([
    ['a change without effect', {}, () => failed('ended'), 'failed', [1, 0]],
    ['a change that may have an effect', {}, () => done, 'unknown', [1, 0]],
    ['a read', { isRead: true }, () => done, 'failed', [1, 0]],
    ['a change of members', { kind: 'members' }, () => failed('ended'), 'unknown', [0, 0]],
    ['a change while the node is busy', {}, broken, 'unknown', [1, 1]],
  ])('stopping %s', async (_, options, end, kind, requests) => {
    const { shell, start } = operationsWith(end)
    const started = start(options)
    await microtasks()
    expect(started.stop('late')).toMatchObject({ kind, reason: 'late' })
    expect([shell.request, shell.insist].map(each => each.mock.calls.length)).toEqual(requests)
  })

  test('an operation with two callers ends in the node only when both have left', async () => {
    const { shell, start } = operationsWith(() => failed('ended'))
    const both = [start({ operation }), start({ operation })]
    await microtasks()
    expect(both.map(each => each.stop('late').kind)).toEqual(['unknown', 'failed'])
    expect(shell.request.mock.calls).toEqual([[{ kind: 'end', of: operation }]])
  })

  test('a restart retries the queued operations, and ends the rest', async () => {
    const { shell, operations, start } = operationsWith()
    const [queued, change, read] = [start({ isQueued: true }), start(), start({ isRead: true })]
    await microtasks()
    shell.ask.mockClear()
    operations.restarted('gone')
    expect(shell.ask.mock.calls).toEqual([[queued.operation, { kind: 'update' }, true]])
    expect([await change.outcome, await read.outcome]).toEqual([unknown(change.operation!, 'gone'), failed('gone')])
  })
})

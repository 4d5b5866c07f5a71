// The bookkeeping of actions, step by step: the client's calls, and the server's queue, results and follow-ups.

import { describe, expect, test } from 'vitest'
import { emptyContext, rangeContext } from '../../../src/clocks/causal-context'
import type { ReplicaId } from '../../../src/clocks/replica-id'
import { operationId } from '../../../src/core/base/outcome'
import { pauseOf } from '../../../src/guarantees/actions/batch'
import { type Call, entryOf, noCalls, routeOf } from '../../../src/guarantees/actions/calls'
import { absentPart, type CallsRequest, callsPart } from '../../../src/guarantees/actions/calls-part'
import {
  addFollowUp,
  endFollowUp,
  followUpPrefix,
  loadFollowUps,
  noFollowUps,
} from '../../../src/guarantees/actions/follow-ups'
import {
  type ActionsMessage,
  type CallRequest,
  type CallsMessage,
  callerOf,
  type Result,
  rememberedMs,
} from '../../../src/guarantees/actions/messages'
import { actionsPart } from '../../../src/guarantees/actions/part'
import {
  acknowledge,
  findResult,
  forgetExpired,
  hasCaller,
  keepResult,
  loadResults,
  noResults,
  resultRecords,
  saveResults,
} from '../../../src/guarantees/actions/results'
import { type Schedule, withItem } from '../../../src/guarantees/actions/schedule'
import { type ActionsState, addCall, dropCalls, takeCalls } from '../../../src/guarantees/actions/state'
import { startAfter, stepContext, takeSent } from '../steps'

const followUpId = operationId('~1-0.0', 1)
const id = (number: number, startMs = 0) => operationId(callerOf('ann', startMs), number)
const askOf = (number: number, more?: Partial<CallRequest>): CallRequest => ({
  operation: id(number),
  mode: 'run',
  action: 'buy',
  args: 1,
  user: undefined,
  isQueued: false,
  ...more,
})
const done: Result = { kind: 'ok', value: 1 }
const lost: Result = { kind: 'unknown', value: 'lost' }
const queued = { isQueued: true }

describe('the calls of a client', () => {
  function client(isVolatile = false) {
    const server = { hello: { role: 'authority' }, source: { isOpen: true }, event: {}, isSlow: false }
    const contacts = new Map<string, object>([
      ['server', server],
      ['tab', { event: { isTab: true } }],
      ['stranger', { event: {} }],
    ])
    const outbox = { role: 'follower', upstream: 'server', contacts, eventual: {}, causal: {} }
    const replica = { seen: emptyContext() }
    const data = { sync: { replica }, disk: { saved: emptyContext() } }
    const context = stepContext(
      { calls: noCalls() },
      { partial: { lacks: [] }, outbox, eventual: data, causal: data, traffic: { isBusy: () => server.isSlow } },
    )
    const part = callsPart({ isVolatile } as never)
    const advance = () => part.followUp!(context)
    function request(request: CallsRequest) {
      part.request!(context, { request } as never)
      advance()
    }
    function receive(from: string, message: Partial<CallsMessage>) {
      part.message!(context, from, { to: 'calls', answers: [], dots: undefined, handed: undefined, ...message })
      advance()
    }
    return {
      ...{ context, part, server, replica, advance, request, receive },
      call: (ask: CallRequest, more?: Partial<Call>) =>
        request({ kind: 'call', call: { ask, timeMs: 0, isShared: false, isSent: false, result: undefined, ...more } }),
      answer: (number: number, result = done, from = 'server') =>
        receive(from, { answers: [{ operation: id(number), ...result }] }),
      fire(name: 'resend' | 'ack' | 'early') {
        part.timer!(context, ['calls', name])
        advance()
      },
      resultOf: (number: number) => entryOf(context.calls, id(number))?.result,
      timers: () => context.effects.flatMap(each => (each.kind === 'timer' ? `${each.timer} ${each.afterMs}` : [])),
      sent: () => takeSent<ActionsMessage>(context),
    }
  }

  test('are resent with backoff, except under backpressure, and no longer once they are answered', () => {
    const { call, fire, timers, sent, server, answer } = client()
    call(askOf(1))
    for (let i = 0; i < 4; i++) fire('resend')
    expect(timers()).toEqual([4, 8, 16, 32, 32].map(seconds => `calls resend ${seconds}000`))
    expect(sent()).toHaveLength(5)
    server.isSlow = true
    fire('resend')
    expect(sent()).toEqual([])
    answer(1)
    fire('resend')
    expect([timers(), sent()]).toEqual([['calls ack 1000'], []])
  })

  test('restart their backoff when the oldest is answered', () => {
    const { call, fire, timers, sent, answer } = client()
    call(askOf(1))
    call(askOf(2))
    fire('resend')
    sent()
    answer(1)
    expect(timers()).toContain('calls resend 4000')
  })

  test.each([
    ['server', 1],
    ['stranger', 0],
  ])('are resent after the %s reconnects: %i', (peer, count) => {
    const { call, part, context, advance, sent, answer } = client()
    call(askOf(1))
    call(askOf(2))
    answer(2)
    sent()
    part.connected!(context, { peer } as never)
    advance()
    expect(sent()).toHaveLength(count)
  })

  test('fill a window, which each result moves on', () => {
    const { call, sent, answer } = client(true)
    for (let number = 1; number <= 514; number++) call(askOf(number, { args: undefined }))
    expect(sent()).toHaveLength(512)
    answer(1)
    expect(sent()).toMatchObject([{ ask: { operation: id(513) }, acks: [id(1)] }])
  })

  test('keep the last 1,000 results, and delete older records', () => {
    const { call, resultOf, context } = client()
    context.saved = Infinity
    call(askOf(1, queued), { result: done })
    for (let number = 2; number <= 1002; number++) call(askOf(number), { result: done })
    expect([resultOf(1), resultOf(2), startAfter(context).records.size]).toEqual([undefined, done, 0])
    expect([context.calls.entries.size, context.calls.positions.size]).toEqual([1001, 1001])
  })

  test('are acknowledged once, and only after their result is saved', () => {
    const { call, sent, answer, fire, context, advance } = client()
    call(askOf(1, queued))
    answer(1)
    sent()
    fire('ack')
    expect(sent()).toEqual([])
    context.saved = context.token
    advance()
    fire('ack')
    fire('ack')
    expect(sent()).toEqual([{ to: 'actions', peer: 'server', acks: [id(1)] }])
  })

  test('that are shared are acknowledged only on request', () => {
    const { call, sent, answer, request } = client()
    call(askOf(1), { isShared: true })
    sent()
    answer(1)
    request({ kind: 'flush' })
    expect(sent()).toEqual([])
    request({ kind: 'acknowledge', operation: id(1) })
    expect(sent()).toMatchObject([{ acks: [id(1)] }])
  })

  test('keep their first definite result, and ignore results from strangers', () => {
    const { call, answer, resultOf } = client()
    call(askOf(1))
    answer(1, done, 'stranger')
    answer(1, lost)
    answer(1, { ...lost, value: 'again' })
    expect(resultOf(1)).toEqual(lost)
    answer(1, done, 'tab')
    answer(1, { kind: 'failed', value: 'late' })
    answer(2)
    expect([resultOf(1), resultOf(2)]).toEqual([done, undefined])
  })

  test.each([
    ['run', undefined, 'run', 0],
    ['run', undefined, 'look', 0],
    ['look', undefined, 'look', 0],
    ['look', undefined, 'run', 1],
    ['run', lost, 'run', 1],
    ['run', done, 'run', 0],
  ] as const)(
    'after a %s with the result %j, a %s of the same id sends %i messages',
    (first, result, second, count) => {
      const { call, answer, sent, context } = client()
      call(askOf(1, { mode: first }))
      if (result) answer(1, result)
      sent()
      call(askOf(1, { mode: second }))
      expect([sent().length, context.calls.entries.size]).toEqual([count, 1])
    },
  )

  test('are resent as withdrawals after they are withdrawn, unless they are queued or retried', () => {
    const { call, request, sent, fire, resultOf } = client()
    for (const ask of [askOf(1), askOf(2, queued), askOf(3), askOf(4, { mode: 'look' })]) call(ask)
    call(askOf(5), { result: done })
    for (let number = 1; number <= 6; number++) request({ kind: 'withdraw', operation: id(number), reason: 'late' })
    call(askOf(1, { mode: 'look' }))
    call(askOf(3, queued))
    sent()
    fire('resend')
    expect(sent().map(({ ask }) => ask)).toEqual([
      askOf(1, { mode: 'withdraw', args: undefined }),
      askOf(2, queued),
      askOf(3),
    ])
    expect([resultOf(4), resultOf(5)]).toEqual([{ kind: 'failed', value: 'late' }, done])
  })

  test.each(['arrive', 'time out'])('get their results in order when the edits %s', how => {
    const { call, receive, answer, sent, timers, resultOf, replica, advance, fire, context } = client()
    const edits = rangeContext('server#1' as ReplicaId, 1, 1)
    call(askOf(1))
    call(askOf(2))
    sent()
    receive('server', { answers: [{ operation: id(1), ...done }], dots: { eventual: edits, causal: emptyContext() } })
    answer(2)
    expect([resultOf(1), resultOf(2), timers()]).toEqual([undefined, undefined, ['calls early 2000']])
    if (how === 'arrive') replica.seen = edits
    else fire('early')
    advance()
    expect([resultOf(1), resultOf(2), context.calls.early]).toEqual([done, done, []])
    expect(context.effects.some(({ kind }) => kind === 'cancel')).toBe(how === 'arrive')
  })

  test.each([
    [true, true, 1],
    [true, false, 0],
    [false, true, 0],
  ])('from a tab, with a storage: %s, queued: %s, are kept: %i', (hasStorage, isQueued, count) => {
    const { receive, context } = client(!hasStorage)
    receive('tab', { handed: askOf(1, { isQueued }) })
    expect([context.calls.entries.size, startAfter(context).records.size]).toEqual([count, count])
  })

  test('are shared with a tab that asks about them, and so is their result', () => {
    const { call, receive, sent, answer } = client()
    const look = (number: number) => receive('tab', { handed: askOf(number, { mode: 'look' }) })
    call(askOf(1, queued))
    call(askOf(2))
    sent()
    for (const number of [1, 2, 3]) look(number)
    expect(sent()).toMatchObject([{ peer: 'tab', handed: askOf(1, queued) }])
    answer(1)
    answer(2, lost)
    look(1)
    look(2)
    expect(sent()).toMatchObject(Array(2).fill({ peer: 'tab', answers: [done], handed: undefined }))
  })

  test('of a tab that has lost the storage are passed on once per connection', () => {
    const [before, { request, part, context, advance, sent }] = [client(), client(true)]
    const handed = () => sent().filter(({ peer }) => peer === 'tab')
    before.call(askOf(1, queued))
    before.call(askOf(2))
    request(before.part.handOver!(before.context as never, 0)[0] as CallsRequest)
    advance()
    expect(handed()).toMatchObject([{ handed: askOf(1, queued) }])
    part.connected!(context, { peer: 'tab' } as never)
    advance()
    expect(handed()).toHaveLength(1)
  })

  test('are loaded in order, and damaged ones are reported and deleted', () => {
    const [before, { part, context, advance, sent }] = [client(), client()]
    for (const ask of [askOf(1), askOf(2, queued), askOf(3, queued)]) before.call(ask)
    before.context.effects.reverse()
    part.start!(context, startAfter(before.context, ['calls/torn']) as never)
    expect([context.damaged, context.effects]).toMatchObject([
      ['calls/torn'],
      [{ key: 'calls/torn', value: undefined }],
    ])
    expect(entryOf(context.calls, id(2))?.isSent).toBe(true)
    advance()
    expect(sent().map(({ ask }) => ask?.operation)).toEqual([id(2), id(3)])
  })

  test.each([
    [{ eventual: { follower: { reset: {} } } }, /^Not connected/, false],
    [{ causal: { follower: { reset: {} } } }, /^Not connected/, false],
    [{ upstream: undefined, role: 'authority' }, /has no actions/, true],
    [{ upstream: 'tab' }, /tab does not pass calls on/, false],
  ])('have no server with %j', (state, problem, isFinal) => {
    const outbox = { ...client().context.outbox, ...state } as never
    expect(routeOf({ self: 'a', outbox })).toEqual({ problem: expect.stringMatching(problem), isFinal })
  })
})

test.each([
  [false, askOf(1, queued), ['failed']],
  [true, askOf(1), ['unknown']],
  [true, askOf(1, queued), []],
  [false, askOf(1, { operation: followUpId }), []],
  [false, undefined, []],
])('a server without actions, which had some: %s, answers %j with %j', (hadActions, ask, kinds) => {
  const context = stepContext({ hadActions })
  absentPart().message!(context, 'ann', { to: 'actions', ask, acks: [] })
  expect(takeSent<CallsMessage>(context).map(({ answers }) => answers[0]?.kind)).toEqual(kinds)
})

describe('the queue of a server', () => {
  const emptyQueue = () => ({ ...actionsPart({ fields: [] } as never, {} as never).initial!.actions })
  function take(queue: ActionsState, count: number, isPaused = false) {
    const taken: string[] = []
    takeCalls(queue, isPaused, count, ({ ask }) => {
      taken.push(ask.operation)
      return !isPaused
    })
    return taken
  }

  test('drops duplicates and the calls of disconnected peers, and frees its memory', () => {
    const queue = emptyQueue()
    addCall(queue, 'bob', askOf(9))
    for (const number of [1, 1, 2, 3]) addCall(queue, 'ann', askOf(number))
    dropCalls(queue, 'bob')
    expect(take(queue, 2)).toEqual([id(1), id(2)])
    expect(queue.waitingBytes).toBeGreaterThan(0)
    expect(queue.waitingBytes).toBeLessThan(1000)
    expect(take(queue, 2)).toEqual([id(3)])
    expect([queue.waitingBytes, queue.loads.size, queue.waiting.size, queue.first]).toEqual([0, 0, 0, queue.end])
  })

  test('visits each call once during a pause, and again after it', () => {
    const queue = emptyQueue()
    addCall(queue, 'ann', askOf(1))
    expect([take(queue, 9, true), take(queue, 9, true), take(queue, 9)]).toEqual([[id(1)], [], [id(1)]])
  })

  test('holds two windows of calls per peer', () => {
    const queue = emptyQueue()
    for (let number = 1; number <= 1030; number++) addCall(queue, 'ann', askOf(number, { args: undefined }))
    expect(queue.waiting.size).toBe(1025)
    take(queue, 1)
    addCall(queue, 'ann', askOf(1031))
    expect(queue.waiting.size).toBe(1025)
  })
})

describe('the results of a server', () => {
  const kept = { result: done, action: 'buy', owner: '', read: undefined }

  test.each([2, 50])('are deleted up to the acknowledged call %i, also on disk', floor => {
    const [results, context] = [noResults(), stepContext({})]
    for (const number of [1, floor, floor + 1]) keepResult(results, id(number), kept)
    for (const operation of [id(floor), id(1), id(1, 7)]) acknowledge(results, operation)
    saveResults(context, results)
    const start = startAfter(context)
    expect(start.records).toEqual(new Map(resultRecords(results).map(({ key, value }) => [key, value])))
    const loaded = loadResults(context, start)
    expect([1, floor, floor + 1, floor + 2].map(number => findResult(loaded, id(number), 0))).toMatchObject([
      { kind: 'unknown' },
      { kind: 'unknown' },
      kept,
      undefined,
    ])
    expect([loaded.bytes, hasCaller(loaded, id(9)), hasCaller(loaded, id(1, 7))]).toEqual([results.bytes, true, false])
  })

  test('expire on time, and expired calls stay blocked after a restart with an earlier clock', () => {
    const [results, context] = [noResults(), stepContext({})]
    keepResult(results, id(1), kept)
    forgetExpired(results, rememberedMs - 1)
    expect(findResult(results, id(2), rememberedMs - 1)).toBeUndefined()
    expect(findResult(results, id(2), rememberedMs)).toMatchObject({ kind: 'unknown' })
    expect(findResult(results, followUpId, rememberedMs)).toBeUndefined()
    forgetExpired(results, rememberedMs)
    saveResults(context, results)
    const loaded = loadResults(context, startAfter(context))
    expect(resultRecords(loaded).map(({ key }) => key)).toEqual(['actions/forgotten'])
    expect([findResult(loaded, id(1), 0), findResult(loaded, id(1, 1), 0)]).toMatchObject([
      { kind: 'unknown' },
      undefined,
    ])
  })
})

test('follow-ups are loaded as they were saved, and damaged ones are reported and deleted', () => {
  const [saved, before, context] = [noFollowUps(), stepContext({}), stepContext({})]
  addFollowUp(before, saved, followUpId, {
    action: 'buy',
    args: 1,
    atMs: 5,
    user: 'ann',
    room: undefined,
    orElse: undefined,
  })
  const key = `${followUpPrefix}~9-9.9/1`
  expect(loadFollowUps(context, startAfter(before, [key]))).toEqual(saved)
  expect(context.effects).toMatchObject([{ kind: 'error' }, { key, value: undefined }])
  expect(saved.bytes).toBeGreaterThan(300)
  endFollowUp(before, saved, saved.scheduled!.item)
  expect([saved.bytes, startAfter(before).records.size]).toEqual([0, 0])
})

test('the path along which a schedule inserts stays logarithmic', () => {
  let schedule: Schedule<number>
  for (let ms = 0; ms < 63; ms++) schedule = withItem(schedule, ms, ms)
  let length = 0
  for (let node = schedule; node; node = node.right) length++
  expect(length).toBeLessThanOrEqual(6)
})

test.each([
  ['follower', ['a']],
  ['authority', ['a', 'b']],
])('a store with the role %s and the members %j runs no actions', (role, members) => {
  expect(pauseOf(stepContext({}, { outbox: { role }, members: { members } }))).toMatch(/not the only member/)
})

test('a server drops the waiting calls and unsent results of a peer that reconnects', () => {
  const part = actionsPart({ fields: [], isStopped: () => false } as never, {} as never)
  const staged = {
    replies: new Map([
      ['ann', {}],
      ['bob', {}],
    ]),
  } as never
  const context = stepContext<{ actions: ActionsState }>({ actions: { ...part.initial!.actions, staged } })
  for (const peer of ['ann', 'bob']) part.message!(context, peer, { to: 'actions', ask: askOf(1), acks: [] })
  part.connected!(context, { peer: 'ann' } as never)
  expect([context.actions.waiting.size, ...context.actions.staged!.replies.keys()]).toEqual([1, 'bob'])
  expect(part.bytes!(context)).toBeGreaterThan(0)
})

// The calls of a client, step by step: their deadlines, their late edits and their records.

import { describe, expect, test, vi } from 'vitest'
import { emptyContext } from '../../../src/clocks/causal-context'
import { operationIdParts } from '../../../src/core/base/outcome'
import { type Call, dropOldResults, entriesFrom, entryOf, routeOf } from '../../../src/guarantees/actions/calls'
import { absentPart } from '../../../src/guarantees/actions/calls-part'
import { callerFor } from '../../../src/guarantees/actions/handle-caller'
import {
  type ActionsMessage,
  type CallsMessage,
  callerMs,
  failure,
  unsavedRefusal,
  valueBytesMax,
  windowWeight,
} from '../../../src/guarantees/actions/messages'
import { overloadedResult } from '../../../src/guarantees/actions/rounds'
import type { CallOptions } from '../../../src/runtime/action-types'
import { Waiters } from '../../../src/runtime/waiters'
import { errorNaming } from '../../support/naming'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'
import { startAfter, stepContext, takeSent } from '../steps'
import { askOf, client, done, dotsOf, edits, id, lineOf, lost, queued, withdrawal } from './client'

describe('a result whose edits have not arrived', () => {
  function waiting(peer?: object) {
    const store = client()
    if (peer) store.eventual.sync.peers.set('server', peer)
    for (const number of [1, 2]) store.call(askOf(number))
    store.answer(1, done, edits)
    store.sent()
    return store
  }
  function timeouts({ fire, resultOf }: ReturnType<typeof client>) {
    let count = 1
    while (count < 100 && fire('early')) count++
    expect(resultOf(1)).toEqual(done)
    return count
  }

  test('waits 30 s in a store that can apply all edits, and 2 s in one that needs an upgrade', () => {
    expect([false, true].map(needsUpgrade => 2 * timeouts(waiting({ needsUpgrade })))).toEqual([30, 2])
  })

  test('waits during a download, and for a while after it', () => {
    const store = waiting()
    store.busy.add('data')
    for (let i = 0; i < 20; i++) expect(store.fire('early')).toBe(true)
    store.busy.clear()
    expect(timeouts(store)).toBeGreaterThan(1)
  })

  test('waits while there is no server, and for a while after it returns, without a second request', () => {
    const store = waiting()
    store.disconnect('server')
    expect([store.fire('early'), store.resultOf(1)]).toEqual([false, undefined])
    store.connect('server')
    expect(store.sent()).toEqual(['run 2'])
    expect(timeouts(store)).toBeGreaterThan(1)
  })

  test('lets other results pass during a download, but no second answer to its own call', () => {
    const { busy, answer, resultOf } = waiting()
    busy.add('data')
    answer(2)
    answer(1, lost)
    expect([resultOf(1), resultOf(2)]).toEqual([undefined, done])
  })

  test('applies when they arrive, although a later result still waits', () => {
    const { answer, show, resultOf } = waiting()
    answer(2, done, dotsOf('server#2'))
    show(edits)
    expect([resultOf(1), resultOf(2)]).toEqual([done, undefined])
  })

  test('is not kept if no call is open', () => {
    const { answer, timers } = client()
    answer(1, done, edits)
    expect([...timers]).toEqual([])
  })
})

describe('a call with a deadline', () => {
  test.each([
    [900, 0, 900],
    [900, 100, 800],
    [900, 5000, 600],
    [0.5, 0, 1],
    [24 * 3_600_000, 0, 24 * 3_600_000],
    [24 * 3_600_000 + 1, 0, undefined],
  ])('of %d ms, with a handshake of %i ms, leaves the server %s ms', (deadlineMs, roundTripMs, leftMs) => {
    const { callWithin, take } = client({ roundTripMs })
    callWithin(deadlineMs, 1)
    expect(take('server')).toMatchObject([{ leftMs }])
  })

  test('subtracts a measured round trip instead of a slower handshake, and is withdrawn without a deadline', () => {
    const { callWithin, take, moment, answer, withdraw, fire } = client({ roundTripMs: 200 })
    callWithin(900, 1)
    moment.monotonicMs += 10
    answer(1)
    moment.monotonicMs += 50
    answer(1)
    take('server')
    callWithin(900, 2)
    withdraw(2)
    fire('resend')
    expect(take('server')).toMatchObject([{ leftMs: 890 }, { ask: withdrawal(2), leftMs: undefined }])
  })

  test.each([
    ['is its only copy', overloadedResult, []],
    ['is a retry', undefined, ['run 1']],
    ['was sent on an earlier connection', undefined, ['run 1']],
    ['was given up', undefined, ['withdraw 1']],
  ])('that is refused without a record, and %s, has the result %j and sends %j', (how, result, lines) => {
    const { callWithin, connect, withdraw, sent, answer, resultOf } = client()
    callWithin(900, 1, { isSent: how === 'is a retry' })
    if (how.endsWith('connection')) connect('server')
    if (how === 'was given up') withdraw(1)
    sent()
    answer(1, unsavedRefusal)
    expect([resultOf(1), sent()]).toEqual([result, lines])
  })

  /** A client that knows that its server is fast, and has made the calls 1 to 40. */
  function burst(more?: Partial<Call>) {
    const store = client()
    store.callWithin(1000, 99)
    store.moment.monotonicMs += 10
    store.answer(99)
    store.sent()
    for (let number = 1; number <= 40; number++) store.callWithin(1000, number, more)
    return { ...store, count: store.sent().length }
  }

  test('waits for earlier ones in a burst, unlike a retry or a call without a deadline', () => {
    const { count, answer, sent, moment } = burst()
    expect(count).toBeLessThan(40)
    moment.monotonicMs += 10
    answer(1)
    expect(sent()).toEqual([`run ${count + 1}`])
    expect([burst({ isSent: true }).count, burst({ timing: undefined }).count]).toEqual([40, 40])
  })

  test('is resent with all calls that were in flight', () => {
    const { count, fire, sent } = burst()
    fire('resend')
    expect(sent()).toHaveLength(count)
  })

  test.each([
    ['the server takes calls', done, false, undefined],
    ['the server refuses calls', unsavedRefusal, false, overloadedResult],
    ['a later call has time', done, true, overloadedResult],
  ])('that has waited too long while %s', (_, answered, hasLater, result) => {
    const { moment, callWithin, answer, resultOf, count } = burst()
    if (hasLater) callWithin(60_000, 41)
    moment.monotonicMs += 995
    answer(1, answered)
    expect([2, count + 1, 40, 41].map(resultOf)).toEqual([undefined, result, result, undefined])
  })
})

describe('a queued call without an answer', () => {
  test('counts as paused if a server of release b8cbf21 answers a later request', () => {
    const { call, fire, take, sent, receive, context } = client({ level: 5 })
    call(askOf(1))
    call(queued(2))
    sent()
    fire('resend')
    const { ask } = take('server').at(-1) as ActionsMessage
    expect(ask).toMatchObject({ mode: 'look', args: undefined, isQueued: false })
    expect(context.calls.pause).toBeUndefined()
    receive('server', { answers: [{ operation: ask!.operation, ...lost }] })
    expect([context.calls.pause, sent('tab')]).toEqual([expect.any(String), []])
    fire('resend')
    expect(sent()).toEqual(['run 1', 'run 2'])
  })

  test('is only resent to a current server', () => {
    const { call, fire, sent } = client()
    call(queued(1))
    fire('resend')
    expect(sent()).toEqual(['run 1', 'run 1'])
  })

  test('is paused by a server that has lost its actions', () => {
    const contacts = new Map([['ann', { event: { level: 6 } }]])
    const [part, context] = [absentPart(), stepContext({ ...absentPart().initial! }, { outbox: { contacts } })]
    part.start!(context, startAfter(context) as never)
    part.message!(context, 'ann', { to: 'actions', ask: queued(1), acks: [] })
    expect(takeSent<CallsMessage>(context).map(lineOf)).toEqual(['paused 1'])
  })
})

test.each([
  ['earlier', true, true],
  ['earlier', false, false],
  ['follower', true, false],
])('without a server, a peer with the role %s (dialed: %s) makes waiting useless: %s', (role, isDialed, isFinal) => {
  const outbox = { role: 'follower', contacts: new Map([['old', { hello: { role }, event: { isDialed } }]]) }
  expect(routeOf({ self: 'a', outbox } as never)).toMatchObject({ isFinal })
})

test('a step leaves the calls of the previous state unchanged', () => {
  const { context, call } = client()
  const before = context.calls
  call(queued(1))
  expect([before.end, context.calls.end]).toEqual([0, 1])
})

describe('the storage', () => {
  function reloaded(records: ReadonlyMap<string, Uint8Array>) {
    const store = client()
    store.part.start!(store.context, { records, damaged: [] } as never)
    store.advance()
    return store
  }

  test('gets a queued call once the changes before it are being written', () => {
    const { edit, pending, call, records, advance } = client()
    pending.disk.saved = emptyContext()
    edit()
    call(queued(1))
    expect(records().size).toBe(0)
    pending.disk.writing = { seen: dotsOf('a#1').eventual }
    advance()
    expect(entryOf(reloaded(records()).context.calls, id(1))).toMatchObject({ ask: queued(1), after: dotsOf('a#1') })
  })

  test('gets a result once its edits are saved', () => {
    const { pending, call, records, advance, show, answer } = client()
    pending.disk.saved = emptyContext()
    call(queued(1))
    show(edits)
    answer(1, done, edits)
    expect(reloaded(records()).resultOf(1)).toBeUndefined()
    pending.disk.saved = edits.eventual
    advance()
    expect([reloaded(records()).resultOf(1), records().size]).toEqual([done, 1])
  })

  test('keeps the arguments of a failed call until that is reported', () => {
    const { call, answer, records, request } = client()
    const loaded = () => entryOf(reloaded(records()).context.calls, id(1))
    call(queued(1))
    answer(1, failure('No'))
    expect(loaded()).toMatchObject({ isUnreported: true, ask: { args: 1 } })
    request({ kind: 'reported', operation: id(1) })
    expect(loaded()).toMatchObject({ isUnreported: false, ask: { args: undefined }, result: failure('No') })
  })

  test('keeps the latest unreported failures beyond the limit of results, until they are reported', () => {
    const { call, answer, records, request, context, advance, resultOf } = client()
    context.saved = Infinity
    for (const number of [1, 2, 3, 4]) {
      call(queued(number))
      answer(number, number < 3 ? failure('No') : done)
    }
    dropOldResults(context, 1)
    advance()
    expect([1, 2, 3, 4].map(resultOf)).toEqual([undefined, failure('No'), undefined, done])
    request({ kind: 'reported', operation: id(2) })
    expect([[...records().keys()], context.calls.unreported.size]).toEqual([[`calls/${id(4)}`], 0])
  })

  test('gains the order of a call that release b8cbf21 has saved, and keeps it across reloads', () => {
    const { call, records } = client()
    call(queued(1))
    const old = new Map([...records()].filter(([key]) => key.startsWith('calls/')))
    expect(reloaded(old).records()).toEqual(records())
    const { part, context } = client()
    part.start!(context, { records: records(), damaged: [] } as never)
    expect(context.effects).toEqual([])
  })

  test('loses the order of a call whose record was removed', () => {
    const { call, records } = client()
    call(queued(1))
    const rest = new Map([...records()].filter(([key]) => !key.startsWith('calls/')))
    const { part, context } = client()
    part.start!(context, { records: rest, damaged: [] } as never)
    expect(context.effects).toMatchObject([{ key: `open-calls/${id(1)}`, value: undefined }])
  })
})

describe('the promise of a call', () => {
  /** The caller of a store whose node is `client()`. */
  function callerIn(time: VirtualTime, more = {}) {
    const node = client()
    let count = 0
    const { clock } = time
    const [waiters, shift] = [new Waiters(clock), { ms: 0 }]
    const observer = { waiting: vi.fn(), overloaded: vi.fn() }
    const shell = { request: vi.fn(node.request), insist: vi.fn() }
    Object.assign(node.outbox, { timers: {} })
    Object.assign(node.server.event, { peer: 'server' })
    const store = {
      ...{
        waiters,
        observer,
        options: {},
        onError: vi.fn(),
        random: () => ++count,
        assertOpen() {},
        refusal: () => '',
      },
      clock: { ...clock, wallMs: () => clock.wallMs() + shift.ms },
      state: () => node.context,
      currentNode: () => ({ shell, disk: {}, peers: { isBusy: () => node.busy.has('data') } }),
      ...more,
    }
    const caller = callerFor(store as never)
    return {
      ...{ ...node, store, shell, shift, observer, caller },
      buy: (options: CallOptions = {}) => caller.call('buy', 1, options),
      entries: () => [...entriesFrom(node.context.calls, 0)],
      end(at: number, result = done) {
        node.receive('server', { answers: [{ operation: caller.pending()[at]!.operation, ...result }] })
        waiters.settle()
      },
      leave() {
        Object.assign(node.outbox, { upstream: undefined })
        node.disconnect('server')
        waiters.settle()
      },
    }
  }
  const queue = { otherwise: 'queue' } as const

  test(
    'is refused for invalid options, large arguments and an aborted signal, before anything is sent',
    inVirtualTime(async time => {
      const { caller, buy, entries } = callerIn(time)
      expect(() => buy({ otherwise: 'wait' as never })).toThrow(errorNaming('argument', 'buy', 'otherwise', 'wait'))
      expect(() => buy({ operation: 'x' as never })).toThrow(errorNaming('argument', 'buy', '"x"'))
      expect(() => caller.outcome('x' as never, {})).toThrow(errorNaming('argument', 'outcome', '"x"'))
      expect(() => buy({ deadline: 'soon' as never })).toThrow('soon')
      expect(() => caller.outcome(id(1), { deadline: 'soon' as never })).toThrow('soon')
      expect(() => caller.call('buy', 'x'.repeat(valueBytesMax), {})).toThrow(errorNaming('value', `${valueBytesMax}`))
      const signal = AbortSignal.abort()
      const outcomes = [await buy({ signal }), await buy({ signal, operation: id(1) })]
      expect([outcomes, entries()]).toMatchObject([[{ kind: 'failed' }, { kind: 'unknown' }], []])
      const closed = callerIn(time, { assertOpen: () => expect.unreachable('Closed') })
      expect(() => closed.buy()).toThrow('Closed')
      expect(() => closed.caller.outcome(id(1), {})).toThrow('Closed')
    }),
  )

  test(
    'has an id of a separate caller if it is queued, and of a new one after an hour',
    inVirtualTime(async time => {
      const { buy, shift, entries } = callerIn(time)
      for (const ms of [0, callerMs - 1, callerMs, 0]) {
        shift.ms = ms
        for (const options of [{}, queue]) void buy(options)
      }
      const ids = entries().map(({ ask }) => operationIdParts(ask.operation))
      expect(ids.map(({ number }) => number)).toEqual([1, 1, 2, 2, 1, 1, 1, 1])
      expect(new Set(ids.map(({ replica }) => replica)).size).toBe(6)
    }),
  )

  test(
    'is shared if it is a retry, or is queued in a tab without the storage',
    inVirtualTime(async time => {
      const shared = [{}, { storage: {} }].map(options => {
        const { buy, entries } = callerIn(time, { options })
        for (const each of [{}, queue, { operation: id(1) }]) void buy(each)
        return entries().map(({ isShared }) => isShared)
      })
      expect(shared).toEqual([
        [false, false, true],
        [false, true, true],
      ])
    }),
  )

  test(
    'is listed as pending until it ends, in an array that changes only with its calls',
    inVirtualTime(async time => {
      const { caller, buy, end } = callerIn(time)
      const outcomes = [buy(), buy(queue)]
      const before = caller.pending()
      void caller.outcome(id(1), {})
      expect(caller.pending()).toBe(before)
      expect([before.length, caller.countQueued()]).toEqual([2, 1])
      end(1)
      expect([caller.pending(), caller.countQueued()]).toEqual([[before[0]], 0])
      end(0, failure('No'))
      void buy()
      expect(caller.pending()).toHaveLength(1)
      expect(caller.pending()).not.toContain(before[0])
      expect(await Promise.all(outcomes)).toMatchObject([{ reason: 'No' }, { kind: 'ok', value: 1 }])
    }),
  )

  test.each([
    ['was never sent', {}, 0, 'failed', 'Not connected'],
    ['was never sent', { deadline: 40_000 }, 40_000, 'failed', 'Timed out'],
    ['was never sent', { ...queue, deadline: 40_000 }, 40_000, 'unknown', 'stays queued'],
    ['was sent', {}, 30_000, 'unknown', 'Not connected'],
  ])(
    'that %s, with %j, ends without a server after %i ms as %s',
    inVirtualTime(async (time, when, options, ms, kind, cause) => {
      const { buy, leave } = callerIn(time)
      const early = when === 'was sent' ? buy(options) : undefined
      leave()
      const outcome = early ?? buy(options)
      const ended = vi.fn()
      void outcome.then(ended)
      if (ms > 0) await time.pass(100)
      expect(ended).not.toHaveBeenCalled()
      expect(await time.wait(outcome)).toMatchObject({ kind, reason: expect.stringContaining(cause) })
      expect(time.now()).toBe(ms)
    }),
  )

  test(
    'fails at once despite its deadline if no server can ever run it, and an outcome stays unknown',
    inVirtualTime(async time => {
      const { caller, buy, leave, outbox } = callerIn(time)
      leave()
      outbox.role = 'authority'
      const outcomes = await time.wait(Promise.all([buy({ deadline: 1000 }), caller.outcome(id(1), {})]))
      expect([outcomes, time.now()]).toMatchObject([[{ kind: 'failed' }, { kind: 'unknown' }], 0])
    }),
  )

  test(
    'waits 30 s for a server that is still comparing its data, counted from the end of a download',
    inVirtualTime(async time => {
      const { buy, server, busy, store } = callerIn(time)
      server.source.isOpen = false
      busy.add('data')
      const ended = vi.fn()
      void buy().then(ended)
      async function settleAt(ms: number) {
        store.clock.monotonicMs = () => ms
        store.waiters.settle()
        await time.pass(0)
        return ended.mock.calls.length
      }
      expect(await settleAt(40_000)).toBe(0)
      busy.clear()
      expect([await settleAt(69_999), await settleAt(70_000)]).toEqual([0, 1])
    }),
  )

  test(
    'that is queued prepares its store, and marks its failure as reported',
    inVirtualTime(async time => {
      const beforeQueuedCall = vi.fn()
      const { buy, end, shell } = callerIn(time, { beforeQueuedCall })
      const outcomes = [buy(), buy(queue)]
      for (const _ of outcomes) end(0, failure('No'))
      await Promise.all(outcomes)
      expect([beforeQueuedCall.mock.calls, shell.insist.mock.calls]).toMatchObject([
        [[]],
        [[expect.anything(), { kind: 'reported' }]],
      ])
    }),
  )

  test(
    'is withdrawn at its deadline, even if the node is busy then',
    inVirtualTime(async time => {
      const { buy, shell, entries } = callerIn(time)
      expect(await time.wait(buy({ deadline: 10 }))).toMatchObject({ kind: 'unknown' })
      expect(entries()).toMatchObject([{ ask: { mode: 'withdraw' } }])
      const late = buy({ deadline: 10 })
      shell.request.mockImplementation(() => expect.unreachable())
      expect(await time.wait(late)).toMatchObject({ kind: 'unknown' })
      expect(shell.insist.mock.calls).toMatchObject([[expect.anything(), { kind: 'withdraw' }]])
    }),
  )

  test(
    'reports an internal error, and is unknown only as a retry',
    inVirtualTime(async time => {
      const { buy, shell, store } = callerIn(time)
      shell.request.mockImplementation(() => expect.unreachable())
      expect([await buy(), await buy({ operation: id(1) })]).toMatchObject([{ kind: 'failed' }, { kind: 'unknown' }])
      expect(store.onError).toHaveBeenCalledTimes(2)
    }),
  )

  test(
    'that waits for earlier calls until its deadline is reported as overloaded, unless it is aborted',
    inVirtualTime(async time => {
      const { buy, context, observer, end } = callerIn(time)
      const first = buy()
      context.calls = { ...context.calls, sentWeight: 2 * windowWeight }
      const control = new AbortController()
      const held = [buy({ deadline: 1000 }), buy({ deadline: 1000, signal: control.signal })]
      control.abort()
      expect(await time.wait(Promise.all(held))).toMatchObject([
        { kind: 'failed', reason: expect.stringContaining('overloaded') },
        { kind: 'failed', reason: expect.stringContaining('aborted') },
      ])
      end(0)
      await first
      expect(observer.waiting.mock.calls).toEqual([1, 1, -1, -1].map(change => [change, 'action']))
      expect(observer.overloaded.mock.calls).toEqual([['action']])
    }),
  )
})

// How tabs share their calls and results, message by message.

import { describe, expect, test } from 'vitest'
import { operationId } from '../../../src/core/base/outcome'
import { failure, unsavedRefusal } from '../../../src/guarantees/actions/messages'
import { askOf, client, done, dotsOf, edits, id, look, lost, queued, withdrawal } from './client'

describe('another tab', () => {
  test('receives each queued call once, and then its result with the ids of its edits', () => {
    const { call, sent, take, advance, answer, show } = client()
    call(queued(1))
    call(queued(2))
    advance()
    expect(sent('tab')).toEqual(['place 1', 'ready 1', 'place 2', 'ready 2'])
    show(edits)
    answer(1, done, edits)
    expect(take('tab')).toMatchObject([{ notice: { kind: 'result', answer: done, dots: edits } }])
  })

  test('receives a call that is not queued only ahead of a queued one, as a withdrawal that its own tab holds', () => {
    const { call, sent, take } = client()
    call(askOf(1))
    call(look(2))
    expect(sent('tab')).toEqual(['handed 2'])
    call(askOf(1, { operation: operationId('~1-0.0', 9) }))
    call(queued(3))
    const placed = take('tab').flatMap(each =>
      each.to === 'calls' && each.notice?.kind === 'place' ? each.notice : [],
    )
    expect(placed).toMatchObject([
      { ask: withdrawal(1), heldBy: 'a', isOrdered: false },
      { ask: queued(3), heldBy: undefined, isOrdered: true },
    ])
  })

  test('receives the open calls again after it reconnects', () => {
    const { call, sent, answer, connect } = client()
    for (const number of [1, 2, 3]) call(queued(number))
    call(askOf(4))
    answer(2)
    sent()
    connect('tab')
    expect(sent('tab')).toEqual(['place 1', 'place 3', 'ready 1', 'ready 3'])
  })

  test('learns that a call is ready once it has the earlier changes, and the server once those are confirmed', () => {
    const { edit, call, take, sent, tab, advance, eventual } = client()
    edit()
    call(queued(1))
    expect(take('tab')).toMatchObject([{ notice: { kind: 'place', after: dotsOf('a#1') } }])
    tab.eventual.received = dotsOf('a#1').eventual
    advance()
    expect(sent('tab')).toEqual(['ready 1'])
    eventual.sync.replica.seen = dotsOf('a#1').eventual
    advance()
    expect(sent()).toEqual(['run 1'])
  })

  test('learns that a held call was given up, and again if it still names the holder', () => {
    const { call, withdraw, take, place } = client()
    const released = [{ notice: { kind: 'place', ask: withdrawal(1), heldBy: undefined, isOrdered: false } }]
    call(askOf(1), { isOrdered: true })
    take('tab')
    place(withdrawal(1), { heldBy: 'a' })
    expect(take('tab')).toEqual([])
    withdraw(1)
    expect(take('tab')).toMatchObject(released)
    place(withdrawal(1), { heldBy: 'a' })
    expect(take('tab')).toMatchObject(released)
    call(askOf(2))
    withdraw(2)
    expect(take('tab')).toEqual([])
  })

  test('learns why the first call is paused, also when it queues that call later', () => {
    const { call, notify, sent, take, place } = client()
    const paused = { kind: 'paused', operation: id(1), reason: 'Stopped' } as const
    call(queued(1))
    call(queued(2))
    sent()
    notify(paused)
    place(queued(1))
    expect(sent('tab')).toEqual([])
    notify(paused, 'server')
    expect(take('tab')).toMatchObject([{ notice: paused }])
    place(queued(2))
    expect(sent('tab')).toEqual([])
    place(queued(1))
    expect(sent('tab')).toEqual(['paused 1'])
  })

  test.each([
    [true, true, ['handed 1']],
    [true, false, []],
    [false, true, []],
  ])('of release b8cbf21 gets a queued call of a volatile store: %s, if shared: %s', (isVolatile, isShared, lines) => {
    const { call, sent } = client({ level: 5, isVolatile })
    call(queued(1), { isShared })
    call(askOf(2), { isShared })
    expect(sent('tab')).toEqual(lines)
  })

  test('that asks about a call receives only a definite result', () => {
    const { call, answer, receive, sent } = client()
    for (const number of [1, 2, 3]) call(queued(number))
    answer(1)
    answer(2, lost)
    sent()
    for (const number of [1, 2, 3, 4]) receive('tab', { handed: look(number) })
    expect(sent('tab')).toEqual(['result 1'])
  })
})

describe('the calls of another tab', () => {
  const [first, second] = [{ after: dotsOf('tab#1') }, { after: dotsOf('tab#2') }]

  test('are sent in their order, each after its changes have arrived', () => {
    const { place, sent, show, context } = client()
    place(queued(1), first)
    place(queued(2))
    place(queued(3), second)
    expect(sent()).toEqual([])
    show(first.after)
    expect(sent()).toEqual(['run 1', 'run 2'])
    show(second.after)
    expect([sent(), context.calls.arriving.size]).toEqual([['run 3'], 0])
  })

  test('are sent without their changes up to the one that is ready', () => {
    const { place, sent, notify } = client()
    for (const number of [1, 2, 3]) place(queued(number), first)
    notify({ kind: 'ready', operation: id(9) })
    expect(sent()).toEqual([])
    notify({ kind: 'ready', operation: id(2) })
    expect(sent()).toEqual(['run 1', 'run 2'])
  })

  test('are dropped if their result arrives, or their tab leaves, before their changes', () => {
    const { place, sent, relay, show, disconnect } = client()
    place(queued(1), first)
    place(queued(2), first)
    place(queued(3), second)
    relay(1)
    show(first.after)
    disconnect('tab')
    show(second.after)
    expect(sent()).toEqual(['run 2'])
  })

  test('are never acknowledged here, and never refused here without a retry', () => {
    const { place, sent, answer, request, context, advance } = client()
    place(queued(1))
    answer(1, unsavedRefusal)
    answer(1)
    context.saved = context.token
    advance()
    request({ kind: 'flush' })
    expect(sent()).toEqual(['run 1', 'run 1'])
  })

  test('stay before a later call made here, also after a reload', () => {
    const { place, call, show, disconnect, records } = client()
    disconnect('server')
    place(queued(1), first)
    call(queued(2), second)
    show(first.after)
    const { part, context, advance, sent } = client()
    part.start!(context, { records: records(), damaged: [] } as never)
    advance()
    expect(sent()).toEqual(['run 1', 'run 2'])
  })

  test('go before the calls made here that have seen a later change', () => {
    const { place, call, sent, show, disconnect, connect } = client()
    disconnect('server')
    call(queued(1), second)
    place(queued(2), first)
    call(queued(3), { after: dotsOf('a#1') })
    call(queued(4), first)
    call(queued(5), { ...second, isSent: true })
    call(queued(6), second)
    call(queued(7))
    show(first.after)
    connect('server')
    expect(sent()).toEqual([1, 3, 4, 5, 2, 6, 7].map(number => `run ${number}`))
  })

  test.each([
    [done, 1, 'tab', ['result 1']],
    [lost, 0, 'tab', ['result 1']],
    [lost, 1, 'server', ['run 1']],
  ])('with the result %j, placed %i ms later, send the %s %j', (result, timeMs, peer, lines) => {
    const { call, answer, sent, place } = client()
    call(queued(1))
    answer(1, result)
    sent()
    place(queued(1), { timeMs })
    expect(sent(peer)).toEqual(lines)
  })

  test('replace a request for their result', () => {
    const { call, sent, place } = client()
    call(look(1))
    place(queued(1))
    expect(sent()).toEqual(['look 1', 'run 1'])
  })

  describe('that it holds', () => {
    function holding() {
      const store = client()
      store.place(withdrawal(1), { heldBy: 'tab' })
      store.call(queued(2))
      expect([store.sent(), store.timers.has('absent')]).toEqual([[], false])
      return store
    }

    test('delay later calls until it gives them up', () => {
      const { place, sent } = holding()
      place(withdrawal(1))
      expect(sent()).toEqual(['withdraw 1', 'run 2'])
    })

    test('are withdrawn once it has been absent for a while', () => {
      const { disconnect, fire, sent } = holding()
      disconnect('tab')
      expect(sent()).toEqual([])
      fire('absent')
      expect(sent()).toEqual(['withdraw 1', 'run 2'])
    })

    test.each([
      ['renamed', []],
      ['tab', ['withdraw 1', 'run 2']],
    ])('and that a renamed tab queues as held by %s send %j', (heldBy, lines) => {
      const { disconnect, connect, place, fire, sent } = holding()
      disconnect('tab')
      connect('renamed')
      place(withdrawal(1), { heldBy }, 'renamed')
      fire('absent')
      expect(sent()).toEqual(lines)
    })

    test('stop delaying later calls once it has their result', () => {
      const { relay, sent } = holding()
      relay(1, done, edits)
      expect(sent()).toEqual(['withdraw 1', 'run 2'])
    })
  })

  test.each(['placed', 'adopted'])('that are %s with an absent holder are withdrawn after a while', how => {
    const { place, request, fire, sent } = client()
    const call = { ask: withdrawal(1), timeMs: 0, isShared: true, isSent: true, result: undefined, heldBy: 'gone' }
    if (how === 'placed') place(call.ask, { heldBy: 'gone' })
    else request({ kind: 'adopt', calls: [call] })
    expect(sent()).toEqual([])
    fire('absent')
    expect(sent()).toEqual(['withdraw 1'])
  })
})

describe('a result from another tab', () => {
  function waiting() {
    const store = client()
    for (const number of [1, 2, 3]) store.call(queued(number))
    store.relay(1, done, edits)
    return store
  }

  test('applies at once if it has no edits, and is ignored for an unknown call', () => {
    const { call, relay, resultOf, timers } = client()
    call(queued(1))
    relay(9, done, edits)
    relay(1)
    expect([resultOf(1), resultOf(9), timers.has('tabResults')]).toEqual([done, undefined, false])
  })

  test('waits for its edits, and later results wait behind it', () => {
    const { relay, resultOf, show, context, fire } = waiting()
    relay(1, done, edits)
    relay(2, lost)
    relay(3, done, dotsOf('server#2'))
    expect([resultOf(1), resultOf(2), context.calls.tabResults.length]).toEqual([undefined, undefined, 3])
    show(edits)
    expect([1, 2, 3].map(resultOf)).toEqual([done, lost, undefined])
    show(dotsOf('server#2'))
    expect([resultOf(3), fire('tabResults')]).toEqual([done, false])
  })

  test.each([
    [lost, done],
    [failure('No'), failure('No')],
  ])('and the answer %j of the server end the call with %j', (answered, result) => {
    const { answer, relay, resultOf } = waiting()
    relay(2)
    answer(1, answered)
    expect([resultOf(1), resultOf(2)]).toEqual([result, done])
  })

  test.each([
    ['server', false, undefined],
    ['gone', false, undefined],
    ['tab', true, undefined],
    ['tab', false, done],
  ])('after a timeout with the source %s, which is sending: %s, is %j', (upstream, isBusy, result) => {
    const { outbox, busy, fire, resultOf } = waiting()
    outbox.upstream = upstream
    if (isBusy) busy.add('data')
    expect([fire('tabResults'), resultOf(1)]).toEqual([result === undefined, result])
  })
})

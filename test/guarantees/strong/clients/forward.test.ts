// How a member forwards the requests of its clients to the first member, and what it does if that one is silent.

import { describe, expect, test } from 'vitest'
import {
  answeredRequest,
  checkForwarded,
  dropForwarded,
  forwardAnswer,
  forwardRequest,
  isForwardable,
  routeRequest,
} from '../../../../src/guarantees/strong/clients/forward'
import type { StrongContext, StrongSettings } from '../../../../src/guarantees/strong/state/strong-state'
import { setStrong } from '../../../../src/guarantees/strong/state/strong-state'
import { answerMessage, type StrongAsk, type StrongMessage } from '../../../../src/guarantees/strong/wire/messages'
import type { ChangeFilter } from '../../../../src/protocol/base/change-filter'
import { ballotOf, noBallot } from '../../../../src/quorum/protocols/acceptor'
import { emptyCasState } from '../../../../src/quorum/protocols/cas-state'
import { requestName, scriptedNode } from '../../../quorum/support/scripted-node'
import { stepContext, takeSent } from '../../steps'

const ballot = ballotOf(5, 'x')
const prepare: StrongAsk = { kind: 'prepare', ballot }
const found = { ...emptyCasState<never>(), value: { n: 1 } }
const row = { writer: 'x', number: 1, result: null, version: 1, place: 1 }
const written = (n: number) => ({ ...found, value: { n }, places: 1, rows: [row] })
const accept = (value: object): StrongAsk => ({ kind: 'accept', ballot, value: value as typeof found })
const requestOf = (ask: StrongAsk = prepare, call = 1, writer = 'x') =>
  ({ to: 'strong', kind: 'proxy ask', epoch: 1, key: 'n', name: requestName(writer, call), ask }) as const
const promised = answerMessage(requestName('x'), { kind: 'promised', accepted: ballot, value: found })
const forbidAll = () => 'Closed'

/** The member `c` of a, b and c, which has accepted `found`. */
function member(changeFilter?: ChangeFilter, peers = 'ab') {
  const [moment, line] = [{ monotonicMs: 10_000 }, { isBusy: false }]
  const state = scriptedNode('c', 'abc', { peers }).state()
  const context = stepContext(state, { moment, traffic: { isBusy: () => line.isBusy } }) as unknown as StrongContext
  const acceptor = { promised: ballot, accepted: ballot, value: found }
  setStrong(context, { acceptors: context.strong.acceptors.with('n', acceptor) })
  const settings = { keys: ['n'], changeFilter } as unknown as StrongSettings
  const take = () => takeSent<StrongMessage>(context)
  return {
    ...{ context, settings, moment, line, take },
    sent: () => take().map(each => `${each.kind === 'answer' ? each.answer.kind : each.kind} > ${each.peer}`),
    timers: () => context.effects.filter(({ kind }) => kind === 'timer').length,
    forward: (request = requestOf(), from = 'x', to = 'a') => forwardRequest(context, settings, from, to, request),
    answer: (message: StrongMessage) => forwardAnswer(context, answeredRequest(context, 'a', message)!, message),
    check(afterMs = 200) {
      moment.monotonicMs += afterMs
      context.effects.length = 0
      checkForwarded(context)
    },
  }
}

describe('a request', () => {
  test.each([
    ['x', {}, true],
    ['b', {}, false],
    ['x', { epoch: 2 }, false],
    ['x', { key: 'other' }, false],
    ['x', { name: requestName('x', 2) }, false],
  ])('from %s with %j is forwardable: %s', (from, more, isAllowed) => {
    const { context, settings } = member()
    expect(isForwardable(context, settings, from, { ...requestOf(), ...more })).toBe(isAllowed)
  })

  test('is forwardable in its second round only by the member that forwarded the first', () => {
    const { context, settings, forward } = member()
    forward()
    expect(isForwardable(context, settings, 'x', requestOf(prepare, 2))).toBe(true)
    expect(isForwardable({ ...context, self: 'y' }, settings, 'x', requestOf())).toBe(false)
  })

  test('goes to the first member that is reachable, or stays here', () => {
    const routes = ['ab', 'b', ''].map(peers => routeRequest(member(undefined, peers).context, requestOf()))
    expect(routes).toEqual(['a', 'b', undefined])
  })

  test.each([
    ['after 399 ms', 399, 'a'],
    ['after 400 ms', 400, 'b'],
    ['after an answer', 400, 'a'],
    ['during a transfer', 400, 'a'],
  ])('that is repeated %s (%i ms) goes to %s', (when, ms, to) => {
    const { context, moment, line, forward, answer } = member()
    forward()
    if (when === 'after an answer') answer(promised)
    line.isBusy = when === 'during a transfer'
    moment.monotonicMs += ms
    expect(routeRequest(context, requestOf())).toBe(to)
    moment.monotonicMs += 1999
    expect(routeRequest(context, requestOf(prepare, 1, 'y'))).toBe(to)
    moment.monotonicMs += 1
    expect(routeRequest(context, requestOf(prepare, 1, 'y'))).toBe('a')
  })

  test('is served here once all earlier members are silent, and their late answers are dropped', () => {
    const { context, moment, forward } = member(undefined, 'a')
    forward()
    expect([answeredRequest(context, 'b', promised), answeredRequest(context, 'a', requestOf())]).toEqual([
      undefined,
      undefined,
    ])
    moment.monotonicMs += 400
    expect([routeRequest(context, requestOf()), answeredRequest(context, 'a', promised)]).toEqual([
      undefined,
      undefined,
    ])
  })
})

describe('the check for silent members', () => {
  test('spares a request once, and then makes the client retry at the next member', () => {
    const { context, forward, timers, check, sent } = member()
    forward()
    forward()
    expect(timers()).toBe(1)
    check(5000)
    expect([timers(), sent()]).toEqual([1, []])
    check()
    expect([timers(), sent(), context.strong.forwarded.size]).toEqual([0, ['refused > x'], 0])
    expect(routeRequest(context, requestOf())).toBe('b')
    forward()
    expect(timers()).toBe(1)
  })

  test('waits during a transfer, and sends the client a heartbeat each second', () => {
    const { forward, line, check, sent } = member()
    forward()
    line.isBusy = true
    const lines = Array.from({ length: 10 }, () => {
      check()
      return sent()
    })
    expect(lines.flat()).toEqual(['queued > x', 'queued > x'])
  })

  test('ends once the request is answered', () => {
    const { forward, answer, check, timers, sent } = member()
    forward()
    answer(promised)
    check()
    check()
    expect([timers(), sent()]).toEqual([0, []])
  })
})

describe('an answer', () => {
  const name = requestName('x')

  test.each<[string, StrongMessage, StrongAsk, string[], number]>([
    ['a promise to a writer', promised, prepare, ['promised > x'], 1],
    ['a promise to a reader', promised, { ...prepare, ballot: noBallot }, ['promised > x'], 0],
    ['an acceptance', answerMessage(name, { kind: 'accepted' }), accept(written(2)), ['accepted > x'], 0],
    ['a heartbeat', { to: 'strong', kind: 'queued', name }, { ...prepare, ballot: noBallot }, ['queued > x'], 1],
    ['a denial', { to: 'strong', kind: 'denied', name, reason: 'No' }, prepare, ['denied > x', 'refusal > x'], 0],
  ])('that is %s reaches the client', (_, message, ask, lines, open) => {
    const { context, forward, answer, sent } = member()
    forward(requestOf(ask))
    sent()
    answer(message)
    expect([sent(), context.strong.forwarded.size]).toEqual([lines, open])
  })

  test('with a hidden field is denied, and its request is withdrawn', () => {
    const { context, forward, answer, sent } = member()
    forward()
    sent()
    Object.assign(context, { outbox: { hidesFields: true, contacts: new Map([['x', { event: { hidden: ['n'] } }]]) } })
    answer(promised)
    expect(sent()).toEqual(['denied > x', 'refusal > x', 'refusal > a'])
  })

  test.each([
    ['x', ['refusal > a'], ['y']],
    ['a', [], ['y']],
    ['z', [], ['x', 'y']],
  ])('is no longer awaited for the requests from or to %s, which has left', (peer, lines, left) => {
    const { context, forward, sent } = member()
    forward()
    forward(requestOf(prepare, 1, 'y'), 'y', 'b')
    sent()
    dropForwarded(context, peer)
    expect([sent(), [...context.strong.forwarded.values()].map(({ from }) => from)]).toEqual([lines, left])
  })
})

describe('the change filter', () => {
  const belowFive: ChangeFilter = ({ value }) => ((value.n as number) < 5 ? undefined : 'Too large')

  test.each([
    [forbidAll, 1, noBallot],
    [forbidAll, 2, ballot],
    [belowFive, 1, ballot],
  ])('turns the first prepare of a client that can never write into a read (%#)', (filter, call, sent) => {
    const { forward, take } = member(filter)
    forward(requestOf(prepare, call))
    expect(take()).toMatchObject([{ peer: 'a', ask: { ballot: sent } }])
  })

  test.each([
    ['is allowed', written(2), 2, ['proxy ask > a'], 1],
    ['is forbidden', written(7), 2, ['denied > x', 'refusal > x', 'refusal > a'], 0],
    ['builds on another state', { ...written(2), places: 2 }, 2, ['refused > x', 'refusal > a'], 1],
    ['follows another round', written(2), 3, ['refused > x', 'refusal > a'], 1],
  ])('checks a write after a promise that %s', (_, state, call, lines, open) => {
    const { context, forward, answer, sent } = member(belowFive)
    forward()
    answer(promised)
    sent()
    forward(requestOf(accept(state), call))
    expect([sent(), context.strong.forwarded.size]).toEqual([lines, open])
  })

  test.each([
    ['a change', written(2), [{ kind: 'denied', reason: expect.stringContaining('Closed') }, { kind: 'refusal' }]],
    ['a read', found, [{ peer: 'a', ask: accept(found) }]],
    ['an update that changes nothing', written(1), [{ peer: 'a', ask: accept(found) }]],
  ])('compares %s that skips the prepare with the state of this member', (_, state, messages) => {
    const { forward, take } = member(forbidAll)
    forward(requestOf(accept(state)))
    expect(take()).toMatchObject(messages)
  })

  test('does not blame the first member for a request that was not forwarded', () => {
    const { context, forward, moment } = member(belowFive)
    forward(requestOf(accept(written(2)), 2))
    moment.monotonicMs += 1000
    expect(routeRequest(context, requestOf())).toBe('a')
  })
})

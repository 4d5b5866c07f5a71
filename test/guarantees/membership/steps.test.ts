// The steps that strong and quorum fields share: member lists, round trips, and the window of requests to each member.

import { failed, ok, operationId, unknown } from 'meldkit'
import { describe, expect, test, vi } from 'vitest'
import { adopt, epochs } from '../../../src/guarantees/membership/epochs'
import { isUnanswered } from '../../../src/guarantees/membership/in-transit'
import {
  abstains,
  admissionProblem,
  answeredRun,
  capSize,
  dropDamaged,
  newAttempt,
  noteDamaged,
  postponeRequest,
  reconcileEpochs,
  refuseHiddenRequest,
  rejectedBy,
  setVoting,
  withRemovalReason,
} from '../../../src/guarantees/membership/operations'
import { membershipPart } from '../../../src/guarantees/membership/part'
import { addPin, type Pins, pinnedFor, sweepPins } from '../../../src/guarantees/membership/pins'
import {
  answerWaitMs,
  forgetTiming,
  giveUpAtMs,
  majorityTripMs,
  recordAnswer,
  recordDisconnected,
  recordRequest,
  roundTripMs,
  timingOf,
} from '../../../src/guarantees/membership/round-trips'
import { receiveInWindow, sendHeld, sendInWindow, sendNow } from '../../../src/guarantees/membership/send-window'
import type { ChangeFilter } from '../../../src/protocol/base/change-filter'
import { type Members, membersOf } from '../../../src/protocol/base/members'
import { requestName } from '../../quorum/support/scripted-node'
import { naming } from '../../support/naming'
import { stepContext, takeSent } from '../steps'

const abc = membersOf(2, [...'abc'], undefined, ['old'])
const joint = membersOf(3, [...'abc'], [...'abd'])
const call = (number: number) => requestName('a', number)
const asking = (number: number, to = 'quorum') => ({ to, name: call(number) }) as Parameters<typeof sendNow>[2]

/** The node `a`. `peers` has the handshake time of each connection. */
function nodeWith(peers: Record<string, number | undefined> = { b: 100 }, more: object = {}) {
  const [moment, line] = [{ monotonicMs: 0, random: 0 }, { isBusy: false }]
  const contacts = new Map(
    Object.entries(peers).map(([peer, roundTripMs]) => [peer, { event: { roundTripMs, view: 'kim', level: 6 } }]),
  )
  const strong = { name: 'strong', timer: vi.fn(), membersChanged: vi.fn() }
  const state = {
    ...{ members: abc, isRemoved: false, parts: [strong], partial: { copies: new Map() } },
    voting: { token: 0, held: [], given: ['given', 'old'], lost: new Map() },
    eventual: { sync: { peers: contacts } },
  }
  const context = stepContext(state, { moment, outbox: { contacts }, traffic: { isBusy: () => line.isBusy }, ...more })
  const sent = () =>
    takeSent<{ members?: Members; name?: { call: number } }>(context).map(
      ({ members, name, peer }) => `${name?.call ?? (members ? 'list' : 'ask')} > ${peer}`,
    )
  const timers = () => context.effects.splice(0).flatMap(each => (each.kind === 'timer' ? [each.afterMs] : []))
  let calls = 100
  function measure(...timesMs: number[]) {
    for (const ms of timesMs) {
      recordRequest(context, 'b', call(++calls))
      moment.monotonicMs += ms
      recordAnswer(context, 'b', call(calls))
    }
    return timingOf(context, 'b').samplesMs
  }
  return { context, moment, line, contacts, strong, sent, timers, measure }
}

describe('a later member list', () => {
  const onlyAdmin: ChangeFilter = ({ from }) => (from === 'admin' ? undefined : 'No.')

  test.each([
    ['a', 'b', 'b', true],
    ['a', 'given', 'b', true],
    ['a', 'admin', 'b', true],
    ['a', 'old', 'b', false],
    ['a', 'eve', 'eve', false],
    ['kim', 'eve', 'b', false],
    ['kim', 'eve', 'eve', true],
  ])('at %s from %s, with a connection to %s, is adopted: %s', (self, from, peer, isAdopted) => {
    const { context, sent } = nodeWith({ [peer]: 0 }, { self })
    epochs.receiveLater(context, onlyAdmin, from, joint)
    expect([context.members, context.membersFrom]).toEqual(isAdopted ? [joint, from] : [abc, undefined])
    expect(sent()).toEqual(isAdopted ? [] : abc.members.filter(name => name !== self).map(name => `ask > ${name}`))
    expect(context.local).toEqual([])
  })

  test('is saved once, and answers wait for that write', () => {
    const { context } = nodeWith()
    expect([abc, joint, { ...joint }].map(members => adopt(context, members))).toEqual([false, true, false])
    expect(context.effects.filter(({ kind }) => kind === 'persist')).toMatchObject([{ key: 'members' }])
    expect(context.voting.token).toBe(1)
  })

  test.each([
    [true, joint, ['list > c'], [2000]],
    [true, membersOf(4, ['a']), ['list > c'], []],
    [false, joint, [], []],
  ])('is pushed to the other peers once, and only on reliable connections (%#)', (isReliable, later, lists, polls) => {
    const { context, strong, sent } = nodeWith({ b: 0, c: 0 })
    const part = membershipPart(isReliable, undefined, () => epochs)
    part.message!(context, 'b', { to: 'members', members: later })
    expect([part.followUp!(context), part.followUp!(context)]).toEqual([true, false])
    expect(context.effects.flatMap(each => (each.kind === 'timer' ? [each.afterMs] : []))).toEqual(polls)
    expect([sent(), strong.membersChanged.mock.calls.length]).toEqual([lists, 1])
  })
})

describe('the epoch of a peer', () => {
  const unloaded = () => expect.unreachable()

  test.each([
    [{ epoch: 1 }, ['list > b'], false],
    [{ epoch: 2 }, [], true],
    [{ epoch: 3 }, ['ask > b'], false],
    [{ members: abc }, [], false],
  ])('in %j is answered with %j, and its requests stay open: %s', (message, expected, isOpen) => {
    const { context, sent } = nodeWith()
    sendNow(context, 'b', asking(1), 'topic')
    sent()
    membershipPart(true, undefined, unloaded).message!(context, 'b', { to: 'members', ...message } as never)
    expect([sent(), isUnanswered(context, 'b', 'topic')]).toEqual([expected, isOpen])
  })

  test.each([
    [true, 'client', []],
    [true, 'server', ['ask > b']],
    [false, 'client', ['ask > b']],
  ])('is requested on connecting (reliable: %s, role: %s): %j', (isReliable, role, expected) => {
    const { context, sent } = nodeWith()
    membershipPart(isReliable, undefined, unloaded).connected!(context, { peer: 'b', role } as never)
    expect(sent()).toEqual(expected)
  })

  test.each([
    ['a', abc, false, 0, [2000]],
    ['a', abc, true, 0, []],
    ['a', joint, true, 1, [2000]],
    ['kim', joint, true, 0, [2000]],
  ])('is polled at random, and only a member resumes a change (%#)', (self, members, isReliable, resumed, polls) => {
    const { context, moment, strong, timers } = nodeWith({ x: 0, y: 0 }, { self, members })
    moment.random = 1
    membershipPart(isReliable, undefined, () => epochs).timer!(context, ['members'] as never)
    expect(context.effects[0]).toMatchObject({ to: 'y', message: { epoch: members.epoch } })
    expect([strong.timer.mock.calls.length, timers()]).toEqual([resumed, polls])
  })

  test('is not polled by a node that knows no other', () => {
    const { context } = nodeWith({}, { members: membersOf(1, ['a']) })
    epochs.look(context)
    expect([context.effects, context.local]).toEqual([[], []])
  })

  test.each([
    [{ to: 'strong' }, false, true, ['list > old']],
    [{ to: 'strong' }, true, true, []],
    [{ to: 'members', epoch: 1 }, false, true, ['list > old']],
    [{ to: 'members', members: abc }, false, true, []],
    [{ to: 'members', members: joint }, false, false, []],
  ])('that was removed counts only in a later list (%#)', (message, isRemoved, isDropped, expected) => {
    const { context, sent } = nodeWith({}, { isRemoved })
    const { intercept } = membershipPart(true, undefined, () => epochs)
    expect(['b', 'old'].map(from => intercept!(context, from, message as never))).toEqual([false, isDropped])
    expect(sent()).toEqual(expected)
  })
})

test('answers that wait for the disk are dropped if their peer reconnects with hidden fields', () => {
  const contacts = new Map(Object.entries({ eve: { event: { hidden: ['secret'] } }, kim: { event: {} } }))
  const { context } = nodeWith({}, { outbox: { contacts, hidesFields: true } })
  setVoting(context, { held: ['eve', 'kim'].map(to => ({ to, token: 1, message: asking(1) })) })
  for (const peer of ['eve', 'kim'])
    membershipPart(true, undefined, () => epochs).connected!(context, { peer } as never)
  expect(context.voting.held).toMatchObject([{ to: 'kim' }])
})

describe('a request', () => {
  const id = operationId('a', 1)

  test('of another epoch is not held back, and at most 1,000 of this one are', () => {
    const { context, sent } = nodeWith()
    postponeRequest(context, 'b', 2, asking(1))
    expect(context.voting.deferred).toBeUndefined()
    setVoting(context, { deferred: Array.from({ length: 999 }, () => ({ from: 'c', message: asking(0) })) })
    for (const epoch of [1, 3, 2, 2]) postponeRequest(context, 'b', epoch, asking(epoch))
    reconcileEpochs(context, 'c', 1)
    expect(context.voting.deferred?.slice(999)).toEqual([{ from: 'b', message: asking(2) }])
    expect(sent()).toEqual(['list > b', 'ask > b', 'list > c'])
  })

  test.each([
    ['abc', 'a', 2, undefined, true],
    ['abc', 'a', 3, undefined, false],
    ['abc', 'ab', 3, undefined, true],
    ['abc', 'b', 2, undefined, false],
    ['bcd', 'a', 2, undefined, false],
    ['a', 'a', 1, undefined, true],
    ['a', 'a', 1, 'stopped', true],
    ['a', 'a', 1, 'other', false],
  ])('among %s, after a loss at %s, for %i votes on %s, gets no vote: %s', (members, lost, size, key, expected) => {
    const { context } = nodeWith({}, { members: membersOf(1, [...members]) })
    setVoting(context, { lost: new Map([...lost].map(name => [name, 'Lost.'])), stopped: ['stopped'] })
    expect(abstains(context, size, key)).toBe(expected)
  })

  test('is refused at a removed member, without members, and at the limit', () => {
    const problem = (more: object, count = 0) => admissionProblem(nodeWith({}, more).context, count, 7)
    expect([
      problem({ isRemoved: true }),
      problem({ members: membersOf(0, []) }),
      problem({}, 7),
      problem({}, 6),
    ]).toEqual([
      ...[naming('no longer a member'), naming('members: ["a"]'), naming('7 operations')].map(each =>
        expect.stringMatching(each),
      ),
      undefined,
    ])
  })

  test('for a hidden group names its fields, and is unknown if it is a retry', () => {
    const { context } = nodeWith()
    for (const isRetry of [false, true])
      refuseHiddenRequest(context, { group: ['x', 'y'] }, 'group', { operation: id, isRetry } as never)
    const reason = expect.stringContaining('x, y')
    expect(context.effects).toMatchObject(['failed', 'unknown'].map(kind => ({ outcome: { kind, reason } })))
  })

  test('that fails at a removed member has that as its reason', () => {
    const outcomes = [ok(1), failed('Why.'), unknown(id, 'Why.')]
    const [kept, ...changed] = outcomes.map(each => withRemovalReason(nodeWith({}, { isRemoved: true }).context, each))
    expect(kept).toEqual(ok(1))
    for (const each of changed) expect(each).toMatchObject({ reason: expect.stringContaining('no longer a member') })
    expect(outcomes.map(each => withRemovalReason(nodeWith().context, each))).toEqual(outcomes)
  })

  test('that is rejected names the fields or the members, within 1,000 characters', () => {
    expect(rejectedBy('a', ['x', 'y'], 'Why.')).toMatch(naming('"a"', '"x", "y"', 'Why.'))
    expect(rejectedBy('a', [], 'Why.')).toMatch(naming('the members', 'Why.'))
    expect(rejectedBy('a', [], 'x'.repeat(2000))).toHaveLength(1000)
  })

  test('matches only answers with its operation and its attempt, and no two attempts are equal', () => {
    const { context, moment } = nodeWith()
    const run = { id, attempt: 7, epoch: 1 }
    const names = [call(1), requestName('b'), requestName('a', 1, 8)]
    expect(names.map(name => answeredRun(context, [run], name))).toEqual([run, undefined, undefined])
    const attempts = [0, 1, 2].flatMap(random => {
      moment.random = random
      return [0, 1, 2].map(count => newAttempt(context, count))
    })
    expect(new Set(attempts.filter(each => Number.isInteger(each) && each >= 0)).size).toBe(9)
  })
})

test('only the damaged records of a part are reported and deleted', () => {
  const { context } = nodeWith()
  noteDamaged(context, 'strong/', ['strong/x', 'quorum/y'])
  expect([context.damaged, dropDamaged(context, 'strong/', ['x', 'y'])]).toEqual([['strong/x'], ['y']])
  expect(context.effects).toMatchObject([{ kind: 'persist', key: 'strong/x', value: undefined }])
})

test('a capped map drops its oldest entry only beyond the limit', () => {
  expect([2, 1].map(max => [...capSize(new Map(Object.entries({ x: 1, y: 2 })), max).keys()].join(''))).toEqual([
    'xy',
    'y',
  ])
})

describe('the round trip to a peer', () => {
  test('is the median of its last five answers, starting with the handshake', () => {
    const { context, measure } = nodeWith({ b: 100, c: undefined })
    expect([timingOf(context, 'c').samplesMs, roundTripMs(context, 'c')]).toEqual([[], 0])
    expect([measure(300), roundTripMs(context, 'b')]).toEqual([[100, 300], 100])
    expect([measure(20, 250, 9, 200), roundTripMs(context, 'b')]).toEqual([[300, 20, 250, 9, 200], 200])
  })

  test('counts a stall as twice the timeout, and doubles that for each request that was sent meanwhile', () => {
    expect(nodeWith().measure(5000)).toEqual([100, 400])
    expect(nodeWith({ b: 40_000 }).measure(90_000)).toEqual([40_000, 60_000])
    const { context, moment, measure } = nodeWith()
    for (const number of [1, 1, 2]) recordRequest(context, 'b', call(number))
    moment.monotonicMs = 5000
    recordAnswer(context, 'b', call(1))
    expect(measure()).toEqual([100, 1600])
  })

  test.each([
    [600, 1000],
    [1500, 1500],
  ])('of %i ms gets a sample of at most %i ms from a transfer', (b, expected) => {
    const { line, measure } = nodeWith({ b })
    line.isBusy = true
    expect(measure(2000)).toEqual([b, expected])
  })

  test.each([
    [{ b: undefined }, [70]],
    [{}, []],
  ])('counts a resent request from its first copy, or not at all without a connection (%#)', (peers, expected) => {
    const { context, moment, measure } = nodeWith(peers)
    for (const ms of [30, 40]) {
      recordRequest(context, 'b', call(1))
      moment.monotonicMs += ms
    }
    receiveInWindow(context, 'b', call(1))
    expect([measure(), timingOf(context, 'b').sent]).toEqual([expected, 1])
    expect(timingOf(context, 'b').window?.pace.recentMs ?? []).toEqual(expected)
  })

  test('ignores unknown answers, and those that a later one has overtaken', () => {
    const { context } = nodeWith()
    for (const name of [call(1), call(2), requestName('a', 2, 8), call(3)]) recordRequest(context, 'b', name)
    const answers = [call(9), requestName('a', 2, 8), requestName('a', 2, 8), call(1), call(3)]
    expect(answers.map(name => recordAnswer(context, 'b', name)?.load)).toEqual([undefined, 3, undefined, undefined, 4])
    recordRequest(context, 'b', call(4))
    expect(recordAnswer(context, 'b', call(4))).toMatchObject({ number: 5, load: 1 })
  })

  test.each([
    [60_000, 9],
    [60_001, 1],
  ])('is timed for 16 requests, and after %i ms of silence drops request %i', (ms, dropped) => {
    const { context, moment } = nodeWith()
    const numbers = Array.from({ length: 17 }, (_, i) => i + 1)
    for (const number of numbers) {
      moment.monotonicMs = number === 17 ? 5 + ms : 5
      recordRequest(context, 'b', call(number))
    }
    expect(timingOf(context, 'b').asks.map(ask => ask.call)).toEqual(numbers.filter(each => each !== dropped))
  })

  test.each([
    ['b', recordDisconnected, 1],
    ['kim', recordDisconnected, 0],
    ['b', forgetTiming, 0],
  ])('survives only the disconnection of a member, and its open requests never do (%#)', (peer, leave, sent) => {
    const { context } = nodeWith({ [peer]: 1 })
    sendNow(context, peer, asking(1), 'topic')
    leave(context, peer)
    expect([timingOf(context, peer).sent, isUnanswered(context, peer, 'topic')]).toEqual([sent, false])
  })

  test('counts towards a majority among the connected members, if they are enough', () => {
    const peers = [{ b: 300, c: 40 }, { c: 40, b: 30 }, { b: 300 }, {}]
    expect(peers.map(each => majorityTripMs(nodeWith(each).context))).toEqual([40, 30, 300, 0])
    expect(majorityTripMs(nodeWith({ b: 300 }, { self: 'kim' }).context)).toBe(0)
  })

  test.each([
    [{ b: 150 }, 'ab', [0, 1, 2, 3, 4, 40], [300, 300, 600, 1200, 2000, 2000]],
    [{ b: 100, c: 900 }, 'bc', [1, 2, 3], [1800, 3600, 3600]],
    [{ b: 100 }, 'bc', [2], [400]],
    [{}, 'a', [2], [400]],
    [{}, 'ab', [11, 12, 24], [200, 400, 800]],
  ])('of %j makes a request to %s wait longer after each timeout', (peers, asked, misses, expected) => {
    const { context } = nodeWith(peers)
    expect(misses.map(each => answerWaitMs(context, [...asked], each))).toEqual(expected)
  })

  test('extends the timeout after one slow answer, and the time until an operation gives up', () => {
    const { context, measure } = nodeWith({ b: 1000 })
    measure(1000, 3000)
    expect([answerWaitMs(context, ['b']), giveUpAtMs(context, ['b'], 1, 7, {})]).toEqual([6000, 24_007])
  })
})

describe('the window of a member', () => {
  function filled(peers: Record<string, number> = { b: 100 }) {
    const node = nodeWith(peers)
    const send = (number: number, topic = `${number}`) => sendInWindow(node.context, 'b', topic, asking(number))
    node.moment.monotonicMs = 1000
    for (let number = 1; number <= 32; number++) send(number)
    expect(node.sent()).toHaveLength(32)
    function answer(number: number, afterMs: number) {
      node.moment.monotonicMs += afterMs
      receiveInWindow(node.context, 'b', call(number))
      sendHeld(node.context, 'b')
      return node.sent()
    }
    return { ...node, send, answer }
  }

  test('holds 32 requests, and then only the newest of each topic, which leave as answers arrive', () => {
    const { send, sent, answer } = filled()
    send(33, 'x')
    send(34, 'y')
    send(35, 'x')
    expect([sent(), answer(1, 10), answer(2, 0), answer(3, 0)]).toEqual([[], ['35 > b'], ['34 > b'], []])
  })

  test('lets one request pass after half a second, and sends no earlier one of its topic afterwards', () => {
    const { moment, send, sent, answer } = filled()
    moment.monotonicMs += 499
    send(33, 'x')
    moment.monotonicMs += 1
    send(34, 'x')
    send(35, 'y')
    expect([sent(), answer(34, 1)]).toEqual([['34 > b'], ['35 > b']])
  })

  test('shrinks to four requests when answers are slow', () => {
    const { send, sent, answer } = filled()
    answer(1, 10)
    answer(32, 8000)
    for (let number = 33; number <= 40; number++) send(number)
    expect(sent()).toHaveLength(4)
  })

  test('holds nothing without a connection', () => {
    const { send, sent } = filled({})
    send(33)
    expect(sent()).toEqual(['33 > b'])
  })

  test.each([
    ['strong', ['1 > b']],
    ['quorum', ['1 > b', '2 > b']],
  ])('lets a %s request pass one in transit only if they are independent', (to, expected) => {
    const { context, line, sent } = nodeWith()
    line.isBusy = true
    for (const number of [1, 2]) sendInWindow(context, 'b', 'topic', asking(number, to))
    expect(sent()).toEqual(expected)
  })
})

describe('pinned answers', () => {
  const pin = (name: string, bytes = 1, peer = 'b') => ({ peer, name, value: bytes, bytes })

  test('are replaced by peer and name, and share one timer', () => {
    const { context, timers } = nodeWith({ b: 0, c: 0 })
    const added = [pin('x'), pin('y', 2), pin('x', 3, 'c'), pin('x', 4)]
    const pins = added.reduce<Pins<number>>((all, each) => addPin(context, 'part', all, each), [])
    expect(added.map(({ peer, name }) => pinnedFor(context, pins, peer, name))).toEqual([4, 2, 3, 4])
    expect([pins.length, timers()]).toEqual([3, [20_000]])
  })

  test('are limited to 256 and 64 MiB, and need a connection that resumes transfers', () => {
    const { context, contacts } = nodeWith()
    const [one] = addPin(context, 'part', [], pin('x'))
    const add = (count: number, bytes = 1) => addPin(context, 'part', Array(count).fill(one), pin('y', bytes)).length
    expect([add(255), add(256), add(1, 2 ** 26 - 1), add(1, 2 ** 26)]).toEqual([256, 256, 2, 1])
    for (const event of [{ level: 5, view: 'kim' }, { level: 6 }]) {
      contacts.set('b', { event: event as never })
      expect(add(0)).toBe(0)
    }
  })

  test('expire two minutes after their line was last busy', () => {
    const { context, moment, line, timers } = nodeWith()
    let pins = addPin(context, 'part', [], pin('x'))
    timers()
    const found = [130_000, 249_999, 250_000].map(ms => {
      Object.assign(moment, { monotonicMs: ms })
      line.isBusy = ms === 130_000
      pins = sweepPins(context, 'part', pins)
      return `${pins.length} ${timers()}`
    })
    expect(found).toEqual(['1 20000', '1 20000', '0 '])
  })
})

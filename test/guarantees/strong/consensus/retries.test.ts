// The decisions of a strong operation: when it retries or gives up, and which member runs it.

import { describe, expect, test } from 'vitest'
import {
  carriedBefore,
  changeOfMembers,
  isNextEpoch,
  isRenewed,
  membersFromJson,
  membersIn,
  renewal,
} from '../../../../src/guarantees/strong/consensus/members-register'
import {
  chooseProxy,
  isLeading,
  leaderFor,
  leadMs,
  proxiesOf,
  restMs,
  setHint,
  setProxy,
  setServedHint,
} from '../../../../src/guarantees/strong/consensus/proxies'
import {
  afterProgress,
  afterTimeout,
  attemptMs,
  backOffMs,
  beforeRefusal,
  holdBackMs,
  outbidding,
  reasonToGiveUp,
} from '../../../../src/guarantees/strong/consensus/retries'
import {
  type RunningOperation,
  type StrongContext,
  type StrongWork,
  setQueue,
  setStrong,
} from '../../../../src/guarantees/strong/state/strong-state'
import { membersOf } from '../../../../src/protocol/base/members'
import { ballotOf } from '../../../../src/quorum/protocols/acceptor'
import { emptyCasState } from '../../../../src/quorum/protocols/cas-state'
import { scriptedNode } from '../../../quorum/support/scripted-node'

/** A node among the members a, b and c. Its acceptor has ballots of the proposers `promised` and `accepted`. */
function contextOf({
  self = 'a',
  peers = 'bc',
  nowMs = 0,
  roundTripMs = 80,
  promised = 'own',
  accepted = 'old',
  hasOutbox = undefined as boolean | undefined,
} = {}) {
  const node = scriptedNode(self, 'abc', { peers: '' })
  for (const peer of peers) node.connect(peer, { roundTripMs, hasOutbox })
  const context = { ...node.state(), moment: { monotonicMs: nowMs, random: 2 ** 30 } } as unknown as StrongContext
  const acceptor = { promised: ballotOf(20, promised), accepted: ballotOf(1, accepted), value: undefined }
  setStrong(context, { acceptors: context.strong.acceptors.with('n', acceptor) })
  return context
}

/** An operation that began at time 0. */
const runOf = ({ proxies = '', proxy = '', misses = 0, conflicts = 0, counter = 3, key = 'n', work = {} } = {}) =>
  ({
    key,
    work: { kind: 'update', ...work },
    route: proxies ? { kind: 'proxied', proxy: proxy || proxies[0], proxies: [...proxies] } : { kind: 'direct' },
    retries: { misses, aliveMs: 0 },
    state: { conflicts, counter, ballot: ballotOf(counter, 'own') },
    operation: { initial: { counter } },
  }) as unknown as RunningOperation

describe('an operation', () => {
  test.each([
    [9999, { misses: 2 }, undefined],
    [10_000, { misses: 2 }, 'No majority'],
    [10_000, { misses: 1 }, undefined],
    [10_000, { misses: 3, proxies: 'bc' }, undefined],
    [10_000, { misses: 4, proxies: 'bc' }, 'No majority'],
    [9999, { misses: 4, proxies: 'bd' }, undefined],
    [0, { conflicts: 49 }, undefined],
    [0, { conflicts: 50, work: { otherwise: 'queue' } }, undefined],
    [9, { conflicts: 50, work: { deadlineAtMs: 10 } }, undefined],
    [10, { conflicts: 50, work: { deadlineAtMs: 10 } }, 'came first'],
  ])('after %i ms with %j gives up because of: %s', (nowMs, run, cause) => {
    expect(reasonToGiveUp(contextOf({ nowMs }), runOf(run))).toEqual(cause && expect.stringContaining(cause))
  })

  test.each([
    ['transfer', 29, false],
    ['settle', 29, false],
    ['settle', 30, true],
    ['update', 29, true],
  ])('shares the deadline of a change of members only as one of its steps (%s at %i ms)', (kind, nowMs, givesUp) => {
    const context = contextOf({ nowMs })
    const clients = [10, 30, undefined].map(deadlineAtMs => runOf({ work: { deadlineAtMs } }))
    setStrong(context, { move: { epoch: 2, left: [], carried: [], clients } })
    expect(reasonToGiveUp(context, runOf({ conflicts: 50, work: { kind } })) !== undefined).toBe(givesUp)
  })

  test.each([
    [9950, {}, 200],
    [9950, { misses: 1 }, 50],
    [10_000, { misses: 1 }, 200],
    [9950, { misses: 2, proxies: 'bc' }, 500],
    [9950, { misses: 3, proxies: 'bc' }, 50],
    [0, { misses: 4, proxies: 'bc' }, 1000],
  ])('after %i ms with %j waits %i ms for answers', (nowMs, run, ms) => {
    expect(attemptMs(contextOf({ nowMs }), runOf(run))).toBe(ms)
  })

  test.each([
    [0, 2],
    [5, 0],
  ])('restarts its timeouts after progress at %i ms with %i timeouts', (nowMs, misses) => {
    const { route, retries } = afterProgress(contextOf({ nowMs }), runOf({ misses, proxies: 'b' }))
    expect(route).toMatchObject({ proxy: 'b' })
    expect(retries).toEqual({ misses: 0, aliveMs: nowMs })
  })

  test.each([
    ['abc', 'b', 'c'],
    ['abc', 'c', 'a'],
    ['ac', 'a', 'c'],
    ['a', 'a', 'a'],
    ['', 'a', 'b'],
  ])('connected to "%s", moves from a silent %s to %s', (peers, proxy, next) => {
    const { route, retries } = afterTimeout(
      contextOf({ self: 'kim', peers, nowMs: 9 }),
      runOf({ proxies: 'abc', proxy }),
    )
    expect(route).toMatchObject({ proxy: next })
    expect(retries).toEqual({ misses: 1, aliveMs: 0 })
  })
})

describe('after a conflict, an operation', () => {
  test.each([
    [{}, {}, 10],
    [{ nowMs: 317 }, {}, 3],
    [{ nowMs: 330 }, {}, 0],
    [{ accepted: 'rival' }, {}, 0],
    [{ promised: 'own' }, {}, 0],
    [{}, { proxies: 'b' }, 0],
    [{}, { key: 'other' }, 0],
  ])('waits only for a rival that has prepared and not yet proposed (%j, %j)', (node, run, ms) => {
    const context = contextOf({ promised: 'rival', ...node })
    expect(holdBackMs(context, runOf(run))).toBe(ms)
    const counted = [0, 3].map(conflicts => beforeRefusal(context, runOf({ ...run, conflicts })).state.conflicts)
    expect(counted).toEqual([Math.sign(ms), 3])
  })

  test.each([
    ['own', { conflicts: 2 }, 47],
    ['own', { conflicts: 1 }, 7],
    ['rival', { conflicts: 2 }, 7],
    ['own', { conflicts: 2, proxies: 'b' }, 7],
  ])('backs off longer only for a repeated rival that it cannot see (%s, %j)', (promised, run, ms) => {
    expect(backOffMs(contextOf({ promised }), runOf(run), 7)).toBe(ms)
  })

  test.each([
    [{}, 24],
    [{ counter: 30 }, 34],
    [{ proxies: 'b' }, 3],
  ])('with %j continues from ballot %i', (run, counter) => {
    expect(outbidding(contextOf(), runOf({ conflicts: 3, ...run })).state.counter).toBe(counter)
  })
})

describe('a leader', () => {
  test.each([
    [80, 600, 150],
    [200, 1200, 300],
  ])('%i ms away leads for %i ms, or until a pause of %i ms', (roundTripMs, ...times) => {
    const context = contextOf({ roundTripMs })
    expect([leadMs(context), restMs(context)]).toEqual(times)
  })

  test.each([
    ['b', 699, true],
    ['b', 700, false],
    ['c', 699, false],
  ])('is the member of a recent round (%s at %i ms)', (name, nowMs, leads) => {
    const context = contextOf({ nowMs })
    setQueue(context, 'n', { other: { name: 'b', sinceMs: 0, lastMs: 100 } })
    expect(isLeading(context, 'n', name)).toBe(leads)
  })

  test.each([
    [{}, 'b', {}, 'b'],
    [{}, 'b', { kind: 'transfer' }, undefined],
    [{}, 'b', { rows: {} }, undefined],
    [{ peers: 'c' }, 'b', {}, undefined],
    [{ self: 'kim' }, 'b', {}, undefined],
    [{ peers: 'd' }, 'd', {}, undefined],
  ])('runs only operations on plain values, between connected members (%j, %s, %j)', (node, name, work, expected) => {
    const context = contextOf(node)
    setQueue(context, 'n', { leader: { name, untilMs: 1 } })
    expect(leaderFor(context, 'n', { kind: 'read', ...work } as StrongWork)).toBe(expected)
  })
})

describe('a proxy', () => {
  test.each([
    ['kim', 'b', ['b', 'c', 'a']],
    ['kim', 'd', undefined],
    ['a', 'b', undefined],
  ])('of %s that was last %s is tried in the order %j', (self, proxy, order) => {
    const context = contextOf({ self })
    setProxy(context, proxy)
    expect(proxiesOf(context)).toEqual(order)
  })

  test.each([
    [{}, undefined, 'b'],
    [{}, 'c', 'c'],
    [{}, 'd', 'b'],
    [{ self: 'c', peers: 'ab' }, undefined, undefined],
    [{ peers: '' }, undefined, undefined],
    [{ hasOutbox: false }, undefined, undefined],
  ])('of a node with %j changes from %s to %s', (node, before, after) => {
    const context = contextOf({ self: 'kim', hasOutbox: true, ...node })
    setProxy(context, before)
    chooseProxy(context)
    expect(context.strong.proxy).toBe(after)
  })

  test.each([
    ['b', 'c', 1],
    [undefined, undefined, 1],
    ['b', undefined, 0],
    [undefined, 'b', 0],
  ])('that changes from %s to %s leaves %i hints', (before, after, count) => {
    const context = contextOf()
    setProxy(context, before)
    setHint(context, 'n', { counter: 1 })
    setProxy(context, after)
    expect(context.strong.hints.size).toBe(count)
  })

  test.each([
    ['read', 3, true],
    ['read', 4, false],
    ['update', 4, true],
    ['update', 5, false],
  ])('needs no prepare unless another writer came between (%s at position %i)', (kind, counter, isAlone) => {
    const [context, state] = [contextOf(), emptyCasState<never>()]
    setServedHint(context, runOf({ work: { kind } }), counter, state)
    const promised = isAlone ? { ballot: ballotOf(counter + 1, 'a'), state } : undefined
    expect(context.strong.hints.get('n')).toEqual({ counter, promised })
  })
})

describe('the register of members', () => {
  const settled = membersOf(1, ['a', 'b'], undefined, [])
  const adding = { kind: 'members', add: ['c'], remove: ['a'] } as const
  const joint = changeOfMembers(settled, adding as never)(undefined, 0).value
  const jointList = membersIn(joint)!
  const settle = (epoch: number, known = jointList, value = joint) =>
    changeOfMembers(known, { kind: 'settle', epoch, carried: ['n'] })(value, 0).value
  const ended = settle(2)

  test('moves to a joint epoch, and from there to the new members', () => {
    expect([jointList, membersIn(ended)]).toMatchObject([
      { epoch: 2, members: ['a', 'b'], next: ['b', 'c'] },
      { epoch: 3, members: ['b', 'c'], next: undefined, removed: ['a'] },
    ])
    const steps = [
      [undefined, joint],
      [joint, ended],
      [undefined, ended],
      [joint, joint],
      [undefined, {}],
    ] as const
    expect(steps.map(([from, to]) => isNextEpoch(settled, from, to))).toEqual([true, true, false, false, false])
    expect(isNextEpoch(settled, undefined, { members: [4, ['a', 'b'], ['b', 'c'], []] })).toBe(false)
  })

  test('stays the same for a change without effect, of another epoch, or during another change', () => {
    const same = changeOfMembers(settled, { kind: 'members', add: ['a'], remove: ['c'] } as never)
    expect([same(undefined, 0).value, settle(1), settle(3, membersIn(ended), ended)]).toEqual([undefined, joint, ended])
    const more = { ...adding, add: ['d'] } as never
    expect(changeOfMembers(jointList, more)(joint, 0).value).toBe(joint)
    expect(changeOfMembers(settled, more)(ended, 0).value).toBe(ended)
  })

  test('is renewed only from the settled epoch that its member knows', () => {
    const renewed = [renewal(settled)(undefined, 0), renewal(settled)(ended, 0), renewal(jointList)(joint, 0)]
    expect(renewed.map(({ result }) => isRenewed(result))).toEqual([true, false, false])
    expect(renewed.map(({ value }) => membersIn(value)?.next)).toEqual([['a', 'b'], undefined, ['b', 'c']])
  })

  test('lists the transferred keys only in the value that ends the current joint epoch', () => {
    const values = [ended, { ...ended, carried: 7 }, joint, undefined]
    expect(values.map(value => carriedBefore(jointList, value))).toEqual([['n'], [], undefined, undefined])
    expect(carriedBefore(settled, ended)).toBeUndefined()
  })

  test.each([
    [{}],
    [[1.5, ['a'], null, []]],
    [[1, ['a', 'a'], null, []]],
    [[1, ['a'], [1], []]],
    [[1, ['a'], null, 'b']],
  ])('refuses %j', json => expect(membersFromJson(json)).toBeUndefined())
})

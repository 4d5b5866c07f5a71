// Strong registers message by message: a proposing member, a client (a peer without a vote), and the queue of clients.

import { operationId } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { overloaded } from '../../../src/core/base/admission'
import { isUnanswered } from '../../../src/guarantees/membership/in-transit'
import { timingOf } from '../../../src/guarantees/membership/round-trips'
import { claimRegisters, holdsRegisters, releaseRegisters } from '../../../src/guarantees/strong/direct'
import { agreedPart } from '../../../src/guarantees/strong/part'
import type { StrongContext } from '../../../src/guarantees/strong/state/strong-state'
import type { ChangeFilter } from '../../../src/protocol/base/change-filter'
import { membersKey, membersOf } from '../../../src/protocol/base/members'
import { ballotOf, noBallot } from '../../../src/quorum/protocols/acceptor'
import { type CasState, emptyCasState } from '../../../src/quorum/protocols/cas-state'
import { endedWith, requestName, type ScriptedNode, scriptedNode } from '../../quorum/support/scripted-node'
import { slow } from '../../support/depth'
import { errorNaming } from '../../support/naming'

type State = CasState<{ n: number }>

const read = { kind: 'read', key: 'n' }
const add = { kind: 'update', key: 'n', change: ({ n = 0 }) => ({ data: { n: n + 1 }, result: n }) }
const promised = (value?: State) => ({ kind: 'answer', answer: { kind: 'promised', accepted: noBallot, value } })
const accepted = { kind: 'answer', answer: { kind: 'accepted' } }
const refused = (counter: number) => ({
  kind: 'answer',
  answer: { kind: 'refused', ballot: ballotOf(counter, 'b 1 1') },
})
const prepares = ['prepare > b', 'prepare > c']
const accepts = ['accept > b', 'accept > c']
const at = (ms: number, lines: readonly string[]) => lines.map(line => `${ms} ${line}`)
const withoutHeartbeats = (lines: readonly string[]) => lines.filter(line => !line.includes('queued'))
const eveReads: ChangeFilter = ({ from }) => (from === 'eve' ? 'Read only.' : undefined)
const about = { to: 'strong', epoch: 1, key: 'n' }

/** Returns a state after one more operation of a writer. */
function changedBy(writer: string, before: State = emptyCasState(), step = 1): State {
  const [version, place] = [before.version + step, before.places + 1]
  const rows = [...before.rows, { writer, number: 1, result: writer, version, place }]
  return { value: step ? { n: (before.value?.n ?? 0) + step } : before.value, version, places: place, dropped: 0, rows }
}

const clientSends = (node: ScriptedNode, client: string, call: number, ask: object, more: object = {}) =>
  node.receive(client, { ...about, kind: 'proxy ask', name: requestName(client, call), ask, ...more })
const wantsTurn = (node: ScriptedNode, client: string, call = 1, more: object = {}) =>
  clientSends(node, client, call, { kind: 'prepare', ballot: ballotOf(1, client) }, more)
const reads = (node: ScriptedNode, client: string) =>
  clientSends(node, client, 1, { kind: 'prepare', ballot: noBallot })
const givenTo = (node: ScriptedNode, client: string) =>
  node.lastTo<{ answer?: { value?: State } } | undefined>(client)?.answer?.value
const writes = (node: ScriptedNode, client: string, call = 2, value = changedBy(client, givenTo(node, client))) =>
  clientSends(node, client, call, { kind: 'accept', ballot: ballotOf(1, client), value })
const storedIn = (node: ScriptedNode) => node.state().strong.acceptors.get('n')?.value

/** Another member prepares a ballot, by default in a round for its clients. */
const rivalPrepares = (node: ScriptedNode, from: string, counter: number, more: object = {}) =>
  node.receive(from, {
    ...about,
    kind: 'ask',
    name: requestName(`${from} 1`),
    ask: { kind: 'prepare', ballot: ballotOf(counter, `${from} 1 1`) },
    ...more,
  })

function completeRound(node: ScriptedNode, peer = 'b') {
  node.respond(peer, promised())
  return node.respond(peer, accepted)
}

describe('a member that proposes', () => {
  test('runs the operations of a key in order, and skips the second prepare', () => {
    const a = scriptedNode('a', 'abc')
    expect([a.request(add), a.request(add), a.request(add, 2)]).toEqual([prepares, [], []])
    expect(completeRound(a)).toEqual([...accepts, 'ok'])
    expect(a.respond('b', accepted)).toEqual(['ok'])
    expect(a.outcome()).toMatchObject({ value: { result: 1, version: 2 } })
    expect(a.timers.size).toBe(0)
  })

  test('refuses unknown keys, and operations beyond the limit', () => {
    const a = scriptedNode('a', 'abc', { operationsMax: 1 })
    a.request({ ...read, key: 'other' })
    expect(a.outcome()).toMatchObject(endedWith('failed', 'no strong field'))
    a.request(add)
    expect([a.request(add, 2), a.request(add, 3, true), a.request(read, 4, true)].flat()).toEqual([
      'failed',
      'unknown',
      'failed',
    ])
  })

  test('cancels as `unknown` only what was retried or may be accepted', () => {
    const a = scriptedNode('a', 'abc')
    for (const number of [1, 2, 3, 4]) a.request(add, number)
    a.request(add, 3, true)
    expect([2, 3, 1].map(a.cancel)).toEqual(['failed', 'unknown', 'failed'])
    a.respond('b', promised())
    a.respond('c', promised())
    expect(a.cancel(4)).toBe('unknown')
    expect(a.wait(5000)).toEqual([])
  })

  test('retries silent members at growing intervals', () => {
    const a = scriptedNode('a', 'abc')
    a.request(add)
    expect(a.wait(6000)).toEqual([200, 400, 800, 1600, 3200, 5200].flatMap(ms => at(ms, prepares)))
  })

  test.each([
    ['bc', {}, ['10000 failed']],
    ['', {}, ['2400 failed']],
    ['', { deadlineAtMs: 103_000 }, ['3000 failed']],
    ['bc', { otherwise: 'queue' }, []],
  ])('connected to "%s", with %j, ends with %j', (peers, more, expected) => {
    const a = scriptedNode('a', 'abc', { peers })
    a.request({ ...add, ...more })
    expect(a.wait(12_000).filter(line => !line.includes('>'))).toEqual(expected)
  })

  test('retries at once when a member connects after a timeout', () => {
    const a = scriptedNode('a', 'abc', { peers: '' })
    const afterConnecting = (peer: string) => [...a.connect(peer), ...a.wait(0)]
    a.request(add)
    expect(afterConnecting('b')).toEqual([])
    a.wait(200)
    expect([afterConnecting('kim'), afterConnecting('c')]).toEqual([[], at(0, prepares)])
  })

  test('restarts its timeout when a slow member answers an earlier attempt', () => {
    const a = scriptedNode('a', 'abc')
    a.request(add)
    const first = a.lastTo('b')
    a.wait(300)
    expect(a.respond('b', promised(), first)).toEqual([])
    expect(a.wait(600)).toEqual(at(600, prepares))
  })

  test.each([
    ['fail', ['failed']],
    ['queue', []],
  ])('with `%s`, refusals by a majority result in %j', (otherwise, expected) => {
    const a = scriptedNode('a', 'abc')
    a.request({ ...add, otherwise })
    expect(a.respond('kim', { kind: 'denied', reason: 'No.' }, a.lastTo('b'))).toEqual([])
    expect(['b', 'c'].map(peer => a.respond(peer, { kind: 'refusal' }))).toEqual([[], expected])
  })

  test('gives up after 50 conflicts', () => {
    const a = scriptedNode('a', 'abc')
    a.request(add)
    let conflicts = 0
    while (a.outcome() === undefined && conflicts < 60) {
      a.respond('b', refused(1000 * ++conflicts))
      a.wait(1)
    }
    expect([conflicts, a.outcome()]).toMatchObject([50, endedWith('failed', 'came first')])
  })

  test('outbids a rival by more after each conflict', () => {
    const a = scriptedNode('a', 'abc')
    a.request(add)
    const counters = [100, 200, 300].map(counter => {
      a.respond('b', refused(counter))
      a.wait(1)
      return a.lastTo<{ ask: { ballot: { counter: number } } }>('b').ask.ballot.counter
    })
    expect(counters).toEqual([101, 203, 305])
  })

  test.each([
    [true, 320],
    [false, 0],
  ])('after a conflict (a rival has prepared here: %s), waits %i ms', (isMidway, ms) => {
    const a = scriptedNode('a', 'abc', { peers: '' })
    for (const peer of 'bc') a.connect(peer, { roundTripMs: 80 })
    a.request(add)
    a.wait(80)
    if (isMidway) rivalPrepares(a, 'b', 9)
    a.respond('b', refused(9))
    expect([...at(0, a.respond('c', refused(9))), ...a.wait(isMidway ? 330 : 170)]).toEqual(at(ms, prepares))
  })

  test('continues among new members, and ends all operations once it is removed', () => {
    const [stays, leaves] = [scriptedNode('a', 'abc'), scriptedNode('a', 'abc')]
    for (const a of [stays, leaves]) for (const number of [1, 2]) a.request(add, number)
    expect(stays.replaceMembers('abd', 'c')).toEqual(['prepare > b', 'prepare > d'])
    expect(stays.cancel()).toBe('failed')
    expect(leaves.replaceMembers('bc', 'a')).toEqual(['failed', 'failed'])
    expect(leaves.outcome()).toMatchObject(endedWith('failed', 'no longer a member'))
  })

  test.each([
    ['x'.repeat(256), 'promised'],
    ['x'.repeat(257), 'refusal'],
    ['\u0001x', 'refusal'],
    ['\ud800', 'refusal'],
  ])('votes on an undeclared key only if it is valid (%#)', (key, answer) => {
    expect(rivalPrepares(scriptedNode('a', 'abc'), 'b', 1, { key })).toEqual([`${answer} > b`])
  })
})

describe('a member that has seen a round for the clients of an earlier member', () => {
  const direct = ['prepare > a', 'prepare > c']
  function follower() {
    const b = scriptedNode('b', 'abc')
    rivalPrepares(b, 'a', 1)
    return b
  }

  test.each([
    [9999, ['proxy prepare > a']],
    [10_000, direct],
  ])('after %i ms sends %j', (ms, expected) => {
    const b = follower()
    b.wait(ms)
    expect(b.request(add)).toEqual(expected)
  })

  test.each<[string, (b: ScriptedNode) => string[], string[]]>([
    ['is silent', b => b.wait(500), at(500, direct)],
    ['refuses', b => b.respond('a', { kind: 'refusal' }), direct],
    ['disconnects', b => b.disconnect('a'), direct],
  ])('proposes directly from then on if that member %s', (_, act, expected) => {
    const b = follower()
    b.request(add)
    expect(act(b)).toEqual(expected)
    b.cancel()
    expect(b.timers.size).toBe(0)
    expect(b.request(add, 2)).toEqual(direct)
  })

  test('stops following after a round of a later member', () => {
    const b = follower()
    rivalPrepares(b, 'c', 2)
    expect(b.request(add)).toEqual(direct)
  })

  test('does not follow for longer because of rounds that serve itself', () => {
    const b = follower()
    b.wait(9999)
    b.request(read)
    rivalPrepares(b, 'a', 2)
    expect(
      b.respond('a', { ...promised(), name: { ...requestName('b'), attempt: b.state().strong.running[0]!.attempt } }),
    ).toEqual(['ok'])
    b.wait(1)
    expect(b.request(add, 2)).toEqual(direct)
  })
})

describe('a client', () => {
  test('tries the connected members in turn, and stays with the one that answers', () => {
    const kim = scriptedNode('kim', 'abc', { peers: 'ac' })
    expect(kim.request(read)).toEqual(['proxy prepare > a'])
    expect(kim.wait(1500)).toEqual(['500 proxy prepare > c', '1000 proxy prepare > a', '1500 proxy prepare > c'])
    expect(kim.respond('c', promised())).toEqual(['ok'])
    expect(kim.request(read, 2)).toEqual(['proxy prepare > c'])
    expect([kim.disconnect('b'), kim.disconnect('c')]).toEqual([[], ['proxy prepare > a']])
  })

  test('waits longer after a heartbeat for its current request', () => {
    const kim = scriptedNode('kim', 'ab')
    kim.request(add)
    kim.respond('a', { kind: 'queued' })
    expect(kim.wait(2000)).toEqual(['2000 proxy prepare > b'])
    kim.respond('a', { kind: 'queued' })
    expect(kim.wait(500)).toEqual(['500 proxy prepare > a'])
  })

  test.each([
    ['no other', undefined, 'accept'],
    ['another', changedBy('bob'), 'prepare'],
  ])('skips `prepare` only without contention: %s writer', (_, found, next) => {
    for (const first of [add, read]) {
      const kim = scriptedNode('kim', 'a')
      kim.request(first)
      kim.respond('a', promised(found))
      kim.respond('a', accepted)
      expect(kim.request(add, 2)).toEqual([`proxy ${next} > a`])
    }
  })

  test('without connections accepts the first offer of a proxy, and declines later offers', () => {
    const kim = scriptedNode('kim', 'ab', { peers: '' })
    expect(kim.request(add)).toEqual(['prepare > a', 'prepare > b'])
    expect(['a', 'b'].map(peer => kim.respond(peer, { kind: 'proxy offer' }))).toEqual([
      ['proxy prepare > a'],
      ['refusal > b'],
    ])
    expect(kim.cancel()).toBe('failed')
  })

  test('is unknown if a late refusal for overload arrives after it has sent its value', () => {
    const kim = scriptedNode('kim', 'a')
    kim.request(add)
    const prepare = kim.lastTo('a')
    kim.respond('a', promised())
    expect(kim.respond('a', { kind: 'denied', reason: overloaded('n') }, prepare)).toEqual(['unknown'])
  })

  test.each([
    ['its first prepare', [], 'failed'],
    ['its accept', [promised()], 'failed'],
    ['a prepare after an accept', [promised(), refused(0)], 'unknown'],
  ])('reports the denial of %s', (_, answers, kind) => {
    const kim = scriptedNode('kim', 'a')
    kim.request(add)
    for (const answer of answers) kim.respond('a', answer)
    expect(kim.respond('a', { kind: 'denied', reason: 'No.' })).toEqual([kind])
    expect(kim.wait(5000)).toEqual([])
  })
})

describe('the queue of clients', () => {
  /** A sole member. The first client has the turn. */
  function queueOf(...clients: string[]) {
    const a = scriptedNode('a', 'a', { changeFilter: eveReads })
    for (const client of clients) wantsTurn(a, client)
    return a
  }

  test('passes each result to the next writer, without the results of other writers', () => {
    const a = queueOf('ann', 'bob', 'cy')
    expect([wantsTurn(a, 'ann'), wantsTurn(a, 'bob', 2)]).toEqual([[], []])
    expect(writes(a, 'ann')).toEqual(['promised > bob', 'accepted > ann'])
    expect(writes(a, 'bob', 3)).toEqual(['promised > cy', 'accepted > bob'])
    expect(givenTo(a, 'cy')).toMatchObject({ value: { n: 2 }, rows: [{ writer: 'bob', result: null }] })
    writes(a, 'cy')
    expect([a.wait(50), a.timers.size]).toEqual([[], 0])
  })

  test('serves readers and read-only clients during a turn', () => {
    const a = queueOf('ann')
    expect([reads(a, 'bob'), wantsTurn(a, 'eve')]).toEqual([['promised > bob'], ['promised > eve']])
    expect(writes(a, 'eve')).toEqual(['denied > eve', 'refusal > eve'])
    expect(wantsTurn(a, 'eve', 3)).toEqual([])
    writes(a, 'ann')
    expect(writes(a, 'eve', 4, changedBy('eve', givenTo(a, 'eve'), 0))).toEqual(['accepted > eve'])
    expect(storedIn(a)?.places).toBe(1)
  })

  test('ends silent turns after 500 ms, and sends a heartbeat every second', () => {
    const lines = queueOf('ann', 'bob', 'cy', 'dan').wait(1500)
    expect(withoutHeartbeats(lines)).toEqual(['500 promised > bob', '1000 promised > cy', '1500 promised > dan'])
    expect(lines.filter(line => line.endsWith('queued > dan'))).toEqual(['50 queued > dan', '1000 queued > dan'])
  })

  test.each([
    [9999, 'accepted'],
    [10_000, 'refused'],
  ])('answers a lone client after %i ms with `%s`', (ms, answer) => {
    const a = queueOf('ann')
    a.wait(ms)
    expect(writes(a, 'ann')).toEqual([`${answer} > ann`])
  })

  test('lets a slow client redo its change first, with twice the time that it took', () => {
    const a = queueOf('ann', 'bob', 'cy')
    a.wait(700)
    expect(writes(a, 'ann')).toEqual(['refused > ann'])
    wantsTurn(a, 'ann', 3)
    expect(writes(a, 'bob')).toEqual(['promised > ann', 'accepted > bob'])
    expect(withoutHeartbeats(a.wait(1400))).toEqual(['1400 promised > cy'])
  })

  test.each([
    [false, 'cy'],
    [true, 'ann'],
  ])('after ann missed her turn (reconnected: %s), the next turn goes to %s', (hasLeft, next) => {
    const a = queueOf('ann', 'bob')
    a.wait(500)
    if (hasLeft) a.disconnect('ann')
    wantsTurn(a, 'ann', 2)
    wantsTurn(a, 'cy')
    expect(writes(a, 'bob')[0]).toBe(`promised > ${next}`)
  })

  test('skips clients that withdraw or disconnect', () => {
    const a = queueOf('ann', 'bob', 'cy', 'dan')
    const withdraw = (from: string, call: number) =>
      a.receive(from, { to: 'strong', kind: 'refusal', name: requestName('ann', call) })
    expect([withdraw('ann', 2), withdraw('cy', 1), a.disconnect('bob')]).toEqual([[], [], []])
    expect([withdraw('ann', 1), a.disconnect('cy')]).toEqual([['promised > cy'], ['promised > dan']])
  })

  test("alternates between clients and the member's own changes", () => {
    const a = queueOf('ann', 'bob')
    expect([a.request(add), a.request(add, 2)]).toEqual([[], []])
    expect(writes(a, 'ann')).toEqual(['accepted > ann', 'promised > bob', 'ok'])
    expect(writes(a, 'bob')).toEqual(['accepted > bob', 'ok'])
    expect(storedIn(a)?.value).toEqual({ n: 4 })
  })

  test('accepts a change without a turn only if it is current and overtakes nobody', () => {
    const a = queueOf()
    expect([writes(a, 'dan'), writes(a, 'ann', 1), writes(a, 'bob', 1)].flat()).toEqual([
      'refused > dan',
      'accepted > ann',
      'refused > bob',
    ])
    wantsTurn(a, 'cy')
    expect(writes(a, 'bob', 1, changedBy('bob', changedBy('ann')))).toEqual(['refused > bob'])
    expect(writes(a, 'ann', 1)).toEqual(['accepted > ann'])
    expect(storedIn(a)?.value).toEqual({ n: 1 })
  })

  test('is closed for unknown keys, other epochs, non-members and overload', () => {
    const a = scriptedNode('a', 'abc', { operationsMax: 2 })
    expect(wantsTurn(a, 'ann', 1, { key: 'other' })).toEqual(['refusal > ann'])
    expect(wantsTurn(a, 'ann', 1, { epoch: 2 })).toEqual([])
    for (const number of [1, 2]) a.request(add, number)
    for (const node of [a, scriptedNode('kim', 'abc')]) expect(wantsTurn(node, 'ann')).toEqual(['refusal > ann'])
  })

  test('gives a client that contacts all members 5 ms to choose one', () => {
    const a = scriptedNode('a', 'abc')
    expect(wantsTurn(a, 'ann', 1, { kind: 'ask' })).toEqual(['proxy offer > ann'])
    expect(withoutHeartbeats(a.wait(5))).toEqual(at(5, prepares))
  })

  test('stops its heartbeats without a majority, and drops its clients when the round fails', slow, () => {
    const a = scriptedNode('a', 'abc', { peers: '' })
    wantsTurn(a, 'ann')
    expect(a.wait(2500).filter(line => line.endsWith('ann'))).toEqual(['50 queued > ann'])
    expect(a.timers.size).toBe(0)
  })

  test('does not answer a reader that has left during the round', () => {
    const a = scriptedNode('a', 'abc')
    for (const client of ['ann', 'bob']) reads(a, client)
    a.disconnect('ann')
    expect([completeRound(a), a.respond('b', accepted)]).toEqual([accepts, ['promised > bob']])
  })

  test('ends a turn when another member changes the register', () => {
    const a = scriptedNode('a', 'abc')
    wantsTurn(a, 'ann')
    completeRound(a)
    const accept = (counter: number, value: State) =>
      rivalPrepares(a, 'b', 0, { ask: { kind: 'accept', ballot: ballotOf(counter, 'b 1 1'), value } })
    expect(accept(0, changedBy('bob'))).toEqual(['refused > b'])
    expect(accept(8, emptyCasState())).toEqual(['accepted > b'])
    expect(accept(9, changedBy('bob'))).toEqual(['refused > ann', 'accepted > b'])
  })

  describe('while another member runs rounds for its clients', () => {
    function contended(more: object = {}) {
      const a = scriptedNode('a', 'abc')
      reads(a, 'ann')
      completeRound(a)
      a.wait(50)
      rivalPrepares(a, 'b', 9, more)
      return a
    }

    test('waits until that member has paused for 150 ms', () => {
      const a = contended()
      expect(reads(a, 'bob')).toEqual([])
      expect(withoutHeartbeats(a.wait(150))).toEqual(at(150, accepts))
      expect(reads(contended({ name: requestName('own') }), 'bob')).toEqual(accepts)
    })

    test('leaves no retry behind when it yields', () => {
      const a = contended()
      reads(a, 'bob')
      a.wait(150)
      expect(a.state().strong.running).toEqual([])
      expect([...a.timers.keys()].filter(timer => timer.includes('run'))).toEqual([])
      expect(a.state().strong.hints.get('n')).toEqual({ counter: 9 })
      expect(a.respond('b', refused(9))).toEqual([])
    })

    test('takes over from a member that never pauses, and yields again after a conflict', () => {
      const a = contended()
      reads(a, 'bob')
      for (let round = 1; round <= 5; round++) {
        expect(withoutHeartbeats(a.wait(100))).toEqual([])
        rivalPrepares(a, 'b', 9 + round)
      }
      expect(a.wait(100)).toEqual(at(38, accepts))
      expect(a.wait(100)).toEqual(at(88, prepares))
      expect(completeRound(a)).toEqual(['promised > bob'])
    })
  })
})

describe('a member that forwards to the first member', () => {
  function forwarding(client = 'ann') {
    const b = scriptedNode('b', 'abc', { changeFilter: eveReads })
    expect(wantsTurn(b, client)).toEqual(['proxy prepare > a'])
    return b
  }

  test('relays its answers, and then forgets the request', () => {
    const b = forwarding()
    expect(b.respond('c', promised(), b.lastTo('a'))).toEqual([])
    expect(b.respond('a', promised())).toEqual(['promised > ann'])
    expect([b.wait(200), b.timers.size]).toEqual([[], 0])
    expect([writes(b, 'ann'), b.respond('a', accepted)]).toEqual([['proxy accept > a'], ['accepted > ann']])
    reads(b, 'bob')
    b.respond('a', promised())
    expect(b.state().strong.forwarded.size).toBe(0)
  })

  test.each([
    [1999, ['prepare > a', 'prepare > c']],
    [2000, ['proxy prepare > a']],
  ])('%i ms after that member was silent, sends %j', (ms, expected) => {
    const b = forwarding()
    expect(b.wait(400 + ms)).toEqual(['400 refused > ann'])
    expect(wantsTurn(b, 'bob')).toEqual(expected)
  })

  test('sends heartbeats while a distant member may still answer', () => {
    const b = forwarding()
    b.connect('a', { roundTripMs: 800 })
    expect(b.wait(2000)).toEqual(['400 queued > ann', '1400 queued > ann', '1600 refused > ann'])
  })

  test('serves a client itself that began elsewhere', () => {
    expect(wantsTurn(forwarding(), 'bob', 2)).toEqual(['prepare > a', 'prepare > c'])
  })

  test('withdraws the request of a client that leaves, and forgets those to a member that leaves', () => {
    const b = forwarding()
    wantsTurn(b, 'bob')
    expect(['c', 'ann', 'a'].map(b.disconnect)).toEqual([[], ['refusal > a'], []])
    expect(b.wait(1000)).toEqual([])
  })

  test.each([
    ['a forbidden change', changedBy('eve'), ['denied > eve', 'refusal > eve', 'refusal > a']],
    ['an outdated change', changedBy('eve', changedBy('bob')), ['refused > eve', 'refusal > a']],
    ['an update that changes nothing', changedBy('eve', undefined, 0), ['proxy accept > a']],
  ])('first checks a read-only client that sends %s', (_, state, expected) => {
    const b = forwarding('eve')
    expect(b.lastTo('a')).toMatchObject({ ask: { ballot: noBallot } })
    b.respond('a', promised())
    expect(writes(b, 'eve', 2, state)).toEqual(expected)
    expect(b.lastTo('a')).not.toMatchObject({ ask: { value: { places: 1 } } })
  })
})

test('a direct change at a sole member waits for the current turn, and the next client builds on it', () => {
  const direct = {
    name: 'direct',
    message: (context: StrongContext, _: string, { run }: { run: (context: StrongContext) => void }) => run(context),
  }
  const a = scriptedNode('a', 'a', { code: all => ({ ...all, parts: [...all.parts, direct as never] }) })
  const inStep = (run: (context: StrongContext) => void) => a.receive('test', { to: 'direct', run })
  const claim = (isWanted: boolean) => inStep(context => claimRegisters(context, ['n'], isWanted))
  const isHeld = () => holdsRegisters(a.state() as never, ['n'])
  for (const client of ['ann', 'bob', 'cy']) wantsTurn(a, client)
  expect([claim(true), isHeld(), writes(a, 'ann'), isHeld()]).toEqual([[], false, ['accepted > ann'], true])
  expect([claim(false), isHeld()]).toEqual([['promised > bob'], false])
  claim(true)
  writes(a, 'bob')
  expect([reads(a, 'dan'), writes(a, 'fay', 1)]).toEqual([[], ['refused > fay']])
  const lines = inStep(context => releaseRegisters(context, ['n'], new Map([['n', { n: 9 }]])))
  expect(lines).toEqual(['promised > cy', 'promised > dan'])
  for (const client of ['cy', 'dan'])
    expect(givenTo(a, client)).toMatchObject({ value: { n: 9 }, version: 3, places: 3 })
})

describe('a change of members', () => {
  const addB = { kind: 'members', add: ['b'], remove: [] }

  test.each([
    [{}, '2400 unknown'],
    [{ deadlineAtMs: 103_000 }, '3000 unknown'],
  ])('with %j and a silent new member ends once, as "%s"', (more, expected) => {
    const a = scriptedNode('a', 'a')
    a.request({ ...addB, ...more })
    expect(a.wait(4000).filter(line => !line.includes('>'))).toEqual([expected])
    expect(a.outcome()).toMatchObject({ operation: operationId('a', 1) })
  })

  test.each([
    ['ab', addB, 'ok'],
    ['ac', addB, 'failed'],
    ['ab', { ...addB, remove: ['a'] }, 'failed'],
  ])('that another member completes as "%s" ends %j as %s', (members, request, kind) => {
    const a = scriptedNode('a', 'a')
    a.request(request)
    a.replaceMembers(members)
    expect([a.outcome()?.kind, a.state().strong.move]).toEqual([kind, undefined])
  })
})

describe('a joint epoch', () => {
  const joint = membersOf(2, ['a'], ['a', 'b'])

  test('transfers all held registers, and only then ends and is announced', () => {
    const a = scriptedNode('a', 'a', { strong: ['n', 'm'] })
    a.request(add)
    const { disk } = a
    const [member, b] = [scriptedNode('a', 'a', { strong: ['m'], disk }), scriptedNode('b', 'a', { peers: '' })]
    member.request({ kind: 'members', add: ['b'], remove: [] })
    expect(member.state().strong.move?.left.toSorted()).toEqual([membersKey, 'm', 'n'])
    b.receive('a', { to: 'members', members: joint })
    for (let turn = 0; turn < 20 && member.outcome() === undefined; turn++) {
      b.receive('a', member.lastTo('b'))
      if (member.receive('b', b.lastTo('a')).length === 0) member.wait(200)
    }
    expect(member.outcome()).toMatchObject({ kind: 'ok', value: { epoch: 3, members: ['a', 'b'] } })
    expect([storedIn(b)?.value, member.state().strong.move]).toEqual([{ n: 1 }, undefined])
  })

  test('that another member has left unfinished is resumed once', () => {
    const a = scriptedNode('a', 'a')
    a.receive('b', { to: 'members', members: joint })
    const resume = () => a.deliver({ kind: 'timer', timer: 'members', detail: ['members'] })
    expect([resume(), resume(), a.state().strong.waiting]).toEqual([['prepare > b', 'prepare > b'], [], []])
  })
})

describe('a client that cancels', () => {
  const cancelling = (kim: ScriptedNode, isBusy: boolean) =>
    kim.deliver({
      ...{ kind: 'request', operation: operationId('cancel', 1), request: { kind: 'end', of: operationId('kim', 1) } },
      traffic: { isBusy: () => isBusy, isFull: () => false },
    })

  test.each([
    ['a change', add, [], false, ['refusal > a', 'failed'], 0, false],
    ['a change during a transfer', add, [], true, ['refusal > a', 'failed'], 0, true],
    ['a change that it has sent', add, [promised()], false, ['unknown'], 0, true],
    ['a read', read, [], false, ['refusal > a', 'failed'], 0, false],
    ['a read during a transfer', read, [], true, [], 1, true],
  ])('%s withdraws it unless it is sent or loading', (_, request, answers, isBusy, lines, running, isOpen) => {
    const kim = scriptedNode('kim', 'a')
    kim.request(request)
    for (const answer of answers) kim.respond('a', answer)
    expect([cancelling(kim, isBusy), kim.state().strong.running.length]).toEqual([lines, running])
    expect(isUnanswered(kim.state() as never, 'a', 'ask n')).toBe(isOpen)
  })
})

test('a request stays open after a heartbeat, and its answer is timed', () => {
  const kim = scriptedNode('kim', 'a')
  kim.request(read)
  const found = [{ kind: 'queued' }, promised()].map(message => {
    kim.wait(30)
    kim.respond('a', message)
    return isUnanswered(kim.state() as never, 'a', 'ask n')
  })
  expect([found, timingOf(kim.state(), 'a').samplesMs.length]).toEqual([[true, false], 1])
  kim.connect('a')
  expect(timingOf(kim.state(), 'a').samplesMs).toEqual([])
})

test('a client is denied hidden data and a turn behind a slow storage, but may repeat a change', () => {
  const a = scriptedNode('a', 'a')
  const denial = ['denied > eve', 'refusal > eve']
  expect(wantsTurn(a, 'eve', 1, { leftMs: 1, queueMs: 2 })).toEqual(denial)
  expect(writes(a, 'eve', 1, changedBy('eve'))).toEqual(['accepted > eve'])
  a.connect('eve', { hidden: ['n'] })
  expect([reads(a, 'eve'), writes(a, 'eve', 1, changedBy('eve'))]).toEqual([denial, ['accepted > eve']])
})

test('the part counts only a new value as a change, measures its registers, and refuses reserved keys', () => {
  const partWith = (key: string) => agreedPart({ keys: [key] } as never, {})
  const { changedKeys, bytes } = partWith('n')
  const a = scriptedNode('a', 'a')
  const states = [read, add, { ...add, change: (data: object) => ({ data: { ...data }, result: 0 }) }].map(
    (request, at) => {
      a.request(request, at + 1)
      return a.state()
    },
  )
  expect(states.map((state, at) => changedKeys!((states[at - 1] ?? {}) as never, state))).toEqual([[], ['n'], []])
  expect(bytes!(states[1]!)).toBeGreaterThan(Math.max(0, bytes!(states[0]!)))
  for (const key of [membersKey, '\u0001n']) expect(() => partWith(key)).toThrow(errorNaming('argument', 'field name'))
})

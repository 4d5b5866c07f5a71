// The queue of a member's clients, one call at a time: how long a turn lasts, who is next, and when a round starts.

import { failed, ok } from 'meldkit'
import { describe, expect, test } from 'vitest'
import {
  advance,
  checkQueue,
  enter,
  followOwn,
  isDuplicate,
  leaveQueues,
  receiveFromMember,
  recordTurnTime,
  refuse,
  roundEnded,
  withdrawRequest,
} from '../../../../src/guarantees/strong/clients/client-queue'
import { applyEarlyChanges, routeMessage } from '../../../../src/guarantees/strong/clients/clients'
import {
  classifyProposal,
  filteredChange,
  hasHiddenData,
  isReadOnly,
  isRepeatedChange,
} from '../../../../src/guarantees/strong/clients/permissions'
import { isExpiring, isTooLate, withDeadline } from '../../../../src/guarantees/strong/consensus/deadlines'
import {
  type ClientQueue,
  type Ended,
  type QueuedClient,
  queueOf,
  type SlowClient,
  type StrongContext,
  type StrongSettings,
  setQueue,
  setStrong,
} from '../../../../src/guarantees/strong/state/strong-state'
import type { StrongMessage } from '../../../../src/guarantees/strong/wire/messages'
import type { ChangeFilter } from '../../../../src/protocol/base/change-filter'
import { membersKey, membersOf } from '../../../../src/protocol/base/members'
import { ballotOf } from '../../../../src/quorum/protocols/acceptor'
import { type CasState, emptyCasState } from '../../../../src/quorum/protocols/cas-state'
import { requestName, scriptedNode } from '../../../quorum/support/scripted-node'
import { naming } from '../../../support/naming'
import { stepContext, takeSent } from '../../steps'

type State = CasState<{ n: number }>

const startMs = 100_000
const empty: State = emptyCasState()
const ballot = ballotOf(5, 'b 1 1')
const client = (from: string, more: Partial<QueuedClient> = {}): QueuedClient => ({
  ...{ from, via: undefined, name: requestName(from), isRead: false, asksAll: false },
  ...{ sinceMs: startMs, deadlineAtMs: Infinity, ...more },
})
const [ann, bob, cy] = [client('ann'), client('bob'), client('cy')]
const names = (clients: readonly QueuedClient[]) => clients.map(({ from }) => from).join(' ')
const slowAnn = (known: SlowClient) => ({ slow: new Map([['ann', known]]) })

function changedBy(writer: string, before = empty, number = 1): State {
  const place = before.places + 1
  const rows = [
    ...before.rows.filter(row => row.writer !== writer),
    { writer, number, result: 0, version: place, place },
  ]
  return { value: { n: place }, version: place, places: place, dropped: 0, rows }
}
const first = changedBy('zoe')
const ask = (from: string, value?: State, call = 1) =>
  ({
    ...{ to: 'strong', kind: 'proxy ask', epoch: 1, key: 'n', name: requestName(from, call) },
    ask: value ? { kind: 'accept', ballot, value } : { kind: 'prepare', ballot },
  }) as Extract<StrongMessage, { kind: 'proxy ask' }>

const node = scriptedNode('a', 'abc', { peers: 'bc' })
node.connect('far', { roundTripMs: 400, level: 5 })
node.connect('eve', { hidden: ['n'] })

/** The member `a` of a, b and c, whose queue has read the state `first`. */
function member(parts: Partial<ClientQueue> = {}, changeFilter?: ChangeFilter) {
  const [moment, line] = [{ monotonicMs: startMs, wallMs: 0, random: 0 }, { isBusy: false }]
  const traffic = { isBusy: () => line.isBusy }
  const context = stepContext(node.state(), { moment, traffic }) as unknown as StrongContext
  const settings = { keys: ['n'], fields: [], operationsMax: 9, changeFilter } as unknown as StrongSettings
  const hold = (value: State) =>
    setStrong(context, { acceptors: context.strong.acceptors.with('n', { promised: ballot, accepted: ballot, value }) })
  hold(first)
  setQueue(context, 'n', { base: first, newest: first, ...parts })
  return {
    ...{ context, settings, moment, line, hold },
    queue: () => queueOf(context, 'n'),
    sent: () =>
      takeSent<StrongMessage>(context).map(
        each => `${each.kind === 'answer' ? each.answer.kind : each.kind} > ${each.peer}`,
      ),
    timers: () =>
      context.effects.flatMap(each => (each.kind === 'timer' && each.timer === 'strong queue n' ? [each.afterMs] : [])),
    receive: (from: string, message: StrongMessage) =>
      routeMessage(context, settings, from, message, receiveFromMember),
    queueWork: (work: object) => setStrong(context, { waiting: [{ id: 'a/1', key: 'n', work } as never] }),
    checkAt(ms: number) {
      moment.monotonicMs = startMs + ms
      checkQueue(context, 'n')
    },
  }
}

describe('a turn', () => {
  const awaited = { waiting: [bob] }
  const took = (tookMs: number) => slowAnn({ state: 'answered', tookMs })

  test.each<[string, Partial<ClientQueue>, number]>([
    ['among quick turns', { ...awaited, tookMs: 1 }, 50],
    ['among turns of 20 ms', { ...awaited, tookMs: 20 }, 160],
    ['of a distant client', { ...awaited, holder: client('far') }, 800],
    ['through a distant member', { ...awaited, holder: client('ann', { via: 'far' }) }, 800],
    ['of a very slow client', { ...awaited, ...took(8000) }, 10_000],
    ['of a very slow client that is alone', took(8000), 16_000],
    ['with a transfer of 3 s that nobody waits for', { busyMs: startMs + 3000 }, 13_000],
    ['with a first transfer that others wait for', { ...awaited, busyMs: startMs + 300 }, 500],
    ['with a repeated transfer', { ...awaited, ...took(8000), busyMs: startMs + 7000 }, 16_000],
    ['with a repeated transfer that stalls', { ...awaited, ...took(8000), busyMs: startMs + 1000 }, 11_000],
    ['after an earlier transfer', { ...awaited, ...took(8000), busyMs: startMs }, 10_000],
  ])('%s ends in time', (_, parts, ms) => {
    const { holder = ann } = parts
    const { checkAt, queue } = member({ holder, seen: holder, ...parts })
    checkAt(ms - 1)
    expect(queue().holder).toBe(holder)
    checkAt(ms)
    expect(queue().holder).not.toBe(holder)
    expect(queue().slow.get(holder.from)).toEqual({ state: 'silent', sinceMs: startMs })
  })

  test("is short while the member's own change waits, but survives the first check", () => {
    const { checkAt, queue, queueWork, sent } = member({ holder: ann })
    queueWork({ kind: 'update' })
    checkAt(500)
    expect([queue().holder, sent()]).toEqual([ann, []])
    checkAt(500)
    expect([queue().holder, sent()]).toEqual([undefined, ['ask > b', 'ask > c']])
  })

  test('is extended while its line is busy, and kept across a disconnection', () => {
    const { context, checkAt, queue, line } = member({ holder: ann, seen: ann, readers: [] })
    line.isBusy = true
    checkAt(20_000)
    setQueue(context, 'n', { readers: [ann, bob] })
    expect(isDuplicate(context, 'n', ann)).toBe(true)
    leaveQueues(context, 'ann')
    expect(queue()).toMatchObject({ holder: { from: 'ann' }, readers: [bob] })
    expect(isDuplicate(context, 'n', ann)).toBe(false)
  })

  test.each<[boolean, SlowClient | undefined, number, number | undefined]>([
    [true, undefined, 20, undefined],
    [true, { state: 'answered', tookMs: 900 }, 20, 90],
    [false, { state: 'silent', sinceMs: startMs - 500 }, 10, 590],
    [false, { state: 'answered', tookMs: 900 }, 10, 900],
    [false, undefined, 10, undefined],
  ])('changes the average only if it ends in time, and the time of a slow client (%#)', (isTurn, known, mean, own) => {
    const { context, moment, queue } = member({ holder: ann, tookMs: 10, ...(known && slowAnn(known)) })
    moment.monotonicMs += 90
    recordTurnTime(context, 'n', 'ann', isTurn)
    expect([queue().tookMs, queue().holder]).toEqual([mean, isTurn ? undefined : ann])
    expect(queue().slow.get('ann')).toEqual(own && { state: 'answered', tookMs: own })
  })

  test.each([
    ['ann', 999, 'bob'],
    ['ann', 1000, 'ann'],
    ['far', 1599, 'bob'],
    ['far', 1600, 'far'],
  ])('that %s missed %i ms ago sends the next one to %s', (from, ms, next) => {
    const slow = new Map([[from, { state: 'silent', sinceMs: startMs - ms } as const]])
    const { context, sent } = member({ waiting: [client(from), bob], slow, tookMs: 1 })
    advance(context, 'n')
    expect(sent()).toEqual([`promised > ${next}`])
  })

  test.each([
    [63, 'bob'],
    [64, undefined],
  ])('after %i changes for the next round goes to %s', (count, next) => {
    const { context, queue, queueWork } = member({ waiting: [bob], made: Array(count).fill(ann) })
    queueWork({ kind: 'round', made: [], readers: [] })
    advance(context, 'n')
    expect(queue().holder?.from).toBe(next)
  })

  test('is denied to a client from which the data is hidden', () => {
    const { context, sent } = member({ waiting: [client('eve')] })
    advance(context, 'n')
    expect(sent()).toEqual(['denied > eve', 'refusal > eve'])
  })
})

describe('a new request', () => {
  test('replaces the earlier one of its client, and keeps its position', () => {
    const early = [{ ...ann, asked: first }]
    const { context, queue } = member({
      waiting: [ann, bob],
      readers: [ann, cy],
      early,
      holder: ann,
      again: ['x', 'cy'],
    })
    const lists = () => [queue().waiting, queue().readers, queue().early].map(names)
    enter(context, 'n', ann, 'prepare')
    expect([lists(), queue().holder]).toEqual([['ann bob', 'cy', ''], undefined])
    enter(context, 'n', cy, 'prepare')
    expect([lists(), queue().again]).toEqual([['cy ann bob', '', ''], ['x']])
    enter(context, 'n', { ...bob, isRead: true }, 'prepare')
    enter(context, 'n', { ...ann, isRead: true }, 'accept')
    expect(lists()).toEqual(['cy', 'bob', ''])
  })

  test('that is a copy of a queued one keeps the time of its arrival', () => {
    const { receive, queue, moment } = member({ holder: bob, waiting: [ann] })
    moment.monotonicMs += 10
    receive('ann', ask('ann'))
    expect(queue().waiting).toEqual([ann])
    receive('ann', { ...ask('ann', undefined, 2), leftMs: 900 })
    expect(queue().waiting).toMatchObject([{ sinceMs: startMs + 10, deadlineAtMs: startMs + 910 }])
  })

  test('of another epoch is answered only with the member list', () => {
    const { context, receive } = member()
    receive('ann', { ...ask('ann'), epoch: 0 })
    expect(takeSent(context)).toMatchObject([{ to: 'members', members: { epoch: 1 } }])
  })

  test('receives only its own last operation, and the newest one without its result', () => {
    const newest = changedBy('yan', changedBy('ann', first))
    const { context } = member({ newest, waiting: [ann] })
    advance(context, 'n')
    const rows = [
      { writer: 'ann', result: 0 },
      { writer: 'yan', result: null },
    ]
    expect(takeSent(context)).toMatchObject([{ answer: { accepted: { counter: 4 }, value: { rows } } }])
  })

  test.each<[Partial<ClientQueue>, boolean]>([
    [{}, false],
    [{ holder: bob }, true],
    [{ made: [bob] }, true],
  ])('drops a stale state only if no client builds on it (%#)', (parts, isKept) => {
    const { context, queue, hold } = member(parts)
    hold(changedBy('yan', first))
    enter(context, 'n', ann, 'prepare')
    expect(queue().newest).toBe(isKept ? first : undefined)
  })

  test('that another member forwards is queued under its writer, and is not filtered again', () => {
    const { receive, queue, sent } = member({}, () => 'Closed.')
    receive('b', ask('ann'))
    expect([queue().holder, sent()]).toMatchObject([{ from: 'b ann', via: 'b' }, ['promised > b']])
    receive('b', ask('ann', changedBy('ann', first), 2))
    expect(queue().newest?.value).toEqual({ n: 2 })
  })

  test.each<[string, Partial<ClientQueue>, StrongMessage, boolean]>([
    ['in its turn', { holder: ann }, ask('ann', changedBy('ann', first), 2), true],
    ['in the turn of another client', { holder: bob }, ask('ann', changedBy('ann', first), 2), false],
    ['in the turn of an earlier request', { holder: ann }, ask('ann', changedBy('ann', first), 3), false],
    [
      'in the turn of another attempt',
      { holder: { ...ann, name: requestName('ann', 1, 8) } },
      ask('ann', changedBy('ann', first), 2),
      false,
    ],
    ['without a turn', {}, ask('ann', changedBy('ann', first)), true],
    ['before a waiting client', { waiting: [bob] }, ask('ann', changedBy('ann', first)), false],
    ['of an earlier state', { holder: ann }, ask('ann', changedBy('ann'), 2), false],
    ['while no state is known', { newest: undefined }, ask('ann', changedBy('ann', first), 2), false],
  ])('with a change %s is applied or refused', (_, parts, message, isApplied) => {
    const { receive, queue, sent } = member(parts)
    receive('ann', message)
    expect([queue().newest?.places === 2, sent().includes('refused > ann')]).toEqual([isApplied, !isApplied])
  })

  test('without a turn waits until a round has read the state', () => {
    const { context, settings, receive, queue } = member({ base: undefined, newest: undefined })
    receive('ann', ask('ann', changedBy('ann', first)))
    applyEarlyChanges(context, settings, 'n')
    expect(names(queue().early)).toBe('ann')
    setQueue(context, 'n', { newest: first })
    applyEarlyChanges(context, settings, 'n')
    expect(queue()).toMatchObject({ early: [], made: [{ from: 'ann', isRead: false }], newest: { places: 2 } })
  })
})

describe('a round', () => {
  const other = (ledMs: number, restedMs: number) => ({
    name: 'b',
    sinceMs: startMs - ledMs,
    lastMs: startMs - restedMs,
  })
  const waited = (ms: number) => client('ann', { sinceMs: startMs - ms })
  const toAll = client('cy', { asksAll: true, sinceMs: startMs - 2 })

  test.each<[Partial<ClientQueue>, number]>([
    [{ readers: [ann], other: other(0, 0) }, 50],
    [{ readers: [ann], other: other(0, 140) }, 10],
    [{ readers: [waited(80)], other: other(570, 0) }, 20],
    [{ waiting: [waited(80)], newest: undefined, other: other(570, 0) }, 20],
    [{ readers: [waited(8000)], other: other(270, 0) }, 30],
    [{ readers: [toAll] }, 3],
    [{ readers: [toAll, ann], other: other(0, 0) }, 0],
    [{ readers: [toAll], made: [ann] }, 0],
    [{ readers: [toAll], early: [{ ...ann, asked: first }] }, 0],
    [{ readers: [toAll], waiting: [ann], holder: bob }, 0],
  ])('waits for the leading member, and less for old requests or those to all members (%#)', (parts, ms) => {
    const { context, timers } = member(parts)
    advance(context, 'n')
    expect([context.strong.running.length, timers()]).toEqual(ms > 0 ? [0, [ms]] : [1, [50]])
  })

  const endedWith = (work: object, state: State | undefined, more: object = {}) =>
    ({
      run: { key: 'n', route: { kind: 'direct' }, work: { made: [], readers: [], ...work } },
      outcome: state ? ok({ hint: { promised: { state } } }) : failed('Why.'),
      ...more,
    }) as unknown as Ended
  const next = changedBy('ann', first)
  const work = { next, made: [ann, client('bob', { isRead: true })], readers: [cy] }

  test.each([
    [next, ['accepted > ann', 'accepted > bob', 'promised > cy'], [50]],
    [changedBy('yan', next), ['accepted > ann', 'refused > bob', 'promised > cy', 'refused > dan'], []],
    [changedBy('yan', first), ['refused > ann', 'refused > bob', 'promised > cy', 'refused > dan'], []],
    [undefined, ['refused > ann', 'refused > bob', 'refused > dan'], []],
  ])('confirms the changes in the agreed state, and is measured if that is its own (%#)', (agreed, lines, timesMs) => {
    const queued = { waiting: [client('fay')], early: [{ ...client('gus'), asked: first }] }
    const { context, moment, queue, sent } = member({ newest: next, holder: client('dan'), tookMs: 20, ...queued })
    moment.monotonicMs += 30
    expect(roundEnded(context, endedWith(work, agreed))).toBeUndefined()
    expect([sent(), queue().pace.recentMs, queue().newest]).toEqual([lines, timesMs, agreed])
    expect(queue()).toMatchObject(agreed ? queued : { waiting: [], early: [] })
  })

  test('that has changed the members for a client returns the new ones', () => {
    const members = membersOf(2, ['a'], ['b'])
    const agreed = { ...next, value: { members: [2, ['a'], ['b'], []] } } as unknown as State
    const found = [
      [membersKey, [ann]],
      [membersKey, []],
      ['n', [ann]],
    ].map(([key, made]) =>
      roundEnded(member().context, endedWith({}, agreed, { run: { key, work: { made, readers: [] } } })),
    )
    expect(found).toEqual([members, undefined, undefined])
  })

  test('that yields keeps its clients for the next one, and ends the current turn', () => {
    const { context, queue, sent } = member({ holder: client('dan'), readers: [client('fay')] })
    roundEnded(context, endedWith(work, undefined, { leader: 'b' }))
    expect(queue()).toMatchObject({ made: work.made, newest: undefined, other: other(0, 0) })
    expect([names(queue().readers), sent()]).toEqual(['cy fay', ['refused > dan']])
  })

  test.each<[string, Partial<ClientQueue>, State | undefined]>([
    ['direct', {}, next],
    ['proxied', {}, undefined],
    ['direct', { holder: bob }, first],
    ['direct', { early: [{ ...bob, asked: first }] }, first],
  ])("of the member's own (%s) updates only an idle queue (%#)", (kind, parts, newest) => {
    const { context, queue } = member(parts)
    followOwn(context, endedWith({}, next, { run: { key: 'n', route: { kind }, work: { kind: 'read' } } }))
    expect(queue().newest).toBe(newest)
  })

  test.each([
    ['b', 149, 300],
    ['b', 150, 0],
    ['c', 0, 0],
  ])('of %s, %i ms after one of b, continues a lead of %i ms', (from, restedMs, ledMs) => {
    const { receive, queue } = member({ other: other(300, restedMs) })
    receive(from, { ...ask(`${from} 1`), kind: 'ask', ask: { kind: 'prepare', ballot: ballotOf(9, `${from} 1 1`) } })
    expect(queue()).toMatchObject({ other: { ...other(ledMs, 0), name: from }, newest: first })
  })
})

describe('a waiting client', () => {
  test('is refused once it has less time left than a write takes', () => {
    const late = client('ann', { sinceMs: startMs - 1, deadlineAtMs: startMs + 100, via: 'b' })
    const pace = { limit: 1, recentMs: [100], baseMs: 100 }
    const { context, queue, sent } = member({ waiting: [late, bob], holder: cy, pace })
    advance(context, 'n')
    expect([sent(), queue().waiting]).toEqual([['denied > b', 'refusal > b'], [bob]])
  })

  test('is refused at the last check before its deadline, while the rest get a heartbeat', () => {
    const waiting = [client('bob', { via: 'b' }), client('ann', { deadlineAtMs: startMs + 100 })]
    const { checkAt, sent, timers } = member({ waiting, holder: cy })
    checkAt(0)
    expect([timers(), sent()]).toEqual([[50], []])
    checkAt(50)
    expect(sent()).toEqual(['denied > ann', 'refusal > ann', 'queued > b'])
  })

  test.each([
    [1, 0, true],
    [2, 0, false],
    [2, 1, true],
  ])('after %i timeouts with %i unsaved votes gets a heartbeat: %s', (misses, unsaved, isSent) => {
    const { context, checkAt, sent } = member()
    const runOn = (key: string, misses: number) => ({ key, retries: { misses }, work: { ...round } })
    const round = { kind: 'round', made: [ann], readers: [] }
    setStrong(context, { running: [runOn('n', misses), runOn('other', 9)] as never })
    context.voting = { ...context.voting, token: context.saved + unsaved }
    checkAt(50)
    expect(sent()).toEqual(isSent ? ['queued > ann'] : [])
  })

  test.each([
    [ann, true, []],
    [bob, true, ['refused > bob']],
    [bob, false, []],
  ])('that withdraws gets an answer only if it had none and its line is busy (%#)', ({ from, name }, isBusy, lines) => {
    const { context, line, sent } = member({ holder: ann, waiting: from === 'bob' ? [bob] : [] })
    line.isBusy = isBusy
    expect([1, 2].map(() => withdrawRequest(context, from, name))).toEqual([true, false])
    expect(sent()).toEqual(lines)
  })

  test('is listed once to redo its change, and is forgotten when it leaves', () => {
    const known = { state: 'answered', tookMs: 1 } as const
    const { context, queue } = member({ slow: new Map(['ann', 'bob'].map(name => [name, known])) })
    for (const each of [ann, bob, ann]) refuse(context, 'n', each)
    expect(queue().again).toEqual(['ann', 'bob'])
    leaveQueues(context, 'ann')
    expect([queue().again, [...queue().slow.keys()]]).toEqual([['bob'], ['bob']])
  })
})

describe('a deadline', () => {
  test('is sent without the time of the trip, and only to a release that reads it', () => {
    const { context } = member()
    const leftFor = (peer: string, answerByMs?: number) => withDeadline(context, peer, ask('a'), { answerByMs }).leftMs
    expect([1000.5, 399].map(ms => leftFor('far', startMs + ms))).toEqual([600, 0])
    expect([leftFor('far'), leftFor('unknown', startMs + 1000)]).toEqual([undefined, undefined])
  })

  test.each([
    [100, 50, true],
    [100, 51, false],
    [10, 10, true],
    [10, 11, false],
  ])('after a wait of %i ms, with %i ms left, is expiring: %s', (waitedMs, leftMs, expected) => {
    expect(isExpiring(member().context, { sinceMs: startMs - waitedMs, deadlineAtMs: startMs + leftMs })).toBe(expected)
  })

  test('is missed behind the storage only by a first request with less time than that queue', () => {
    const late = { ...ask('ann'), leftMs: 9, queueMs: 10 }
    const others = [
      { ...late, leftMs: 10 },
      { ...late, name: requestName('ann', 2) },
      { ...ask('ann'), queueMs: 10 },
    ]
    expect([late, ...others].map(each => isTooLate(member().context, each))).toEqual([true, false, false, false])
  })

  test.each([
    ['in the socket', { sinceMs: startMs - 101, readMs: startMs, stallMs: 101 }, true],
    ['a shorter time in the socket', { sinceMs: startMs - 99, readMs: startMs, stallMs: 99 }, false],
    ['in the queue of a stalling process', { sinceMs: startMs - 60, readMs: startMs - 60, stallMs: 60 }, true],
    ['in the queue of a healthy process', { sinceMs: startMs - 60, readMs: startMs - 60, stallMs: 0 }, false],
  ])('of 100 ms, after waiting %s', (_, arrival, expected) => {
    expect(isTooLate(member().context, { ...ask('ann'), leftMs: 100, arrival })).toBe(expected)
  })
})

describe('a proposed state', () => {
  const mine = changedBy('ann', first)

  test.each([
    ['same', first, first],
    ['next', mine, first],
    ['made', mine, mine],
    ['outdated', mine, { ...mine, rows: mine.rows.map(row => ({ ...row, result: 1 })) }],
    ['outdated', mine, changedBy('yan')],
    ['outdated', mine, changedBy('zoe', empty, 2)],
    ['outdated', first, changedBy('yan')],
    ['outdated', mine, empty],
    ['next', changedBy('ann', changedBy('ann', empty, 0)), changedBy('ann', empty, 0)],
  ])('is classified as `%s` (%#)', (expected, asked, found) => {
    expect(classifyProposal(asked, requestName('ann'), found)).toBe(expected)
  })

  test('is a repetition only if the member has accepted its operation', () => {
    const { context } = member()
    const messages = [ask('zoe', first), ask('zoe'), ask('ann', mine), { kind: 'queued' } as StrongMessage]
    expect(messages.map(each => isRepeatedChange(context, each))).toEqual([true, false, false, false])
  })

  test('is shown to the filter with its changed fields, or with all if none changes', () => {
    const seen: unknown[] = []
    const record: ChangeFilter = ({ data, before, growth }) =>
      void seen.push([data, before?.('y'), Math.sign(growth!())])
    const found = { x: 1, y: 'long enough to take memory' }
    for (const [from, asked] of [
      [found, { ...found, y: 1 }],
      [found, found],
      [undefined, undefined],
    ])
      filteredChange(member().context, record, { key: 'group', from: 'ann', found: from, asked })
    expect(seen).toEqual([
      [['y'], found, -1],
      [['x', 'y'], found, 0],
      [['group'], {}, 0],
    ])
  })

  test('of the members needs their permission, and must follow the current epoch', () => {
    const reasonFor = (asked: object, filter?: ChangeFilter) =>
      filteredChange(member().context, filter, { key: membersKey, from: 'ann', found: {}, asked: asked as never })
        .reason
    expect(reasonFor({})).toBeUndefined()
    expect(reasonFor({}, ({ of }) => `No ${of}.`)).toMatch(naming('the members', 'No members.'))
    expect(reasonFor({ members: 1 })).toMatch(naming('current members'))
  })

  test.each<[ChangeFilter, string, boolean]>([
    [(_, isProbe) => (isProbe ? 'No.' : undefined), 'group', true],
    [() => 'No.', membersKey, false],
    [({ data }) => (data.includes('x') ? 'No.' : undefined), 'group', false],
    [({ value, data }) => `Not ${value[data[0]!]}.`, 'group', false],
  ])('is never allowed if the filter rejects each field without reading it (%#)', (filter, key, expected) => {
    expect(isReadOnly(filter, key, 'ann', { x: 1, y: 2 })).toBe(expected)
  })

  test('has hidden data only for a peer with a hidden field in it, and never in the members', () => {
    const { context } = member()
    const cases = [
      ['eve', 'n', { m: 1, n: 1 }],
      ['eve', 'n', { m: 1 }],
      ['ann', 'n', { n: 1 }],
      ['eve', membersKey, { n: 1 }],
    ] as const
    expect(cases.map(([peer, key, value]) => hasHiddenData(context, peer, key, value))).toEqual([
      true,
      false,
      false,
      false,
    ])
  })
})

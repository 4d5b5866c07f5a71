// The read cache of a quorum map, the repairs that follow from it, and the writes that are remembered for retries.

import { type Edit, lwwMap, operationId, quorum } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { replicaId } from '../../../src/clocks/replica-id'
import { openRequest } from '../../../src/guarantees/membership/in-transit'
import {
  type Answer,
  addWritten,
  countRepair,
  dropFormerMembers,
  entriesFor,
  heldInEntries,
  joinFindings,
  knownFor,
  noteRefusal,
  receiveAnswer,
  repairFor,
} from '../../../src/guarantees/quorum/cache'
import { copiesOf } from '../../../src/guarantees/quorum/copy'
import { extended, historyOf, type Rows, shortOnly } from '../../../src/guarantees/quorum/history'
import { requestMessage } from '../../../src/guarantees/quorum/rounds'
import {
  cacheAt,
  emptyQuorumData,
  type QuorumContext,
  type QuorumField,
  type SharedOutcomes,
  setQuorum,
} from '../../../src/guarantees/quorum/state'
import { forgetWrites, hasThrown, prepareWrite } from '../../../src/guarantees/quorum/writes'
import type { RowLog } from '../../../src/guarantees/row-log/row-log'
import { membersOf } from '../../../src/protocol/base/members'
import { requestName } from '../../quorum/support/scripted-node'
import { stepContext } from '../steps'

const Seats = lwwMap<string>()
const copies = copiesOf(Seats)
const field = { declared: quorum(Seats), copies } as QuorumField
const selling = (seat: string) => (seats: Edit<typeof Seats>) => void seats.set(seat, seat)
const sale = (id: string) =>
  copies.change(undefined, selling(id), {
    operation: operationId(id, 1),
    fresh: replicaId(id),
    last: undefined,
    nowMs: 1,
  })!.copy as Rows
const [x, y, z] = [sale('x'), sale('y'), sale('z')]
const historyWith = (...changes: Rows[]) => changes.reduce((all, rows) => extended(Seats, all, rows), historyOf(Seats))
const hashOf = (...changes: Rows[]) => historyWith(...changes).hash
const heldOf = (...changes: Rows[]) => ({ copy: historyWith(...changes).copy, history: historyWith(...changes) })
const seatsIn = (shown: unknown) => [...(shown as Map<string, string>).keys()].sort().join('')

/** A client of the members a, b and c. */
function reader(more: object = {}) {
  const [moment, line] = [{ monotonicMs: 1000, wallMs: 1, random: 1 }, { isBusy: false }]
  const contacts = new Map([...'abc'].map(name => [name, { event: { level: name === 'c' ? 5 : 6 } }]))
  const context = stepContext(
    { quorum: emptyQuorumData(), members: membersOf(1, [...'abc']), voting: {} },
    { self: 'kim', moment, outbox: { contacts }, traffic: { isBusy: () => line.isBusy }, ...more },
  ) as unknown as QuorumContext
  return {
    ...{ context, moment, line },
    known: (member: string) => knownFor(context, 'q', field, member),
    cached: () => seatsIn(copies.shown(cacheAt(context, 'q')!.history.copy)),
    /** A member has `all`, and sends `sent`, or else its whole copy. */
    answer: (member: string, all: Rows[], sent?: Rows[], more: Partial<Answer> = {}) =>
      receiveAnswer(context, 'q', field, member, {
        ...{ hash: hashOf(...all), isWhole: sent === undefined, isLate: false, rows: () => sent ?? all },
        ...more,
      }).kind,
  }
}

describe('an empty cache', () => {
  test('loads from one member, until that has been silent for 2.5 s', () => {
    const { known, moment, line, context } = reader()
    const all = [hashOf()]
    expect([...'abca'].map(known)).toEqual([all, shortOnly, all, all])
    openRequest(context, 'a', 'read q', requestName('kim'))
    const found = [2499, 2499, 2499, 1].map((ms, at) => {
      moment.monotonicMs += ms
      line.isBusy = at === 1
      return known('b')
    })
    expect(found).toEqual([shortOnly, shortOnly, shortOnly, all])
  })

  test('assumes that all members have the first answer, and later names the last answer of each too', () => {
    const { known, answer } = reader()
    known('a')
    answer('a', [x])
    expect(known('b')).toEqual([hashOf(x)])
    answer('b', [y])
    answer('a', [x, z], [z])
    expect([...'abc'].map(known)).toEqual([[hashOf(x, z)], [hashOf(y), hashOf(x)], [hashOf(x)]])
  })
})

describe('an answer', () => {
  test('counts only if it continues a known version, and is not decoded if it names one', () => {
    const { answer, cached } = reader()
    const unread = { rows: () => expect.unreachable() }
    expect([answer('a', [x]), answer('a', [x, y, z], [z]), cached()]).toEqual(['cached', 'outdated', 'x'])
    expect([answer('a', [x, y], [y]), answer('b', [x, y], [], unread), cached()]).toEqual(['cached', 'cached', 'xy'])
  })

  test('that lacks an earlier answer of its member empties the cache', () => {
    const { answer, cached } = reader()
    expect([answer('a', [x]), answer('b', [y]), answer('a', [y]), cached()]).toEqual(['cached', 'cached', 'reset', ''])
  })

  test.each([
    ['a', false, [], 'reset'],
    ['a', false, [x], 'cached'],
    ['a', true, [], 'cached'],
    ['b', false, [], 'cached'],
  ])('must contain a write that its member has acknowledged, unless it is late (%#)', (member, isLate, has, kind) => {
    const { context, answer, known } = reader()
    addWritten(context, 'q', Seats, y, ['a'])
    expect(cacheAt(context, 'q')).toBeUndefined()
    known('c')
    addWritten(context, 'q', Seats, x, ['a'])
    expect([known('c'), answer(member, has, undefined, { isLate })]).toEqual([[hashOf(x)], kind])
  })

  test('is merged with another into the later state of the cache', () => {
    const [early, late] = [historyWith(x), historyWith(x, y)]
    const [behind, whole] = [
      { history: early, hash: early.hash },
      { history: late, hash: late.hash },
    ]
    expect(joinFindings(whole, behind)).toBe(whole)
    for (const held of [behind, { history: late, hash: early.hash }]) expect(joinFindings(held, whole)).toEqual(whole)
  })

  test.each([
    ['ab', [], 'xy'],
    ['a', [], ''],
    ['a', [y], 'xy'],
  ])(
    'stays cached among the new members %s only if they have it, or this node wrote it (%#)',
    (members, own, seats) => {
      const { context, answer, cached } = reader()
      for (const [member, rows] of Object.entries({ a: x, b: y, c: y })) answer(member, [rows])
      for (const rows of own) addWritten(context, 'q', Seats, rows, [])
      context.members = membersOf(3, [...members])
      dropFormerMembers(context, 'q', Seats)
      expect([cached(), cacheAt(context, 'q')!.members.has('c')]).toEqual([seats, false])
    },
  )
})

describe('a repair', () => {
  const history = historyWith(x, y)

  test('sends only the missing changes, unless the member is unknown, of an earlier release or has refused', () => {
    const { context, answer } = reader()
    answer('a', [x])
    answer('b', [x], undefined, { hash: undefined })
    noteRefusal(context, 'q', 'c')
    const repairs = () => [...'abc'].map(member => repairFor(context, 'q', member, history))
    expect(repairs()).toEqual([{ base: hashOf(x), changes: [y] }, undefined, undefined])
    noteRefusal(context, 'q', 'a')
    expect(repairs()[0]).toBeUndefined()
  })

  test('backs off until the member has the changes that it was offered', () => {
    const { context, answer } = reader()
    const count = (member = 'a') => countRepair(context, 'q', member, history)
    answer('a', [x])
    expect([count(), count(), count(), count('b')]).toEqual(['due', 'due', 'skipped', 'due'])
    expect([count(), answer('a', [x, y], [y]), count()]).toEqual(['due', 'cached', 'due'])
  })

  test.each([
    ['quorum', 'awaited', ['repair', 'repair', 'repair']],
    ['quorum', 'background', ['repair', 'repair', undefined]],
    ['transfer', 'background', ['write', 'write', 'write']],
  ])('in a %s round with `%s` is sent as %j', (kind, repair, expected) => {
    const { context, answer } = reader()
    answer('a', [x])
    const declared = { ...field.declared, repair } as QuorumField['declared']
    const run = { key: 'q', epoch: 1, work: { kind }, made: undefined } as never
    const ask = { kind: 'write', versioned: { history, hash: history.hash } } as never
    const send = () => requestMessage(context, { copies, declared }, run, 'a', requestName('kim'), ask)?.kind
    expect([send(), send(), send()]).toEqual(expected)
  })
})

describe('a saved value', () => {
  const reloaded = (entries: object) => heldInEntries(field, { ...entries }, undefined)

  test('grows by the changes since it was saved, and is decoded only after a restart', () => {
    const [first, second] = [heldOf(x), heldOf(x, y)]
    const before = entriesFor(field, first)
    const saved = [before, entriesFor(field, second, before), entriesFor(field, heldOf(z), before)]
    expect(saved.map(each => (Object.values(each)[0] as RowLog).count)).toEqual([0, 1, 0])
    expect(saved.map(each => seatsIn(copies.shown(reloaded(each).copy)))).toEqual(['x', 'xy', 'z'])
    expect(heldInEntries(field, saved[1]!, undefined)).toBe(second)
    const entries = { ...before }
    expect(heldInEntries(field, entries, undefined)).toBe(heldInEntries(field, entries, undefined))
  })

  test('starts the cache, which is emptied if a member lacks it', () => {
    const { known, answer, cached } = reader({
      lastValues: new Map([['q', { acceptor: { value: { value: entriesFor(field, heldOf(x)) } } }]]),
    })
    expect([known('a'), known('b'), cached()]).toEqual([[hashOf(x)], [hashOf(x)], 'x'])
    expect([answer('a', [y]), cached()]).toEqual(['reset', ''])
  })

  test('may be empty, but not that of a strong field', () => {
    expect(reloaded(entriesFor(field, { copy: undefined })).copy).toBeUndefined()
    expect(() => reloaded({ q: 1 })).toThrow(expect.objectContaining({ code: 'type' }))
  })
})

describe('a write', () => {
  const id = (number: number) => operationId('kim', number)
  const prepare = (context: QuorumContext, number: number, work: object, isRetry = false) =>
    prepareWrite(context, copies, { id: id(number), key: 'q', isRetry } as never, x, work as never)

  test('of several calls runs each on the result of those before it, and skips one that throws', () => {
    const { context } = reader()
    const throwing = () => expect.unreachable()
    const calls = [selling('a'), throwing, selling('b'), undefined].map((recipe, at) => ({ id: id(at + 1), recipe }))
    const { made } = prepare(context, 9, { calls }) as unknown as { made: { copy: Rows; shown: SharedOutcomes } }
    const results = made.shown.outcomes.map(each => (each.kind === 'ok' ? seatsIn(each.value) : hasThrown(each)))
    expect(results).toEqual(['ax', true, 'abx', 'abx'])
    expect([seatsIn(copies.shown(made.copy)), made.shown.bytes]).toEqual(['ab', copies.encode(made.copy).length])
    expect(context.quorum.last.get('q')?.counter).toBe(2)
    expect(prepare(context, 3, {}, true)).toMatchObject({ made: { copy: made.copy } })
    forgetWrites(context, [{ id: id(3) }, { id: id(8) }])
    expect([1, 2, 3].map(number => prepare(context, number, {}, true).is)).toEqual(['write', 'forgotten', 'forgotten'])
  })

  test('is remembered among the last 1,000, unless it changes nothing', () => {
    const { context } = reader()
    setQuorum(context, { made: new Map(Array.from({ length: 1000 }, (_, at) => [id(at + 1), x])) })
    expect(prepare(context, 1001, { recipe: () => {} }).is).toBe('unchanged')
    prepare(context, 1002, { recipe: selling('a') })
    expect([1, 2, 1001, 1002].map(number => context.quorum.made.has(id(number)))).toEqual([false, true, false, true])
  })
})

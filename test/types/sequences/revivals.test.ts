// The records of undone deletions. A revocation cancels deletions; a revival is a range with the same revocations.

import { replicaId } from 'meldkit'
import { expect, test } from 'vitest'
import { emptyContext, rangeContext, versionOf } from '../../../src/clocks/causal-context'
import {
  awaitedBy,
  ending,
  joinRevivals,
  type Revival,
  type Revivals,
  type Revocation,
  revivalAt,
  sameRevivals,
  splitByRevivals,
  unsharedRevivals,
} from '../../../src/types/sequences/revival'

const [a, b] = [replicaId('a'), replicaId('b')]
/** The version up to which the delete log of "b" was discarded. */
const floorAt = (counter: number) => versionOf(counter > 0 ? rangeContext(b, 1, counter) : emptyContext())
const undo: Revocation<string> = {
  id: b,
  counter: 9,
  by: b,
  first: 3,
  last: 4,
  awaited: [],
  isEnded: false,
  child: null,
}
const later = { ...undo, counter: 10, first: 6, last: 6 }
const ended = { ...undo, isEnded: true }

function range(counter: number, content: string, rest?: Partial<Revival<string>>): Revival<string> {
  return { id: a, counter, length: content.length, revocations: [undo], isLost: false, content, ...rest }
}

const revokedBy = (...revocations: Revocation<string>[]) => range(1, 'x', { revocations })
const lost = range(1, 'x', { isLost: true })
const closed = range(1, 'x', { revocations: [ended], content: null })

test.each<[string, Revival<string>, Revival<string>, number, Revivals<string> | 'both']>([
  ['merges adjacent ranges', range(1, 'xy'), range(3, 'z'), 0, [range(1, 'xyz')]],
  ['merges overlapping ranges', range(1, 'xy'), range(2, 'yz'), 0, [range(1, 'xyz')]],
  ['keeps a gap', range(1, 'x'), range(3, 'z'), 0, 'both'],
  ['keeps writers apart', range(1, 'x'), range(2, 'y', { id: b }), 0, 'both'],
  ['keeps different flags apart', lost, range(2, 'y'), 0, 'both'],
  ['keeps different undos apart', revokedBy(later), range(2, 'y'), 0, 'both'],
  [
    'keeps nested states apart',
    revokedBy({ ...undo, child: 'c' }),
    { ...revokedBy({ ...undo, child: 'c' }), counter: 2 },
    0,
    'both',
  ],
  [
    'splits a range around a second undo',
    range(1, 'xyz'),
    range(2, 'y', { revocations: [later] }),
    0,
    [range(1, 'x'), range(2, 'y', { revocations: [undo, later] }), range(3, 'z')],
  ],
  ['drops the content when all undos have ended', revokedBy(undo), closed, 0, [closed]],
  ['keeps the content for an open undo', revokedBy(later), closed, 0, [revokedBy(ended, later)]],
  ['keeps an unlogged deletion', lost, range(1, 'x'), 2, [lost]],
  ['revokes it once the undone deletion is unlogged too', lost, range(1, 'x'), 3, [range(1, 'x')]],
  ['keeps an undo that an earlier version needs', revokedBy(undo), revokedBy(later), 5, [revokedBy(undo, later)]],
  ['drops a superseded undo', revokedBy(undo), revokedBy(later), 6, [revokedBy(later)]],
  [
    'keeps the undo of a removed key',
    revokedBy({ ...undo, first: 0, last: 0 }),
    revokedBy(later),
    6,
    [revokedBy({ ...undo, first: 0, last: 0 }, later)],
  ],
])('a join %s', (_, ours, theirs, floor, expected) => {
  const joined = joinRevivals([ours], [theirs], floorAt(floor))
  expect(joined).toEqual(expected === 'both' ? [ours, theirs] : expected)
  expect(joinRevivals([theirs], [ours], floorAt(floor))).toEqual(joined)
  expect(joinRevivals(joined, [theirs], floorAt(floor))).toBe(joined)
})

test('a join merges the nested states of one undo', () => {
  const holding = (child: string) => [revokedBy({ ...undo, child })]
  expect(joinRevivals(holding('p'), holding('q'), floorAt(0), (x, y) => x + y)).toEqual(holding('pq'))
})

test.each<Partial<Revocation<string>>>([
  { id: a },
  { counter: 8 },
  { by: a },
  { first: 2 },
  { last: 5 },
  { isEnded: true },
  { child: 'c' },
  { awaited: [] },
  { awaited: [{ id: a, counter: 2 }] },
])('a revocation with %j is a different one', changed => {
  const make = (rest = {}) => [revokedBy({ ...undo, awaited: [{ id: a, counter: 1 }], ...rest })]
  expect([sameRevivals(make(), make()), sameRevivals(make(), make(changed))]).toEqual([true, false])
})

test('an undo waits only for deletions that are not revoked', () => {
  const awaited = [
    { id: b, counter: 4 },
    { id: b, counter: 5 },
    { id: a, counter: 4 },
  ]
  expect(awaitedBy(revokedBy({ ...undo, awaited }))).toEqual(awaited.slice(1))
})

test('deleting restored elements ends only the open undos', () => {
  const revival = range(1, 'wxyz', { revocations: [ended, { ...later, child: 'c' }] })
  expect(ending(revival, 2, 3)).toEqual(
    range(2, 'xy', { revocations: [{ ...later, isEnded: true }], isLost: true, content: null }),
  )
})

test('lookups respect the writer and both ends of a range', () => {
  const all = [range(2, 'xy'), range(4, 'z', { id: b })]
  expect([1, 2, 3, 4].filter(counter => revivalAt(all, { id: a, counter }))).toEqual([2, 3])
  const found: string[] = []
  splitByRevivals(all, a, 1, 5, (revival, from, to) => found.push(`${from}-${to}${revival?.content ?? ''}`))
  expect(found).toEqual(['1-1', '2-3xy', '4-5'])
  expect(unsharedRevivals(all, [lost, range(2, 'xy'), ...all.slice(1)])).toEqual(all.slice(0, 1))
})

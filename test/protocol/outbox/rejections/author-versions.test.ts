// After a rejection, each entry is rebased past only those changes that its author has seen.

import { type CausalContext, change, type Delta, emptyDelta, replica, view } from 'meldkit'
import { expect, test } from 'vitest'
import {
  asSeenBy,
  hasMissed,
  startTrail,
  type Trail,
  versionsFor,
  withStep,
} from '../../../../src/protocol/outbox/rejections/author-versions'
import type { Entry } from '../../../../src/protocol/state/entry'
import { dots, first, none, second, third, type } from '../open-step'

const base = emptyDelta(type)
const shared = { was: base, now: base, hasUndo: false }
const bob = replica(type, 'bob')
const [later, x] = change(type, bob, ({ cells }) => void cells.set('x', 1))
const [, y] = change(type, later, ({ cells }) => void cells.set('y', 1))
const byBob = (saw: CausalContext | undefined, delta = x): Entry => ({ delta, saw, undoes: undefined, isVoid: false })

/** Rebases some entries. Those in `dropped` are rejected, and the rest stay as they are. */
const trailOf = (entries: readonly Entry[], ...dropped: Entry[]) =>
  entries.reduce(
    (all, entry) => withStep(type, all, shared, entry, dropped.includes(entry) ? undefined : entry),
    startTrail(base),
  )
const anns = [first, second, third]
const keysOf = (version: Delta<typeof type>) => [...view(type, version).cells.keys()].sort().join('')
function keysFor(trail: Trail, entry: Entry) {
  const versions = versionsFor(type, trail, shared, entry)
  return versions === shared ? 'shared' : [keysOf(versions.was), keysOf(versions.now)]
}

test.each([
  ['all changes', dots(3), 'shared'],
  ['all earlier entries', undefined, 'shared'],
  ['no change', none, ['', '']],
  ['the first change', dots(1), ['a', '']],
  ['the second change, and so the first', dots(2), ['ab', 'b']],
])('an author who saw %s gets versions with just that', (_, saw, expected) => {
  expect(keysFor(trailOf(anns, first, third), byBob(saw))).toEqual(expected)
})

test('the next entry of an author builds on all that it has seen and made before', () => {
  const trail = trailOf([...anns, byBob(dots(1))], first, third)
  expect(keysFor(trail, byBob(none, y))).toEqual(['ax', 'x'])
  expect(keysFor(trail, byBob(dots(2), y))).toEqual(['abx', 'bx'])
  expect(keysFor(trailOf([first, second], first), { ...third, saw: none })).toBe('shared')
})

test('an author has missed only rejected changes that it did not see', () => {
  const trail = trailOf(anns, second)
  expect([1, 2, 3].map(at => hasMissed(trail, byBob(none), dots(at)))).toEqual([false, true, false])
  expect([hasMissed(trail, byBob(dots(2)), dots(2)), hasMissed(undefined, byBob(none), dots(2))]).toEqual([
    false,
    false,
  ])
})

test.each<[string, CausalContext | undefined, CausalContext | undefined, string]>([
  ['nothing', none, none, 'xy'],
  ['all earlier entries', undefined, none, 'abxy'],
  ['one change, and later the rest', dots(1), dots(3), 'axbcy'],
  ['the second change only later', none, dots(2), 'xaby'],
])('a writer who saw %s has the entries in that order', (_, before, after, order) => {
  const entries = [first, second, byBob(before), third, byBob(after, y)]
  expect(
    asSeenBy(bob.id, entries)
      .map(({ delta }) => keysOf(delta))
      .join(''),
  ).toBe(order)
})

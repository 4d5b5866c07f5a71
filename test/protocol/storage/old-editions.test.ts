// Versions with different summary writers must not be merged.

import { change, pnCounter, replica, struct, view } from 'meldkit'
import { expect, test } from 'vitest'
import {
  areEditionsApart,
  fitsEdition,
  hasConflictingEdition,
  inEditionOf,
} from '../../../src/protocol/storage/old-editions'

/** Returns a version whose writers all wrote at one time. */
function versionOf(writers: string, stamp = 5): never {
  const ids = writers === '' ? [] : writers.split(' ')
  return { seen: { ids, values: ids.map(() => [1, 1]) }, chains: { ids, values: ids.map(() => [{ stamp }]) } } as never
}
const seenOf = (writers: string) => Reflect.get(versionOf(writers), 'seen') as never

test.each([
  ['ann', 'bob', 5, false, false, true],
  ['ann ~retired#1', '~retired#1', 5, false, false, true],
  ['~retired#1', '~retired#2', 6, true, true, false],
  ['~retired#1', 'ann', 5, true, true, false],
  ['~retired#1', 'ann', 6, true, true, true],
  ['~retired#1', '', 5, false, true, true],
  ['ann', '~retired#1', 6, true, false, false],
  ['', '~retired#1', 5, false, false, true],
  ['ann', '~zed', 5, false, false, true],
])('%j and %j at time %i: apart %s, conflicting %s, fitting %s', (ours, theirs, stamp, ...expected) => {
  const [a, b] = [seenOf(ours), seenOf(theirs)]
  const fits = fitsEdition(versionOf(ours), versionOf(theirs, stamp))
  expect([areEditionsApart(a, b), hasConflictingEdition(a, b), fits]).toEqual(expected)
})

test('a version loses its summary writer and that total only for a replica of another edition', () => {
  const Post = struct({ likes: pnCounter() })
  const [counted] = change(Post, replica(Post, 'ann'), ({ likes }) => likes.increment(2))
  const [retired] = change(Post, { ...counted, id: '~retired#1' as never }, ({ likes }) => likes.increment(5))
  expect(inEditionOf(retired.seen, Post, retired)).toBe(retired)
  const plain = inEditionOf(counted.seen, Post, retired) as unknown as typeof counted
  expect([plain.seen, plain.chains, view(Post, plain)]).toEqual([counted.seen, counted.chains, { likes: 2 }])
})

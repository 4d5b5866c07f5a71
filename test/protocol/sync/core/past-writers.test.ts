// Equal past writers have equal hashes, and a list without them is restored exactly.

import fc from 'fast-check'
import { change, decode, encode, lwwRegister, merge, type Replica, replica } from 'meldkit'
import { expect, test } from 'vitest'
import { countReplicas, replicaMapOf } from '../../../../src/clocks/replica-map'
import {
  countPast,
  pastWritersOf,
  stampLeaving,
  withoutPastEntries,
  withPastEntries,
} from '../../../../src/protocol/sync/core/past-writers'
import { byDepth } from '../../../support/depth'

const type = lwwRegister(0)
type Version = Replica<typeof type>

const startMs = 1_800_000_000_000
/** The stamp after the visit with this number. */
const stampAt = (visit: number): number => (startMs + visit) * 1024 + 1023

const visit = (id: string, at: number, value = at): Version =>
  change(type, replica(type, id), register => register.set(value), { now: startMs + at })[0]

const visits = Array.from({ length: 300 }, (_, at) => visit(`w${(at * 7919) % 1000}`, at))
const joined = (all: readonly Version[]): Version =>
  all.reduce((version, each) => merge(type, version, each), replica(type, 'reader'))
const room = joined(visits)
const hashOf = (version: Parameters<typeof pastWritersOf>[0]) => pastWritersOf(version, stampAt(199)).hash

test('the hash depends on neither the order of merges, nor the recent writers', () => {
  const others = [joined([...visits].reverse()), joined(visits.slice(0, 210)), decode(type, encode(type, room))]
  expect(others.map(hashOf)).toEqual(others.map(() => hashOf(room)))
  expect(countPast(pastWritersOf(room, stampAt(199)))).toBe(200)
})

test('the hash shows a writer that is lost, late, renamed, continued or forked', () => {
  const [first, ...rest] = visits as [Version, ...Version[]]
  const continued = (now: number): Version => change(type, first, register => register.set(-1), { now })[0]
  const firsts = [
    [],
    [first],
    [first, visit('late', 5)],
    [visit('renamed', 0)],
    [continued(startMs + 1)],
    [visit(first.id, 0, -1)],
  ]
  const base = joined(rest)
  const hashes = firsts.map(some => hashOf(joined([base, ...some])).join())
  expect(new Set(hashes).size).toBe(firsts.length)
  expect(hashOf(joined([base, continued(startMs + 250)]))).not.toEqual(hashOf(room))
})

test('a stamp leaves at most the given number of writers recent, and is not before the earliest', () => {
  const recentAt = (count: number, earliest?: number): number =>
    countReplicas(pastWritersOf(room, stampLeaving(room.chains, count, earliest)).recent)
  expect([recentAt(0), recentAt(40), recentAt(40, stampAt(289)), recentAt(500)]).toEqual([0, 40, 10, 300])
})

test('a list is restored by a peer with other recent writers, unless it lacks a past one', () => {
  const entries = (from: number, count: number) =>
    fc
      .array(fc.tuple(fc.nat(count - 1), fc.nat(2)), { maxLength: 6 })
      .map(some => some.map(([at, n]) => entry(from + at, n)))
  const entry = (at: number, counter: number) => [`w${at}` as never, counter] as const
  const recents = entries(1000, 9)
  const law = fc.property(
    fc.constantFrom(9, 300),
    fc.tuple(recents, recents, recents),
    entries(0, 9),
    (size, [ours, theirs, listed], changed) => {
      const past = Array.from({ length: size }, (_, at) => entry(at, 1))
      const side = (recent: typeof past) => [replicaMapOf([...past, ...recent]), replicaMapOf(recent)] as const
      const whole = replicaMapOf([...past, ...changed, ...listed])
      const short = withoutPastEntries(whole, ...side(ours))!
      expect(countReplicas(short)).toBeLessThanOrEqual(changed.length + listed.length)
      const { ids, values } = withPastEntries(short, ...side(theirs))
      expect([ids, values]).toEqual([whole.ids, whole.values])
      expect(withoutPastEntries(replicaMapOf([...past.slice(1), ...listed]), ...side(ours))).toBeUndefined()
    },
  )
  fc.assert(law, { numRuns: byDepth(20, 200, 5000) })
})

// A store's compaction changes no result for clients that were offline for less than 30 days, for every type.

import fc from 'fast-check'
import { type AnyCrdt, change, compact, lwwMap, merge, removeWinsSet, replica, versionOf, view } from 'meldkit'
import { expect, test } from 'vitest'
import { standardVerbs, viewText } from '../../../src/lab/laws/subject'
import { keepingTombstones } from '../../../src/protocol/replicated/compaction'
import { deltaOf, type Replica } from '../../../src/replica/replica'
import { fixtures } from '../../support/arbitraries'
import { byDepth, slow } from '../../support/depth'

type Fixture = (typeof fixtures)[number]
type Compacting = (type: AnyCrdt, nowMs: number) => AnyCrdt

const dayMs = 86_400_000
const today = 20_000 * dayMs

/**
 * The server and two clients edit and sync, first long ago and then in the last days. Returns the views with and
 * without compaction.
 */
function outcomes(fixture: Fixture, compacting: Compacting, old: readonly Step[], recent: readonly Step[]) {
  const { type } = fixture
  const all: Replica<AnyCrdt>[] = ['server', 'ann', 'bob'].map(name => replica(type, name))
  const at = (who: number) => all[who] as Replica<AnyCrdt>
  const pull = (to: number, from: number) => {
    all[to] = merge(type, at(to), deltaOf(at(from)))
  }
  const run = (steps: readonly Step[], startMs: number) => {
    for (const [i, { who, op, isOnline }] of steps.entries()) {
      all[who] = change(type, at(who), edit => fixture.apply(edit as never, op), { now: startMs + i })[0]
      if (!isOnline) continue
      pull(0, who)
      pull(who, 0)
    }
  }
  run(old, today - 100 * dayMs)
  for (const who of [1, 2]) pull(0, who)
  for (const who of [1, 2]) pull(who, 0)
  run(recent, today - 29 * dayMs)
  const server = replica(type, 'compactor', deltaOf(at(0)))
  const [compacted] = compact(compacting(type, today), server, versionOf(server.seen))
  // A concurrent creation of a deleted key shows its content until that is compacted (docs/compaction.md).
  const isKeysOnly = type.tag === 'orMap' && fixture.name.includes('onConflict delete')
  const subject = isKeysOnly ? { ...fixture, plain: (map: Map<string, unknown>) => [...map.keys()] } : fixture
  const shown = (from: Replica<AnyCrdt>) =>
    viewText(subject as Fixture, standardVerbs, merge(type, merge(type, from, deltaOf(at(1))), deltaOf(at(2))))
  return [shown(compacted), shown(server)] as const
}

interface Step {
  readonly who: number
  readonly op: unknown
  readonly isOnline: boolean
}

function law(fixture: Fixture, compacting: Compacting) {
  const step = fc.record({ who: fc.nat(2), op: fixture.edits, isOnline: fc.nat(2).map(n => n === 0) })
  const steps = (maxLength: number) => fc.array(step, { maxLength, size: 'max' })
  return fc.property(steps(8), steps(14), (old, recent) => {
    const [compacted, plain] = outcomes(fixture, compacting, old, recent)
    expect(compacted).toBe(plain)
  })
}

const seed = Number(process.env.MELDKIT_SEED ?? 20260101)

test.each(fixtures.map(fixture => [fixture.name, fixture] as const))('%s', slow, (_, fixture) => {
  fc.assert(law(fixture, keepingTombstones), { numRuns: byDepth(10, 40, 5000), seed })
})

test.each(['lwwMap', 'removeWinsSet', 'tree'])(
  'the law finds a compaction of %s that ignores offline clients',
  slow,
  tag => {
    const fixture = fixtures.find(({ type }) => type.tag === tag) as Fixture
    const options = { numRuns: 2000, seed, endOnFailure: true }
    expect(
      fc.check(
        law(fixture, type => type),
        options,
      ).failed,
    ).toBe(true)
  },
)

test('a store drops a deleted key after 30 days, and never a removal from a set', () => {
  const isCompacted = <T extends AnyCrdt>(type: T, version: Replica<T>, days: number) =>
    compact(keepingTombstones(type, today + days * dayMs) as T, version, versionOf(version.seen))[0] !== version
  const [Settings, Admins] = [lwwMap<number>(), removeWinsSet<string>()]
  const now = { now: today }
  const [settings] = change(Settings, replica(Settings, 'ann'), map => [map.set('k', 1), map.delete('k')], now)
  const [admins] = change(Admins, replica(Admins, 'ann'), set => [set.add('bob'), set.delete('bob')], now)
  expect([view(Settings, settings).size, view(Admins, admins).size]).toEqual([0, 0])
  expect([29, 31].map(days => isCompacted(Settings, settings, days))).toEqual([false, true])
  expect(isCompacted(Admins, admins, 10_000)).toBe(false)
})

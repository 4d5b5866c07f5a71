// Every type can be added to a schema and removed from it, and `twoVersions` catches bugs in unknown fields.
// @module-tag slow
// @module-tag search

import fc from 'fast-check'
import { type AnyCrdt, lwwRegister, merge } from 'meldkit'
import { type AnyDelta, type AnySubject, assertLaws, checkLaws, twoVersions, type Verbs } from 'meldkit/laws'
import { expect, test } from 'vitest'
import { getOf, mapReplicas } from '../../../src/clocks/replica-map'
import { carriedIn, combineCarried, withCarried } from '../../../src/types/carried'
import type { Seen } from '../../../src/types/contract'
import { type CounterState, makeRow } from '../../../src/types/counter-rows'
import { type DotFun, liveEntries } from '../../../src/types/dot-fun'
import { fixtures } from '../../support/arbitraries'
import { setFixture } from '../../support/arbitraries/add-wins-set'
import { counterFixture } from '../../support/arbitraries/pn-counter'
import { mvFixture } from '../../support/arbitraries/registers'
import { byDepth } from '../../support/depth'

const seed = Number(process.env.MELDKIT_SEED ?? 20260101)
const laws = [twoVersions]
const histories = byDepth(2, 3, 500)

test.each(fixtures.map((fixture, i) => [fixture.name, fixture, i] as const))('%s', (_, fixture, i) => {
  assertLaws(fixture, { laws, histories, seed: seed + i })
})

test('a register whose validator hides some writes', () => {
  const validate = (value: unknown) => (value === 0 ? { issues: [{ message: 'zero' }] } : { value: value as number })
  const checked = lwwRegister(1, { schema: { '~standard': { version: 1, vendor: 'test', validate } } })
  const type = { ...checked, edit: lwwRegister(1).edit }
  assertLaws(
    { name: 'checked', type, edits: fc.nat(2), apply: (edit, value) => edit.set(value) },
    { laws, histories: 4 * histories, seed },
  )
})

type Join = (type: AnyCrdt, ours: never, theirs: never, seenByUs: Seen, seenByThem: Seen) => unknown

/** A merge that joins the unknown fields of a record at the top by another rule. */
function mergeWith(join: Join): Verbs['merge'] {
  const faulty = (record: AnyCrdt): AnyCrdt => ({
    ...record,
    join: (a, b, seenByA, seenByB) =>
      withCarried(
        record,
        record.join(a, b, seenByA, seenByB, null),
        combineCarried(carriedIn(record, a), carriedIn(record, b), ({ type }, ours, theirs) =>
          join(type, ours as never, theirs as never, seenByA, seenByB),
        ),
      ),
  })
  return ((type: AnyCrdt, target: AnyDelta, source: AnyDelta) =>
    merge(type.tag === 'struct' ? faulty(type) : type, target, source)) as Verbs['merge']
}

const right: Join = (type, ours, theirs, seenByUs, seenByThem) => type.join(ours, theirs, seenByUs, seenByThem, null)

/** Counts a row again when it arrives a second time. */
const twice: Join = (type, ours: CounterState, theirs: CounterState, ...seen) =>
  mapReplicas(right(type, ours as never, theirs as never, ...seen) as CounterState, (row, id) =>
    getOf(ours, id)?.at === getOf(theirs, id)?.at ? makeRow(row.at, 2 * row.sum, row.baseAt, row.baseSum) : row,
  )

/** Applies an overwrite at once and forgets it, so a write that it replaces survives by arriving later. */
const early: Join = (type, ...rest) => {
  const live = liveEntries(right(type, ...rest) as DotFun<unknown>)
  return live.length === 0 ? type.bottom : live
}

test.each([
  ['dropped', setFixture, (_, ours) => ours],
  ['applied twice', counterFixture, twice],
  ['applied before its causes', mvFixture, early],
] as [string, unknown, Join][])('the law catches an unknown part that is %s', (_, fixture, join) => {
  const found = (rule: Join, histories: number) =>
    checkLaws(
      { ...(fixture as AnySubject), verbs: { merge: mergeWith(rule) } },
      { laws, histories, seed, shrink: false },
    )
  const report = found(join, 500)
  expect(report.issues[0]?.detail).toContain('has different bytes than a replica that always had the field')
  expect(found(right, 5).issues).toEqual([])
})

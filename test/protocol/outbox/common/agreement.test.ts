// A ledger (the record of rejected and lost changes) arrives before the changes, so it can list lost ones that its
// version has not seen.

import { expect, test } from 'vitest'
import { rangeContext } from '../../../../src/clocks/causal-context'
import { replicaId } from '../../../../src/clocks/replica-id'
import { fieldSet, noFields } from '../../../../src/protocol/base/field-set'
import { disputeName, emptyLedger, missingIn, withVoids } from '../../../../src/protocol/base/ledger'
import {
  agree,
  announced,
  canCombine,
  joinLedgers,
  markedDots,
  markersOf,
  withoutHidden,
} from '../../../../src/protocol/outbox/common/agreement'

const dots = (from: number, to: number) => rangeContext(replicaId('ann', 1), from, to)
const early = announced({ ...emptyLedger, missing: new Map([['tags', dots(1, 3)]]) })
const whole = { seen: dots(1, 2), ledger: emptyLedger }

test('a version that only knows of a loss agrees with a complete one, but their ledgers do not combine', () => {
  expect([agree(early, whole, noFields), canCombine(early, whole, noFields)]).toEqual([true, false])
})

test('joining their ledgers leaves nothing missing, in either order', () => {
  expect(missingIn(joinLedgers(early, whole), 'tags')).toEqual(dots(3, 3))
  expect(missingIn(joinLedgers(whole, early), 'tags')).toEqual(dots(3, 3))
})

const server = replicaId('server', 1)

test.each([
  ['the rejection of a change that both have', dots(2, 2), false],
  ['the rejection of a later change', dots(3, 3), true],
  ['a rewrite of a change that both have', markersOf(server, dots(2, 2)), false],
  ['a rewrite of a later change', markersOf(server, dots(3, 3)), true],
  ['a dispute between servers', rangeContext(replicaId(disputeName, 1), 1, 1), false],
])('agreement is symmetric if only one version knows %s', (_, voids, agrees) => {
  const informed = { ...whole, ledger: withVoids(emptyLedger, voids) }
  expect([agree(informed, whole, noFields), agree(whole, informed, noFields)]).toEqual([agrees, agrees])
  expect(agree(informed, informed, noFields)).toBe(true)
})

test('a rewrite marker names only its own writer and counters', () => {
  const markers = markersOf(server, dots(2, 4))
  expect(markedDots(markers, dots(1, 3))).toEqual(dots(2, 3))
  expect(markedDots(markers, rangeContext(replicaId('bob', 1), 1, 3)).ids).toEqual([])
})

test('a loss in a hidden field is neither compared nor revealed', () => {
  const lossy = { ...whole, ledger: early.ledger }
  expect(agree(lossy, whole, noFields)).toBe(false)
  for (const hidden of [fieldSet(['tags']), fieldSet(['note'], true)]) {
    expect(agree(lossy, whole, hidden)).toBe(true)
    expect(withoutHidden(lossy.ledger, hidden)).toEqual(emptyLedger)
  }
})

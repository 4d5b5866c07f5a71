// A ledger (the record of rejected and lost changes) arrives before the changes, so it can list lost ones that its
// version has not seen.

import { expect, test } from 'vitest'
import { rangeContext } from '../../src/clocks/causal-context'
import { replicaId } from '../../src/clocks/replica-id'
import { noFields } from '../../src/node/field-set'
import { agree, announced, canCombine, joinLedgers } from '../../src/node/outbox/agreement'
import { emptyLedger, missingIn } from '../../src/node/outbox/ledger'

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

// A ledger arrives before its dots, so it can list missing dots that its version has not seen.

import { expect, test } from 'vitest'
import { rangeContext } from '../../src/clocks/causal-context'
import { replicaId } from '../../src/clocks/replica-id'
import { noFields } from '../../src/node/field-set'
import { agree, announced, canCombine, joinLedgers } from '../../src/node/outbox/agreement'
import { emptyLedger, missingIn } from '../../src/node/outbox/ledger'

const dots = (from: number, to: number) => rangeContext(replicaId('ann', 1), from, to)
const early = announced({ ...emptyLedger, missing: new Map([['tags', dots(1, 3)]]) })
const whole = { seen: dots(1, 2), ledger: emptyLedger }

test('such a version agrees with one that has those dots whole, but their ledgers do not combine', () => {
  expect([agree(early, whole, noFields), canCombine(early, whole, noFields)]).toEqual([true, false])
})

test('their join has those dots whole, in either order', () => {
  expect(missingIn(joinLedgers(early, whole), 'tags')).toEqual(dots(3, 3))
  expect(missingIn(joinLedgers(whole, early), 'tags')).toEqual(dots(3, 3))
})

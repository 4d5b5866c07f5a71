// The durability level of a change, based on the members that report having saved it.

import {
  addWinsSet,
  causal,
  eventual,
  isReached,
  pnCounter,
  type ReceiptLevel,
  receiptOf,
  register,
  replicaId,
  strong,
  versionVector,
} from 'meldkit'
import { describe, expect, test } from 'vitest'

const dot = { id: replicaId('ann', 2), counter: 3 }
const has = versionVector({ 'ann#2': 3 })
const hasNot = versionVector({ 'ann#2': 2 })

function reached(level: ReceiptLevel, members: readonly string[], savers: readonly string[], own = has): boolean {
  const savedBy = (member: string) => (savers.includes(member) ? has : member === 'cy' ? undefined : hasNot)
  return isReached(receiptOf(dot, { own, members, savedBy }), level)
}

describe('a level', () => {
  const three = ['ann', 'bob', 'cy']
  test.each([
    ['saved', three, [], has, true],
    ['saved', three, ['bob', 'cy'], hasNot, false],
    [1, three, ['bob'], hasNot, true],
    [2, three, ['bob'], has, false],
    ['majority', three, ['ann'], has, false],
    ['majority', three, ['ann', 'cy'], has, true],
    ['majority', ['ann', 'bob'], ['ann'], has, false],
    ['all', three, ['ann', 'bob'], has, false],
    ['all', three, three, has, true],
    // Only members count.
    [1, ['bob'], ['ann'], has, false],
    ['all', [], [], has, false],
    ['majority', [], [], has, false],
  ] as const)('%s of %j, saved by %j', (level, members, savers, own, is) => {
    expect(reached(level, members, savers, own)).toBe(is)
  })

  test('is rejected unless it is a valid number of members', () => {
    for (const level of [0, 1.5, Number.NaN]) expect(() => reached(level, three, [])).toThrow(/a positive integer/)
  })
})

test('guarantees are data', () => {
  expect(eventual(pnCounter()).guarantee).toBe('eventual')
  expect(causal(addWinsSet<string>()).type.tag).toBe('addWinsSet')
  expect(strong(register(1), { group: 'shop' })).toMatchObject({ guarantee: 'strong', group: 'shop' })
  expect(() => strong(register(1), { group: 'a/b' })).toThrow(/without "\/"/)
})

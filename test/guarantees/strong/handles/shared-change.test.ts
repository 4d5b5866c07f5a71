// Several calls that run as one change of a register.

import { expect, test } from 'vitest'
import { appended, logOf } from '../../../../src/guarantees/row-log/row-log'
import { noKeysUsed } from '../../../../src/guarantees/row-log/used-keys'
import { runShared, type SharedStep } from '../../../../src/guarantees/strong/handles/shared-change'
import { layoutEntry, type RegisterValue } from '../../../../src/guarantees/strong/register/register-value'
import { digestOf } from '../../../../src/guarantees/strong/register/results'

const read: SharedStep = { change: undefined, enter: () => true }
const writing = (entries: RegisterValue, result: unknown = null): SharedStep => ({
  change: data => ({ data: { ...data, ...entries }, result }),
  enter: () => true,
})

test('calls run in order, a withdrawn one is skipped, and only a read needs the whole field', () => {
  const steps = [writing({ n: 1 }, 'first'), { ...writing({ n: 2 }), enter: () => false }, read, writing({ m: 3 })]
  const [withRead, without] = [noKeysUsed(), noKeysUsed()]
  const { data, replies, record } = runShared(steps, [4, 9], { n: 0 }, 7, withRead)
  expect([data, record]).toEqual([{ n: 1, m: 3 }, [4, 9, 'first', false, false, null]])
  expect(replies).toEqual([
    { kind: 'updated', result: 'first', version: 7 },
    undefined,
    { kind: 'data', data: { n: 1 }, version: 7 },
    { kind: 'updated', result: null, version: 7 },
  ])
  runShared(steps.slice(0, 2), [0, 0], {}, 0, without)
  expect([withRead.isWhole, without.isWhole]).toEqual([true, false])
})

test('long results are not recorded, except for the digest of the last', () => {
  const long = 'x'.repeat(1000)
  const steps = [writing({}, long), writing({}, long), read]
  expect(runShared(steps, [0, 0], {}, 0).record.slice(2)).toEqual([true, digestOf(long), false])
  expect(runShared(steps.slice(0, 1), [0, 0], {}, 0).record.slice(2)).toEqual([long])
})

test('the size of a run counts new patches and encoded replicas, but no plain values', () => {
  const log = appended(logOf(new Uint8Array(100)), [new Uint8Array(3)])
  const replica = { set: new Uint8Array(20), [layoutEntry('set')]: 'layout' }
  const steps = [writing({ map: log }), writing(replica), writing({ plain: new Uint8Array(500), set: 'text' })]
  expect(runShared(steps, [0, 0], {}, 0).bytes).toBe(23)
})

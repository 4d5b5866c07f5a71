// The outcome of a strong update whose function throws in some runs only.

import { expect, test } from 'vitest'
import { failed, type Outcome, ok, operationId, unknown } from '../../../src/core/base/outcome'
import { registerHandle } from '../../../src/guarantees/strong/handle'
import { digestOf } from '../../../src/guarantees/strong/register/results'
import type { RegisterChange } from '../../../src/guarantees/strong/wire/messages'
import { register, strong } from '../../../src/index'
import type { NodeReply } from '../../../src/protocol/kernel/node-event'
import type { StoreContext } from '../../../src/runtime/context'
import { Waiters } from '../../../src/runtime/waiters'
import { fakeClock } from '../../runtime/fake-clock'
import { errorNaming } from '../../support/naming'

const operation = operationId('till-1', 1)
const stock = {
  name: 'stock',
  label: 'stock',
  key: 'stock',
  type: register(0),
  at: 0,
  datum: strong(register(0)),
} as const

/** A handle whose function is run on these values, one after another. */
function handleAfter(values: readonly number[], answer: (results: readonly unknown[]) => Outcome<NodeReply>) {
  const start = ({ change }: { readonly change: RegisterChange }) => ({
    outcome: Promise.resolve(answer(values.map((value, at) => change({ stock: value }, at).result))),
  })
  const clock = fakeClock()
  return registerHandle<number>(
    {
      strong: { start, timing: { triedMs: () => 1 }, problem() {} },
      clock,
      waiters: new Waiters(clock),
      assertOpen() {},
      state: () => ({}),
      watchers: { notify() {} },
    } as unknown as StoreContext,
    stock,
  )
}

function sell(left: number): number {
  if (left === 0) throw new Error('sold out')
  return left - 1
}

const isUnknown = () => unknown(operation, 'The deadline passed.')
const isDone = (result: unknown) => ok<NodeReply>({ kind: 'updated', result, version: 1 })

test('a last run that throws does not hide that an earlier one may have taken effect', async () => {
  expect(await handleAfter([1, 0], isUnknown).update(sell)).toMatchObject({ kind: 'unknown', operation })
  expect(await handleAfter([0], isUnknown).update(sell, { operation })).toMatchObject({ kind: 'unknown', operation })
})

test('the run that took effect determines the outcome', async () => {
  expect(await handleAfter([1, 0], ([first]) => isDone(first)).update(sell)).toMatchObject({ kind: 'ok', value: 0 })
  await expect(handleAfter([1, 0], ([, last]) => isDone(last)).update(sell)).rejects.toThrow('sold out')
})

test('an error on a value that was not agreed on is no decision', async () => {
  expect(await handleAfter([0, 0], isUnknown).update(sell)).toEqual(isUnknown())
})

test('an operation that threw and is resumed has failed', async () => {
  const resumed = await handleAfter([], () => isDone(null)).update(sell, { operation })
  expect(resumed).toMatchObject({ kind: 'failed', reason: expect.stringContaining('Start a new operation') })
})

test('a result that is stored as a digest is found among the runs, also those of an earlier attempt', async () => {
  const values = [5]
  const answers = [isUnknown(), isDone(digestOf([4]))]
  const handle = handleAfter(values, () => answers.shift()!)
  await handle.update(sell)
  values.length = 0
  expect(await handle.update(sell, { operation })).toMatchObject({ kind: 'ok', value: 4 })
})

test.each([
  [ok<NodeReply>({ kind: 'data', data: { stock: 4 }, version: 1 }), { kind: 'ok', value: 4 }],
  [ok<NodeReply>({ kind: 'data', data: { stock: 3 }, version: 1 }), { kind: 'unknown', operation }],
  [failed('Down.'), { kind: 'unknown', operation, reason: 'Down.' }],
])('a digest without a run is compared with the current value (%#)', async (read, outcome) => {
  const answers = [isDone(digestOf([4])), read]
  expect(await handleAfter([], () => answers.shift()!).update(sell, { operation })).toMatchObject(outcome)
})

test('an update refuses what is no function, a promise, and a value that cannot be stored', async () => {
  const handle = handleAfter([1], ([result]) => isDone(result))
  await expect(handle.update(1 as never)).rejects.toThrow(errorNaming('argument', 'stock.update'))
  await expect(handle.update((async () => 1) as never)).rejects.toThrow('synchronous')
  await expect(handle.update((() => new Map()) as never)).rejects.toThrow(errorNaming('value', 'stock'))
  await expect(handle.readCopy()).rejects.toThrow(errorNaming('argument', 'stock.readCopy', 'copies'))
})

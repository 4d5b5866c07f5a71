// Which answers of canApply allow a change.

import { expect, test, vi } from 'vitest'
import { changeFilterOf } from '../../../src/store/rules'

const change = { of: 'eventual', from: 'bob', writers: ['bob'], data: ['cart'], value: {} } as const

test('only true allows a change', () => {
  expect(
    changeFilterOf(
      () => true,
      () => {},
    )(change),
  ).toBe(undefined)
  for (const answer of [false, undefined, null, 0, 1, '', 'yes', {}])
    expect(changeFilterOf((() => answer) as never, () => {})(change)).toContain('canApply')
})

test('a promise allows nothing although it is truthy, and is reported to onError', () => {
  const onError = vi.fn()
  expect(changeFilterOf((async () => false) as never, onError)(change)).toContain('canApply')
  expect(onError).toHaveBeenCalledWith(expect.objectContaining({ message: expect.stringContaining('synchronously') }))
})

test('an error rejects the change and goes to onError', () => {
  const onError = vi.fn()
  const error = new Error('no')
  const cannot = () => {
    throw error
  }
  expect(changeFilterOf(cannot, onError)(change)).toContain('canApply')
  expect(onError).toHaveBeenCalledWith(error)
})

// The part that all bindings share, without a framework.

import { expect, test, vi } from 'vitest'
import { combined, kept, roomOf } from '../../src/frameworks/live'
import { errorNaming } from '../support/naming'

test.each<[unknown, unknown, boolean]>([
  [[1, NaN], [1, NaN], true],
  [[1], [1, 2], false],
  [[1, 2], [1, 3], false],
  [[1], { 0: 1, length: 1 }, false],
  [{ 0: 1 }, [1], false],
  [{ a: 1, b: 2 }, { a: 1, b: 2 }, true],
  [{ a: 1, b: 2 }, { b: 2, a: 1 }, false],
  [{ a: 1 }, { a: 1, b: 2 }, false],
  [{ a: {} }, { a: {} }, false],
  [{}, null, false],
  [{}, 1, false],
  [new Date(1), new Date(2), false],
])('%j keeps its reference if the next value is %j: %s', (before, next, isKept) => {
  expect(kept(before, next)).toBe(isKept ? before : next)
})

test('combined fields call their listener once for each change, and not after it has unsubscribed', async () => {
  const [stop, listener] = [vi.fn(), vi.fn()]
  const field = () => ({ value: 0, subscribe: vi.fn((_: (value: number) => void) => stop) })
  const [a, b] = [field(), field()]
  const unsubscribe = combined('useView', [a, b]).subscribe(listener)
  const notify = () => [a, b].map(({ subscribe, value }) => subscribe.mock.lastCall?.[0](value))
  notify()
  a.value = b.value = 1
  notify()
  unsubscribe()
  a.value = 2
  await Promise.resolve()
  expect([listener.mock.calls, stop.mock.calls.length]).toEqual([[[[1, 1]]], 2])
})

test('a room needs a path of a client', () => {
  expect(() => roomOf('useRoom', {} as never, 'a')).toThrow(errorNaming('argument', 'useRoom', 'path'))
})

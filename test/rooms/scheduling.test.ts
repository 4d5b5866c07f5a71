// The queues, retries and timeouts of a room server.

import { expect, test, vi } from 'vitest'
import { endsWithin, lanes, retryPauseMs, signal } from '../../src/rooms/scheduling'
import { manualClock } from './client/clock'

test('the pause before a retry doubles from 250 ms up to 10 s', () => {
  expect([0, 1, 5, 6, 2000].map(retryPauseMs)).toEqual([250, 500, 8000, 10_000, 10_000])
})

test('a lane stays in order after a failed call, and blocks no other lane', async () => {
  const queues = lanes()
  const [started, slow, third] = [signal(), signal(), vi.fn()]
  const failing = queues.run('a', () => Promise.reject(new Error('first')))
  void queues.run('a', () => {
    started.resolve()
    return slow.promise
  })
  await expect(failing).rejects.toThrow('first')
  await started.promise
  void queues.run('a', third)
  expect(await queues.run('b', () => 'free')).toBe('free')
  expect(third).not.toHaveBeenCalled()
  slow.resolve()
  await queues.idle()
  expect(third).toHaveBeenCalledOnce()
})

test('a timeout reports whether the work has ended, and leaves no timer', async () => {
  const { clock, pass, timers } = manualClock()
  expect(await endsWithin(clock, 10, Promise.resolve())).toBe(true)
  expect(timers.size).toBe(0)
  const late = endsWithin(clock, 10, signal().promise)
  pass(10)
  expect(await late).toBe(false)
})

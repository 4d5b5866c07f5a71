// Named timers, and the timer that wakes subscribers of values that change with time alone.

import { bounded, pnCounter } from 'meldkit'
import { open } from 'meldkit/store'
import { expect, test, vi } from 'vitest'
import { alarm, Timers } from '../../src/runtime/timers'
import { ownTime } from '../store/support'

test.each([3, 400])('a timer that is postponed after a pause of %i ms fires on time', async pauseMs => {
  const { clock, pass } = ownTime()
  const fire = vi.fn()
  let pausedMs = 0
  const timers = new Timers({ ...clock, monotonicMs: () => clock.monotonicMs() + pausedMs }, fire)
  timers.set('batch', 5)
  pausedMs = pauseMs
  timers.set('batch', 5)
  await pass(4)
  expect(fire).toHaveBeenCalledTimes(0)
  await pass(4)
  expect(fire).toHaveBeenCalledTimes(1)
})

test('an alarm fires once, at the earliest requested time, and keeps no process alive', async () => {
  const { clock, count, pass } = ownTime()
  const [after, fire] = [vi.spyOn(clock, 'after'), vi.fn()]
  const { set } = alarm(clock, fire)
  for (const ms of [3_600_000, 10, 20]) set(ms)
  expect(count()).toBe(1)
  expect(after).toHaveBeenLastCalledWith(10, expect.anything(), false)
  await pass(9)
  expect(fire).toHaveBeenCalledTimes(0)
  await pass(1)
  expect(fire).toHaveBeenCalledTimes(1)
  await pass(4_000_000)
  expect(fire).toHaveBeenCalledTimes(1)
})

test('an alarm can be set again after it was cancelled or has fired, and fires synchronously for 0', async () => {
  const { clock, count, pass } = ownTime()
  const fire = vi.fn()
  const { set, cancel } = alarm(clock, fire)
  set(5)
  cancel()
  set(10)
  await pass(10)
  set(10)
  set(0)
  expect([fire.mock.calls.length, count()]).toEqual([2, 0])
})

test('a bounded field has an expiry timer only while it has subscribers', async () => {
  const { clock, count, pass } = ownTime()
  const { likes, close } = await open(
    { likes: bounded(pnCounter(), { staleness: '1m' }) },
    { replica: 'a', members: ['a'], clock },
  )
  await pass(0)
  const idle = count()
  expect(likes.value.kind).toBe('fresh')
  expect(count()).toBe(idle)
  const [first, second] = [likes.subscribe(() => {}), likes.subscribe(() => {})]
  first()
  first()
  expect(count()).toBe(idle + 1)
  second()
  expect(count()).toBe(idle)
  await close()
})

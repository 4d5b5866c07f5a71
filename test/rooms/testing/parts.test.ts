// The clock, the throttle and the tracked hooks of `testRooms`, on their own.

import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { hookCalls } from '../../../src/rooms/testing/hook-calls'
import { newThrottle } from '../../../src/rooms/testing/throttle'
import { realTurn, testTime } from '../../../src/rooms/testing/time'
import type { AnyEdit } from '../../protocol/outbox/stories'
import { fakeClock } from '../../runtime/fake-clock'
import { fakeTimers } from './support'

describe('the time of a test', () => {
  /** Real time moves only when the test sets `real.ms`. */
  function started() {
    const real = { ms: 1000 }
    const uptime = vi.spyOn(process, 'uptime').mockImplementation(() => (real.ms + 0.5) / 1000)
    const [ran, onError] = [[] as number[], vi.fn()]
    const time = testTime(onError)
    onTestFinished(() => {
      time.stop()
      uptime.mockRestore()
    })
    const start = (ms: number) => time.clock.after(ms, () => ran.push(time.clock.monotonicMs()), false)
    return { time, real, ran, start, onError }
  }
  const fake = (now: number) => fakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'], now })

  test('skips to each timer in turn, and reports what one throws', () => {
    const { time, ran, start, onError } = started()
    const startMs = time.clock.wallMs()
    start(300)
    start(200)()
    start(100)
    time.clock.after(300, () => JSON.parse(''), false)
    expect([99, 1, 999, 999, 60_000].map(time.skip)).toEqual([undefined, 1, 200, 0, undefined])
    expect([ran, time.now(), onError.mock.calls.length]).toEqual([[100, 300], 60_300, 1])
    expect(time.clock.wallMs()).toBeGreaterThanOrEqual(startMs + 60_300)
  })

  test('hurries only timers of up to 50 ms, and only until 100 ms after an activity', () => {
    const { time, ran, start } = started()
    time.afterExactly(10, () => ran.push(-1))
    start(51)
    const hurried = [50, 50, 1].map(ms => {
      start(ms)
      return time.hurry()
    })
    expect([hurried, ran, time.now()]).toEqual([[true, true, false], [50, 100], 0])
    expect(time.skip(9)).toBeUndefined()
    time.skip(1)
    expect([time.hurry(), ran]).toEqual([true, [50, 100, -1, 110]])
  })

  test('runs a timer after its length in real time, also while fake timers stand still', () => {
    fake(5000)
    const { time, real, ran, start } = started()
    start(100)
    const hurried = [99, 1].map(ms => {
      real.ms += ms
      return time.hurry()
    })
    expect([hurried, ran, time.now()]).toEqual([[false, true], [100], 0])
  })

  test('follows fake timers with one of them, and removes that when it stops', async () => {
    fake(5000)
    const { time, ran, start } = started()
    for (const ms of [200, 100, 300, 400]) start(ms)
    expect(vi.getTimerCount()).toBe(1)
    vi.advanceTimersByTime(250)
    expect([ran, time.clock.wallMs()]).toEqual([[100, 200], 5250])
    expect([time.skip(999), ran.at(-1), Date.now(), vi.getTimerCount()]).toEqual([50, 300, 5300, 0])
    await realTurn()
    expect(vi.getTimerCount()).toBe(1)
    time.stop()
    expect(vi.getTimerCount()).toBe(0)
    start(1)
    expect(vi.getTimerCount()).toBe(0)
  })

  test('does not run a timer that a fake one has cancelled during a skip', () => {
    fake(5000)
    const { time, ran, start } = started()
    setTimeout(start(100), 50)
    expect([time.skip(100), ran]).toEqual([100, []])
  })

  test('adds up real and fake time, and its date never goes back', () => {
    const { time, real } = started()
    const futureMs = Date.now() + 1e9
    real.ms += 7
    fake(futureMs)
    expect(time.now()).toBe(7)
    real.ms += 1000
    vi.advanceTimersByTime(20)
    vi.useRealTimers()
    expect(time.clock.wallMs()).toBeGreaterThanOrEqual(futureMs + 20)
    expect(time.clock.wallMs()).toBeLessThan(futureMs + 1e9)
    real.ms += 3
    expect(time.now()).toBe(30)
  })
})

test('a throttle delivers each frame after its last byte, applies a new speed at once, and can lose its frames', () => {
  const [clock, arrivals] = [fakeClock(), [] as number[]]
  const time = { now: clock.monotonicMs, afterExactly: clock.after }
  const throttle = newThrottle(time as never, () => arrivals.push(clock.monotonicMs()))
  const send = (...lengths: number[]) => lengths.map(length => throttle.send(new Uint8Array(length)))
  send(1000)
  clock.forward(10)
  throttle.setSpeed(2000)
  send(5, 1, 1)
  clock.forward(10)
  send(19)
  clock.forward(4)
  send(1)
  throttle.setSpeed(1000)
  expect(throttle.waitingBytes()).toBe(20)
  clock.forward(20)
  expect(arrivals).toEqual([0, 13, 13, 14, 35, 36])
  send(9)
  throttle.clear()
  expect([throttle.waitingBytes(), clock.counts().waiting]).toEqual([0, 0])
  send(1)
  clock.forward(20)
  expect(arrivals.slice(6)).toEqual([45])
})

describe('hook calls', () => {
  const disk = (write: unknown, more = {}) => ({ label: 'disk', open: async () => ({ write }), ...more })
  const write = async (storage: AnyEdit) => (await storage.open()).write()

  test.each<[string, boolean, (slow: unknown) => object, (options: AnyEdit) => unknown]>([
    ['authorize', true, authorize => ({ authorize }), given => given.authorize()],
    ['another option', false, other => ({ other }), given => given.other()],
    ['a feed', true, send => ({ feeds: { sql: { send } } }), given => given.feeds.sql.send()],
    ['a storage', true, slow => ({ storage: disk(slow) }), given => write(given.storage)],
    ['the storage of a room', true, slow => ({ storage: () => disk(slow) }), given => write(given.storage())],
    ['a held storage', false, slow => ({ storage: disk(slow, { hold() {} }) }), given => write(given.storage)],
  ])('of %s are waited for: %s', async (_, isTracked, optionsWith, call) => {
    const [calls, ended] = [hookCalls(), vi.fn()]
    const work = call(calls.follow(optionsWith(() => realTurn().then(realTurn).then(realTurn).then(ended))))
    await calls.idle()
    expect(ended).toHaveBeenCalledTimes(Number(isTracked))
    await work
  })

  test('leave other values and synchronous results as they are', () => {
    const given = { credentials: 'token', storage: undefined, feeds: { sql: new Map() }, exists: () => true }
    const followed = hookCalls().follow(given)
    expect([{ ...followed, exists: given.exists }, followed.exists()]).toEqual([given, true])
  })
})

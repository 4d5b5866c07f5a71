import { expect, test, vi } from 'vitest'
import { failed, type Outcome, ok, operationId } from '../../src/core/base/outcome'
import { checkDeadline, type Wait, Waiters, type Waiting } from '../../src/runtime/waiters'
import { fakeClock } from './fake-clock'
import { microtasks } from './microtasks'

function waitersWithClock() {
  const [clock, onError] = [fakeClock(), vi.fn()]
  const waiters = new Waiters(clock, onError)
  const outcomes: Outcome<string>[] = []
  const wait = (options: Partial<Wait<string>> = {}) =>
    void waiters.wait<string>({ check: () => undefined, over: failed, ...options }).then(each => outcomes.push(each))
  /** Returns the outcomes that have arrived by then. */
  async function after(ms = 0) {
    clock.forward(ms)
    await microtasks()
    return outcomes.splice(0)
  }
  return { waiters, clock, onError, wait, after }
}

const failedWith = (reason: string | RegExp) => ({ kind: 'failed', reason: expect.stringMatching(reason) })
const broken = (): never => {
  throw new Error('bug')
}

test('a wait keeps the process alive, and leaves no timer or listener when it ends', async () => {
  const { waiters, clock, wait, after } = waitersWithClock()
  const signal = { aborted: false, addEventListener: vi.fn(), removeEventListener: vi.fn() }
  const check = vi.fn<Wait<string>['check']>()
  wait({ check, deadline: 2 ** 40, signal })
  clock.forward(2 ** 32)
  expect(clock.counts()).toMatchObject({ waiting: 2, holding: 2 })
  waiters.limit('A fault.')
  expect(clock.counts()).toMatchObject({ waiting: 3, holding: 3 })
  check.mockReturnValue(ok('done'))
  waiters.settle()
  expect([await after(), clock.counts().waiting]).toEqual([[ok('done')], 0])
  wait({ check, signal })
  expect([signal.addEventListener.mock.calls.length, signal.removeEventListener.mock.calls.length]).toEqual([1, 1])
})

test('a wait that is not polled is checked only by its owner and at its deadline', async () => {
  const { waiters, wait, after } = waitersWithClock()
  const check = vi.fn<Wait<string>['check']>()
  const own: Waiting[] = []
  waiters.onSettle = vi.fn()
  for (const deadline of [10, 20]) wait({ check, deadline, isPolled: false, onWait: each => own.push(each) })
  check.mockReturnValue(ok('done'))
  waiters.settle()
  expect([await after(), await after(10)]).toEqual([[], [ok('done')]])
  check.mockClear()
  for (const each of own) each.settle()
  expect([await after(), check.mock.calls.length]).toEqual([[ok('done')], 1])
  expect(waiters.onSettle).toHaveBeenCalledOnce()
})

test('beyond its bound the oldest wait ends, and waits that are over do not count', async () => {
  const { waiters, wait, after } = waitersWithClock()
  const bound = { what: 'reads', most: 2 }
  wait()
  wait({ bound, check: () => ok('done') })
  for (const name of ['a', 'b', 'c']) wait({ bound, over: reason => failed(`${name}: ${reason}`) })
  expect(await after()).toEqual([ok('done'), failedWith(/^a: .*2 reads/)])
  waiters.end('Closed.')
  expect(await after()).toEqual([failed('Closed.'), failed('b: Closed.'), failed('c: Closed.')])
})

test('a signal ends a wait, also if it was aborted before', async () => {
  const { wait, after } = waitersWithClock()
  const control = new AbortController()
  wait({ signal: control.signal })
  expect(await after()).toEqual([])
  control.abort()
  wait({ signal: control.signal })
  expect(await after()).toEqual([failedWith('aborted'), failedWith('aborted')])
})

test('a fault ends the waits after a grace time, and a queued one only after the second fault', async () => {
  const { waiters, wait, after } = waitersWithClock()
  wait()
  wait({ isQueued: true })
  waiters.limit('First.')
  expect([await after(1), await after(60_000)]).toEqual([[], [failed('First.')]])
  waiters.limit('Second.')
  expect(await after(60_000)).toEqual([failed('Second.')])
})

test('a timeout names a fault only if that happened during the wait', async () => {
  const { waiters, wait, after } = waitersWithClock()
  wait({ deadline: 10 })
  waiters.limit('A fault.')
  wait({ deadline: 20 })
  expect(await after(20)).toEqual([failedWith(/10 ms.*A fault/), failedWith(/20 ms\.$/)])
})

test('a wait whose callbacks throw is reported, and is unknown if it has an operation', async () => {
  const { onError, wait, after } = waitersWithClock()
  const operation = operationId('ann', 1)
  wait({ check: broken })
  for (const given of [undefined, operation, () => operation]) wait({ over: broken, deadline: 1, operation: given })
  const open = { ...failedWith('bug'), kind: 'unknown', operation }
  expect(await after(1)).toEqual([failedWith('bug'), failedWith('bug'), open, open])
  expect(onError).toHaveBeenCalledTimes(4)
})

test('an invalid deadline is refused, and an absent one is not', () => {
  checkDeadline(undefined)
  expect(() => checkDeadline('soon' as never)).toThrow('soon')
})

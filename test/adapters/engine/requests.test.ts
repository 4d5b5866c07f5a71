// The helpers that all engines share.

import { expect, test, vi } from 'vitest'
import {
  addTo,
  allOk,
  changeReporter,
  connectionReporter,
  oversizedMessage,
  oversizedValue,
  pendingRequests,
  poller,
  removeFrom,
  sleep,
} from '../../../src/adapters/engine/requests'
import { failed, ok } from '../../../src/core/base/outcome'
import { inVirtualTime } from '../../support/virtual-time'

test(
  'a request gives up once, at its deadline or on close, and never after its result',
  inVirtualTime(async ({ pass, pending }) => {
    const [onClose, giveUp] = [vi.fn(), vi.fn((reason: string) => reason)]
    const { within, close } = pendingRequests(onClose)
    const hang = () => new Promise<string>(() => {})
    const results = [within(10, async () => 'done', giveUp), within(10, hang, giveUp), within(99, hang, giveUp)]
    await pass(20)
    await Promise.all([close(), close()])
    expect(await Promise.all(results)).toEqual([
      'done',
      expect.stringContaining('10 ms'),
      expect.stringContaining('closed'),
    ])
    expect([giveUp.mock.calls.length, onClose.mock.calls.length, pending()]).toEqual([2, 1, []])
  }),
)

test(
  'a poller coalesces wakes during a poll, repeats after its delay, and ends once',
  inVirtualTime(async ({ pass }) => {
    const [poll, onEnd] = [vi.fn(() => sleep(10).then(() => 100)), vi.fn()]
    const { wake, end } = poller(poll, onEnd)
    for (let i = 0; i < 3; i++) wake()
    expect(poll).toHaveBeenCalledTimes(1)
    await pass(100)
    expect(poll).toHaveBeenCalledTimes(2)
    await pass(50)
    expect(poll).toHaveBeenCalledTimes(3)
    for (const call of [end, end, wake]) call()
    await pass(500)
    expect([poll.mock.calls.length, onEnd.mock.calls.length]).toEqual([3, 1])
  }),
)

test('size limits are inclusive', () => {
  const value = new Uint8Array(3)
  const writes = [undefined, value].map(value => ({ key: 'x', revision: '0', value }))
  expect([3, 2].map(max => oversizedValue(writes, max)?.kind)).toEqual([undefined, 'failed'])
  expect([3, 2].map(max => oversizedMessage(value, max)?.kind)).toEqual([undefined, 'failed'])
})

test('one failed read fails all', async () => {
  expect(await allOk([ok(1), failed('down')].map(async outcome => outcome))).toEqual(failed('down'))
})

test('only new revisions and new connection states are reported', () => {
  const events: unknown[] = []
  const entry = ([key = '', revision = '']: string) => ({ key, revision, value: undefined })
  const report = changeReporter([entry('a1')], ({ key, revision }) => events.push(key + revision))
  ;['a1', 'b0', 'a2', 'a2', 'b1', 'a0'].map(entry).forEach(report)
  expect(events.splice(0)).toEqual(['a2', 'b1', 'a0'])
  const connected = (...state: unknown[]) => void events.push(state)
  ;[failed('a'), failed('b'), ok(1), ok(2)].forEach(connectionReporter({ connected, message() {}, gap() {} }))
  expect(events).toEqual([
    [false, 'a'],
    [true, undefined],
  ])
})

test('a key is removed with its last item', () => {
  const sets = new Map<string, Set<number>>()
  for (const item of [1, 2]) addTo(sets, 'x', item)
  expect([1, 1, 2, 2].map(item => removeFrom(sets, 'x', item))).toEqual([false, false, true, false])
  expect(sets.size).toBe(0)
})

test(
  'an interruption rejects a request and ends a pause, and a pause after closing takes no time',
  inVirtualTime(async ({ wait, now }) => {
    const { within, pause, interrupt, close } = pendingRequests(() => {})
    const [request, paused] = [within(99, () => new Promise(() => {})), pause(99)]
    interrupt('lost')
    await Promise.all([expect(request).rejects.toThrow('lost'), paused])
    await wait(pause(10))
    await close()
    await wait(pause(99))
    expect(now()).toBe(11)
  }),
)

test(
  'a poller has one timer, and none after its end or without a delay',
  inVirtualTime(async ({ pass, pending }) => {
    const delays = [100, 100, undefined, 100, 100]
    const start = () => poller(async () => delays.shift(), vi.fn())
    const timers: number[][] = []
    const [first, second] = [start(), start()]
    for (const action of [
      first.wake,
      first.wake,
      first.wake,
      first.wake,
      first.end,
      () => [second.wake(), second.end()],
    ]) {
      action()
      await pass(1)
      timers.push(pending())
    }
    expect(timers).toEqual([[100], [100], [], [100], [], []])
  }),
)

// The fallbacks for platforms without the globals of Node. All tests are synchronous, so no other code sees the stubs.

import { expect, test, vi } from 'vitest'
import { afterTurn, reportError, systemClock, systemRandom } from '../../src/runtime/platform'

function withGlobals(globals: object, body: () => void): void {
  for (const [name, value] of Object.entries(globals)) vi.stubGlobal(name, value)
  try {
    body()
  } finally {
    vi.unstubAllGlobals()
  }
}

test('afterTurn falls back to a message channel, which it closes, and then to a timer', () => {
  const [run, setTimeout, port] = [vi.fn(), vi.fn(), { close: vi.fn(), onmessage() {} }]
  class MessageChannel {
    port1 = port
    port2 = { postMessage: () => port.onmessage() }
  }
  withGlobals({ setImmediate: undefined, MessageChannel }, () => afterTurn(run))
  // A mock itself would count as a fake timer.
  const timer = (...args: unknown[]) => setTimeout(...args)
  withGlobals({ setImmediate: undefined, MessageChannel: undefined, setTimeout: timer }, () => afterTurn(run))
  expect([run.mock.calls, port.close.mock.calls, setTimeout.mock.calls]).toEqual([[[]], [[]], [[run, 0]]])
})

test('an error goes to reportError if that exists, and otherwise to the console', () => {
  const [report, error] = [vi.fn(), vi.fn()]
  withGlobals({ reportError: report, console: { error } }, () => reportError('first'))
  withGlobals({ reportError: undefined, console: { error } }, () => reportError('second'))
  expect([report.mock.calls, error.mock.calls]).toEqual([[['first']], [['second']]])
})

test.each([true, false])('a long timer does not overflow, and keeps the process alive on request: %s', holds => {
  const unref = vi.fn()
  const setTimeout = vi.fn((_: unknown, __: number) => ({ unref }))
  withGlobals({ setTimeout }, () => systemClock.after(1e12, () => {}, holds))
  expect([setTimeout.mock.lastCall?.[1], unref.mock.calls.length]).toEqual([2 ** 31 - 1, holds ? 0 : 1])
})

test('random numbers continue beyond their buffer', () => {
  expect(new Set(Array.from({ length: 2100 }, systemRandom())).size).toBeGreaterThan(2000)
})

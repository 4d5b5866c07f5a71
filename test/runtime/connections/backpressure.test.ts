// When a connection counts as slow, and when it has caught up.

import { expect, test } from 'vitest'
import { OutboundQueue, slowBytes } from '../../../src/runtime/connections/outbound-queue'
import { testTimers } from './wires'

test('bytes that a port has not acknowledged yet do not keep a connection slow', () => {
  const timers = testTimers()
  const reported: boolean[] = []
  let waiting = slowBytes + 1
  const connection = { label: 'port', info: {}, send() {}, close() {}, bufferedBytes: () => waiting }
  const pressure = new OutboundQueue(connection, timers, isSlow => reported.push(isSlow))
  pressure.setSlow(true)
  timers.pass(1000)
  expect([reported, pressure.isSlow]).toEqual([[true], true])
  // Ports acknowledge every 64 KiB, so one byte less may stay unacknowledged.
  waiting = 64 * 1024 - 1
  timers.pass(1000)
  expect([reported, pressure.isSlow]).toEqual([[true, false], false])
  expect(timers.count()).toBe(0)
})

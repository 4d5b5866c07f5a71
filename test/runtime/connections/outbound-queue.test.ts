// Long messages on slow connections are released gradually, and not duplicated while they are queued.

import { expect, test } from 'vitest'
import type { Connection } from '../../../src/runtime/adapter'
import { OutboundQueue } from '../../../src/runtime/connections/outbound-queue'
import { testTimers } from './wires'

const mebi = 1024 * 1024
const frame = () => new Uint8Array(mebi)

/** A connection that sends a MiB each 10 ms. */
function slow() {
  const timers = testTimers()
  const sent: Uint8Array[] = []
  let left = 0
  const connection: Connection = {
    ...{ label: 'slow', info: {}, close() {} },
    send: bytes => void sent.push(bytes),
    bufferedBytes: () => (sent.length - left) * mebi,
  }
  const pass = (ms: number) => {
    for (let i = 0; i < ms; i += 10) {
      left = Math.min(sent.length, left + 1)
      timers.pass(10)
    }
  }
  return { queue: new OutboundQueue(connection, timers, () => {}), sent, pass }
}

test('a connection never buffers more than 2 MiB, and gets everything in order', () => {
  const { queue, sent, pass } = slow()
  const frames = Array.from({ length: 40 }, frame)
  queue.push(frames)
  expect(sent.length).toBe(2)
  expect(queue.waitingBytes()).toBe(40 * mebi)
  // One message may be longer than what may wait, but not what follows it.
  expect(queue.isOver(16 * mebi)).toBe(false)
  const next = Array.from({ length: 17 }, frame)
  for (const each of next) queue.push([each])
  expect(queue.isOver(16 * mebi)).toBe(true)
  pass(100)
  expect(sent.length).toBe(12)
  pass(1000)
  expect(sent.length).toBe(57)
  expect(sent.every((each, i) => each === [...frames, ...next][i])).toBe(true)
  expect(queue.waitingBytes()).toBe(0)
})

test('queued frames are flushed before a connection closes, and dropped when it is lost', () => {
  const [closed, lost] = [slow(), slow()]
  for (const { queue } of [closed, lost]) queue.push(Array.from({ length: 9 }, frame))
  closed.queue.hand(true)
  lost.queue.clear()
  lost.pass(1000)
  expect([closed.sent.length, lost.sent.length]).toEqual([9, 2])
})

test('messages that wait to be framed count, except for the longest', () => {
  const connection = { label: 'fast', info: {}, send() {}, close() {}, bufferedBytes: () => 0 }
  const queue = new OutboundQueue(connection, testTimers(), () => {})
  for (const bytes of [10 * mebi, mebi]) queue.hold(bytes)
  expect([queue.waitingBytes(), queue.isOver(mebi), queue.isOver(mebi - 1)]).toEqual([11 * mebi, false, true])
  queue.hold(-11 * mebi)
  expect(queue.waitingBytes()).toBe(0)
})

// Long messages on slow connections are released gradually, and not duplicated while they are queued.

import { expect, test } from 'vitest'
import type { Connection } from '../../src/store/adapter'
import { OutboundQueue } from '../../src/store/connections/outbound-queue'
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

test('a long message is not repeated while most of it still waits', () => {
  const changes = (to: 'eventual' | 'causal') =>
    ({ to, sync: { kind: 'changes', session: 1, to: 2, from: 0, upTo: 1, bytes: new Uint8Array() } }) as const
  const long = 10 * mebi
  let waiting = 0
  const connection = { label: 'slow', info: {}, send() {}, close() {}, bufferedBytes: () => waiting }
  const [queue, other] = [0, 1].map(() => new OutboundQueue(connection, testTimers(), () => {})) as [
    OutboundQueue,
    OutboundQueue,
  ]
  expect(queue.isDue(changes('eventual'), long)).toBe(true)
  waiting = 9 * mebi
  expect(queue.isDue(changes('eventual'), long)).toBe(false)
  expect(queue.isDue(changes('eventual'), 100)).toBe(true)
  expect(queue.isDue(changes('causal'), long)).toBe(true)
  expect(other.isDue(changes('eventual'), long)).toBe(true)
  waiting = mebi
  expect(queue.isDue(changes('eventual'), long)).toBe(true)
})

/** Limits the speed of one direction of a test's connection. */

import { Queue } from '../../runtime/collections'
import { ignore } from '../scheduling'
import type { Time } from './time'

/** The speed of a client's connection. A missing direction has no limit. */
export interface Bandwidth {
  /** The bytes per second from the client to the server. */
  readonly up?: number | undefined
  /** The bytes per second from the server to the client. */
  readonly down?: number | undefined
}

/** Delivers frames in order, each when its last byte has passed. */
export interface Throttle {
  readonly send: (frame: Uint8Array) => void
  /** Returns the bytes of the frames that are not delivered yet. */
  readonly waitingBytes: () => number
  /** The new speed also applies to the rest of a frame in flight. Default: no limit. */
  readonly setSpeed: (bytesPerSecond?: number) => void
  /** Loses the frames in flight. */
  readonly clear: () => void
}

export function newThrottle(time: Time, deliver: (frame: Uint8Array) => void): Throttle {
  const frames = new Queue<Uint8Array>()
  let waitingBytes = 0
  let bytesPerMs = Infinity
  /** The part of `waitingBytes` that had passed at `sinceMs`. */
  let passedBytes = 0
  let sinceMs = 0
  let cancel = ignore

  function pass(bytes: number): void {
    cancel()
    passedBytes += bytes
    for (let frame = frames.first(); frame !== undefined; frame = frames.first()) {
      const ms = Math.ceil((frame.length - passedBytes) / bytesPerMs)
      if (ms > 0) {
        sinceMs = time.now()
        cancel = time.afterExactly(ms, () => pass(ms * bytesPerMs))
        return
      }
      frames.shift()
      waitingBytes -= frame.length
      passedBytes -= frame.length
      deliver(frame)
    }
    passedBytes = 0
  }

  return {
    waitingBytes: () => waitingBytes,
    send(frame) {
      const wasIdle = waitingBytes === 0
      frames.push(frame)
      waitingBytes += frame.length
      if (wasIdle) pass(0)
    },
    setSpeed(bytesPerSecond = Infinity) {
      const bytes = waitingBytes > 0 ? (time.now() - sinceMs) * bytesPerMs : 0
      bytesPerMs = bytesPerSecond / 1000
      pass(bytes)
    },
    clear() {
      cancel()
      frames.clear()
      waitingBytes = 0
    },
  }
}

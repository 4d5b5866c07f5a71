/** Limits the speed of one direction of a test's connection. */

import { Queue } from '../../store/collections'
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
export class Throttle {
  /** The bytes of the frames that are not delivered yet. */
  waitingBytes = 0
  readonly #frames = new Queue<Uint8Array>()
  readonly #time: Time
  readonly #deliver: (frame: Uint8Array) => void
  #bytesPerMs = Infinity
  /** The part of `waitingBytes` that had passed at `#sinceMs`. */
  #passedBytes = 0
  #sinceMs = 0
  #cancel = ignore

  constructor(time: Time, deliver: (frame: Uint8Array) => void) {
    this.#time = time
    this.#deliver = deliver
  }

  send(frame: Uint8Array): void {
    const wasIdle = this.waitingBytes === 0
    this.#frames.push(frame)
    this.waitingBytes += frame.length
    if (wasIdle) this.#pass(0)
  }

  /** The new speed also applies to the rest of a frame in flight. */
  setSpeed(bytesPerSecond: number = Infinity): void {
    const bytes = this.waitingBytes > 0 ? (this.#time.now() - this.#sinceMs) * this.#bytesPerMs : 0
    this.#bytesPerMs = bytesPerSecond / 1000
    this.#pass(bytes)
  }

  /** Loses the frames in flight. */
  clear(): void {
    this.#cancel()
    this.#frames.clear()
    this.waitingBytes = 0
  }

  #pass(bytes: number): void {
    this.#cancel()
    this.#passedBytes += bytes
    for (let frame = this.#frames.first(); frame !== undefined; frame = this.#frames.first()) {
      const ms = Math.ceil((frame.length - this.#passedBytes) / this.#bytesPerMs)
      if (ms > 0) {
        this.#sinceMs = this.#time.now()
        this.#cancel = this.#time.afterExactly(ms, () => this.#pass(ms * this.#bytesPerMs))
        return
      }
      this.#frames.shift()
      this.waitingBytes -= frame.length
      this.#passedBytes -= frame.length
      this.#deliver(frame)
    }
    this.#passedBytes = 0
  }
}

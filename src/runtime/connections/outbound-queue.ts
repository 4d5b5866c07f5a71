/**
 * The send queue of a connection. It releases frames gradually, so that a long message does not overfill the
 * transport's buffer.
 *
 * A connection that cannot keep up is reported as slow, and its peer then receives merged changes (backpressure).
 */
import type { Connection } from '../adapter'
import { Queue } from '../collections'

/** A one-shot timer. */
export interface Later {
  /** Calls `run` after `ms` milliseconds. Returns a function that cancels the timer. */
  readonly after: (ms: number, run: () => void) => () => void
}

/** The connection gets no more frames while it buffers more than this. */
const bufferedBytesMax = 1024 * 1024
/** The polling intervals for a full and for a slow connection. Transports have no drain event. */
const pollMs = 5
const lookMs = 20

/**
 * A connection is slow from this many unsent bytes until it is down to half. The half must be at least 64 KiB, because
 * message ports acknowledge in steps of that size, so up to 64 KiB can look unsent indefinitely.
 */
export const slowBytes: number = 128 * 1024

export class OutboundQueue {
  isSlow = false
  readonly #frames = new Queue<Uint8Array>()
  #bytes = 0
  #longest = 0
  #heldBytes = 0
  /** The part of `#heldBytes` that changes can pass. */
  #passableBytes = 0
  #cancelPoll: (() => void) | undefined
  #cancelLook: (() => void) | undefined
  readonly #connection: Connection
  readonly #timers: Later
  readonly #pressed: (isSlow: boolean) => void

  /** @param pressed is called when the connection has become slow, and when it has caught up. */
  constructor(connection: Connection, timers: Later, pressed: (isSlow: boolean) => void) {
    this.#connection = connection
    this.#timers = timers
    this.#pressed = pressed
  }

  /** Queues the frames of one message, and hands over what fits. Returns the bytes that may still wait. */
  push(frames: readonly Uint8Array[]): number {
    const before = this.#bytes
    if (this.waitingBytes() === 0) {
      this.#longest = 0
      // Fast path: a single frame and an empty queue.
      if (frames.length === 1) {
        const frame = frames[0] as Uint8Array
        const { length } = frame
        this.#connection.send(frame)
        return length
      }
    }
    for (const frame of frames) {
      this.#frames.push(frame)
      this.#bytes += frame.length
    }
    if (frames.length > 1) this.#longest = Math.max(this.#longest, this.#bytes - before)
    this.hand(false)
    return this.waitingBytes()
  }

  /**
   * Counts a message that waits to be framed. A negative number takes bytes back.
   *
   * @param isPassable is true if changes do not wait behind the message, so that it causes no backpressure.
   */
  hold(bytes: number, isPassable = false): void {
    this.#heldBytes += bytes
    if (isPassable) this.#passableBytes += bytes
    this.#longest = Math.max(this.#longest, bytes)
  }

  /** Returns the bytes that have not left yet, including those in the connection's own buffer. */
  waitingBytes(): number {
    return this.#heldBytes + this.#bytes + this.#connection.bufferedBytes()
  }

  /** Returns the waiting bytes that would delay a change. */
  blockingBytes(): number {
    return this.waitingBytes() - this.#passableBytes
  }

  /**
   * Returns true if too much waits. The longest message does not count: it may be longer than the limit.
   */
  isOver(bytesMax: number): boolean {
    return this.waitingBytes() > bytesMax + this.#longest
  }

  /** Hands over what the connection takes now, or everything if it is about to close. */
  hand(isLast: boolean): void {
    const connection = this.#connection
    while (this.#bytes > 0 && (isLast || connection.bufferedBytes() <= bufferedBytesMax)) {
      const frame = this.#frames.shift() as Uint8Array
      this.#bytes -= frame.length
      connection.send(frame)
    }
    if (this.#bytes === 0) return
    this.#cancelPoll ??= this.#timers.after(pollMs, () => {
      this.#cancelPoll = undefined
      this.hand(false)
    })
  }

  /** Starts backpressure, which then ends by itself. */
  setSlow(isSlow: boolean): void {
    if (isSlow) this.#cancelLook = this.#timers.after(lookMs, () => this.checkSlow())
    if (isSlow === this.isSlow) return
    this.isSlow = isSlow
    this.#pressed(isSlow)
  }

  /** Ends backpressure if enough has left. */
  checkSlow(): void {
    this.#cancelLook?.()
    this.setSlow(this.blockingBytes() > slowBytes / 2)
  }

  clear(): void {
    this.#cancelPoll?.()
    this.#cancelLook?.()
    this.#frames.clear()
    this.#bytes = 0
  }
}

/**
 * Limits the messages and bytes that a user or a room may send per second.
 *
 * A connection over its limit is read more slowly, so nothing is lost: its changes wait on the client and arrive
 * merged. Its datagrams are dropped.
 */

import type { Connection } from '../runtime/adapter'
import { Queue } from '../runtime/collections'
import { isWithinTransfer } from '../runtime/connections/frame'
import type { Clock } from '../runtime/platform'

/** A sustained rate. One second's worth may arrive at once. */
export interface RateLimit {
  /**
   * The messages per second, at least 5. A client that types sends about one per keystroke.
   *
   * A piece of a long message counts as a sixteenth.
   */
  readonly messages?: number
  /** The bytes per second, at least 16,384. */
  readonly bytes?: number
}

/**
 * The rates at which a server reads from its clients. Default: no limits.
 *
 * @see docs/deployment.md#limit-clients
 */
export interface RateLimits {
  /**
   * For all connections of one `user` to one process. Users with the same `id` are one. Without a `user`, for each
   * connection.
   */
  readonly user?: RateLimit
  /** For all clients of one room together. */
  readonly room?: RateLimit
}

/** Below these rates, heartbeats or a single frame would take longer than a connection may be silent. */
export const ratesMin: Required<RateLimit> = { messages: 5, bytes: 16_384 }

/** Charges a frame to the bucket, and returns the milliseconds that it has to wait. A trial charges nothing. */
type Bucket = (bytes: number, messages?: number, isTrial?: boolean) => number

export interface Limiter {
  /** Returns the bucket of a user. Undefined gets one of its own. */
  readonly user: (user: unknown) => Bucket | undefined
  readonly room: (room: string) => Bucket | undefined
}

/** Identifies a user in all limits: by its `id` if it has one, and otherwise by its whole value. */
export const userKey = (user: unknown): string => JSON.stringify((user as { id?: unknown } | null)?.id ?? user)

const burstMs = 1000
/** A long message takes many frames, which cost little. Each counts as this share of a message. */
const pieceShare = 1 / 16

export function limiter(limits: RateLimits, clock: Clock): Limiter {
  const users = limits.user && buckets(limits.user, clock)
  const rooms = limits.room && buckets(limits.room, clock)
  let guests = 0
  return {
    user: user => users?.(user === undefined ? ++guests : userKey(user)),
    room: room => rooms?.(room),
  }
}

/**
 * The generic cell rate algorithm (GCRA): each key stores the time at which its bucket is empty again. A reconnect does
 * not reset it.
 */
function buckets({ messages = Infinity, bytes = Infinity }: RateLimit, clock: Clock): (key: string | number) => Bucket {
  const paid = new Map<string | number, readonly [messagesMs: number, bytesMs: number]>()
  let sizeMax = 1000
  return key =>
    (size, count = 1, isTrial = false) => {
      const nowMs = clock.monotonicMs()
      if (paid.size > sizeMax) {
        for (const [other, times] of paid) if (Math.max(...times) <= nowMs) paid.delete(other)
        sizeMax = 1000 + 2 * paid.size
      }
      const [first, second] = paid.get(key) ?? [nowMs, nowMs]
      const next = [
        Math.max(first, nowMs) + (1000 * count) / messages,
        Math.max(second, nowMs) + (1000 * size) / bytes,
      ] as const
      if (!isTrial) paid.set(key, next)
      return Math.max(...next) - burstMs - nowMs
    }
}

/** Passes on the frames of one connection at the rate of its buckets. */
export class Throttle {
  readonly #frames = new Queue<Uint8Array>()
  /**
   * The number of buckets that the first frame has passed. The room is charged only after the user, so one user cannot
   * exhaust its rate.
   */
  #passed = 0
  #cancel: (() => void) | undefined
  #isWanted = true
  readonly #setReading: Connection['setReading']
  readonly #buckets: readonly Bucket[]
  readonly #host: { readonly clock: Clock; readonly counts: { throttled: number } }
  readonly #deliver: (frame: Uint8Array) => void

  constructor(
    connection: Connection,
    buckets: readonly Bucket[],
    host: { readonly clock: Clock; readonly counts: { throttled: number } },
    deliver: (frame: Uint8Array) => void,
  ) {
    this.#buckets = buckets
    this.#host = host
    this.#deliver = deliver
    this.#setReading = connection.setReading
    // The store pauses a connection too.
    const setReading = (isReading: boolean): void => {
      this.#isWanted = isReading
      this.#setReading?.(isReading && this.#cancel === undefined)
    }
    Object.assign(connection, { setReading })
  }

  push(frame: Uint8Array): void {
    this.#frames.push(frame)
    if (this.#cancel === undefined) this.#run()
  }

  /** Charges a datagram, or returns false if it would have to wait. So a flood of them builds up no debt. */
  chargeIfFree(bytes: number): boolean {
    const isFree = this.#buckets.every(bucket => bucket(bytes, 1, true) <= 0)
    if (isFree) for (const bucket of this.#buckets) bucket(bytes)
    else this.#host.counts.throttled++
    return isFree
  }

  stop(): void {
    this.#cancel?.()
    this.#frames.clear()
  }

  #run(): void {
    const wasWaiting = this.#cancel !== undefined
    for (let frame = this.#frames.first(); frame !== undefined; frame = this.#frames.first()) {
      while (this.#passed < this.#buckets.length) {
        const waitMs = (this.#buckets[this.#passed++] as Bucket)(frame.length, isWithinTransfer(frame) ? pieceShare : 1)
        if (waitMs <= 0) continue
        this.#cancel = this.#host.clock.after(Math.ceil(waitMs), () => this.#run(), false)
        this.#host.counts.throttled++
        this.#setReading?.(false)
        return
      }
      this.#passed = 0
      this.#frames.shift()
      this.#deliver(frame)
    }
    this.#cancel = undefined
    if (wasWaiting) this.#setReading?.(this.#isWanted)
  }
}

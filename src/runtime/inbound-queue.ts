/** The queue between the connections of a store and its node. */

import { Queue } from './collections'
import { afterTurn, type Clock } from './platform'

/**
 * The time after which the queue yields to the event loop. Even if the last event doubles it, a slice takes only half a
 * frame at 60 Hz.
 */
const sliceMs = 4

/**
 * Processes events in arrival order, in time slices that keep the page responsive. It needs no size limit, because
 * connections stop reading before it grows too long (`runtime/connections/link.ts`).
 */
export class InboundQueue<Event> {
  readonly #events = new Queue<Event>()
  #whenIdle: (() => void)[] | undefined
  #isScheduled = false
  #isPaused = false
  #isStopped = false
  readonly #clock: Clock
  readonly #take: (event: Event) => void
  readonly #rest: () => void

  /**
   * @param take is called with each event; it must not throw.
   * @param rest is called after each slice.
   */
  constructor(clock: Clock, take: (event: Event) => void, rest: () => void) {
    this.#clock = clock
    this.#take = take
    this.#rest = rest
  }

  push(event: Event): void {
    if (this.#isStopped) return
    this.#events.push(event)
    this.#schedule()
  }

  /** Returns events to the front of the queue, and ends a pause. Not for calls within `take`. */
  putBack(events: readonly Event[]): void {
    if (this.#isStopped) return
    const queue = this.#events
    const all = [...events]
    for (let event = queue.first(); event !== undefined; event = queue.first()) {
      all.push(event)
      queue.shift()
    }
    for (const event of all) queue.push(event)
    this.resume()
  }

  isStopped(): boolean {
    return this.#isStopped
  }

  isEmpty(): boolean {
    return this.#events.first() === undefined
  }

  /** Calls `run` once nothing waits. */
  idle(run: () => void): void {
    if (this.isEmpty()) run()
    else this.#whenIdle = [...(this.#whenIdle ?? []), run]
  }

  /** Called within `take`: keeps this event first in the queue, and takes none until `resume`. */
  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    this.#schedule()
  }

  stop(): void {
    this.#isStopped = true
    this.#events.clear()
    this.#schedule()
  }

  #slice(): void {
    const clock = this.#clock
    const events = this.#events
    this.#isScheduled = false
    const endMs = clock.monotonicMs() + sliceMs
    for (let event = events.first(); event !== undefined && !this.#isPaused; event = events.first()) {
      try {
        this.#take(event)
      } finally {
        // The event is removed even if one of its effects has thrown, so that it never runs twice.
        if (!this.#isPaused) events.shift()
      }
      if (clock.monotonicMs() >= endMs) break
    }
    this.#rest()
    this.#schedule()
  }

  /** Plans the next slice, or calls those that wait for the queue to be empty. */
  #schedule(): void {
    if (this.isEmpty()) {
      const due = this.#whenIdle
      this.#whenIdle = undefined
      if (due) for (const run of due) run()
    } else if (!this.#isScheduled && !this.#isPaused) {
      this.#isScheduled = true
      ;(this.#clock.afterTurn ?? afterTurn)(() => this.#slice())
    }
  }
}

/**
 * What came from outside and waits to be taken in: one event at a time, and never so long that the page stands still.
 *
 * Left out: bounds on what waits. The connections stop reading before too much is here (`link.ts`).
 */
import { afterTurn, type Clock } from './platform'

/** How long events are taken in before the event loop has a turn; the last of them may take as long again, which makes half a frame. */
const sliceMs = 4

/** Events that wait. */
export interface InboundQueue<Event> {
  readonly push: (event: Event) => void
  /** How many wait. */
  readonly size: () => number
  /** Calls `run` once nothing waits. */
  readonly idle: (run: () => void) => void
  /** Called within `take`: keeps this event first in the queue, and takes none until `resume`. */
  readonly pause: () => void
  readonly resume: () => void
  readonly stop: () => void
}

/**
 * Takes events in the order in which they came.
 *
 * @param take is called with each; it must not throw.
 * @param rest is called after each slice.
 */
export function inboundQueue<Event>(clock: Clock, take: (event: Event) => void, rest: () => void): InboundQueue<Event> {
  return new SlicedQueue(clock, take, rest)
}

class SlicedQueue<Event> implements InboundQueue<Event> {
  private waiting: Event[] = none
  private next = 0
  private whenIdle: (() => void)[] = none
  private isScheduled = false
  private isPaused = false
  private isStopped = false

  constructor(
    private readonly clock: Clock,
    private readonly take: (event: Event) => void,
    private readonly rest: () => void,
  ) {}

  push(event: Event): void {
    if (this.isStopped) return
    // Mostly it is alone: an array that grows has room for many.
    if (this.waiting.length === 0) this.waiting = [event]
    else this.waiting.push(event)
    this.schedule()
  }

  size(): number {
    return this.waiting.length - this.next
  }

  idle(run: () => void): void {
    if (this.size() === 0 || this.isStopped) run()
    else this.whenIdle = [...this.whenIdle, run]
  }

  pause(): void {
    this.isPaused = true
    this.next--
  }

  resume(): void {
    this.isPaused = false
    this.schedule()
  }

  stop(): void {
    this.isStopped = true
    this.waiting = none
    this.next = 0
    this.rested()
  }

  private slice(): void {
    this.isScheduled = false
    if (this.isStopped || this.isPaused) return
    const endMs = this.clock.monotonicMs() + sliceMs
    while (this.next < this.waiting.length) {
      this.take(this.waiting[this.next++] as Event)
      if (this.isStopped || this.isPaused || this.clock.monotonicMs() >= endMs) break
    }
    this.waiting = this.next === this.waiting.length ? none : this.waiting.slice(this.next)
    this.next = 0
    this.rest()
    if (this.waiting.length > 0) this.schedule()
    else this.rested()
  }

  private rested(): void {
    const due = this.whenIdle
    this.whenIdle = none
    for (const run of due) run()
  }

  private schedule(): void {
    if (this.isScheduled || this.isStopped || this.isPaused) return
    this.isScheduled = true
    afterTurn(() => this.slice())
  }
}

/** Nothing is written into it. */
const none: never[] = []

/**
 * Bounds the work that the rooms of a process have in flight in their engine. The other rooms wait here, where waiting
 * causes no timeout, and gather their changes into one write.
 */

import { admit, afterRound, allowedMs, newPace, type Pace, type Timing } from '../core/base/admission'
import { memoByIdentity } from '../core/base/memo'
import type { Turn, TurnEnd } from '../guarantees/actions/state'
import type { RelayEngine } from '../store/engine-adapter'
import type { Clock } from '../store/platform'

/** Each kind of work has its own queue, so that none starves another. Notices wait in none. */
export interface EngineQueues {
  /** Batches of actions, which wait before they run. */
  readonly batches: EngineQueue
  /** All other writes of rooms. */
  readonly writes: EngineQueue
  /** The entries that open and close rooms. */
  readonly claims: EngineQueue
}

/** Well below the second after which a silent process can lose its rooms, since its notices use the same engine. */
const roundMs = 300
const firstLimit = 16
/** So a few stuck streams do not stop the other rooms. */
const limitMin = 4
/** One in so many turns goes to the room that has waited longest, however late it is. */
const oldestEvery = 5

const queuesByClock = /* @__PURE__ */ memoByIdentity((clock: Clock) =>
  memoByIdentity(
    (_: RelayEngine): EngineQueues => ({
      batches: new EngineQueue(clock),
      writes: new EngineQueue(clock),
      claims: new EngineQueue(clock),
    }),
  ),
)

export const queuesOf = (engine: RelayEngine, clock: Clock): EngineQueues => queuesByClock(clock)(engine)

/** One request for a turn. */
interface Ticket {
  sinceMs: number
  deadlineAtMs: number
  readonly granted: () => void
  /** Set once it has its turn. */
  round?: { readonly startMs: number; readonly load: number; readonly hasWaited: boolean }
}

/** A room has at most one ticket in a queue, which bounds its length. */
export class EngineQueue {
  /** When the engine has last finished a round. */
  advancedAtMs = -Infinity
  #pace: Pace = newPace(firstLimit)
  #running = 0
  /** The turns that have passed the oldest ticket since one was the oldest. */
  #passed = 0
  readonly #waiting = new Set<Ticket>()
  readonly #clock: Clock

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Returns the handle with which one room takes its turns. */
  newTurn(): Turn {
    let ticket: Ticket | undefined
    return {
      isHeld: () => ticket?.round !== undefined,
      sharedPace: () => (ticket?.round?.hasWaited ? this.#pace : undefined),
      request: (timing, granted) => {
        ticket = ticket === undefined ? this.#join(timing, granted) : Object.assign(ticket, timing)
      },
      end: how => {
        const ended = ticket
        ticket = undefined
        if (ended !== undefined) this.#leave(ended, how)
      },
    }
  }

  #free(): number {
    return Math.max(limitMin, this.#pace.limit) - this.#running
  }

  #join(timing: Timing, granted: () => void): Ticket {
    const ticket: Ticket = { ...timing, granted }
    if (this.#free() > 0) this.#start(ticket, false)
    else this.#waiting.add(ticket)
    return ticket
  }

  #start(ticket: Ticket, hasWaited: boolean): void {
    const [oldest = ticket] = this.#waiting
    this.#passed = oldest === ticket ? 0 : this.#passed + 1
    this.#waiting.delete(ticket)
    ticket.round = { startMs: this.#clock.monotonicMs(), load: ++this.#running, hasWaited }
    ticket.granted()
  }

  #leave(ticket: Ticket, how: TurnEnd): void {
    const { round } = ticket
    this.#waiting.delete(ticket)
    if (round === undefined) return
    const nowMs = this.#clock.monotonicMs()
    const tookMs = nowMs - round.startMs
    this.#running--
    if (how === 'written') this.advancedAtMs = nowMs
    // A quick failure says nothing about the speed of the engine.
    if (how === 'written' || (how === 'failed' && tookMs > roundMs)) {
      const measured = { tookMs, load: round.load, allowedMs: Math.min(roundMs, allowedMs([ticket])) }
      this.#pace = afterRound(this.#pace, measured)
    }
    this.#startNext(nowMs)
  }

  #startNext(nowMs: number): void {
    const [oldest] = this.#waiting
    if (oldest !== undefined && this.#free() > 0 && this.#passed >= oldestEvery - 1) this.#start(oldest, true)
    // A room whose calls are short of time keeps its position for its next calls, and gets only a spare turn.
    const { started, refused } = admit(this.#pace, this.#waiting, this.#free(), nowMs)
    for (const next of [...started, ...refused]) if (this.#free() > 0) this.#start(next, true)
  }
}

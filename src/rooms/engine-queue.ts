/**
 * Bounds the work that the rooms of a process have in flight in their engine. The other rooms wait here, where waiting
 * causes no timeout, and gather their changes into one write.
 */

import { admit, afterRound, allowedMs, newPace, type Pace, type Timing } from '../core/base/admission'
import { memoByIdentity } from '../core/base/memo'
import type { Turn, TurnEnd } from '../guarantees/actions/state'
import type { RelayEngine } from '../runtime/engine-adapter'
import type { Clock } from '../runtime/platform'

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
/** A strong operation waits here up to three times, and should use half of its deadline for that. */
const operationMargin = 6
/** Operations that arrive this close together need no margin, since no later ones compete with them. */
const burstMs = 50

const queuesByClock = /* @__PURE__ */ memoByIdentity((clock: Clock) =>
  memoByIdentity(
    (_: RelayEngine): EngineQueues => ({
      batches: engineQueue(clock),
      writes: engineQueue(clock),
      claims: engineQueue(clock),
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
interface EngineQueue {
  /** Returns the handle with which one room takes its turns. */
  readonly newTurn: () => Turn
  /** Returns when the engine has last finished a round. */
  readonly advancedAtMs: () => number
  /** Returns the time that a strong operation should have for waiting here. */
  readonly waitMs: () => number
}

function engineQueue(clock: Clock): EngineQueue {
  const waiting = new Set<Ticket>()
  let pace: Pace = newPace(firstLimit)
  let running = 0
  /** The number of turns in a row that have passed the oldest ticket. */
  let passed = 0
  let queuedSinceMs = 0
  let advancedAtMs = -Infinity

  function newTurn(): Turn {
    let ticket: Ticket | undefined
    return {
      isHeld: () => ticket?.round !== undefined,
      sharedPace: () => (ticket?.round?.hasWaited ? pace : undefined),
      request: (timing, granted) => {
        ticket = ticket === undefined ? join(timing, granted) : Object.assign(ticket, timing)
      },
      end: how => {
        const ended = ticket
        ticket = undefined
        if (ended !== undefined) leave(ended, how)
      },
    }
  }

  function free(): number {
    return Math.max(limitMin, pace.limit) - running
  }

  function join(timing: Timing, granted: () => void): Ticket {
    const ticket: Ticket = { ...timing, granted }
    if (waiting.size === 0) queuedSinceMs = clock.monotonicMs()
    if (free() > 0) start(ticket, false)
    else waiting.add(ticket)
    return ticket
  }

  function start(ticket: Ticket, hasWaited: boolean): void {
    const [oldest = ticket] = waiting
    passed = oldest === ticket ? 0 : passed + 1
    waiting.delete(ticket)
    ticket.round = { startMs: clock.monotonicMs(), load: ++running, hasWaited }
    ticket.granted()
  }

  function leave(ticket: Ticket, how: TurnEnd): void {
    const { round } = ticket
    waiting.delete(ticket)
    if (round === undefined) return
    const nowMs = clock.monotonicMs()
    const tookMs = nowMs - round.startMs
    running--
    if (how === 'written') advancedAtMs = nowMs
    // A quick failure does not show the speed of the engine.
    if (how === 'written' || (how === 'failed' && tookMs > roundMs)) {
      const measured = { tookMs, load: round.load, allowedMs: Math.min(roundMs, allowedMs([ticket])) }
      pace = afterRound(pace, measured)
    }
    startNext(nowMs)
  }

  function startNext(nowMs: number): void {
    const [oldest] = waiting
    if (oldest !== undefined && free() > 0 && passed >= oldestEvery - 1) start(oldest, true)
    // A room whose calls are short of time keeps its position for its next calls, and gets only a spare turn.
    const { started, refused } = admit(pace, waiting, free(), nowMs)
    for (const next of [...started, ...refused]) if (free() > 0) start(next, true)
  }

  function waitMs(): number {
    const expectedMs = (waiting.size * (pace.recentMs.at(-1) ?? 0)) / Math.max(1, running)
    const isBurst = clock.monotonicMs() - queuedSinceMs < burstMs
    return isBurst ? expectedMs : operationMargin * expectedMs
  }

  return { newTurn, waitMs, advancedAtMs: () => advancedAtMs }
}

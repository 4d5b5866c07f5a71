/**
 * Decides which key may start its next attempt. Keys wait here until a quorum of backends has room.
 *
 * Reads and writes take different times, so each has its own queue and measurements. A third queue has retries and
 * healing, which run until their deadlines. The queues take turns, so that none starves the rest.
 */
import { type Admitted, admit, afterRound, newPace, type Pace, type Timing } from '../../core/base/admission'
import type { BackendQueue } from './backend-queue'
import { requestsPerRead, requestsPerWrite } from './request-limit'

export type Work = 'read' | 'write' | 'retry'

/** A waiting key, with the times of the call whose deadline is last. Both functions must `withdraw` it. */
export interface Applicant extends Timing {
  readonly work: Work
  /** Receives a slot, which it must return with `leave`. */
  readonly start: () => void
  readonly refuse: () => void
}

export interface Gate {
  /** Takes a slot and returns true, if one is free and no key is waiting. */
  readonly tryEnter: () => boolean
  /** Returns true if a new key would have to wait. */
  readonly isBusy: () => boolean
  readonly enqueue: (applicant: Applicant) => void
  readonly withdraw: (applicant: Applicant) => void
  readonly leave: () => void
  /** Records the time of an attempt. That of an incomplete one is a lower bound. */
  readonly record: (work: Work, tookMs: number, isComplete: boolean) => void
  /** Returns the time in which a quorum currently answers a request. */
  readonly roundTripMs: () => number
  /** Starts waiting keys while there is room. */
  readonly advance: () => void
}

interface WorkQueue {
  readonly waiting: Set<Applicant>
  /** Only its times are used. The backends set the limit. */
  pace: Pace
  /** When the last key joined. */
  joinedMs: number
  /** The most requests that an attempt usually sends to a backend. */
  readonly requests: number
}

const newQueue = (requests: number): WorkQueue => ({ requests, joinedMs: 0, waiting: new Set(), pace: newPace(1) })

export function gateOf(backends: ReadonlyMap<string, BackendQueue>, needed: number, now: () => number): Gate {
  const queues: Record<Work, WorkQueue> = {
    retry: newQueue(0),
    read: newQueue(requestsPerRead),
    write: newQueue(requestsPerWrite),
  }
  const turns = Object.values(queues)
  let turn = 0
  let running = 0

  const isEmpty = (): boolean => turns.every(({ waiting }) => waiting.size === 0)

  function hasRoom(): boolean {
    if (running === 0) return true
    const all = [...backends.values()]
    // A backend that is down has no queue, but is no help. If too many are down, calls should find that out soon.
    const working = all.filter(backend => !backend.isFailing())
    return (working.length < needed ? all : working).filter(backend => backend.hasRoom(running)).length >= needed
  }

  const isBusy = (): boolean => !isEmpty() || !hasRoom()

  function roundTripMs(): number {
    const working = [...backends.values()].filter(backend => !backend.isFailing() && !backend.isSilent())
    return working.map(backend => backend.usualMs()).sort((a, b) => a - b)[needed - 1] ?? 0
  }

  function choose(queue: WorkQueue): Admitted<Applicant> {
    const [first] = queue.waiting
    // The keys of a burst are all equally late, so skipping some gains nothing. A stream can spare a wide margin.
    const isBurst = queue.joinedMs - (first as Applicant).sinceMs < (queue.pace.recentMs.at(-1) ?? 0) / 2
    const chosen = admit(queue.pace, queue.waiting, 1, now(), isBurst ? 0 : 4)
    if (chosen.started.length > 0) return chosen
    // All keys seem too late. But the last attempts may have included a pause or the first use.
    const pace = { ...queue.pace, recentMs: [queue.requests * roundTripMs()] }
    const second = admit(pace, queue.waiting, 1, now())
    if (second.started.length > 0) queue.pace = pace
    return second
  }

  function advance(): void {
    while (!isEmpty() && hasRoom()) {
      turn = (turn + 1) % turns.length
      const queue = turns[turn] as WorkQueue
      if (queue.waiting.size === 0) continue
      const { started, refused } = choose(queue)
      running += started.length
      for (const applicant of started) applicant.start()
      for (const applicant of refused) if (queue.waiting.has(applicant)) applicant.refuse()
    }
  }

  return {
    advance,
    roundTripMs,
    isBusy,
    tryEnter() {
      const isFree = !isBusy()
      if (isFree) running++
      return isFree
    },
    enqueue(applicant) {
      queues[applicant.work].waiting.add(applicant)
      queues[applicant.work].joinedMs = now()
      advance()
    },
    withdraw: applicant => void queues[applicant.work].waiting.delete(applicant),
    leave() {
      running--
      advance()
    },
    record(work, tookMs, isComplete) {
      const queue = queues[work]
      // If only successes counted, a queue whose attempts all start too late would never learn that.
      const isNews = isComplete || tookMs > (queue.pace.recentMs.at(-1) ?? 0)
      if (isNews && work !== 'retry') queue.pace = afterRound(queue.pace, { tookMs, load: 1, allowedMs: 0 })
    },
  }
}

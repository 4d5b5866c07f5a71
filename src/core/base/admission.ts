/**
 * Admission control for all calls that wait for a server: how many may be in flight, and which waiting ones start.
 *
 * A plain queue collapses under overload: it always starts its oldest call, which then misses its deadline. So calls
 * wait at their source, and only those that can finish are started (docs/internals/admission.md).
 */

/** The kind of calls in a queue: those of strong fields, quorum fields, actions, or (`kv`) `quorumKv` and `buckets`. */
export type CallKind = 'strong' | 'quorum' | 'action' | 'kv'

/**
 * Optional hooks for the metrics of overload.
 *
 * @see docs/overload.md#watch-the-queues
 */
export interface AdmissionObserver {
  /** Called with 1 when a call has to wait for earlier ones, and with -1 when it stops waiting. */
  readonly waiting?: (change: number, of: CallKind) => void
  /** Called when a call is refused as overloaded. */
  readonly overloaded?: (of: CallKind) => void
}

/** The monotonic times of a call. */
export interface Timing {
  /** When it joined the queue. */
  readonly sinceMs: number
  /** `Infinity` without a deadline. `admit` never refuses such a call. */
  readonly deadlineAtMs: number
}

/** The measurements of one queue. A round is the work for one call, or for several that start together. */
export interface Pace {
  /** How many calls may be in flight, at least 1. */
  readonly limit: number
  /** The times of the last rounds, the newest last. */
  readonly recentMs: readonly number[]
  /** The time of a round without load. */
  readonly baseMs: number
}

export interface MeasuredRound {
  readonly tookMs: number
  /** The number of calls in flight when it started, including its own. */
  readonly load: number
  /** A time that is acceptable however fast an idle server is. See `allowedMs`. */
  readonly allowedMs: number
  /** A time that is too long however slow the server seems. The base time can include the load of other clients. */
  readonly targetMsMax?: number
}

const samplesMax = 8
/** The limit grows to at most this multiple of a load that has been tried. */
const growthMax = 4

export const newPace = (limit: number): Pace => ({ limit, recentMs: [], baseMs: Infinity })

/** Returns the time that a round for these calls may take: a quarter of the shortest deadline, and at most 1 s. */
export function allowedMs(calls: readonly Timing[]): number {
  return calls.reduce((ms, { sinceMs, deadlineAtMs }) => Math.min(ms, (deadlineAtMs - sinceMs) / 4), 1000)
}

/** Adapts the limit to a round. By Little's law, the time of a saturated server is proportional to its load. */
export function afterRound(pace: Pace, { tookMs, load, allowedMs, targetMsMax = Infinity }: MeasuredRound): Pace {
  // A lone call shows the base time even if that has risen, as after a move to a distant server.
  const baseMs = load <= 1 ? tookMs : Math.min(pace.baseMs, tookMs)
  const targetMs = Math.max(allowedMs, Math.min(2 * baseMs, targetMsMax), 1)
  const fitting = load * Math.min(growthMax, targetMs / tookMs)
  const limit = tookMs > targetMs ? Math.min(pace.limit, Math.floor(fitting)) : Math.max(pace.limit, Math.ceil(fitting))
  return { limit: Math.max(1, limit), recentMs: [...pace.recentMs.slice(1 - samplesMax), tookMs], baseMs }
}

/**
 * Like `afterRound`, but remembers at most four times the previous time, or 400 ms. A single slow round may have waited
 * for a snapshot, code or a connection. Only a series of them should make calls fail.
 */
export function afterUnevenRound(pace: Pace, round: MeasuredRound): Pace {
  const next = afterRound(pace, round)
  const trustedMs = Math.min(round.tookMs, 4 * Math.max(100, pace.recentMs.at(-1) ?? 0))
  return { ...next, recentMs: [...next.recentMs.slice(0, -1), trustedMs] }
}

export interface Admitted<Call> {
  /** The calls to start, in their order. */
  readonly started: readonly Call[]
  /** The calls that fail as overloaded. All other calls keep waiting. */
  readonly refused: readonly Call[]
}

/**
 * Chooses up to `free` calls from the front of a queue.
 *
 * A call that has waited until less than a round is left is refused. So is a call that is merely short of time, if
 * later calls with more time can use all of `free`. A burst therefore runs to its last possible call.
 *
 * @param caution The time that a call should have left for slow rounds is at most this multiple of its wait.
 */
export function admit<Call extends Timing>(
  { recentMs }: Pace,
  waiting: Iterable<Call>,
  free: number,
  nowMs: number,
  caution = 1,
): Admitted<Call> {
  if (free <= 0) return { started: [], refused: [] }
  const sorted = [...recentMs].sort((a, b) => a - b)
  const usualMs = Math.min(sorted[(sorted.length - 1) >> 1] ?? 0, recentMs.at(-1) ?? 0)
  const slowMs = 2 * (sorted.at(-1) ?? 0)
  const late: Call[] = []
  const possible: Call[] = []
  const risky: Call[] = []
  const safe: Call[] = []
  for (const call of waiting) {
    const leftMs = call.deadlineAtMs - nowMs
    const waitedMs = nowMs - call.sinceMs
    // A call that has not waited always starts, so that outdated measurements cannot close the queue for good.
    if (waitedMs > 0 && leftMs <= usualMs) {
      late.push(call)
      continue
    }
    possible.push(call)
    const isRisky = waitedMs > 0 && leftMs < Math.max(1.25 * usualMs, Math.min(slowMs, caution * waitedMs))
    if (isRisky) risky.push(call)
    else if (safe.push(call) >= free) return { started: safe, refused: late.concat(risky) }
  }
  return { started: possible.slice(0, free), refused: late }
}

/** Returns the reason for a refused call. `what` names the queue, such as `The field "stock"`. */
export function overloaded(what: string, cause = 'the call could not finish within its deadline'): string {
  return `${what} is overloaded: ${cause}. Retry later.`
}

/** Returns true for a reason that `overloaded` has made, here or at a peer. */
export const isOverloaded = (reason: string): boolean => reason.includes(' is overloaded: ')

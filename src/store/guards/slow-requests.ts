/**
 * The queue of strong requests with a deadline, while the rules of a process are slow
 * (docs/internals/admission.md#time-in-the-socket). An inbound queue would not refuse them in time.
 */

import { memoByIdentity } from '../../core/base/memo'
import type { AskName, NodeMessage, QueuedAtStorage } from '../../protocol/wire/node-message'
import type { Clock } from '../../runtime/platform'
import { nextTurn } from '../../runtime/slices'

type Request = QueuedAtStorage & { readonly leftMs?: number; readonly name?: AskName }

/** Rules are slow if the last two checks took this long each, and the last has ended within `lastingMs`. */
const slowMs = 5
const lastingMs = 100
/** Among several, a request needs time for the check before it, for its own, and for its answer. */
const checksNeeded = 3
const spareMs = 50

interface SlowRequests {
  /** Runs the check of a strong change, and records its time. */
  timed<Result>(check: () => Result): Result
  /** Returns undefined if a message needs no turn. Otherwise resolves once it may be checked, or must be refused. */
  turnOf(message: NodeMessage): Promise<void> | undefined
}

function slowRequests(clock: Clock): SlowRequests {
  let isServing = false
  let lastMs = Infinity
  let checkMs = 0
  let checkedAtMs = -Infinity
  /** In their order, with the function that lets each go on. A peer has at most one here. */
  const waiting = new Map<Request, () => void>()
  const passed = new WeakSet<Request>()

  function timed<Result>(check: () => Result): Result {
    const startMs = clock.monotonicMs()
    const result = check()
    const endMs = clock.monotonicMs()
    checkMs = Math.min(lastMs, endMs - startMs)
    lastMs = endMs - startMs
    checkedAtMs = endMs
    return result
  }

  function turnOf(message: NodeMessage): Promise<void> | undefined {
    const request = message as Request
    const isNew = request.arrival !== undefined && request.name?.call === 1
    if (isNew && checkMs >= slowMs) request.checkMs = checkMs
    if (!isNew || !isSlow() || passed.has(request)) return undefined
    const turn = new Promise<void>(resolve => waiting.set(request, resolve))
    if (!isServing) void serve()
    return turn
  }

  function isSlow(): boolean {
    return checkMs >= slowMs && clock.monotonicMs() - checkedAtMs < lastingMs
  }

  async function serve(): Promise<void> {
    isServing = true
    while (waiting.size > 0) {
      await nextTurn(clock)
      const isPaced = isSlow()
      const neededMs = waiting.size > 1 ? checksNeeded * checkMs + spareMs : checkMs
      const limitMs = clock.monotonicMs() + neededMs
      const isLate = ({ arrival, leftMs = 0 }: Request): boolean => (arrival?.sinceMs ?? 0) + leftMs < limitMs
      const late = isPaced ? [...waiting.keys()].filter(isLate) : []
      for (const request of late) pass(Object.assign(request, { queueMs: Infinity }))
      // The refusals leave before the next check blocks the process.
      if (late.length > 0) await nextTurn(clock)
      for (const request of [...waiting.keys()].slice(0, isPaced ? 1 : Infinity)) pass(request)
      await nextTurn(clock)
    }
    isServing = false
  }

  function pass(request: Request): void {
    passed.add(request)
    waiting.get(request)?.()
    waiting.delete(request)
  }

  return { timed, turnOf }
}

/** All stores on one clock share the event loop, and so this queue. */
export const slowRequestsOf: (clock: Clock) => SlowRequests = /* @__PURE__ */ memoByIdentity(slowRequests)

/**
 * The queue of strong requests with a deadline, while the rules of a process are slow
 * (docs/internals/admission.md#time-in-the-socket). In the inbound queues of its nodes, nothing would refuse them in time.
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

class SlowRequests {
  #isServing = false
  #lastMs = Infinity
  #checkMs = 0
  #checkedAtMs = -Infinity
  /** In their order, with the function that lets each go on. A peer has at most one here. */
  readonly #waiting = new Map<Request, () => void>()
  readonly #passed = new WeakSet<Request>()
  readonly #clock: Clock

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Runs the check of a strong change, and records its time. */
  timed<Result>(check: () => Result): Result {
    const startMs = this.#clock.monotonicMs()
    const result = check()
    const endMs = this.#clock.monotonicMs()
    this.#checkMs = Math.min(this.#lastMs, endMs - startMs)
    this.#lastMs = endMs - startMs
    this.#checkedAtMs = endMs
    return result
  }

  /** Returns undefined if a message needs no turn. Otherwise resolves once it may be checked, or must be refused. */
  turnOf(message: NodeMessage): Promise<void> | undefined {
    const request = message as Request
    const isNew = request.arrival !== undefined && request.name?.call === 1
    if (isNew && this.#checkMs >= slowMs) request.checkMs = this.#checkMs
    if (!isNew || !this.#isSlow() || this.#passed.has(request)) return undefined
    const turn = new Promise<void>(resolve => this.#waiting.set(request, resolve))
    if (!this.#isServing) void this.#serve()
    return turn
  }

  #isSlow(): boolean {
    return this.#checkMs >= slowMs && this.#clock.monotonicMs() - this.#checkedAtMs < lastingMs
  }

  async #serve(): Promise<void> {
    const clock = this.#clock
    this.#isServing = true
    while (this.#waiting.size > 0) {
      await nextTurn(clock)
      const isSlow = this.#isSlow()
      const neededMs = this.#waiting.size > 1 ? checksNeeded * this.#checkMs + spareMs : this.#checkMs
      const limitMs = clock.monotonicMs() + neededMs
      const isLate = ({ arrival, leftMs = 0 }: Request): boolean => (arrival?.sinceMs ?? 0) + leftMs < limitMs
      const late = isSlow ? [...this.#waiting.keys()].filter(isLate) : []
      for (const request of late) this.#pass(Object.assign(request, { queueMs: Infinity }))
      // The refusals leave before the next check blocks the process.
      if (late.length > 0) await nextTurn(clock)
      for (const request of [...this.#waiting.keys()].slice(0, isSlow ? 1 : Infinity)) this.#pass(request)
      await nextTurn(clock)
    }
    this.#isServing = false
  }

  #pass(request: Request): void {
    this.#passed.add(request)
    this.#waiting.get(request)?.()
    this.#waiting.delete(request)
  }
}

/** All stores on one clock share the event loop, and so this queue. */
export const slowRequestsOf: (clock: Clock) => Pick<SlowRequests, 'timed' | 'turnOf'> = /* @__PURE__ */ memoByIdentity(
  (clock: Clock) => new SlowRequests(clock),
)

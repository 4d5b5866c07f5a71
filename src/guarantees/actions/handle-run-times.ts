/**
 * Measures actions, and lets rooms with slow ones take turns (docs/internals/actions.md#slow-actions). All rooms with
 * the same actions share these times, as they share the event loop.
 */

import { memoByIdentity } from '../../core/base/memo'
import type { Clock } from '../../runtime/platform'
import { nextTurn } from '../../runtime/slices'
import { slowActionMs } from './rounds'
import type { ActionsHost, RunTimes } from './state'

/** A batch is slow if it takes this long, and `slowActionMs` for each of its actions. */
const slowBatchMs = 10
/** A room's slow batch counts as a rival of the other rooms for this long. */
const rivalMs = 50

interface Shared {
  /** The last two times of each action. */
  readonly times: Map<string, readonly [number, number]>
  /** Set if the last batch was slow. */
  slow: { readonly room: symbol; readonly endMs: number } | undefined
  /** The number of rooms that wait for a turn of the event loop. */
  waiting: number
}

const sharedOf = /* @__PURE__ */ memoByIdentity((_: Clock) =>
  memoByIdentity((_: ActionsHost['definitions']): Shared => ({ times: new Map(), slow: undefined, waiting: 0 })),
)

export class RoomRunTimes implements RunTimes {
  readonly #id = Symbol('room')
  #isWaiting = false
  readonly #clock: Clock
  readonly #definitions: ActionsHost['definitions']
  readonly #shared: Shared

  constructor(clock: Clock, definitions: ActionsHost['definitions']) {
    this.#clock = clock
    this.#definitions = definitions
    this.#shared = sharedOf(clock)(definitions)
  }

  nowMs(): number {
    return this.#clock.monotonicMs()
  }

  /** One slow run may be due to the compiler or the garbage collector, so the quicker of two counts. */
  expectedMs(action: string): number {
    return Math.min(...(this.#shared.times.get(action) ?? [0]))
  }

  actionEnded(action: string, tookMs: number): void {
    const { times } = this.#shared
    if (this.#definitions.has(action)) times.set(action, [times.get(action)?.[1] ?? tookMs, tookMs])
  }

  batchEnded(tookMs: number, count: number): void {
    const isSlow = tookMs >= Math.max(slowBatchMs, count * slowActionMs)
    this.#shared.slow = isSlow ? { room: this.#id, endMs: this.nowMs() } : undefined
  }

  isSlow(): boolean {
    return this.#shared.slow !== undefined
  }

  isBehindRivals(): boolean {
    const { slow, waiting } = this.#shared
    const hasRival = slow !== undefined && slow.room !== this.#id && this.nowMs() - slow.endMs < rivalMs
    return this.#isWaiting && (hasRival || waiting > 1)
  }

  /** Resolves in a turn of the event loop that no other slow batch gets. */
  async awaitTurn(): Promise<void> {
    this.#isWaiting = true
    this.#shared.waiting++
    await nextTurn(this.#clock)
    this.#isWaiting = false
    this.#shared.waiting--
  }
}

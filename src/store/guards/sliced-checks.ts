/**
 * Spreads the checks of a peer's changes over turns of the event loop (docs/internals/outbox.md#slow-rules).
 *
 * Meanwhile that peer's later events wait here, in their order. The events of other peers pass them.
 */

import { heapSize } from '../../core/base/heap-size'
import { memoByIdentity } from '../../core/base/memo'
import type { Steps } from '../../core/base/steps'
import { type ChangeFilter, LongCheck } from '../../protocol/base/change-filter'
import type { NodeMessage } from '../../protocol/wire/node-message'
import type { RowsToCheck } from '../../runtime/access/rule-check'
import type { Clock } from '../../runtime/platform'
import type { OutsideEvent, Shell, Slices } from '../../runtime/shell'
import { inSlices, nextTurn } from '../../runtime/slices'
import { type RowAnswers, rowAnswers } from './row-answers'
import { slowRequestsOf } from './slow-requests'

/** A step stops deciding about further changes after this time. */
const sliceMs = 20
/** Above this memory of waiting events, all peers wait. Their connections then stop reading. */
const heldBytesMax = 16 * 1024 * 1024
/** After so many outdated attempts, a check finishes within its step. Only the store's own edits can cause the last. */
const outdatedMax = 2
/** The same after so many attempts of any kind, as when `upcast` returns another row each time. */
const attemptsMax = 32

/** The attempts at one event. */
interface Attempts {
  readonly answers: RowAnswers
  count: number
  /** The attempts whose answers were outdated by other changes. */
  outdated: number
  /** The eventual and causal state at the last attempt. */
  data: readonly unknown[]
}

interface Hold {
  readonly events: OutsideEvent[]
  bytes: number
}

const interrupted = /* @__PURE__ */ new WeakMap<OutsideEvent, Attempts>()
const bytesOf = /* @__PURE__ */ memoByIdentity((event: OutsideEvent) =>
  event.kind === 'message' ? heapSize(event) : 256,
)

export class SlicedChecks implements Slices {
  /** By peer. A hold ends with its slice or its check. */
  #holds: Map<string, Hold> | undefined
  #heldBytes = 0
  /** The holds for which all peers wait, because their changes have outdated that check before. */
  #exclusiveHolds = 0
  /** Set during the step of a peer's message. */
  #startMs: number | undefined
  #attempts: Attempts | undefined
  readonly #clock: Clock
  readonly #shell: Pick<Shell, 'inbound' | 'state'>

  constructor(clock: Clock, shell: Pick<Shell, 'inbound' | 'state'>) {
    this.#clock = clock
    this.#shell = shell
  }

  take(event: OutsideEvent, step: () => void): boolean {
    if (this.#holds !== undefined && this.#keepsBack(this.#holds, event)) return false
    if (event.kind !== 'message' || event.from === this.#shell.state.self) {
      step()
      return true
    }
    const turn = slowRequestsOf(this.#clock).turnOf(event.message)
    if (turn !== undefined) {
      this.#hold(event.from, event, false, turn)
      return false
    }
    this.#startMs = this.#clock.monotonicMs()
    this.#attempts = interrupted.get(event)
    try {
      step()
      return true
    } catch (error) {
      if (!(error instanceof LongCheck)) throw error
      this.#interrupt(event.from, event, error.rest)
      return false
    } finally {
      this.#startMs = this.#attempts = undefined
    }
  }

  /** Returns the same filter, which also times the checks of strong changes. */
  timed(filter: ChangeFilter): ChangeFilter {
    const requests = slowRequestsOf(this.#clock)
    return (change, isOfRights) =>
      change.of === 'strong' && !isOfRights ? requests.timed(() => filter(change)) : filter(change, isOfRights)
  }

  isOver(): boolean {
    return this.#startMs !== undefined && this.#clock.monotonicMs() - this.#startMs >= sliceMs
  }

  defer(peer: string, message: NodeMessage): void {
    const event = { kind: 'message', from: peer, message } as const
    const hold = this.#holds?.get(peer)
    if (hold === undefined) this.#hold(peer, event, false, nextTurn(this.#clock))
    else hold.events.push(event)
  }

  rowChecker(): ((rows: RowsToCheck) => unknown) | undefined {
    if (this.#startMs === undefined) return undefined
    return rows => {
      this.#attempts ??= { answers: rowAnswers(this.#clock), count: 0, outdated: 0, data: [] }
      return this.#attempts.answers.check(rows)
    }
  }

  #keepsBack(holds: ReadonlyMap<string, Hold>, event: OutsideEvent): boolean {
    const hold = holds.get(event.kind === 'message' ? event.from : event.peer)
    const isFull = hold !== undefined && this.#heldBytes > heldBytesMax
    if (isFull || this.#exclusiveHolds > 0) this.#shell.inbound.pause()
    else if (hold === undefined) return false
    else {
      hold.events.push(event)
      hold.bytes += bytesOf(event)
      this.#heldBytes += bytesOf(event)
    }
    return true
  }

  #interrupt(peer: string, event: OutsideEvent, rest: Steps<void>): void {
    const attempts = this.#attempts as Attempts
    const { answers } = attempts
    const { eventual, causal } = this.#shell.state
    const data = [eventual.sync.replica.state, causal.sync.replica.state]
    if (answers.hasRepeated && data.some((state, at) => state !== attempts.data[at])) attempts.outdated++
    attempts.data = data
    interrupted.set(event, attempts)
    const done = inSlices(this.#clock, this.#whileRunning(rest)).finally(() => {
      answers.hasRepeated = false
      answers.mayInterrupt = attempts.outdated < outdatedMax && ++attempts.count < attemptsMax
    })
    this.#hold(peer, event, attempts.outdated > 0, done)
  }

  /** No rule runs after the node has stopped. */
  *#whileRunning(steps: Steps<void>): Steps<void> {
    while (!this.#shell.inbound.isStopped()) {
      const { done, value } = steps.next()
      if (done) return
      yield value
    }
  }

  #hold(peer: string, first: OutsideEvent, isExclusive: boolean, until: Promise<void>): void {
    const hold: Hold = { events: [first], bytes: 0 }
    const holds = (this.#holds ?? new Map()).set(peer, hold)
    this.#holds = holds
    if (isExclusive) this.#exclusiveHolds++
    // After an exception, the repeated step meets it again, and handles it.
    const release = (): void => {
      holds.delete(peer)
      this.#heldBytes -= hold.bytes
      if (isExclusive) this.#exclusiveHolds--
      if (holds.size === 0) this.#holds = undefined
      this.#shell.inbound.putBack(hold.events)
    }
    until.then(release, release)
  }
}

/**
 * The queues in which a store's strong and quorum calls wait, one for each field or group.
 *
 * A queue runs one round at a time. When that ends, it refuses the calls that can no longer finish, and starts the next
 * ones together, in their order (docs/internals/admission.md).
 */

import { admit, afterUnevenRound, newPace, overloaded, type Pace } from '../../core/base/admission'
import { show } from '../../core/base/error'
import type { OperationId } from '../../core/base/outcome'
import type { StoreContext } from '../context'
import { soon } from '../platform'
import type { AskOptions } from '../receipt'
import { type Bound, faultReason, isTimeout, notStarted, timedOut, type Waiting } from '../waiters'
import { combinedRound, plainRound, type Reply, type Round, type RoundCall } from './round'
import { sharedId, sharesMax } from './shared-ids'

export interface CallRequest extends Omit<RoundCall, 'sinceMs'> {
  readonly kind: 'strong' | 'quorum'
  /** The field or group, for messages. */
  readonly label: string
  /** The queues that it needs. A transaction on an engine has several, and a change of members has none. */
  readonly keys: readonly string[]
  readonly isQueued: boolean
  readonly signal: AskOptions['signal']
  /** Returns false while too few members are connected. Waiting is then no sign of overload. */
  readonly isReachable: () => boolean
  /** Checked after each batch of events. Returns true if the call should give up for lack of connections. */
  readonly isDisconnected: (() => boolean) | undefined
  /** Returns how long it goes on while no round of its queue succeeds. Default: as long as the node keeps trying. */
  readonly patienceMs: (() => number) | undefined
}

type Stage =
  | { readonly is: 'waiting'; readonly canShare: boolean }
  | { readonly is: 'running'; readonly turn: Turn; readonly index: number }
  | { readonly is: 'ended'; readonly outcome: Reply }

interface Call extends CallRequest, RoundCall {
  readonly queues: readonly Queue[]
  stage: Stage
  /** True if it has waited for earlier calls. */
  hasWaited: boolean
  wait: Waiting | undefined
}

/** The calls that have their queues to themselves. */
interface Turn {
  readonly calls: readonly Call[]
  readonly startMs: number
  readonly round: Round
  /** The number of its calls that are still running. */
  running: number
}

interface Queue {
  waiting: Set<Call>
  turn: Turn | undefined
  /** Its limit counts bytes. */
  pace: Pace
  /** The cost of a call in the last shared round. */
  callBytes: number
  /** When a call succeeded last. */
  advancedMs: number
  /** When a call was last refused for lack of time. */
  refusedMs: number
}

/** The limit of calls in a store, separately for those with and without a deadline. */
const callsMax = 100_000
/** The limit, for each guarantee, of the calls that are checked after every event. */
const watchedMax = 1000
/** The queues refuse their newest call, so `Waiters` must not end the oldest. */
const unbounded: Bound = { what: 'calls', most: Infinity }
/** A round of this size costs no more than an empty one, on any line. */
const freeBytes = 1024
/** Larger rounds are allowed while they take at most this long, or twice as long as the quickest. */
const allowedMs = 100
const longQueue = 256
/** Overload counts as lasting for this long after a refusal. */
const lastingMs = 500
/** A queue that has not advanced for this long is stuck. */
const stuckMs = 10_000

export class CallQueues {
  readonly #store: StoreContext
  readonly #queues = new Map<string, Queue>()
  readonly #counts = { strong: 0, quorum: 0, patient: 0, timed: 0 }
  #sharedRounds = 0
  #unknowns = 0

  constructor(store: StoreContext) {
    this.#store = store
  }

  /** Resolves to the outcome of a call, once it has had its turn or has given up. */
  async run(request: CallRequest): Promise<Reply> {
    const { kind, isDisconnected, deadlineAtMs } = request
    // A rush of calls with a deadline must not crowd out those that are never dropped.
    const group = isDisconnected ? kind : deadlineAtMs === Infinity ? 'patient' : 'timed'
    const max = isDisconnected ? watchedMax : callsMax
    if (this.#counts[group] >= max) return refusal(request, `${max} operations are in progress`)
    if (this.#isHopeless(request)) return this.#refuse(request)
    this.#counts[group]++
    try {
      return await this.#enter(request)
    } finally {
      this.#counts[group]--
    }
  }

  /** Under lasting overload, a long queue refuses on arrival. Waiting costs nearly as much as running. */
  #isHopeless({ keys, deadlineAtMs }: CallRequest): boolean {
    const queue = this.#queues.get(keys[0] as string)
    if (queue?.turn === undefined || queue.waiting.size < longQueue) return false
    const nowMs = this.#store.clock.monotonicMs()
    const leftMs = deadlineAtMs - nowMs
    const waitMs = (queue.waiting.size / queue.turn.calls.length) * Math.min(...queue.pace.recentMs)
    return nowMs - queue.refusedMs < lastingMs && waitMs > leftMs / 2
  }

  async #enter(request: CallRequest): Promise<Reply> {
    const { clock, waiters } = this.#store
    const { keys, deadlineAtMs, signal, isQueued, isDisconnected, operation, isRead } = request
    const sinceMs = clock.monotonicMs()
    const queues = keys.length === 0 ? [newQueue()] : keys.map(key => this.#queueOf(key))
    const stage = { is: 'waiting', canShare: operation === undefined && keys.length === 1 } as const
    const call: Call = Object.assign(request, { sinceMs, queues, stage, hasWaited: false, wait: undefined })
    const giveUp = (reason: string): Reply => this.#giveUp(call, reason)
    const cancelPatience = this.#limitPatience(call)
    const outcome = waiters.wait({
      check() {
        if (call.stage.is === 'ended') return call.stage.outcome
        return isDisconnected?.() ? giveUp('The connection was lost.') : undefined
      },
      over: giveUp,
      deadline: deadlineAtMs === Infinity ? undefined : Math.max(0, deadlineAtMs - sinceMs),
      signal,
      isQueued,
      operation() {
        if (isRead) return undefined
        const { stage } = call
        return stage.is === 'running' ? stage.turn.round.idOf(stage.index) : operation
      },
      bound: unbounded,
      isPolled: isDisconnected !== undefined,
      onWait(wait) {
        call.wait = wait
      },
    })
    if (call.stage.is === 'waiting') this.#join(call)
    const reply = await outcome
    cancelPatience?.()
    // After an exception, `Waiters` has chosen the outcome.
    if (call.stage.is !== 'ended') this.#end(call, reply)
    return reply
  }

  #join(call: Call): void {
    try {
      call.hasWaited = call.queues.some(({ turn, waiting }) => turn !== undefined || waiting.size > 0)
      if (call.hasWaited) this.#enqueue(call)
      else this.#start([call])
    } catch (error) {
      this.#fail([call], error)
    }
  }

  #queueOf(key: string): Queue {
    const known = this.#queues.get(key)
    if (known !== undefined) return known
    const queue = newQueue()
    this.#queues.set(key, queue)
    return queue
  }

  #enqueue(call: Call): void {
    for (const { waiting } of call.queues) waiting.add(call)
    this.#store.observer?.waiting?.(1, call.kind)
  }

  /** Takes a call out of its queues or its turn. The last call of a turn frees the queues. */
  #move(call: Call, next: Stage): void {
    const { stage, queues } = call
    call.stage = next
    if (stage.is === 'running' && --stage.turn.running === 0) soon(() => this.#finish(stage.turn))
    if (stage.is !== 'waiting' || !queues[0]?.waiting.has(call)) return
    for (const { waiting } of queues) waiting.delete(call)
    this.#store.observer?.waiting?.(-1, call.kind)
    // A transaction may have held up an idle queue.
    if (queues.length > 1) for (const queue of queues) soon(() => this.#advance(queue))
  }

  #end(call: Call, outcome: Reply): void {
    if (outcome.kind === 'unknown') this.#unknowns++
    this.#move(call, { is: 'ended', outcome })
    call.wait?.settle()
  }

  #refuse(call: CallRequest): Reply {
    this.#queueOf(call.keys[0] as string).refusedMs = this.#store.clock.monotonicMs()
    return refusal(call)
  }

  /** Ends a call at its deadline, or for another outside reason. */
  #giveUp(call: Call, reason: string): Reply {
    const { stage } = call
    if (stage.is === 'ended') return stage.outcome
    let outcome = stage.is === 'running' ? stage.turn.round.leave(stage.index, reason) : notBegun(call, reason)
    if (outcome.kind === 'failed' && call.hasWaited && isTimeout(reason) && call.isReachable()) {
      outcome = {
        ...outcome,
        reason: `${outcome.reason} ${overloaded(show(call.label), 'earlier calls took too long')}`,
      }
    }
    this.#end(call, outcome)
    return outcome
  }

  /** Ends a call once its queues have not advanced for its `patienceMs`. Returns a function that cancels this. */
  #limitPatience(call: Call): (() => void) | undefined {
    const { patienceMs, sinceMs, queues } = call
    if (patienceMs === undefined) return undefined
    const { clock } = this.#store
    const check = (): void => {
      const nowMs = clock.monotonicMs()
      const leftMs = Math.max(sinceMs, ...queues.map(queue => queue.advancedMs)) + patienceMs() - nowMs
      if (leftMs > 0) cancel = clock.after(leftMs, check, false)
      else call.wait?.end(timedOut(nowMs - sinceMs))
    }
    let cancel = clock.after(patienceMs(), check, false)
    return () => cancel()
  }

  #advance(queue: Queue): void {
    try {
      this.#startNext(queue)
    } catch (error) {
      this.#fail(queue.waiting, error)
    }
  }

  /** Starts the next round of an idle queue. */
  #startNext(queue: Queue): void {
    const { waiting, pace, turn } = queue
    const [oldest, second] = waiting
    if (oldest === undefined || turn !== undefined) return
    const limit = Math.min(sharesMax, Math.max(1, Math.floor(Math.max(pace.limit, freeBytes) / queue.callBytes)))
    const free = second !== undefined && canCombine(oldest, second) ? limit : 1
    // With more calls than the next rounds can take, a wide margin costs no throughput.
    const caution = waiting.size > 4 * free ? 3 : 1
    const refused = oldest.isReachable()
      ? admit(pace, waiting, free, this.#store.clock.monotonicMs(), caution).refused
      : []
    for (const call of refused) this.#end(call, this.#refuse(call))

    const [first] = waiting
    if (first === undefined || !first.queues.every(each => isNextIn(each, first))) return
    const reads = leading(waiting, Infinity, next => isSameRead(first, next))
    const combined = leading(waiting, limit, next => canCombine(first, next))
    if (combined.length > reads.length) this.#start(combined, this.#nextSharedId())
    else this.#start(reads)
  }

  /** A register remembers one result per writer. After an unknown outcome the writer changes, so a retry finds it. */
  #nextSharedId(): OperationId {
    const { self, life } = this.#store.state()
    return sharedId(`${self}:${life + this.#unknowns}`, ++this.#sharedRounds)
  }

  #start(calls: readonly Call[], shared?: OperationId): void {
    const round = shared === undefined ? plainRound(calls) : combinedRound(calls, shared)
    const turn: Turn = { calls, round, startMs: this.#store.clock.monotonicMs(), running: calls.length }
    for (const queue of (calls[0] as Call).queues) queue.turn = turn
    for (const [index, call] of calls.entries()) this.#move(call, { is: 'running', turn, index })
    round.outcomes.then(outcomes => this.#deliver(turn, outcomes)).catch(error => this.#fail(calls, error))
  }

  /** Ends the calls that an exception has left without a round, or without its outcomes. */
  #fail(calls: Iterable<Call>, error: unknown): void {
    this.#store.onError(error)
    for (const call of calls) call.wait?.end(faultReason(error))
  }

  #deliver(turn: Turn, outcomes: readonly (Reply | undefined)[]): void {
    const { queues } = turn.calls[0] as Call
    const nowMs = this.#store.clock.monotonicMs()
    if (outcomes.some(outcome => outcome?.kind === 'ok')) for (const queue of queues) queue.advancedMs = nowMs
    const again: Call[] = []
    for (const [index, call] of turn.calls.entries()) {
      const outcome = outcomes[index]
      if (call.stage.is !== 'running') continue
      if (outcome === undefined) again.push(call)
      else this.#end(call, outcome)
    }
    const queue = queues[0] as Queue
    if (again.length > 0) this.#putBack(queue, again)

    // The node has given up on silent members. Each waiting call would take as long to find that out.
    const [outcome] = outcomes
    if (outcome === undefined || outcome.kind === 'ok' || nowMs - turn.startMs < stuckMs) return
    for (const call of [...queue.waiting])
      if (call.isDisconnected && nowMs - call.sinceMs >= stuckMs) this.#end(call, notBegun(call, outcome.reason))
  }

  /** Returns calls to the front of their queue, from where each starts alone. */
  #putBack(queue: Queue, calls: readonly Call[]): void {
    for (const call of calls) {
      this.#move(call, { is: 'waiting', canShare: false })
      this.#enqueue(call)
    }
    queue.waiting = new Set([...calls, ...queue.waiting])
  }

  #finish({ calls, round, startMs }: Turn): void {
    const { queues } = calls[0] as Call
    const tookMs = this.#store.clock.monotonicMs() - startMs
    for (const queue of queues) queue.turn = undefined
    try {
      for (const queue of queues) measure(queue, calls, round, tookMs)
    } catch (error) {
      this.#store.onError(error)
    }
    for (const queue of queues) this.#advance(queue)
  }
}

const newQueue = (): Queue => ({
  waiting: new Set(),
  turn: undefined,
  pace: newPace(freeBytes),
  callBytes: freeBytes / 2,
  advancedMs: -Infinity,
  refusedMs: -Infinity,
})

function measure(queue: Queue, calls: readonly Call[], round: Round, tookMs: number): void {
  if (!calls[0]?.isReachable()) return
  queue.callBytes = Math.max(freeBytes / sharesMax, round.callBytes ?? queue.callBytes)
  const pace = afterUnevenRound(queue.pace, { tookMs, load: calls.length * queue.callBytes, allowedMs })
  // Reads and failures show nothing about the cost of a write.
  const hasWritten = calls.some(
    ({ isRead, stage }) => !isRead && stage.is === 'ended' && stage.outcome.kind !== 'failed',
  )
  queue.pace = hasWritten ? pace : { ...queue.pace, recentMs: pace.recentMs }
}

const notBegun = ({ isRead, operation }: CallRequest, reason: string): Reply =>
  notStarted(isRead ? undefined : operation, reason)

const refusal = (call: CallRequest, cause?: string): Reply => notBegun(call, overloaded(show(call.label), cause))

const isNextIn = ({ turn, waiting: [first] }: Queue, call: Call): boolean => turn === undefined && first === call

const canShare = ({ stage }: Call): boolean => stage.is === 'waiting' && stage.canShare

function isSameRead(first: Call, next: Call): boolean {
  const areReads = first.isRead && next.isRead
  return (
    areReads && canShare(first) && canShare(next) && first.protocol.isSameRead?.(first.request, next.request) === true
  )
}

function canCombine(first: Call, next: Call): boolean {
  const areAlike = canShare(first) && canShare(next) && first.isQueued === next.isQueued
  return areAlike && first.protocol.canCombine?.(first.request, next.request) === true
}

/** Returns the first call, and those directly behind it that `fits` accepts, up to `max` in all. */
function leading(calls: Iterable<Call>, max: number, fits: (call: Call) => boolean): readonly Call[] {
  const found: Call[] = []
  for (const call of calls) {
    if (found.length >= max || (found.length > 0 && !fits(call))) break
    found.push(call)
  }
  return found
}

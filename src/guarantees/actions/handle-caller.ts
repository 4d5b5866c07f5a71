/**
 * Makes the calls of a store and waits for their results. A store loads this for its first call, or the first that it
 * receives.
 */

import type { Json } from '../../codec/value'
import { duration } from '../../core/base/duration'
import { InvariantError, invariant, show } from '../../core/base/error'
import { memoByIdentity } from '../../core/base/memo'
import { failed, type OperationId, type Outcome, operationId, unknown } from '../../core/base/outcome'
import { upstreamOf } from '../../protocol/kernel/outbox-context'
import type { Part } from '../../protocol/kernel/part'
import { reachesServer } from '../../protocol/outbox/client/queries'
import type { NodeOptions } from '../../protocol/state/node-state'
import type { CallOptions, PendingCall } from '../../runtime/action-types'
import { patienceMs } from '../../runtime/ask-members'
import type { StoreContext } from '../../runtime/context'
import { newName } from '../../runtime/persistence/identity'
import type { ReachedOptions } from '../../runtime/receipt'
import { alarm } from '../../runtime/timers'
import { checkDeadline, faultReason, notStarted } from '../../runtime/waiters'
import { type Calls, type Entry, entriesFrom, entryOf, routeOf, type WithCalls } from './calls'
import { absentPart, type CallsRequest, callsPart } from './calls-part'
import { failureReporterOf, sendReported } from './handle-failures'
import { callWaits } from './handle-waits'
import {
  bytesIn,
  type CallRequest,
  callerMs,
  callerOf,
  type Dots,
  isCallId,
  outcomeOf,
  valueBytesMax,
} from './messages'
import { overloadedReason } from './rounds'

/**
 * Returns the node module with this name: `calls` sends calls, and `actions` refuses them in a store that has no
 * actions.
 */
export const partOf = (name: string, options: NodeOptions): Part =>
  (name === 'calls'
    ? { ...callsPart(options), settled: (store: StoreContext) => failureReporterOf(store)() }
    : absentPart()) as Part

/** The calls of one store. Arguments and the user must be checked copies. */
export interface Caller {
  /** `after` has the changes before the call, if the store may have made more since. */
  readonly call: (
    action: string,
    args: Json | undefined,
    options: CallOptions,
    after?: Dots,
  ) => Promise<Outcome<unknown>>
  readonly outcome: (operation: OperationId, options: ReachedOptions) => Promise<Outcome<unknown>>
  readonly pending: () => readonly PendingCall[]
  /** Counts the queued calls that have no result yet. */
  readonly countQueued: () => number
  /** Lets the server forget the result of a follow-up (an action scheduled with `later`). */
  readonly acknowledge: (operation: OperationId) => void
}

/** How long a call waits for its server if it was sent before, or if the two are still comparing their data. */
const reconnectMs = 30_000
const pollMs = 50

const none: readonly PendingCall[] = /* @__PURE__ */ Object.freeze([])

export const callerFor: (context: StoreContext) => Caller = /* @__PURE__ */ memoByIdentity(newCaller)

function newCaller(context: StoreContext): Caller {
  const { clock, waiters, observer } = context
  /** Queued calls use a separate caller id, since acknowledging a call acknowledges all earlier calls of its caller. */
  const callers = new Map<boolean, { name: string; startMs: number; count: number }>()
  let entries: Calls['entries'] | undefined
  let pending: readonly PendingCall[] = none

  /** Transports emit no event for a failed connection attempt, so waiting calls poll them on one shared timer. */
  const recheck = alarm(clock, () => waiters.settle())

  const waitFor = callWaits(context)
  const callsNow = (): Calls | undefined => context.state<Partial<WithCalls>>().calls
  const request = (asked: CallsRequest): void =>
    void context.currentNode().shell.request({ ...asked, to: 'calls' } as CallsRequest)

  function entryNow(operation: OperationId): Entry | undefined {
    const calls = callsNow()
    return calls && entryOf(calls, operation)
  }

  function nextId(isQueued: boolean): OperationId {
    const nowMs = clock.wallMs()
    let caller = callers.get(isQueued)
    if (caller === undefined || Math.abs(nowMs - caller.startMs) >= callerMs) {
      caller = { name: callerOf(newName(context.random), nowMs), startMs: nowMs, count: 0 }
      callers.set(isQueued, caller)
    }
    return operationId(caller.name, ++caller.count)
  }

  /**
   * `isRetry` is true if the application passed the operation id. Another store may then have sent the call already.
   */
  function start(ask: CallRequest, isRetry: boolean, options: ReachedOptions, after?: Dots): Promise<Outcome<unknown>> {
    const isWaitingTab = context.options.storage !== undefined && context.currentNode().disk.found === undefined
    const isShared = isRetry || (ask.isQueued && isWaitingTab)
    const { deadline } = options
    const sinceMs = clock.monotonicMs()
    const timing =
      deadline === undefined || ask.isQueued ? undefined : { sinceMs, deadlineAtMs: sinceMs + duration(deadline) }
    const call = { ask, timeMs: clock.wallMs(), isShared, isSent: isRetry, result: undefined, timing, after }
    try {
      request({ kind: 'call', call })
    } catch (error) {
      if (error instanceof InvariantError) throw error
      context.onError(error)
      return Promise.resolve(notStarted(isRetry ? ask.operation : undefined, faultReason(error)))
    }
    return observer === undefined || ask.mode === 'look' ? wait(ask, options) : waitObserved(ask, options)
  }

  /** Returns true if a call waits in this store for the results of earlier ones. */
  const isHeld = (entry: Entry | undefined): boolean => entry?.isSent === false && callsNow()?.isFull === true

  async function waitObserved(ask: CallRequest, options: ReachedOptions): Promise<Outcome<unknown>> {
    let wasHeld = false
    function report(entry: Entry | undefined): void {
      if (isHeld(entry) === wasHeld) return
      wasHeld = !wasHeld
      observer?.waiting?.(wasHeld ? 1 : -1, 'action')
    }
    const outcome = await wait(ask, options, report)
    report(undefined)
    if (outcome.kind === 'failed' && outcome.reason === overloadedReason) observer?.overloaded?.('action')
    return outcome
  }

  /** Ends a wait. A call that is not queued must not start long after that. */
  function giveUp({ operation, mode, isQueued }: CallRequest, why: string): Outcome<unknown> {
    const { problem } = routeOf(context.state())
    const reason = [problem, problem && context.refusal().trim(), why].filter(Boolean).join(' ')
    const entry = entryNow(operation)
    if (entry?.isUnreported) sendReported(context, operation)
    if (entry?.result !== undefined) return outcomeOf(operation, entry.result)
    if (mode === 'look') return unknown(operation, reason)
    if (isQueued || entry?.ask.isQueued) return unknown(operation, `${reason} The call stays queued.`)
    const withdraw = { kind: 'withdraw', to: 'calls', operation, reason } as const
    try {
      request(withdraw)
    } catch {
      // The step has thrown, or the signal was aborted inside a change callback, while the node is busy.
      context.currentNode().shell.insist(operation, withdraw)
      return unknown(operation, reason)
    }
    return entry?.isSent === false ? failed(reason) : unknown(operation, reason)
  }

  function unanswered(): readonly Entry[] {
    const calls = callsNow()
    return calls ? [...entriesFrom(calls, calls.unfinished)].filter(({ result }) => result === undefined) : []
  }

  function wait(
    ask: CallRequest,
    { deadline, signal }: ReachedOptions,
    onCheck?: (entry: Entry | undefined) => void,
  ): Promise<Outcome<unknown>> {
    const faultBefore = waiters.lastFault
    let awayMs: number | undefined
    function check(): Outcome<unknown> | undefined {
      const entry = entryNow(ask.operation)
      if (entry?.isUnreported) sendReported(context, ask.operation)
      if (entry?.result !== undefined) return outcomeOf(ask.operation, entry.result)
      onCheck?.(entry)
      if (ask.isQueued || entry?.ask.isQueued) return undefined
      const route = routeOf(context.state())
      if (isLoadingFromServer(context)) awayMs = undefined
      awayMs = route.server === undefined ? (awayMs ?? clock.monotonicMs()) : undefined
      if (route.server !== undefined || (deadline !== undefined && !route.isFinal)) return undefined
      const waitedMs = clock.monotonicMs() - (awayMs as number)
      if (route.isFinal || waitedMs >= limitMs(context, entry?.isSent === true))
        return giveUp(ask, waiters.withFaultSince(faultBefore, '').trim())
      recheck.set(pollMs)
      return undefined
    }
    const { operation, isQueued } = ask
    function over(why: string): Outcome<unknown> {
      const hasOtherCause = context.isClosed || signal?.aborted || waiters.lastFault !== faultBefore
      const isSurplus = deadline !== undefined && !isQueued && !hasOtherCause && isHeld(entryNow(operation))
      return giveUp(ask, isSurplus ? overloadedReason : why)
    }
    return waitFor(operation, { check, over, deadline, signal, operation, isQueued })
  }

  return {
    call(action, args, options, after) {
      const { operation, otherwise = 'fail', deadline, signal, user } = options
      context.assertOpen()
      context.ownership?.assertOwn()
      checkDeadline(deadline)
      invariant(otherwise === 'fail' || otherwise === 'queue', 'argument', () => {
        return `${action}: otherwise must be "fail" or "queue", got ${show(otherwise)}.`
      })
      invariant(
        bytesIn(args) <= valueBytesMax,
        'value',
        () =>
          `${action}: the arguments have ${bytesIn(args)} bytes, and a call carries at most ${valueBytesMax}. ` +
          'Keep large data in a field.',
      )
      if (operation !== undefined) checkOperation(action, operation)
      if (signal?.aborted)
        return Promise.resolve(notStarted(operation, 'The signal was aborted before the call started.'))
      const isQueued = otherwise === 'queue'
      if (isQueued) context.beforeQueuedCall?.()
      const ask: CallRequest = {
        operation: operation ?? nextId(isQueued),
        mode: 'run',
        action,
        args,
        user: user as Json,
        isQueued,
      }
      return start(ask, operation !== undefined, options, after)
    },
    outcome(operation, options) {
      context.assertOpen()
      checkDeadline(options.deadline)
      checkOperation('outcome', operation)
      const ask: CallRequest = {
        operation,
        mode: 'look',
        action: '',
        args: undefined,
        user: undefined,
        isQueued: false,
      }
      return start(ask, true, options)
    },
    pending() {
      const calls = callsNow()
      if (calls === undefined || calls.entries === entries) return pending
      entries = calls.entries
      const before = new Map(pending.map(each => [each.operation, each]))
      const now = unanswered()
        .filter(({ ask }) => ask.mode === 'run')
        .map(
          ({ ask: { operation, action, args }, timeMs }) =>
            before.get(operation) ?? { operation, action, args, timeMs },
        )
      if (now.length !== pending.length || now.some((each, i) => each !== pending[i])) pending = Object.freeze(now)
      return pending
    },
    countQueued: () => unanswered().filter(({ ask }) => ask.isQueued).length,
    acknowledge: operation => request({ kind: 'acknowledge', operation }),
  }
}

function checkOperation(what: string, operation: unknown): void {
  invariant(
    isCallId(operation),
    'argument',
    () =>
      `${what}: expected the operation of a call, from calls.pending or an unknown outcome, ` +
      `got ${show(operation)}.`,
  )
}

/** Traffic from another tab does not count: it brings the call no closer, and later changes may wait for the call. */
function isLoadingFromServer(context: StoreContext): boolean {
  const upstream = upstreamOf(context.state())
  return upstream?.hello?.role === 'authority' && context.currentNode().peers.isBusy(upstream.event.peer, 'data')
}

/** Returns how long a call without a deadline waits for a connection. */
function limitMs(context: StoreContext, isSent: boolean): number {
  if (isSent || reachesServer(context.state())) return reconnectMs
  return context.isWaitedFor ? patienceMs(context) : 0
}

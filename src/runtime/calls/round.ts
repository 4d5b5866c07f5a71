/**
 * Runs one call, or several calls of one field, as a single operation of the members or the engine.
 *
 * Each call has its own outcome. It can leave at its deadline, and is `unknown` only if its function has run.
 */

import { isOverloaded, type Timing } from '../../core/base/admission'
import { failed, type OperationId, type Outcome, unknown } from '../../core/base/outcome'
import type { NodeReply, NodeRequest } from '../../protocol/kernel/node-event'
import { idOfCall } from './shared-ids'

export type Reply = Outcome<NodeReply>

/** A running operation. The application's functions run later than the call that starts it. */
export interface Started {
  readonly operation: OperationId | undefined
  readonly outcome: Promise<Reply>
  /** Ends it now. The outcome is `failed` only if it has had no effect. */
  readonly stop: (reason: string) => Reply
}

/** The id and the deadline of an operation. */
export interface Attempt {
  /** Default: a new id. */
  readonly operation: OperationId | undefined
  /** True if it may have been attempted before. */
  readonly isRetry: boolean
  /** The latest deadline among its calls, if any has one. */
  readonly deadlineAtMs: number | undefined
  /** True if one of its calls has no deadline. */
  readonly isPatient: boolean
  /** A member should refuse it unless it can answer by then. Default: never. */
  readonly answerByMs?: number | undefined
}

/** One call's part in a shared operation. */
export interface Share<Request = NodeRequest> {
  readonly request: Request
  /** The id with which its caller can retry it. */
  readonly id: OperationId
  /** Call it before each run of the call's function. Returns false if the call has left, and must be skipped. */
  readonly enter: () => boolean
}

/** An operation for several calls. */
export interface Combined extends Started {
  /**
   * Splits its reply into the outcomes of the calls, with undefined for those that it has not applied.
   *
   * @param isComplete false if a call has left, and may be retried.
   */
  readonly split: (reply: NodeReply, isComplete: boolean) => readonly (Reply | undefined)[]
  /** Returns the bytes that its calls have cost one by one. Writes that replace each other cost none. */
  readonly bytesIn: (reply: NodeReply) => number
}

/** Runs the requests of one guarantee. Without the optional methods, each call runs alone. */
export interface Protocol<Request = NodeRequest> {
  start(request: Request, attempt: Attempt): Started
  /** Returns true if the reply to the read `first` also answers the read `next`. */
  isSameRead?(first: Request, next: Request): boolean
  /** Returns true if `next` can join an operation of `combine` that begins with `first`. */
  canCombine?(first: Request, next: Request): boolean
  combine?(shares: readonly Share<Request>[], attempt: Attempt & { readonly operation: OperationId }): Combined
}

export interface RoundCall extends Timing {
  readonly request: NodeRequest
  readonly protocol: Protocol
  /** True if it changes nothing, so that its outcome is never `unknown`. */
  readonly isRead: boolean
  /** The id that its caller has passed. */
  readonly operation: OperationId | undefined
}

export interface Round {
  /** The outcome of each call. Undefined for a call that has had no effect, and should be tried alone. */
  readonly outcomes: Promise<readonly (Reply | undefined)[]>
  /** The average cost of a call in bytes, once a shared round has succeeded. */
  readonly callBytes?: number | undefined
  /** Returns the id with which a call can be retried. */
  readonly idOf: (index: number) => OperationId | undefined
  /** Ends one call. The last one stops the operation. */
  readonly leave: (index: number, reason: string) => Reply
}

function attemptFor(calls: readonly Timing[], operation: OperationId | undefined): Attempt {
  const deadlinesMs = calls.map(call => call.deadlineAtMs).filter(Number.isFinite)
  const deadlineAtMs = deadlinesMs.length === 0 ? undefined : deadlinesMs.reduce((a, b) => Math.max(a, b))
  const isPatient = deadlinesMs.length < calls.length
  return {
    operation,
    isRetry: operation !== undefined,
    deadlineAtMs,
    isPatient,
    answerByMs: isPatient ? undefined : deadlineAtMs,
  }
}

/** Starts one call, or equal reads, which all receive the same outcome. */
export function plainRound(calls: readonly RoundCall[]): Round {
  const { protocol, request, operation } = calls[0] as RoundCall
  const started = protocol.start(request, attemptFor(calls, operation))
  let staying = calls.length
  return {
    outcomes: started.outcome.then(outcome => calls.map(() => outcome)),
    idOf: () => started.operation,
    leave: (_, reason) => (--staying === 0 ? started.stop(reason) : failed(reason)),
  }
}

/** Starts calls whose functions run one after another, within the operation `id`. */
export function combinedRound(calls: readonly RoundCall[], id: OperationId): Round {
  const left = new Set<number>()
  const entered = new Set<number>()
  const shares = calls.map(({ request, isRead }, index): Share => {
    function enter(): boolean {
      if (left.has(index)) return false
      if (!isRead) entered.add(index)
      return true
    }
    return { request, id: idOfCall(id, index), enter }
  })
  const attempt = attemptFor(calls, undefined)
  // A change that leaves while it waits at a member is `unknown`, so the refusal must come before the first one does.
  const answerByMs = attempt.isPatient ? undefined : Math.min(...calls.map(call => call.deadlineAtMs))
  const combined = ((calls[0] as RoundCall).protocol as Required<Protocol>).combine(shares, {
    ...attempt,
    operation: id,
    answerByMs,
  })

  let callBytes: number | undefined
  function outcomesOf(whole: Reply): readonly (Reply | undefined)[] {
    if (whole.kind === 'ok') {
      callBytes = combined.bytesIn(whole.value) / calls.length
      return combined.split(whole.value, left.size === 0).map(own => (own?.kind === 'ok' ? { ...whole, ...own } : own))
    }
    return shares.map((share, index) => {
      if (whole.kind === 'unknown' && entered.has(index)) return { ...whole, operation: share.id }
      // The failure may be due to a single call: its deadline, or a value that is too large.
      return isOverloaded(whole.reason) && calls[index]?.deadlineAtMs === answerByMs ? failed(whole.reason) : undefined
    })
  }

  return {
    outcomes: combined.outcome.then(outcomesOf),
    get callBytes() {
      return callBytes
    },
    idOf: index => shares[index]?.id,
    leave(index, reason) {
      if (left.add(index).size === calls.length) return outcomesOf(combined.stop(reason))[index] ?? failed(reason)
      return entered.has(index) ? unknown(idOfCall(id, index), reason) : failed(reason)
    },
  }
}

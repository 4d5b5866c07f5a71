/**
 * Runs operations that need the members, such as strong reads and updates. It waits for enough connections, passes the
 * request to the node, and resolves with the node's reply.
 */

import { duration } from '../core/base/duration'
import { type OperationId, operationId } from '../core/base/operation-id'
import { failed, type Outcome, ok, unknown } from '../core/base/outcome'
import type { NodeReply, NodeRequest } from '../node/node-event'
import type { Unreachable } from '../schema/facts'
import type { StoreContext } from './context'
import { FewMap } from './few'
import type { ReplyListener } from './host'
import { soon } from './platform'
import { type ConnectionWatch, connectionWatch, membersMs, type Needed, unreached, withCause } from './reach'
import type { AskOptions } from './receipt'
import { checkDeadline, notStarted, type Wait } from './waiters'

export interface MemberRequest {
  readonly request: NodeRequest & { readonly key?: string }
  /** True if it changes nothing, so that its outcome is never `unknown`. */
  readonly isRead: boolean
  readonly otherwise: Unreachable
  readonly needed?: Needed
  /** The members that its first round needs, if those are fewer. With a deadline, it starts once it reaches them. */
  readonly neededFirst?: Needed
  /** Returns the reason why it cannot start yet, or undefined if it can. */
  readonly missing?: () => string | undefined
  /** Runs the operation without the members, as on an engine. */
  readonly instead?: (() => Promise<Outcome<NodeReply>>) | undefined
}

/** Asks the node, once it knows the members, and waits for the outcome. */
export async function askMembers(
  context: StoreContext,
  question: MemberRequest,
  options: AskOptions,
): Promise<Outcome<NodeReply>> {
  context.assertOpen()
  checkDeadline(options.deadline)
  context.questions ??= questions(context)
  const isPatient = options.deadline !== undefined || question.otherwise === 'queue'
  const watch = isPatient ? undefined : connectionWatch(context, question.needed)
  return (context.questions as Questions).ask(question, options, watch).finally(watch?.stop)
}

interface Questions extends ReplyListener {
  readonly ask: (question: MemberRequest, options: AskOptions, watch?: ConnectionWatch) => Promise<Outcome<NodeReply>>
}

function questions(store: StoreContext): Questions {
  const { plan, clock, waiters, rights } = store
  const slots = new FewMap<OperationId, Slot[]>()
  let [asked, unknowns] = [0, 0]

  async function ask(
    question: MemberRequest,
    options: AskOptions,
    watch: ConnectionWatch | undefined,
  ): Promise<Outcome<NodeReply>> {
    const { request, isRead, otherwise, needed, instead } = question
    const notBegun = (reason: string) => notStarted(isRead ? undefined : options.operation, reason)
    if (options.signal?.aborted === true) return notBegun('The signal was aborted before the operation started.')
    if (instead !== undefined) return instead()
    // The member decides if only some fields of a group are read-only.
    const denied = plan.agreed.flatMap(({ key, label }) =>
      isRead || key !== request.key ? [] : rights.problemOf(label),
    )
    if (denied[0] !== undefined && !denied.includes(undefined)) return notBegun(denied[0])
    const isQueued = otherwise === 'queue'
    const { deadline: given, signal } = options
    const startMs = clock.monotonicMs()
    const leftMs = () =>
      given === undefined ? undefined : Math.max(0, duration(given) - (clock.monotonicMs() - startMs))
    const first = watch ? needed : (question.neededFirst ?? needed)
    // The node keeps queued operations in their order, so they wait here only for the list of members.
    const absent = () => (isQueued && store.state().members.epoch > 0 ? undefined : unreached(store, first))
    const reason =
      (await awaited(absent, { deadline: leftMs(), signal }, watch)) ??
      (await awaited(() => question.missing?.(), { deadline: leftMs() ?? (isQueued ? undefined : membersMs), signal }))
    if (reason !== undefined) return notBegun(reason)
    store.assertOpen()
    const deadline = leftMs()
    const { name, shell } = store.currentNode()
    // A register remembers one result per writer. After an unknown outcome a new writer id is used, so a retry still
    // finds that result.
    const operation = options.operation ?? operationId(`${name}:${shell.state.life + unknowns}`, ++asked)
    const timed: NodeRequest & { readonly deadlineAtMs?: number } =
      given === undefined ? request : { ...request, deadlineAtMs: startMs + duration(given) }
    const again = () => store.currentNode().shell.ask(operation, timed, true)
    const slot: Slot = { outcome: undefined, isRead, again: isQueued ? again : undefined }
    slots.set(operation, [...(slots.get(operation) ?? []), slot])
    shell.ask(operation, timed, options.operation !== undefined)
    const over = (reason: string) => {
      // An abandoned operation would block later ones on its field, and could apply twice if it is retried elsewhere.
      const isEnded = request.kind !== 'members' && slots.get(operation)?.length === 1
      const ended = isEnded ? end(operation) : undefined
      return slot.outcome ?? (isRead || ended?.kind === 'failed' ? failed(reason) : unknown(operation, reason))
    }
    const check = () => slot.outcome ?? (watch?.isOver() ? over('The connection was lost.') : undefined)
    try {
      const outcome = await waiters.wait({ check, over, deadline, signal })
      if (outcome.kind === 'unknown') unknowns++
      return outcome.kind === 'ok' ? outcome : { ...outcome, reason: withCause(store, needed, outcome.reason) }
    } finally {
      const left = slots.get(operation)?.filter(other => other !== slot) ?? []
      if (left.length === 0) slots.delete(operation)
      else slots.set(operation, left)
    }
  }

  /** Cancels the retries of an operation. If the node replies `failed`, the operation has had no effect. */
  function end(operation: OperationId): Outcome<NodeReply> | undefined {
    const request = { kind: 'end', of: operation } as const
    const cancel = () => store.currentNode().shell.request(request)
    try {
      return cancel()
    } catch {
      // A recipe has aborted the signal in the middle of a step.
      soon(cancel)
      return undefined
    }
  }

  /** Waits for a precondition. Resolves to undefined once it holds, or to the reason for giving up. */
  async function awaited(
    missing: () => string | undefined,
    limits: Pick<Wait<unknown>, 'deadline' | 'signal'>,
    watch?: ConnectionWatch,
  ): Promise<string | undefined> {
    if (missing() === undefined) return undefined
    const outcome = await waiters.wait({
      check() {
        const problem = missing()
        if (problem === undefined) return store.isClosed ? undefined : ok(undefined)
        return watch?.isOver() ? failed(problem) : undefined
      },
      over: reason => failed(`${missing() ?? ''} ${reason}`.trim()),
      ...limits,
    })
    return outcome.kind === 'ok' ? undefined : outcome.reason
  }

  return {
    ask,
    replied(operation, outcome) {
      for (const slot of slots.get(operation) ?? []) slot.outcome = outcome
    },
    ended(reason) {
      for (const [operation, waiting] of slots.entries()) {
        for (const slot of waiting) {
          if (slot.again === undefined) slot.outcome ??= slot.isRead ? failed(reason) : unknown(operation, reason)
          else slot.again()
        }
      }
      waiters.settle()
    },
  }
}

/** Receives the node's reply for one caller. */
interface Slot {
  outcome: Outcome<NodeReply> | undefined
  readonly isRead: boolean
  /** Resubmits a queued operation after the node has restarted. */
  readonly again: (() => void) | undefined
}

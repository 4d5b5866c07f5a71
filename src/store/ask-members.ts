/**
 * What is asked of a store and answered later, since others must agree: each question has a slot, into which the node puts the answer.
 *
 * Left out: which requests are answered at once (`context.ts`).
 */

import { type Duration, duration } from '../core/base/duration'
import { type OperationId, operationId } from '../core/base/operation-id'
import { failed, type Outcome, ok, unknown } from '../core/base/outcome'
import type { Unreachable } from '../guarantees/facts'
import type { Timed } from '../guarantees/membership/round-trips'
import type { NodeReply, NodeRequest } from '../node/node-event'
import type { StoreContext } from './context'
import { FewMap } from './few'
import type { ReplyListener } from './host'
import { soon } from './platform'
import type { AskOptions } from './receipt'
import { checkDeadline } from './waiters'

/** How long it is awaited who the members are, and that new ones are there, without a deadline. */
const membersMs = 5000

/** A request that is answered later. */
export interface Question {
  readonly request: NodeRequest & { readonly key?: string }
  /** True if it changes nothing, so that its outcome is never `unknown`. */
  readonly isRead: boolean
  readonly otherwise: Unreachable
  /** Returns what it must wait for before it starts; undefined if nothing. */
  readonly missing?: () => string | undefined
  /** Answers it in place of the members, as an engine does. */
  readonly instead?: (() => Promise<Outcome<NodeReply>>) | undefined
}

/** Asks the node, once it knows the members, and waits for the outcome. */
export async function askMembers(
  context: StoreContext,
  question: Question,
  options: AskOptions,
): Promise<Outcome<NodeReply>> {
  context.assertOpen()
  checkDeadline(options.deadline)
  context.questions ??= questions(context)
  return (context.questions as Questions).ask(question, options)
}

interface Questions extends ReplyListener {
  readonly ask: (question: Question, options: AskOptions) => Promise<Outcome<NodeReply>>
}

function questions(store: StoreContext): Questions {
  const { plan, clock, waiters, rights, isWaitedFor } = store
  const slots = new FewMap<OperationId, Slot[]>()
  let [asked, unknowns] = [0, 0]

  async function ask(question: Question, options: AskOptions): Promise<Outcome<NodeReply>> {
    const { request, isRead, otherwise, instead } = question
    // What is resumed may have been done before.
    const notBegun = (reason: string) =>
      isRead || options.operation === undefined ? failed(reason) : unknown(options.operation, reason)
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
    const patience = () => leftMs() ?? (isQueued ? undefined : membersMs)
    for (const missing of [whoIsUnknown, () => question.missing?.()]) {
      const reason = await awaited(missing, patience(), signal)
      if (reason !== undefined) return notBegun(reason)
    }
    store.assertOpen()
    const deadline = leftMs()
    const { name, shell } = store.currentNode()
    // After an unknown outcome there is another writer, so that its row in the register stays for who resumes it.
    const operation = options.operation ?? operationId(`${name}:${shell.state.life + unknowns}`, ++asked)
    const timed: NodeRequest & Timed =
      given === undefined ? request : { ...request, deadlineAtMs: startMs + duration(given) }
    const again = () => store.currentNode().shell.ask(operation, timed, true)
    const slot: Slot = { outcome: undefined, isRead, again: isQueued ? again : undefined }
    slots.set(operation, [...(slots.get(operation) ?? []), slot])
    shell.ask(operation, timed, options.operation !== undefined)
    const over = (reason: string) => {
      // What is still tried would keep others of its datum waiting, and could be done twice when it is resumed elsewhere.
      const isEnded = request.kind !== 'members' && slots.get(operation)?.length === 1
      const ended = isEnded ? end(operation) : undefined
      return slot.outcome ?? (isRead || ended?.kind === 'failed' ? failed(reason) : unknown(operation, reason))
    }
    try {
      const outcome = await waiters.wait({ check: () => slot.outcome, over, deadline, signal })
      if (outcome.kind === 'unknown') unknowns++
      return outcome.kind === 'ok' ? outcome : { ...outcome, reason: `${outcome.reason}${whoIsMissing()}` }
    } finally {
      const left = slots.get(operation)?.filter(other => other !== slot) ?? []
      if (left.length === 0) slots.delete(operation)
      else slots.set(operation, left)
    }
  }

  /** Nobody waits any more for what would be tried again. What the node says of it is certain. */
  function end(operation: OperationId): Outcome<NodeReply> | undefined {
    const request = { kind: 'end', of: operation } as const
    try {
      return store.currentNode().shell.request(request)
    } catch {
      // A recipe has ended its own wait, in the middle of a step.
      soon(() => store.currentNode().shell.request(request))
      return undefined
    }
  }

  /** Waits until nothing is missing, before anything is asked for; tells what was missing to the end. */
  async function awaited(
    missing: () => string | undefined,
    deadline: Duration | undefined,
    signal: AskOptions['signal'],
  ): Promise<string | undefined> {
    if (missing() === undefined) return undefined
    const outcome = await waiters.wait({
      check: () => (missing() === undefined ? ok(undefined) : undefined),
      over: reason => failed(`${missing()} ${reason}`),
      deadline,
      signal,
    })
    return outcome.kind === 'ok' ? undefined : outcome.reason
  }

  /** A store that joins others hears from them who the members are. */
  function whoIsUnknown(): string | undefined {
    const areKnown = !isWaitedFor || store.state().members.epoch > 0
    return areKnown ? undefined : `No peer has sent the list of members.${store.refusal()}`
  }

  /** Mostly the reason why members do not agree. */
  function whoIsMissing(): string {
    const { name: self, shell, peers } = store.currentNode()
    const { members, voting } = shell.state
    const missing = members.members.filter(name => name !== self && !peers.names.has(name))
    const away = missing.length === 0 ? [] : [`Not connected: ${missing.join(', ')}.`]
    return ['', ...away, ...voting.lost.values()].join(' ')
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

/** Where the answer to one call is put. */
interface Slot {
  outcome: Outcome<NodeReply> | undefined
  readonly isRead: boolean
  /** Asks the next instance, for what is asked until it is answered. */
  readonly again: (() => void) | undefined
}

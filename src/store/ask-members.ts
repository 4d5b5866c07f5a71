/**
 * Runs operations that need the members, such as strong reads and updates. It waits for enough connections, passes the
 * request to the node, and resolves with the node's reply.
 *
 * For members that are connected but silent, see `guarantees/membership/round-trips.ts`.
 */

import { duration } from '../core/base/duration'
import { failed, type OperationId, type Outcome, ok, operationId, unknown } from '../core/base/outcome'
import { votersOf } from '../node/members'
import type { NodeReply, NodeRequest } from '../node/node-event'
import type { Unreachable } from '../schema/facts'
import { FewMap } from './collections'
import type { StoreContext } from './context'
import type { ReplyListener } from './host'
import type { AskOptions } from './receipt'
import { alarm } from './timers'
import { checkDeadline, notStarted, type Wait } from './waiters'

/**
 * Returns how many members an operation needs. Undefined means a majority, which a client can reach through any one
 * member.
 */
type Needed = ((members: readonly string[]) => number) | undefined

/** How long an operation without a deadline waits for a connection, if its transports report no progress. */
const absentMs = 2400
/** How long an operation without a deadline waits for the list of members, or for a new member to connect. */
const membersMs = 5000
/** How long it waits while one attempt to connect follows another. */
const connectingMs = 30_000
/** How often it checks the transports meanwhile. */
const checkMs = 50

/**
 * Returns why a store reaches too few members. Returns undefined if it reaches enough, or if the node will report a
 * more specific error.
 */
function unreached(store: StoreContext, needed: Needed): string | undefined {
  const { self, members, isRemoved } = store.state()
  if (store.isWaitedFor && members.epoch === 0) {
    const prefix = store.currentNode().peers.names.size === 0 ? 'Not connected. ' : ''
    return `${prefix}No peer has sent the list of members.${store.refusal()}`
  }
  const away = absentMembers(store)
  if (away.length === 0 || isRemoved) return undefined
  const { length } = members.members
  const count = needed?.(members.members) ?? (votersOf(members).includes(self) ? (length >> 1) + 1 : 1)
  if (length - away.length >= count || count > length) return undefined
  return `${notConnected(away)}${store.refusals.problem() === undefined ? '' : store.refusal()}`
}

function absentMembers(store: StoreContext): readonly string[] {
  const { name: self, shell, peers } = store.currentNode()
  return shell.state.members.members.filter(name => name !== self && !peers.names.has(name))
}

const notConnected = (names: readonly string[]): string => `Not connected: ${names.join(', ')}.`

/** Adds the members that cannot answer to a reason. They come first if they are the cause. */
function withCause(store: StoreContext, needed: Needed, reason: string): string {
  if (store.isClosed) return reason
  const { members, voting } = store.state()
  const away = absentMembers(store)
  const lost = [...voting.lost.values()]
  const cause = unreached(store, needed)
  if (cause !== undefined) return [cause, reason, ...lost].join(' ')
  const able = members.members.filter(name => !voting.lost.has(name) && !away.includes(name))
  const isLossCause = able.length < (needed?.(members.members) ?? (members.members.length >> 1) + 1)
  const rest = away.length === 0 ? [] : [notConnected(away)]
  return (isLossCause ? [...lost, reason, ...rest] : [reason, ...rest, ...lost]).join(' ')
}

/** Watches the connections for one operation without a deadline. */
interface ConnectionWatch {
  /** Returns true if too few members are reached, and connecting has failed or takes too long. */
  readonly isOver: () => boolean
  readonly stop: () => void
}

function connectionWatch(store: StoreContext, needed: Needed): ConnectionWatch {
  const { clock, waiters } = store
  let sinceMs: number | undefined
  const recheck = alarm(clock, () => waiters.settle())
  return {
    isOver() {
      if (unreached(store, needed) === undefined) {
        sinceMs = undefined
        return false
      }
      sinceMs ??= clock.monotonicMs()
      recheck.set(checkMs)
      return clock.monotonicMs() - sinceMs >= patienceMs(store)
    },
    stop: recheck.cancel,
  }
}

/** Returns how long it is worth waiting for connections, as they are now. */
export function patienceMs(store: StoreContext): number {
  const { self, members } = store.state()
  const transports = store.options.peers ?? []
  const dialers = transports.filter(({ role }) => role === 'client')
  const links = [...store.currentNode().peers.links.all]
  const open = links.filter(({ stage }) => stage === 'open')
  if (open.length < links.length) return connectingMs
  const isRefused = store.refusals.problem() !== undefined
  const dialed = open.filter(link => link.connection.isIncoming === false).length
  if (!isRefused && dialers.filter(each => each.hasFailed?.() === false).length > dialed) return connectingMs
  const failures = dialers.filter(each => each.hasFailed?.()).length
  const hasFailed = isRefused || (failures > 0 && failures + dialed >= dialers.length)
  // Other members may still dial this one, and a server may still send the list of members.
  const mayCome =
    members.epoch === 0 ? open.length > 0 : votersOf(members).includes(self) && dialers.length < transports.length
  if (hasFailed && !mayCome) return 0
  // The list of members follows the handshake.
  return open.reduce((ms, link) => Math.max(ms, 4 * link.roundTripMs), members.epoch === 0 ? membersMs : absentMs)
}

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
  if (!question.isRead) context.ownership?.assertOwn()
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
  let changes = 0

  async function ask(
    question: MemberRequest,
    options: AskOptions,
    watch: ConnectionWatch | undefined,
  ): Promise<Outcome<NodeReply>> {
    const { request, isRead, otherwise, needed, instead } = question
    const notBegun = (reason: string) => notStarted(isRead ? undefined : options.operation, reason)
    if (options.signal?.aborted === true) return notBegun('The signal was aborted before the operation started.')
    if (instead !== undefined) return instead()
    // Fails early only if all fields of the group are read-only. Otherwise the member that receives the change decides.
    const denied = plan.agreed.flatMap(({ key, label }) =>
      isRead || key !== request.key ? [] : rights.problemOf(label),
    )
    if (denied[0] !== undefined && !denied.includes(undefined)) return notBegun(denied[0])
    const isQueued = otherwise === 'queue'
    const { deadline: given, signal } = options
    const startMs = clock.monotonicMs()
    const faultBefore = waiters.lastFault
    const leftMs = () =>
      given === undefined ? undefined : Math.max(0, duration(given) - (clock.monotonicMs() - startMs))
    const first = watch ? needed : (question.neededFirst ?? needed)
    // The node keeps queued operations in their order, so they wait here only for the list of members.
    const absent = () => (isQueued && store.state().members.epoch > 0 ? undefined : unreached(store, first))
    const reason =
      (await awaited(absent, { deadline: leftMs(), signal, isQueued }, watch)) ??
      (await awaited(() => question.missing?.(), {
        deadline: leftMs() ?? (isQueued ? undefined : membersMs),
        signal,
        isQueued,
      }))
    if (reason !== undefined) return notBegun(waiters.withFaultSince(faultBefore, reason))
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
    const effect = isRead ? undefined : operation
    const outcome = await waiters.wait({ check, over, deadline, signal, isQueued, operation: effect })
    if (outcome.kind === 'unknown') unknowns++
    slot.again = undefined
    try {
      const left = slots.get(operation)?.filter(other => other !== slot) ?? []
      if (left.length === 0) slots.delete(operation)
      else slots.set(operation, left)
      if (outcome.kind === 'ok') return outcome
      return { ...outcome, reason: withCause(store, needed, waiters.withFaultSince(faultBefore, outcome.reason)) }
    } catch (error) {
      // A rejection would claim that the operation had no effect.
      store.onError(error)
      return outcome
    }
  }

  /** Cancels the retries of an operation. If the node replies `failed`, the operation has had no effect. */
  function end(operation: OperationId): Outcome<NodeReply> | undefined {
    const request = { kind: 'end', of: operation } as const
    const { shell } = store.currentNode()
    try {
      return shell.request(request)
    } catch {
      // The step has thrown, or the signal was aborted inside a change callback, while the node is busy.
      shell.insist(operation, request)
      return undefined
    }
  }

  /** Waits for a precondition. Resolves to undefined once it holds, or to the reason for giving up. */
  async function awaited(
    missing: () => string | undefined,
    limits: Pick<Wait<unknown>, 'deadline' | 'signal' | 'isQueued'>,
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
    ask(question, options, watch) {
      if (question.isRead) return ask(question, options, watch)
      changes++
      return ask(question, options, watch).finally(() => changes--)
    },
    hasChanges: () => changes > 0,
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
  again: (() => void) | undefined
}

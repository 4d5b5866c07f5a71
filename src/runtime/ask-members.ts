/**
 * Runs operations that need the members, such as strong reads and updates. It waits for enough connections, passes the
 * call to its queue (`calls/`), and explains a failure.
 *
 * For members that are connected but silent, see `guarantees/membership/round-trips.ts`.
 */

import { isOverloaded } from '../core/base/admission'
import { duration } from '../core/base/duration'
import { failed, ok } from '../core/base/outcome'
import { votersOf } from '../protocol/base/members'
import type { NodeRequest } from '../protocol/kernel/node-event'
import type { Unreachable } from '../schema/facts'
import { CallQueues, type CallRequest } from './calls/call-queues'
import { NodeOperations, type OperationKind } from './calls/node-operations'
import type { Attempt, Reply, Started } from './calls/round'
import type { EngineRegisters, StoreContext } from './context'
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
  /** A transfer continues on the next connection, so that is worth waiting for, however the last one ended. */
  let hasTransfer = false
  const recheck = alarm(clock, () => waiters.settle())
  return {
    isOver() {
      if (unreached(store, needed) === undefined) {
        sinceMs = undefined
        hasTransfer = store.state().members.members.some(name => store.currentNode().peers.isBusy(name, 'votes'))
        return false
      }
      sinceMs ??= clock.monotonicMs()
      recheck.set(checkMs)
      return (
        clock.monotonicMs() - sinceMs >=
        Math.max(patienceMs(store), hasTransfer && !store.refusals.isFinal() ? membersMs : 0)
      )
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

/**
 * Returns true if a member may apply its rules to this store's changes. They must see each change by itself, and an
 * earlier release does not announce them.
 */
export function checksEachChange(store: StoreContext): boolean {
  const { open } = store.currentNode().peers.links
  const links = votersOf(store.state().members).flatMap(name => open.get(name) ?? [])
  return links.length === 0 || links.some(link => link.hasRules || link.level < 5)
}

export interface MemberRequest extends Pick<CallRequest, 'kind' | 'label' | 'keys' | 'protocol'> {
  readonly request: NodeRequest & { readonly key?: string }
  /** True if it changes nothing, so that its outcome is never `unknown`. */
  readonly isRead: boolean
  readonly otherwise: Unreachable
  readonly needed?: Needed
  /** The members that its first round needs, if those are fewer. With a deadline, it starts once it reaches them. */
  readonly neededFirst?: Needed
  /** Returns the reason why it cannot start yet, or undefined if it can. */
  readonly missing?: () => string | undefined
  /** Set if an engine runs it instead of the members. */
  readonly engine?: EngineRegisters | undefined
}

/** Queues a call, once the node knows the members, and waits for its outcome. */
export async function askMembers(context: StoreContext, question: MemberRequest, options: AskOptions): Promise<Reply> {
  context.assertOpen()
  if (!question.isRead) context.ownership?.assertOwn()
  checkDeadline(options.deadline)
  const isPatient = options.deadline !== undefined || question.otherwise === 'queue'
  const watch = isPatient || question.engine ? undefined : connectionWatch(context, question.needed)
  const own = questionsOf(context)
  const changes = question.isRead ? 0 : 1
  own.changes += changes
  try {
    const reply = ask(context, question, options, watch)
    if (!question.isRead) context.onUpdate?.(question.label, reply)
    return await reply
  } finally {
    own.changes -= changes
    watch?.stop()
  }
}

export function startOnNode(store: StoreContext, request: NodeRequest, attempt: Attempt, kind: OperationKind): Started {
  return questionsOf(store).operations.start(request, attempt, kind)
}

interface Questions extends ReplyListener {
  readonly queues: CallQueues
  readonly operations: NodeOperations
  /** The number of changes that wait for their outcome. */
  changes: number
}

function questionsOf(store: StoreContext): Questions {
  if (store.questions !== undefined) return store.questions as Questions
  const queues = new CallQueues(store)
  const operations = new NodeOperations(store)
  const own: Questions = {
    queues,
    operations,
    changes: 0,
    hasChanges: () => own.changes > 0,
    replied: (operation, outcome) => operations.replied(operation, outcome),
    ended: reason => operations.restarted(reason),
  }
  store.questions = own
  return own
}

async function ask(
  store: StoreContext,
  question: MemberRequest,
  { deadline, signal, operation }: AskOptions,
  watch: ConnectionWatch | undefined,
): Promise<Reply> {
  const { clock, waiters } = store
  const { kind, label, keys, protocol, request, isRead, otherwise, needed, engine } = question
  const notBegun = (reason: string) => notStarted(isRead ? undefined : operation, reason)
  if (signal?.aborted === true) return notBegun('The signal was aborted before the operation started.')
  const isQueued = otherwise === 'queue'
  const deadlineAtMs = deadline === undefined ? Infinity : clock.monotonicMs() + duration(deadline)
  const faultBefore = waiters.lastFault
  if (engine === undefined) {
    const problem = deniedHere(store, question) ?? (await unready(store, question, deadlineAtMs, signal, watch))
    if (problem !== undefined) return notBegun(waiters.withFaultSince(faultBefore, problem))
    store.assertOpen()
  }

  const patienceMs = deadline === undefined && !isQueued ? engine?.timing.triedMs : undefined
  const call = {
    kind,
    label,
    keys,
    protocol,
    request,
    isRead,
    isQueued,
    operation,
    deadlineAtMs,
    signal,
    isReachable: () => engine !== undefined || unreached(store, needed) === undefined,
    isDisconnected: watch?.isOver,
    patienceMs,
  }
  const outcome = await questionsOf(store).queues.run(call)
  if (outcome.kind === 'ok') return outcome
  try {
    if (isOverloaded(outcome.reason)) store.observer?.overloaded?.(kind)
    const reason = waiters.withFaultSince(faultBefore, outcome.reason)
    return { ...outcome, reason: engine ? withProblemOf(engine, reason) : withCause(store, needed, reason) }
  } catch (error) {
    // A rejection would claim that the operation had no effect.
    store.onError(error)
    return outcome
  }
}

function withProblemOf(engine: EngineRegisters, reason: string): string {
  const problem = engine.problem()
  return problem === undefined || reason.includes(problem) ? reason : `${problem} ${reason}`
}

/** Fails early only if all fields of the group are read-only. Otherwise the member that receives the change decides. */
function deniedHere({ plan, rights }: StoreContext, { isRead, request }: MemberRequest): string | undefined {
  if (isRead) return undefined
  const denied = plan.agreed.filter(({ key }) => key === request.key).map(({ label }) => rights.problemOf(label))
  return denied.includes(undefined) ? undefined : denied[0]
}

/** Waits until a call can start. Resolves to undefined then, or to the reason for giving up. */
async function unready(
  store: StoreContext,
  { otherwise, needed, neededFirst, missing = () => undefined }: MemberRequest,
  deadlineAtMs: number,
  signal: AskOptions['signal'],
  watch: ConnectionWatch | undefined,
): Promise<string | undefined> {
  const isQueued = otherwise === 'queue'
  const leftMs = () => (deadlineAtMs === Infinity ? undefined : Math.max(0, deadlineAtMs - store.clock.monotonicMs()))
  const first = watch ? needed : (neededFirst ?? needed)
  // Queued operations keep their order in their queue, so they wait here only for the list of members.
  const absent = () => (isQueued && store.state().members.epoch > 0 ? undefined : unreached(store, first))
  return (
    (await awaited(store, absent, { deadline: leftMs(), signal, isQueued }, watch)) ??
    (await awaited(store, missing, { deadline: leftMs() ?? (isQueued ? undefined : membersMs), signal, isQueued }))
  )
}

/** Waits for a precondition. Resolves to undefined once it holds, or to the reason for giving up. */
async function awaited(
  store: StoreContext,
  missing: () => string | undefined,
  limits: Pick<Wait<unknown>, 'deadline' | 'signal' | 'isQueued'>,
  watch?: ConnectionWatch,
): Promise<string | undefined> {
  if (missing() === undefined) return undefined
  const outcome = await store.waiters.wait({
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

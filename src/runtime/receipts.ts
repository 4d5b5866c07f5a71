/** Implements receipts. A receipt needs only the id of its change, so it also works after a restart. */

import { type CausalContext, hasSeen, rangeContext } from '../clocks/causal-context'
import type { Dot } from '../clocks/dot'
import { isReplicaId, type ReplicaId, replicaIdParts } from '../clocks/replica-id'
import { InvariantError, invariant, show } from '../core/base/error'
import {
  failed,
  type OperationId,
  type Outcome,
  ok,
  operationIdParts,
  parseOperationId,
  unknown,
} from '../core/base/outcome'
import { votersOf } from '../protocol/base/members'
import { isReached, type ReceiptLevel, type ReceiptState } from '../protocol/base/receipt-level'
import { awaitsServer, type Fate, fateIn } from '../protocol/outbox/client/queries'
import { classOfOperation, receiptIn } from '../protocol/status'
import type { StoreContext } from './context'
import { onDisk } from './persistence/on-disk'
import { soon } from './platform'
import type { ReachedOptions, Receipt } from './receipt'
import { checkDeadline, faultReason, notStarted } from './waiters'

/** Without an operation nothing has changed, and the receipt has reached every level. */
export function receiptFor(context: StoreContext, operation: OperationId | undefined): Receipt {
  return {
    operation,
    state: () => receiptState(context, operation),
    reached: (level, options) => reached(context, operation, level, options),
  }
}

/** Validates an operation id from the application, and returns its receipt. */
export function receiptOfOperation(context: StoreContext, text: OperationId): Receipt {
  const operation = parseOperationId(text)
  const { id } = dotOf(operation)
  invariant(
    isReplicaId(id) && replicaIdParts(id).incarnation > 0,
    'operation-id',
    () =>
      `Receipt: expected the operation of a change, such as "till-1#2/5", got ${show(text)}. ` +
      'For strong data, retry with { operation } instead.',
  )
  askWhoSaved(context, operation)
  return receiptFor(context, operation)
}

/**
 * A sole server reports its saved changes on each connection. Other members must be asked, and so must a central server
 * that is reached through another server.
 */
function askWhoSaved(context: StoreContext, operation: OperationId): void {
  const { id, counter } = dotOf(operation)
  const dots = rangeContext(id, 1, counter)
  const { outbox, members } = context.state()
  const isAlone = votersOf(members).length === 1 && outbox.upstream === votersOf(members)[0]
  const request = { kind: 'await', of: classOfOperation(operation), dots }
  // Deferred, because a change callback may look up a receipt, and the node accepts no request while one runs.
  if (outbox.role === 'follower' && !isAlone) soon(() => context.currentNode().shell.ask(operation, request, false))
}

async function reached(
  context: StoreContext,
  operation: OperationId | undefined,
  level: ReceiptLevel | 'accepted',
  { deadline, signal }: ReachedOptions = {},
): Promise<Outcome<ReceiptState>> {
  context.assertOpen()
  checkDeadline(deadline)
  invariant(level !== 'engine' || context.relay !== undefined, 'argument', () => {
    return 'Receipt: this store has no relay engine. Open it with engine: { relay: … }.'
  })
  try {
    // Throws for an invalid level before waiting.
    if (level !== 'accepted') isReached(receiptState(context, operation), level)
    if (operation === undefined) return ok(receiptState(context, operation))
    if (level !== 'accepted' && level !== 'saved') askWhoSaved(context, operation)
  } catch (error) {
    if (error instanceof InvariantError) throw error
    context.onError(error)
    return notStarted(operation, faultReason(error))
  }
  const check = (): Outcome<ReceiptState> | undefined => {
    const fate = fateOf(context, operation)
    if (fate?.kind === 'dropped' || (fate?.kind === 'doubtful' && level !== 'saved'))
      return unknown(operation, fate.reason, { got: 0, by: [] })
    const reason = fate?.kind === 'rejected' ? fate.reason : undefined
    if (reason !== undefined)
      return failed(
        level === 'accepted' ? reason : `The change was undone because another store rejected it: ${reason}`,
      )
    const state = receiptState(context, operation)
    const isDone = level === 'accepted' ? hasVerdict(context, fate) : isReached(state, level)
    return isDone ? ok(state, { by: state.by }) : undefined
  }
  const over = (reason: string) => {
    const { by, membersCount } = receiptState(context, operation)
    const members = membersCount === 0 ? ' No members are known.' : ''
    return unknown(operation, `The change was applied locally.${members} ${reason}`, { got: by.length, by })
  }
  return context.waiters.wait({ check, over, deadline, signal, operation })
}

/** An operation id is the writer and the last counter (the dot) of its change. */
function dotOf(operation: OperationId): Dot {
  const { replica, number } = operationIdParts(operation)
  return { id: replica as ReplicaId, counter: number }
}

const fateOf = (context: StoreContext, operation: OperationId): Fate | undefined =>
  fateIn(context.state(), context.plan, classOfOperation(operation), dotOf(operation))

/** A server accepts its own changes. So does a store without peers, unless its storage has synced with a server. */
function hasVerdict(context: StoreContext, fate: Fate | undefined): boolean {
  const state = context.state()
  if (awaitsServer(state)) return fate?.kind === 'accepted' || fate?.kind === 'provisional'
  const { authorize, peers } = context.options
  const isServer = authorize !== undefined && !peers?.some(({ role }) => role === 'client')
  return !context.isWaitedFor || isServer || state.outbox.role === 'authority'
}

/** Returns the members that have saved a change. An empty change counts as saved by all. */
export function receiptState(context: StoreContext, operation: OperationId | undefined): ReceiptState {
  const state = context.state()
  const { relay } = context
  if (operation === undefined) {
    const by = votersOf(state.members)
    return { isSaved: true, by, membersCount: by.length, ...(relay && { isInEngine: true }) }
  }
  const { id, counter } = dotOf(operation)
  const of = classOfOperation(operation)
  const receipt = { ...receiptIn(state, operation), isSaved: hasSeen(onDisk(context.currentNode(), of), id, counter) }
  const { follower } = state.outbox[of]
  const fate = fateOf(context, operation)?.kind
  // A server also saves the ids of rejected and dropped changes, which must not count as saved.
  if (fate === 'rejected' || fate === 'dropped') return { ...receipt, isSaved: false, by: [] }
  if (follower !== undefined) {
    const has = (dots: CausalContext): boolean => hasSeen(dots, id, counter)
    const isDurable = has(follower.durable) || (receipt.by.length > 0 && !has(follower.outbox.dots))
    const voters = votersOf(state.members)
    const hasSaved = (name: string): boolean =>
      voters.length + follower.savedBy.length === 1
        ? isDurable
        : follower.savedBy.some(row => row.name === name && has(row.dots)) || receipt.by.includes(name)
    const by = fate === 'accepted' ? voters.filter(hasSaved) : []
    return { ...receipt, by }
  }
  if (relay === undefined) return receipt
  return { ...receipt, isInEngine: relay.hasDot(of, id, counter) }
}

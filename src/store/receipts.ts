/**
 * Receipts of changes: found by their operation, in this life of a store or a later one.
 */
import { invariant, show } from '../core/base/error'
import { type OperationId, operationIdParts, parseOperationId } from '../core/base/operation-id'
import { failed, type Outcome, ok, unknown } from '../core/base/outcome'
import { isReplicaId, type ReplicaId, replicaIdParts } from '../core/clock/replica-id'
import { isReached, type ReceiptLevel, type ReceiptState } from '../guarantees/receipt-level'
import { votersOf } from '../node/members'
import { classOfOperation, isAccepted, receiptIn, rejectionOf } from '../node/replicated/receipts'
import type { StoreContext } from './context'
import type { ReachedOptions, Receipt } from './receipt'
import { checkDeadline } from './waiters'

/** The receipt of a change; of none, it says that it is done. */
export function receiptFor(context: StoreContext, operation: OperationId | undefined): Receipt {
  return {
    operation,
    state: () => receiptState(context, operation),
    reached: (level, options) => reached(context, operation, level, options),
  }
}

/** The receipt of a change by the text of its operation. */
export function receiptOfOperation(context: StoreContext, text: OperationId): Receipt {
  const operation = parseOperationId(text)
  const { replica } = operationIdParts(operation)
  invariant(isReplicaId(replica) && replicaIdParts(replica).incarnation > 0, 'operation-id', () => {
    return `Receipt: expected the operation of a change, such as "till-1#2/5", got ${show(text)}. For strong data, retry with { operation } instead.`
  })
  return receiptFor(context, operation)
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
  // Bad input is refused now, not after the first answer.
  if (level !== 'accepted') isReached(receiptState(context, operation), level)
  if (operation === undefined) return ok(receiptState(context, operation))
  const check = (): Outcome<ReceiptState> | undefined => {
    const reason = rejectionOf(context.state(), operation)
    if (reason !== undefined)
      return failed(
        level === 'accepted' ? reason : `The change was undone because another store rejected it: ${reason}`,
      )
    const state = receiptState(context, operation)
    // A store without peers, or with `authorize`, has the last word itself.
    const isDone =
      level === 'accepted' ? context.decides || isAccepted(context.state(), operation) : isReached(state, level)
    return isDone ? ok(state, { by: state.by }) : undefined
  }
  const over = (reason: string) => {
    const { by, membersCount } = receiptState(context, operation)
    const made =
      membersCount === 0 ? 'The change was applied locally. No members are known.' : 'The change was applied locally.'
    return unknown(operation, `${made} ${reason}`, { got: by.length, by })
  }
  return context.waiters.wait({ check, over, deadline, signal })
}

/** Who has the change on disk. What was not changed everybody has. */
function receiptState(context: StoreContext, operation: OperationId | undefined): ReceiptState {
  const state = context.state()
  const { relay } = context
  if (operation === undefined) {
    const by = votersOf(state.members)
    return { isSaved: true, by, membersCount: by.length, ...(relay && { isInEngine: true }) }
  }
  const receipt = receiptIn(state, operation)
  if (relay === undefined) return receipt
  const { replica, number } = operationIdParts(operation)
  return { ...receipt, isInEngine: relay.hasDot(classOfOperation(operation), replica as ReplicaId, number) }
}

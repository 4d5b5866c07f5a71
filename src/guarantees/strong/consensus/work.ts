/**
 * Translates between a node's requests and CASPaxos: the operation for each kind of work, and the reply for its
 * outcome.
 */

import { mapOutcome, type OperationId, type Outcome } from '../../../core/base/outcome'
import type { NodeReply } from '../../../protocol/kernel/node-event'
import type { CasAnswer, CasOptions } from '../../../quorum/protocols/cas-operation'
import { casChange, casPrepared, casRead } from '../../../quorum/protocols/cas-paxos'
import type { CasChange } from '../../../quorum/protocols/cas-state'
import { asUnknown } from '../../membership/operations'
import { checkData, checkResult, type RegisterValue } from '../register/register-value'
import { trimRows, writersMax } from '../register/results'
import { isSameState } from '../register/state-diff'
import type { RunningOperation, StrongContext, StrongWork, WaitingOperation } from '../state/strong-state'
import { changeOfMembers, renewal } from './members-register'

export function operationOf(
  context: StrongContext,
  id: OperationId,
  work: StrongWork,
  options: CasOptions<RegisterValue>,
): RunningOperation['operation'] {
  if (work.kind === 'round') {
    // The clients' changes are proposed only if the round finds the state that they are based on.
    const { base, next } = work
    return casPrepared(id, found => (base && next && isSameState(found, base) ? next : found), options)
  }
  if (work.kind === 'batch') return casPrepared(id, work.prepared, options)
  const change = changeOf(context, work)
  return change === undefined
    ? casRead(id, options)
    : casChange(id, change, 'rows' in work && work.rows ? { ...options, rowsMax: writersMax } : options)
}

function changeOf(context: StrongContext, work: StrongWork): CasChange<RegisterValue, unknown> | undefined {
  if (work.kind === 'update') {
    return (value = {}, version) => {
      const { data, result } = work.change(value, version)
      const next = data === value ? value : checkData(data)
      return { value: next, result: checkResult(result), rows: trimRows }
    }
  }
  if (work.kind === 'renew') return renewal(context.members)
  return work.kind === 'members' || work.kind === 'settle' ? changeOfMembers(context.members, work) : undefined
}

/** Converts the outcome of CASPaxos into the reply for the caller. */
export function replyTo(
  { id, work, isRetry }: WaitingOperation,
  outcome: Outcome<CasAnswer<RegisterValue, unknown>>,
): Outcome<NodeReply> {
  if (outcome.kind !== 'ok') return isRetry && work.kind !== 'read' ? asUnknown<never>(id, outcome) : outcome
  return mapOutcome(
    outcome,
    ({ result, version, place }): NodeReply =>
      work.kind === 'read'
        ? { kind: 'data', data: (result as RegisterValue | undefined) ?? {}, version, place }
        : { kind: 'updated', result, version, place },
  )
}

/** Keeps the changes that a room's store makes during a purge, without saving its deleted content again. */

import { contextLeq } from '../../clocks/causal-context'
import type { ReplicatedRequest } from '../../protocol/kernel/node-event'
import type { NodeState } from '../../protocol/state/node-state'
import { diff } from '../../replica/diff'
import type { NodeInstance } from '../../runtime/context'
import type { Plan } from '../../runtime/plan'

/** An instance hands its whole state to the next one. Returns a filter that passes only the changes since `saved`. */
export function onlyUnsaved(plan: Plan, saved: NodeState): NonNullable<NodeInstance['handedOver']> {
  return (request, next) => {
    if (request.kind !== 'join') return request
    const { of, delta } = request as Extract<ReplicatedRequest, { kind: 'join' }>
    const known = saved[of].sync.replica
    // Something else may have replaced the records. The whole state is then the only copy.
    const isStored = contextLeq(known.seen, next[of].sync.replica.seen)
    return isStored ? { ...request, delta: diff(plan[of], delta, known) } : request
  }
}

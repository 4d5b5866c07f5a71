// The JSON requests of simulated clients, and the data that they change.

import { addWinsSet, pnCounter, type ReceiptLevel, struct, view } from 'meldkit'
import type { NodeReply } from '../../../../src/protocol/kernel/node-event'
import type { NodeRequest, NodeState } from '../../../protocol/support/full-node'

/**
 * A change adds an element to both sets atomically. A counter could not show that, because its delta includes the
 * writer's earlier changes, even those not yet received.
 */
export const Eventual = struct({ items: addWinsSet<number>(), twins: addWinsSet<number>() })
/** Causal data: an element names those that its author had seen. */
export const Causal = struct({ items: addWinsSet<string>(), count: pnCounter() })
export type State = NodeState<typeof Eventual, typeof Causal>

export type Request =
  | { readonly of: 'eventual' | 'causal'; readonly add: number; readonly level: ReceiptLevel }
  | { readonly strong: string; readonly write: number }
  | { readonly strong: string; readonly cas: readonly [number | null, number] }
  | { readonly strong: string; readonly read: true }
  | { readonly add: readonly string[]; readonly remove: readonly string[] }

/** Converts a reply for the history. */
export function plainReply(reply: NodeReply): unknown {
  if (reply.kind === 'data') return reply.data.v ?? null
  return reply.kind === 'updated' ? reply.result : null
}

/** Converts a JSON request for the node. */
export function requestOf(request: Request, state: State): NodeRequest<typeof Eventual, typeof Causal> {
  if ('of' in request) {
    const { of, add } = request
    if (of === 'eventual')
      return {
        kind: 'change',
        of,
        recipe: edit => {
          edit.items.add(add)
          edit.twins.add(add)
        },
      }
    const seen = [...view(Causal, state.causal.sync.replica).items].map(item => item.split(':')[0])
    return {
      kind: 'change',
      of,
      recipe: edit => {
        edit.items.add(`${add}:${seen.join(',')}`)
        edit.count.increment()
      },
    }
  }
  if ('add' in request) return { kind: 'members', add: request.add, remove: request.remove }
  const key = request.strong
  if ('read' in request) return { kind: 'read', key }
  return {
    kind: 'update',
    key,
    change: data => {
      if ('write' in request) return { data: { v: request.write }, result: null }
      const [from, to] = request.cas
      return (data.v ?? null) === from ? { data: { v: to }, result: true } : { data, result: false }
    },
  }
}

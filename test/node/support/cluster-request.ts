// What clients ask of whole nodes, as JSON, and the data that they change.

import { addWinsSet, pnCounter, type ReceiptLevel, struct, view } from 'meldkit'
import type { NodeReply } from '../../../src/node/node-event'
import type { NodeRequest, NodeState } from './full-node'

/**
 * Eventual data: a change adds an element to two sets, to both or neither. A counter would not do: what is joined
 * beyond a gap has the sum of its writer, changes that are not there yet included.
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

/** A reply as it stands in the history. */
export function plainReply(reply: NodeReply): unknown {
  if (reply.kind === 'data') return reply.data.v ?? null
  return reply.kind === 'updated' ? reply.result : null
}

/** The request of a node that JSON stands for. */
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

// Checks the invariants of a node's state after each of its steps.

import type { Machine } from 'meldkit'
import type { NodeState } from '../../../src/protocol/state/node-state'
import { withWrappedNodes } from '../../support/wrapped-nodes'
import type { Area } from './invariant'
import { outbox } from './outbox'
import { partialSync } from './partial-sync'
import { strongClient } from './strong-client'

/** An area may read the state that a part adds to a node, so it must expect that state to be absent. */
export const areas = [outbox, partialSync, strongClient] as readonly Area[]

/** Receives one line for each invariant that a step has broken. */
export type Report = (finding: string) => void

/** The properties of an event that a finding names. */
interface Happening {
  readonly kind: string
  readonly from?: string
  readonly peer?: string
  readonly timer?: string
  readonly request?: unknown
  readonly message?: unknown
}

/** Reports the invariants that a step has broken. */
export function checkStep(before: NodeState, event: Happening, node: NodeState, report: Report = fail): void {
  if (node === before) return
  for (const { invariants, reads } of areas) {
    const old = reads(before)
    if (reads(node).every((value, at) => value === old[at])) continue
    for (const sentence in invariants) {
      const holds = invariants[sentence]!
      // An illegal state can last for many steps. Only the first is to blame.
      if (!holds(node, before) && (event.kind === 'start' || holds(before, before)))
        report(`${node.self} breaks an invariant after ${eventText(event)}: ${sentence}`)
    }
  }
}

/** Returns a node that checks each of its steps. By default, a step throws if it breaks an invariant. */
export function checked<Node extends object>(node: Node, report: Report = fail): Node {
  const { step } = node as Machine<NodeState, Happening, unknown>
  return {
    ...node,
    step(before: NodeState, event: Happening) {
      const next = step(before, event)
      checkStep(before, event, next.state, report)
      return next
    },
  }
}

/** Checks the steps of all stores that start during `run`. Stores from dist/ have another shell, and go unchecked. */
export const checkingStores = <T>(report: Report, run: () => Promise<T>): Promise<T> =>
  withWrappedNodes(node => checked(node, report), run)

function fail(finding: string): never {
  throw new Error(finding)
}

/** Returns a text such as "message outbox submit from ann". */
function eventText({ kind, from, peer, timer, request, message }: Happening): string {
  const { to, ...rest } = (message ?? {}) as { readonly to?: string }
  const details = [request, message, ...Object.values(rest)].map(each => (each as Partial<Happening> | null)?.kind)
  return [kind, to, ...details, timer, peer, from && `from ${from}`].filter(Boolean).join(' ')
}

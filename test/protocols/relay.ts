// A front node that passes each call to a slow back node. Without a bound on its open calls, it collapses in a rush.

import { failed, type OperationId, ok } from 'meldkit'
import type { LoadPhase, Scenario } from 'meldkit/simulate'

/** Ten times the capacity of 100 calls per second, and then a load that fits. */
const rush = [
  { perSecond: 1000, forMs: 1000 },
  { perSecond: 80, forMs: 2000 },
]

export function relayScenario(openMax: number, load: readonly LoadPhase[] = rush): Scenario<number, OperationId> {
  return {
    name: 'relay',
    nodes: 2,
    coreNodes: 2,
    faults: [],
    capacity: { nodes: { n2: { messageMs: 10 } } },
    progress: { windowMs: 500, okMin: 30 },
    workload: {
      operations: 0,
      load: load.map(phase => ({ to: ['n1'], ...phase })),
      request: (random, number) => [number, random],
      operation: input => ({ name: 'call', input }),
    },
    protocol: () => ({
      initial: 0,
      step(open, event) {
        if (event.kind === 'request') {
          const { operation } = event
          return open < openMax
            ? { state: open + 1, effects: [{ kind: 'send', to: 'n2', message: operation }] }
            : { state: open, effects: [{ kind: 'reply', operation, outcome: failed('overloaded') }] }
        }
        if (event.kind !== 'message') return { state: open, effects: [] }
        return event.from === 'n1'
          ? { state: open, effects: [{ kind: 'send', to: 'n1', message: event.message }] }
          : { state: open - 1, effects: [{ kind: 'reply', operation: event.message, outcome: ok(null) }] }
      },
    }),
  }
}

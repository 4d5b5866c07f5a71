// A service that collapses in a rush, found by the simulator's check of progress, and the gate that fixes it.

import assert from 'node:assert/strict'
import { failed, type OperationId, ok } from 'meldkit'
import type { Protocol } from 'meldkit/quorum'
import { type Scenario, simulate } from 'meldkit/simulate'

// n1 passes each call to its database n2, and refuses calls while `openMax` are open.
const service =
  (openMax: number): Protocol<number, OperationId, null, null> =>
  () => ({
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
  })

// #region rush
const rush: Scenario<number, OperationId, null, null> = {
  name: 'rush',
  protocol: service(Infinity),
  nodes: 2,
  coreNodes: 2,
  faults: ['pause'],
  capacity: { nodes: { n2: { messageMs: 10 } } }, // 100 calls per second
  workload: {
    operations: 0,
    timeoutMs: 200,
    load: [
      { perSecond: 1000, forMs: 1000, to: ['n1'] },
      { perSecond: 80, forMs: 2000, to: ['n1'] },
    ],
    request: random => [null, random],
    operation: () => ({ name: 'call' }),
  },
  progress: { windowMs: 500, okMin: 30 },
}

simulate(rush).failure?.problem.verdict?.guarantee // => 'progress'
simulate({ ...rush, protocol: service(10) }, { seeds: 20 }).failure // => undefined
// #endregion

// Without the gate, the backlog also outlasts the rush.
const after = simulate({ ...rush, progress: { fromMs: 2000, windowMs: 500, okMin: 1 }, faults: [] })
assert.match(after.failure?.problem.text ?? '', /From 2,000 to 2,500 ms, 0 calls succeeded/)

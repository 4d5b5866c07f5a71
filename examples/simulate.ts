// The code of docs/simulate.md: simulating a Meldkit type, then finding a bug in a custom protocol.

// #region type
import { type AddWinsSetEdit, addWinsSet } from 'meldkit'
import { assertScenario, gossipScenario } from 'meldkit/simulate'

const tags = {
  name: 'tags',
  type: addWinsSet<string>(),
  edits: ['tea', 'jam', '-tea'],
  apply: (set: AddWinsSetEdit<string>, op: string) => (op.startsWith('-') ? set.delete(op.slice(1)) : set.add(op)),
}
assertScenario(gossipScenario(tags), { seeds: 100 })

// #endregion

import assert from 'node:assert/strict'

// #region protocol
import { ok } from 'meldkit'
import type { Protocol } from 'meldkit/quorum'
import { type Scenario, simulate } from 'meldkit/simulate'

type Cart = readonly string[]

// Each of two nodes sends its cart to the other after every change.
const shop =
  (merge: (ours: Cart, theirs: Cart) => Cart): Protocol<Cart, Cart, string, null> =>
  ({ id }) => ({
    initial: [],
    step(cart, event) {
      if (event.kind === 'message') return { state: merge(cart, event.message), effects: [] }
      if (event.kind !== 'request') return { state: cart, effects: [] }
      const state = [...cart, event.request]
      const send = { kind: 'send', to: id === 'n1' ? 'n2' : 'n1', message: state } as const
      return { state, effects: [send, { kind: 'reply', operation: event.operation, outcome: ok(null) }] }
    },
  })

const scenario: Scenario<Cart, Cart, string, null> = {
  name: 'cart',
  protocol: shop((_ours, theirs) => theirs), // bug: the last message wins
  nodes: 2,
  coreNodes: 2, // replies are required only while both are connected
  faults: ['duplication', 'reordering'],
  workload: {
    request: (random, number) => [`item ${number}`, random],
    operation: input => ({ name: 'add', input }),
  },
  settled(nodes, history) {
    const lost = history.find(({ input }) => [...nodes.values()].some(cart => !cart.includes(input as string)))
    return lost && `${lost.input} is lost`
  },
}
const { failure } = simulate(scenario)
// #endregion
assert.match(failure?.problem.text ?? '', /item \d is lost/)

// The union of both carts passes.
const fixed = { ...scenario, protocol: shop((ours, theirs) => [...new Set([...ours, ...theirs])]) }
const { faults, schedules } = assertScenario(fixed, { seeds: 500 })
assert.equal(schedules, 500)
assert.ok((faults.reordering ?? 0) > 0)

// It still fails if messages are lost, or if a crash erases a cart.
for (const fault of ['loss', 'crash'] as const) {
  const { failure } = simulate({ ...fixed, faults: [fault, 'retry', 'abandon'] }, { shrink: false })
  assert.match(failure?.problem.text ?? '', /is lost/)
}

// Reusing a replica id after a rollback uses a dot twice.
const reused = gossipScenario(tags, { incarnation: 'kept', faults: ['rollback', 'isolation', 'retry', 'abandon'] })
const found = simulate(reused, { seeds: 300, shrink: false }).failure
assert.match(found?.problem.text ?? '', /Two edits were acknowledged with one dot/)

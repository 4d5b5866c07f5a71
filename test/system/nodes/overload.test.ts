// The checks of the overloaded node scenarios must find injected bugs.
// @module-tag slow
// @module-tag long

import { failed } from 'meldkit'
import { simulate } from 'meldkit/simulate'
import { expect, test } from 'vitest'
import type { NodeMachine } from '../../protocol/support/full-node'
import { overloadClients, overloadCluster, overloadedFields } from './support/overload-cluster'

/** Reports every third finished operation as refused. */
const refusingLate = (machine: NodeMachine): NodeMachine => ({
  initial: machine.initial,
  step(before, event) {
    const { state, effects } = machine.step(before, event)
    if (event.random % 3 > 0) return { state, effects }
    return {
      state,
      effects: effects.map(each => (each.kind === 'reply' ? { ...each, outcome: failed('overloaded') } : each)),
    }
  },
})

test.each(overloadedFields)('a %s stalls behind a queue that always starts its oldest call', of => {
  const scenario = overloadCluster(of, {
    of,
    to: overloadClients,
    faults: [],
    admit: (_, [oldest]) => ({ started: [oldest!], refused: [] }),
  })
  expect(simulate(scenario, { seeds: 3, shrink: false }).failure?.problem.verdict?.guarantee).toBe('progress')
})

test.each(overloadedFields)('a failed write to a %s that took effect is found', of => {
  const scenario = overloadCluster(of, { of, faults: [], machine: refusingLate })
  expect(simulate(scenario, { seeds: 3, shrink: false }).failure?.problem.verdict).toMatchObject({
    anomaly: 'read of a failed write',
  })
})

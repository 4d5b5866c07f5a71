// Nodes that hand their writer ids over to the next start. They do so now and then and keep running, like a hidden
// page. So any crash may act like closing the page.

import type { NodeStart } from '../../../../src/protocol/kernel/node-event'
import type { ClusterEvent, ClusterMachine, Parts } from './node-cluster'

/** Adds the storage's id to a start event. */
export const uncopied = (event: ClusterEvent): ClusterEvent =>
  event.kind === 'start' ? ({ ...event, uncopiedId: 'disk' } satisfies NodeStart) : event

export const handing: NonNullable<Parts['machine']> = (machine: ClusterMachine) => ({
  initial: machine.initial,
  step(state, event) {
    const step = machine.step(state, uncopied(event))
    const { wallMs, monotonicMs, random } = event
    if (event.kind === 'start' || random % 4 > 0) return step
    const leave = { kind: 'request', operation: 'local/1' as never, request: { kind: 'leave' } } as const
    const left = machine.step(step.state, { ...leave, wallMs, monotonicMs, random: random ^ 1 })
    return { state: left.state, effects: [...step.effects, ...left.effects] }
  },
})

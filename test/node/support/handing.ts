// Nodes whose disks hand writers over to the next start. They leave their writers now and then, and go on as a page
// does that is hidden, so every crash may be the end of one that was closed.

import type { NodeStart } from '../../../src/node/node-event'
import type { ClusterEvent, ClusterMachine, Parts } from './node-cluster'

/** The id of the storage, when a node starts. */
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

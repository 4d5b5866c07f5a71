// Injected bugs in members that lost data. Each wraps a correct node.

import type { NodeEvent, NodeMachine, NodeState } from '../../../protocol/support/full-node'
import type { ClusterMachine } from '../support/node-cluster'
import { silentLoss, truncatedLog } from '../support/scenarios'
import type { NodeMutant } from './nodes'
import type { QuorumMutant } from './quorum-data'

type Wrap = (machine: NodeMachine) => NodeMachine

const hearing =
  (eventOf: (event: NodeEvent) => NodeEvent): Wrap =>
  machine => ({ initial: machine.initial, step: (state, event) => machine.step(state, eventOf(event)) })

const withVoting =
  (changes: (state: NodeState) => Partial<NodeState['voting']>): Wrap =>
  machine => ({
    initial: machine.initial,
    step: (state, event) => machine.step({ ...state, voting: { ...state.voting, ...changes(state) } }, event),
  })

const ignoresMarks = hearing(event =>
  event.kind === 'message' && event.message.to === 'recovery'
    ? { ...event, message: { ...event.message, marks: new Map() } }
    : event,
)
const votesWhileLost = withVoting(() => ({ lost: new Map() }))
/** Pretends that its catch-up epoch has already passed. */
const skipsCatchingUp = withVoting(() => ({ renewed: -1 }))

const ofCluster = (wrap: Wrap) => ({
  machine: (machine: ClusterMachine) => wrap(machine as unknown as NodeMachine) as unknown as ClusterMachine,
})
const strong = { kinds: ['strong'], isContended: true, operations: 16, mayStall: true } as const
/** A majority without the member that is up to date must answer first. */
const slowly = ['swizzle-clog', 'reordering', 'loss'] as const

export const recoveryMutants: readonly NodeMutant[] = [
  {
    name: 'a member ignores the write numbers that its peers remember',
    ...silentLoss,
    ...strong,
    faults: ['amnesia-same-id', ...slowly],
    durationMs: 1000,
    parts: ofCluster(ignoresMarks),
    within: 3000,
    isRare: true,
  },
  {
    name: 'a member votes although its log was truncated',
    ...truncatedLog,
    ...strong,
    faults: ['truncated-log', 'isolation'],
    durationMs: 1000,
    parts: ofCluster(votesWhileLost),
    within: 3000,
    isRare: true,
  },
  {
    name: 'a member votes again without catching up',
    ...truncatedLog,
    ...strong,
    faults: ['truncated-log', 'isolation'],
    durationMs: 1000,
    parts: ofCluster(skipsCatchingUp),
    within: 3000,
    isRare: true,
  },
]

export const quorumRecoveryMutants: readonly QuorumMutant[] = [
  {
    name: 'a member answers reads without catching up',
    ...truncatedLog,
    declared: { read: 1, write: 'all' },
    faults: ['truncated-log'],
    machine: skipsCatchingUp,
    within: 500,
  },
]

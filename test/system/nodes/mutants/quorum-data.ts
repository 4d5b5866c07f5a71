// Injected bugs in quorum data. Each wraps a correct node.

import { champDelete, champGet } from '../../../../src/core/collections/champ'
import type { NodeEffect, NodeEvent, NodeMachine, NodeState } from '../../../protocol/support/full-node'
import { type QuorumClusterOptions, quorumMembers } from '../support/quorum-cluster'

export interface QuorumMutant extends QuorumClusterOptions {
  readonly name: string
  /** The maximum number of schedules for finding it. */
  readonly within: number
  /** True if only `npm run simulate -- nodes` and long runs search for it. */
  readonly isRare?: boolean
}

type Quorum = NodeState['quorum']
type Wrap = NonNullable<QuorumClusterOptions['machine']>

/** Alters incoming events, or the state in which they arrive. */
const wrong =
  (about: {
    readonly event?: (event: NodeEvent, state: NodeState) => NodeEvent
    readonly before?: (quorum: Quorum, event: NodeEvent, state: NodeState) => Quorum
    readonly after?: (state: NodeState) => NodeState
  }): Wrap =>
  machine => ({
    initial: machine.initial,
    step(state, event) {
      const { before = same => same, event: eventOf = same => same, after = same => same } = about
      const quorum = before(state.quorum, event, state)
      const step = machine.step(quorum === state.quorum ? state : { ...state, quorum }, eventOf(event, state))
      return { state: after(step.state), effects: step.effects }
    },
  })

/** Treats copies as saved before they are on disk. */
const hasty: Wrap = (machine: NodeMachine) => ({
  initial: machine.initial,
  step(state, event) {
    let { state: next, effects } = machine.step(state, event)
    for (let i = 0; i < effects.length; i++) {
      const effect = effects[i] as NodeEffect
      if (effect.kind !== 'persist' || !effect.key.startsWith('quorum/')) continue
      const { wallMs, monotonicMs, random } = event
      const step = machine.step(next, { kind: 'persisted', token: effect.token, wallMs, monotonicMs, random })
      next = step.state
      effects = [...effects, ...step.effects]
    }
    return { state: next, effects }
  },
})

const isWrite = (event: NodeEvent) =>
  event.kind === 'message' && event.message.to === 'quorum' && event.message.kind === 'write'
const isAsk = (event: NodeEvent) =>
  isWrite(event) || (event.kind === 'message' && event.message.to === 'quorum' && event.message.kind === 'read')

/** Forgets the delta of a change, so that a retry runs its recipe again. */
const unmade = (quorum: Quorum): Quorum => ({
  ...quorum,
  made: new Map(),
  running: quorum.running.map(run => ({ ...run, made: undefined })),
})

export const quorumMutants: readonly QuorumMutant[] = [
  {
    name: 'a member forgets the log of a quorum map',
    within: 2000,
    isRare: true,
    kinds: ['keyed'],
    machine: wrong({
      event: event =>
        event.kind === 'start'
          ? { ...event, records: new Map([...event.records].filter(([key]) => !key.startsWith('quorum/\u0001'))) }
          : event,
    }),
  },
  {
    name: 'a read of a quorum map returns the cached value',
    within: 100,
    kinds: ['keyed'],
    machine: wrong({
      event(event, { quorum }) {
        if (event.kind !== 'message' || event.message.to !== 'quorum' || event.message.kind !== 'changes') return event
        const { hash = 0 } = champGet(quorum.caches, 'ledger')?.history ?? {}
        return hash === 0 ? event : { ...event, message: { ...event.message, hash } }
      },
    }),
  },
  {
    name: 'two quorum fields are confused',
    within: 100,
    kinds: ['register'],
    machine: wrong({
      event: event =>
        isAsk(event)
          ? ({ ...event, message: { ...(event as { message: object }).message, key: 'r' } } as NodeEvent)
          : event,
    }),
  },
  {
    name: 'a received copy overwrites the stored one',
    within: 100,
    kinds: ['joined'],
    machine: wrong({
      before(quorum, event) {
        if (!isWrite(event)) return quorum
        const { copies, hints } = quorum.replica
        return { ...quorum, replica: { copies: champDelete(copies, 'tally'), hints } }
      },
    }),
  },
  {
    name: 'a write does not look for the newest version',
    within: 1000,
    kinds: ['register'],
    machine: wrong({
      event(event, { quorum }) {
        if (event.kind !== 'message' || event.message.to !== 'quorum' || event.message.kind !== 'found') return event
        const { name } = event.message
        const run = quorum.running.find(({ attempt }) => attempt === name.attempt)
        const isChange = run?.work.kind === 'quorum' && run.work.recipe !== undefined
        return isChange ? { ...event, message: { to: 'quorum', kind: 'nothing', name } } : event
      },
    }),
  },
  {
    name: 'a retried change of quorum data is applied twice',
    within: 1000,
    kinds: ['joined'],
    timeoutMs: 300,
    machine: wrong({
      before: (quorum, event) => (event.kind === 'request' ? { ...quorum, made: new Map() } : quorum),
      event: event => (event.kind === 'request' ? { ...event, isRetry: false } : event),
    }),
  },
  {
    name: 'a writer of quorum data is used twice',
    within: 6000,
    isRare: true,
    kinds: ['joined'],
    operations: 14,
    durationMs: 800,
    machine: wrong({ event: event => (event.kind === 'message' ? { ...event, random: 7, monotonicMs: 0 } : event) }),
  },
  {
    name: 'a member forgets its copies when it starts again',
    within: 1000,
    kinds: ['register', 'joined'],
    machine: wrong({
      event: event =>
        event.kind === 'start'
          ? { ...event, records: new Map([...event.records].filter(([key]) => !key.startsWith('quorum/'))) }
          : event,
    }),
  },
  {
    name: 'copies are acknowledged before they are on disk',
    within: 6000,
    isRare: true,
    kinds: ['joined'],
    operations: 14,
    durationMs: 800,
    faults: ['crash', 'lost-write', 'delay', 'slow'],
    machine: hasty,
  },
  {
    ...quorumMembers,
    name: 'quorum data is not transferred to the next members',
    within: 1500,
    isRare: true,
    machine: wrong({
      after(state) {
        const { move } = state.strong
        if (move === undefined || move.left.length < 2) return state
        const carried = [...new Set([...move.carried, ...move.left])].filter(key => key !== '/members')
        return { ...state, strong: { ...state.strong, move: { ...move, left: ['/members'], carried } } }
      },
    }),
  },
  {
    ...quorumMembers,
    name: 'a change reruns its recipe in a new epoch',
    within: 3000,
    isRare: true,
    machine: wrong({
      before: (quorum, event, { members }) =>
        event.kind === 'message' &&
        event.message.to === 'members' &&
        'members' in event.message &&
        event.message.members.epoch > members.epoch
          ? unmade(quorum)
          : quorum,
    }),
  },
  {
    ...quorumMembers,
    name: 'a quorum request of an earlier epoch is answered',
    within: 12_000,
    isRare: true,
    machine: wrong({
      event: (event, { members }) =>
        isAsk(event)
          ? ({ ...event, message: { ...(event as { message: object }).message, epoch: members.epoch } } as NodeEvent)
          : event,
    }),
  },
]

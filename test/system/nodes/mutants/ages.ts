// Injected bugs in how a node computes the age of its data. Each wraps a correct node.

import { emptyContext } from 'meldkit'
import { ageIn, othersIn } from '../../../../src/guarantees/bounded/age'
import type { DataClass } from '../../../../src/protocol/base/data-class'
import { sessionOf } from '../../../../src/protocol/sync/core/queries'
import type { NodeState } from '../../../protocol/support/full-node'
import { byDepth } from '../../../support/depth'
import type { AgingOptions } from '../support/age-cluster'
import type { ClusterEvent, ClusterMachine, Parts } from '../support/node-cluster'
import { agingMembers } from '../support/scenarios'

export interface AgeMutant extends AgingOptions {
  readonly name: string
  /** The maximum number of schedules for finding it. */
  readonly within: number
  /** True if only `npm run simulate -- nodes` and long runs search for it. */
  readonly isRare?: boolean
}

type State = ClusterMachine['initial']
type AgeMessage = Extract<Extract<ClusterEvent, { kind: 'message' }>['message'], { to: 'age' }>
type Answer = Extract<AgeMessage, { kind: 'answer' }>

/** Alters incoming answers, or the state in which they arrive. */
function answered(
  change: (answer: Answer, state: State) => Answer,
  stateOf: (state: State, answer: Answer, event: ClusterEvent) => State = same => same,
): Parts {
  return {
    machine: machine => ({
      initial: machine.initial,
      step(state, event) {
        if (event.kind !== 'message' || event.message.to !== 'age' || event.message.kind !== 'answer')
          return machine.step(state, event)
        const { message } = event
        return machine.step(stateOf(state, message, event), { ...event, message: change(message, state) })
      },
    }),
  }
}

const withAges = (state: State, of: DataClass, age: State['ages'][DataClass]): State => {
  return { ...state, ages: { ...state.ages, [of]: age } }
}

/** A scenario in which crashes lose recent changes. */
const forgetful = {
  ...{ boundMs: 10, operations: 30, durationMs: 150, timeoutMs: 100, isRisky: true, mayStall: true },
  faults: ['lost-write', 'delay', 'clog', 'duplication'],
} as const satisfies AgingOptions & Partial<AgeMutant>

export const ageMutants: readonly AgeMutant[] = [
  {
    name: 'the age is counted from the arrival of the answer',
    within: 300,
    parts: answered(
      same => same,
      (state, { of, number }, { wallMs, monotonicMs }) => {
        const age = state.ages[of]
        const asked = age.asked.map(at => (at.number === number ? { number, wallMs, monotonicMs } : at))
        return withAges(state, of, { ...age, asked })
      },
    ),
  },
  {
    name: 'an answer to an earlier instance counts',
    within: 600,
    isRare: true,
    ...forgetful,
    parts: answered((answer, state) => {
      const asker = sessionOf(state[answer.of].sync)
      if (answer.asker === asker) return answer
      // Match the latest request: a node that confuses its instances also confuses their requests.
      return { ...answer, asker, number: state.ages[answer.of].asked.at(-1)?.number ?? 0 }
    }),
  },
  {
    name: 'the answer of one member counts for all',
    within: 300,
    parts: {
      machine: machine => ({
        initial: machine.initial,
        step(state, event) {
          const next = machine.step(state, event)
          if (event.kind !== 'message' || event.message.to !== 'age' || event.message.kind !== 'answer') return next
          const { of } = event.message
          const age = next.state.ages[of]
          const reported = age.members.get(event.from)
          if (reported === undefined) return next
          const members = new Map(othersIn(next.state).map(name => [name, reported]))
          return { ...next, state: withAges(next.state, of, { ...age, members }) }
        },
      }),
    },
  },
  {
    name: 'an answer counts before its changes have arrived',
    within: 300,
    parts: answered(answer => ({ ...answer, has: emptyContext() })),
  },
  {
    name: 'an age from before a restart counts',
    within: 1000,
    isRare: true,
    ...forgetful,
    parts: {
      machine(machine) {
        let last: State['ages'] | undefined
        return {
          initial: machine.initial,
          step(state, event) {
            let next = machine.step(state, event)
            if (event.kind === 'start' && last !== undefined) next = { ...next, state: { ...next.state, ages: last } }
            last = next.state.ages
            return next
          },
        }
      },
    },
  },
  {
    name: 'an answer omits changes that the reader had before a restart',
    within: 3000,
    isRare: true,
    parts: {
      machine: machine => ({
        initial: machine.initial,
        step(state, event) {
          if (event.kind !== 'message' || event.message.to !== 'age' || event.message.kind !== 'ask')
            return machine.step(state, event)
          const { message } = event
          const peer = state[message.of].sync.peers.get(event.from) as { out?: { life: number } } | undefined
          const asker = peer?.out?.life ?? message.asker
          const { state: next, effects } = machine.step(state, { ...event, message: { ...message, asker } })
          return {
            state: next,
            effects: effects.map(effect => {
              if (effect.kind !== 'send' || effect.message.to !== 'age') return effect
              return { ...effect, message: { ...effect.message, asker: message.asker } }
            }),
          }
        },
      }),
    },
  },
  {
    name: 'the age depends only on the wall clock',
    within: 300,
    ageIn(state, of, { wallMs }) {
      let ageMs = 0
      for (const name of othersIn(state)) {
        const at = state.ages[of].members.get(name)?.proven
        if (at === undefined) return undefined
        ageMs = Math.max(ageMs, wallMs - at.wallMs)
      }
      return ageMs
    },
  },
  {
    ...agingMembers,
    name: 'an answer from a later epoch counts',
    within: 3000,
    mayStall: true,
    parts: answered((answer, state) => ({ ...answer, epoch: Math.min(answer.epoch, state.members.epoch) })),
  },
  {
    ...agingMembers,
    name: 'future members are not asked',
    within: 3000,
    isRare: byDepth(true, false, false),
    mayStall: true,
    ageIn: (state, of, now) => {
      const { members } = state
      return ageIn({ ...state, members: { ...members, next: undefined } } as NodeState, of, now)
    },
  },
]

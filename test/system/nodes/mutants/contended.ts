// Injected bugs in the queue of clients that change one strong register. Each wraps a correct member.

import type { ClientQueue } from '../../../../src/guarantees/strong/state/strong-state'
import type { StrongMessage } from '../../../../src/guarantees/strong/wire/messages'
import type { NodeEffect, NodeEvent, NodeMachine, NodeState } from '../../../protocol/support/full-node'
import { guardedMembers } from '../support/guarded'
import type { ClusterMachine, ClusterOptions } from '../support/node-cluster'
import { contendedStrong } from '../support/scenarios'

type Asked = Extract<StrongMessage, { readonly kind: 'proxy ask' }>
type Step = ReturnType<NodeMachine['step']>

/** Returns the client's change in a message, if there is one. */
function madeIn(event: NodeEvent): (Asked & { readonly from: string }) | undefined {
  if (event.kind !== 'message' || event.message.to !== 'strong' || event.message.kind !== 'proxy ask') return undefined
  return event.message.ask.kind === 'accept' ? { ...event.message, from: event.from } : undefined
}

const withQueue = (state: NodeState, key: string, parts: Partial<ClientQueue>): NodeState => {
  const queue = state.strong.queues.get(key)
  if (queue === undefined) return state
  const queues = state.strong.queues.with(key, { ...queue, ...parts })
  return { ...state, strong: { ...state.strong, queues } }
}

/** Returns the answer to a client's change in an effect, if there is one. */
const answerIn = (effect: NodeEffect) =>
  effect.kind === 'send' && effect.message.to === 'strong' && effect.message.kind === 'answer'
    ? { ...effect.message, to: effect.to }
    : undefined

interface Wrong {
  readonly name: string
  readonly within: number
  readonly isRare?: boolean
  readonly before?: (state: NodeState, event: NodeEvent) => NodeState
  readonly after?: (step: Step, event: NodeEvent) => Step
}

/** Returns the queue turn that would have produced this change. */
const turnOf = ({ from, name }: NonNullable<ReturnType<typeof madeIn>>) => {
  return {
    from,
    name: { ...name, call: name.call - 1 },
    isRead: false,
    via: undefined,
    asksAll: false,
    deadlineAtMs: Infinity,
    sinceMs: 0,
  }
}

const mistakes: readonly Wrong[] = [
  {
    name: 'a turn is given twice, and both changes count',
    within: 200,
    before(state, event) {
      const made = madeIn(event)
      const queue = made && state.strong.queues.get(made.key)
      const newest = queue?.newest
      if (made?.ask.kind !== 'accept' || newest === undefined) return state
      // Treat its base as the newest state, without checking.
      const { value } = made.ask
      const rows = value.rows.slice(0, -1)
      const holder = turnOf(made)
      return withQueue(state, made.key, { holder, newest: { ...newest, places: value.places - 1, rows } })
    },
  },
  {
    name: 'a member accepts a change from a turn that another member granted',
    within: 20_000,
    isRare: true,
    before(state, event) {
      const made = madeIn(event)
      const holder = made && turnOf(made)
      return made === undefined ? state : withQueue(state, made.key, { holder })
    },
  },
  {
    name: 'an answer leaves before agreement',
    within: 200,
    after(step, event) {
      const made = madeIn(event)
      const isQueued =
        made &&
        step.state.strong.running.some(
          ({ work }) => work.kind === 'round' && work.made.some(({ from }) => from === made.from),
        )
      if (made === undefined || isQueued !== true) return step
      const message = { to: 'strong', kind: 'answer', name: made.name, answer: { kind: 'accepted' } } as const
      return { ...step, effects: [...step.effects, { kind: 'send', to: made.from, message }] }
    },
  },
  {
    name: 'a change of a failed round is reported as applied',
    within: 200,
    after: step => ({
      ...step,
      effects: step.effects.map(effect => {
        const reply = answerIn(effect)
        if (effect.kind !== 'send' || reply?.answer.kind !== 'refused' || guardedMembers.includes(reply.to))
          return effect
        const { name } = reply
        return { ...effect, message: { to: 'strong', kind: 'answer', name, answer: { kind: 'accepted' } } }
      }),
    }),
  },
]

export const contendedMutants: readonly (Wrong & ClusterOptions)[] = mistakes.map(about => ({
  ...contendedStrong,
  ...about,
  parts: {
    machine(machine, id) {
      if (!guardedMembers.includes(id)) return machine
      const right = machine as unknown as NodeMachine
      const { before = state => state, after = step => step } = about
      const wrong: NodeMachine = {
        initial: right.initial,
        step: (state, event) => after(right.step(before(state, event), event), event),
      }
      return wrong as unknown as ClusterMachine
    },
  },
}))

// Mistakes with changes that one node forbids.

import { emptyContext, type SyncMessage } from 'meldkit'
import type { DataClass } from '../../../src/node/node-message'
import type { NodeEffect } from '../support/full-node'
import type { RuledMachine, RuleOptions } from '../support/rule-cluster'

export interface RejectionMutant extends RuleOptions {
  readonly name: string
  /** Within how many schedules it must be seen. */
  readonly within: number
  readonly isRare?: boolean
}

type Event = Parameters<RuledMachine['step']>[1]
type State = RuledMachine['initial']

/** A machine that hears something else. */
function hearing(
  hear: (message: SyncMessage, state: State, of: DataClass, id: string) => SyncMessage,
): NonNullable<RuleOptions['machine']> {
  return (machine, id) => ({
    initial: machine.initial,
    step(state, event) {
      if (event.kind !== 'message' || !('sync' in event.message)) return machine.step(state, event)
      const { to, sync } = event.message
      return machine.step(state, { ...event, message: { to, sync: hear(sync, state, to, id) } } as Event)
    },
  })
}

/** A machine that asks for something else. */
function asking(ask: (effect: NodeEffect) => NodeEffect | undefined): NonNullable<RuleOptions['machine']> {
  return machine => ({
    initial: machine.initial,
    step(state, event) {
      const step = machine.step(state, event)
      return { state: step.state, effects: step.effects.flatMap(effect => ask(effect) ?? []) }
    },
  })
}

export const rejectionMutants: readonly RejectionMutant[] = [
  {
    name: 'the author of a rejected change is not told',
    within: 10,
    machine: asking(effect => {
      const isRejection = effect.kind === 'send' && 'sync' in effect.message && effect.message.sync.kind === 'rejected'
      return isRejection ? undefined : effect
    }),
  },
  {
    name: 'what follows a rejected change is joined all the same',
    within: 60,
    machine: hearing((message, _, __, id) =>
      id === 'n1' && message.kind === 'changes' && message.from > 0 ? { ...message, from: 0 } : message,
    ),
  },
  {
    name: 'all pending changes go with the rejected one',
    within: 20,
    machine: hearing((message, state, of) =>
      message.kind === 'rejected' ? { ...message, again: state[of].sync.replica.seen } : message,
    ),
  },
  {
    name: 'a copy is taken before all of it is here',
    within: 20,
    outboxMax: 2,
    machine: hearing((message, state, of) =>
      message.kind === 'hello' && state[of].retake !== undefined ? { ...message, seen: emptyContext() } : message,
    ),
  },
]

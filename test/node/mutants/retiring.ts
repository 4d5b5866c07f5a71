// Mistakes with writers who are forgotten.

import { type CausalContext, joinContexts } from 'meldkit'
import { mapReplicas } from '../../../src/core/clock/replica-map'
import type { RetiredMessage } from '../../../src/node/node-message'
import { isSummary } from '../../../src/node/replicated/edition'
import type { NodeMessage } from '../support/full-node'
import type { RuledMachine, RuleOptions } from '../support/rule-cluster'
import type { RejectionMutant } from './rejections'

type Event = Parameters<RuledMachine['step']>[1]

/** A machine that hears other answers about forgotten writers. */
function answered(hear: (answer: Extract<RetiredMessage, { kind: 'answer' }>) => RetiredMessage): RuleOptions {
  return hearing(message => (message.to === 'retired' && message.kind === 'answer' ? hear(message) : message))
}

function hearing(hear: (message: NodeMessage, state: RuledMachine['initial']) => NodeMessage): RuleOptions {
  return {
    retires: true,
    operations: 20,
    machine: machine => ({
      initial: machine.initial,
      step: (state, event) =>
        machine.step(
          state,
          event.kind === 'message' ? ({ ...event, message: hear(event.message, state) } as Event) : event,
        ),
    }),
  }
}

export const retiringMutants: readonly RejectionMutant[] = [
  {
    name: 'who lacks changes of forgotten writers forgets them all the same',
    within: 300,
    isRare: true,
    ...answered(answer => ({ ...answer, past: undefined })),
  },
  {
    name: 'writers whom the server has never heard of are forgotten, too',
    within: 60,
    ...answered(answer => ({ ...answer, others: { ids: [], values: [] } })),
  },
  {
    name: 'editions are merged as they are',
    within: 20,
    ...hearing((message, state) => {
      if (!('sync' in message) || message.sync.kind !== 'hello') return message
      // Each peer seems to have the own edition.
      const only = (seen: CausalContext, is: boolean) =>
        mapReplicas(seen, (runs, id) => (isSummary(id) === is ? runs : undefined))
      if (message.sync.seen.ids.length === 0) return message
      const seen = joinContexts(only(message.sync.seen, false), only(state[message.to].sync.replica.seen, true))
      return { ...message, sync: { ...message.sync, seen } }
    }),
  },
]

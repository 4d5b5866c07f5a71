// Injected bugs in session guarantees. Each replaces one correct function.

import { emptyReplicaMap } from 'meldkit'
import { tokenIn } from '../../../../src/guarantees/session/frontier'
import { tokenOf } from '../../../../src/schema/fields/session-token'
import type { ClientOptions } from '../support/client-cluster'
import { guaranteeCheckers } from '../support/guarantee-checkers'

export interface SessionMutant extends ClientOptions {
  readonly name: string
  /** The maximum number of schedules for finding it. */
  readonly within: number
}

const nothing = tokenOf(emptyReplicaMap())
const about = { of: 'session', judge: guaranteeCheckers.session, within: 300 } as const

export const sessionMutants: readonly SessionMutant[] = [
  { ...about, name: 'a read does not wait for what the session has seen', data: { mayRead: () => true } },
  {
    ...about,
    name: 'a write does not wait for what the session has seen',
    data: { mayWrite: () => true },
  },
  {
    ...about,
    name: 'a write does not advance the token',
    data: { token: (state, given = nothing, isWrite) => (isWrite ? given : tokenIn(state)) },
  },
  {
    ...about,
    name: 'a read does not advance the token',
    data: { token: (state, given = nothing, isWrite) => (isWrite ? tokenIn(state) : given) },
  },
  {
    ...about,
    name: 'the last local change is assumed to cover later ones',
    machine: machine => ({
      initial: machine.initial,
      step(state, event) {
        const next = machine.step(state, event)
        const { past, causal } = next.state
        if (past.ids.length === 0) return next
        return { ...next, state: { ...next.state, past: causal.sync.replica.seen } }
      },
    }),
  },
  {
    ...about,
    name: 'an effect is joined before its causes',
    within: 1000,
    machine: machine => ({
      initial: machine.initial,
      step(state, event) {
        if (event.kind !== 'message' || event.message.to !== 'causal' || event.message.sync.kind !== 'changes')
          return machine.step(state, event)
        const { message } = event
        return machine.step(state, { ...event, message: { ...message, sync: { ...message.sync, from: 0 } } } as never)
      },
    }),
  },
]

// Nodes that send constantly and log all that they receive, for the tests of the simulator's faults.

import { type Machine, ok, type ProtocolEffect, type ProtocolEvent } from 'meldkit'
import type { Scenario, Schedule } from 'meldkit/simulate'

export interface Received {
  readonly kind: string
  readonly from?: string
  readonly said?: number
  readonly wallMs: number
  readonly monotonicMs: number
  readonly records?: number
  readonly damaged?: readonly string[]
  readonly members?: readonly string[]
}

export interface Chatter {
  readonly said: number
  readonly members: readonly string[]
  readonly heard: readonly Received[]
}

type Event = ProtocolEvent<number, string, number>
type Effect = ProtocolEffect<number, string, number>

const everyMs = 10

export function chatter(): Machine<Chatter, Event, Effect> {
  return {
    initial: { said: 0, members: [], heard: [] },
    step(state, event) {
      const { kind, wallMs, monotonicMs } = event
      const note: Received = {
        kind,
        wallMs,
        monotonicMs,
        ...(event.kind === 'message' ? { from: event.from, said: event.message } : {}),
        ...(event.kind === 'start' ? { records: event.records.get('said') ?? 0, damaged: event.damaged } : {}),
        ...('members' in event ? { members: event.members } : {}),
      }
      const received = [...state.heard, note]
      const members = 'members' in event ? event.members : state.members
      if (event.kind === 'request') {
        return {
          state: { ...state, heard: received },
          effects: [{ kind: 'reply', operation: event.operation, outcome: ok('yes') }],
        }
      }
      if (event.kind !== 'start' && event.kind !== 'timer')
        return { state: { ...state, members, heard: received }, effects: [] }
      const sent = (event.kind === 'start' ? (event.records.get('said') ?? 0) : state.said) + 1
      const effects: Effect[] = members.map(to => ({ kind: 'send', to, message: sent }))
      effects.push({ kind: 'timer', timer: 'talk', afterMs: everyMs })
      effects.push({ kind: 'persist', token: sent, key: 'said', value: sent })
      return { state: { said: sent, members, heard: received }, effects }
    },
  }
}

export const chatterScenario: Scenario<Chatter, number, string, string, number> = {
  name: 'chatter',
  protocol: chatter,
  durationMs: 1000,
  workload: {
    request: random => ['well?', random],
    operation: () => ({ name: 'ask' }),
  },
  settled: () => undefined,
}

/** One second without faults. */
export const quiet: Schedule = {
  seed: 1,
  nodes: 3,
  durationUs: 1_000_000,
  actions: [],
  rates: {
    loss: 0,
    duplication: 0,
    reordering: 0,
    delay: 0,
    corruption: 0,
    replay: 0,
    networkUs: [200, 2000],
    diskUs: [50, 200],
  },
}

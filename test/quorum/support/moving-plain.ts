// Adds epochs to plain replicas and operations, with bugs behind switches.

import {
  type Configuration,
  configuration,
  jointConfiguration,
  majorities,
  type QuorumAnswer,
  type QuorumAsk,
  type QuorumOperation,
  type QuorumReplicaState,
  quorumReplica,
  type ReplicaFunction,
  settledConfiguration,
  type Versioning,
} from 'meldkit'
import type { Action, Schedule } from 'meldkit/simulate'
import type { PlainBug, Tagged } from './plain-register'

/** A plain replica's state with the latest epoch that it has seen. */
export interface MovingReplicaState extends QuorumReplicaState<Tagged> {
  readonly epoch: number
}

const first = configuration(majorities(['n1', 'n2', 'n3']))
const joint = jointConfiguration(first, majorities(['n3', 'n4', 'n5']))
const last = settledConfiguration(joint, new Set(['n3', 'n4', 'n5']))

/** The configuration of an epoch. */
export function movingAt(epoch: number, bug: PlainBug | undefined): Configuration {
  if (epoch === 2 && bug === 'there is no joint epoch') return configuration(last.system, 2)
  return [first, joint, last][epoch - 1] as Configuration
}

/** A replica that adopts the later epoch of a request. */
export function movingReplica(
  id: string,
  join: Versioning<Tagged>,
  bug: PlainBug | undefined,
): ReplicaFunction<MovingReplicaState, QuorumAsk<Tagged>, QuorumAnswer<Tagged>> {
  const replicas = [1, 2, 3].map(epoch => quorumReplica({ id, epoch, join }))
  const [one] = replicas as [(typeof replicas)[number]]
  return {
    initial: { ...one.initial, epoch: 1 },
    answer(held, ask) {
      // This mutant also accepts requests from all epochs.
      const epoch = bug === 'answers of all epochs add up' ? ask.epoch : Math.max(held.epoch, ask.epoch)
      const { state, answer } = (replicas[epoch - 1] as typeof one).answer(held, ask)
      if (state === held && epoch <= held.epoch) return { state: held, answer }
      return { state: { copies: state.copies, hints: state.hints, epoch: Math.max(held.epoch, epoch) }, answer }
    },
  }
}

/** A mutant that counts answers from any epoch. */
export function addingUp<Value>(
  operation: QuorumOperation<Tagged, Value>,
  epoch: number,
): QuorumOperation<Tagged, Value> {
  return {
    ...operation,
    step: (state, event) =>
      operation.step(state, event.kind === 'answer' ? { ...event, answer: { ...event.answer, epoch } } : event),
  }
}

/** Makes `n1` unreachable for a long time, and stops the stand-in while it holds hints for `n1`. */
export function hinting(schedule: Schedule): Schedule {
  const { atUs = 0 } = schedule.actions.find(({ kind }) => kind === 'request') ?? {}
  const leftUs = schedule.durationUs - atUs
  const more: readonly Action[] = [
    { atUs, kind: 'isolation', node: 'n1', forUs: Math.floor(leftUs * 0.8) },
    { atUs: atUs + Math.floor((leftUs * (1 + (schedule.seed % 16))) / 20), kind: 'crash', node: 'n6', forUs: 5000 },
  ]
  return { ...schedule, actions: [...schedule.actions, ...more].sort((a, b) => a.atUs - b.atUs) }
}

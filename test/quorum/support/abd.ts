// The register on nodes that serve it, as a scenario of the simulator: reads and writes of unique values.

import {
  type AbdAnswer,
  type AbdAsk,
  type AbdOperation,
  type AbdReplicaState,
  type AbdState,
  abdRead,
  abdReplica,
  abdWrite,
  type Coordinator,
  configuration,
  majorities,
  type OperationId,
  type QuorumSystem,
  type ReplicaFunction,
  randomInt,
  type ServeMessage,
  type ServeState,
  serve,
} from 'meldkit'
import { checkRegister } from 'meldkit/check'
import { type FaultKind, type Scenario, usualFaults } from 'meldkit/simulate'
import { resuming } from './resuming'

export type Value = number | null
export type Request = { readonly write: number } | 'read'
export type Replica = ReplicaFunction<AbdReplicaState<Value>, AbdAsk<Value>, AbdAnswer<Value>>
export type Operate = (
  request: Request,
  id: OperationId,
  coordinator: Coordinator<AbdReplicaState<Value>>,
) => AbdOperation<Value>
export type AbdScenario = Scenario<
  ServeState<AbdReplicaState<Value>, AbdAsk<Value>, AbdAnswer<Value>, Value>,
  ServeMessage<AbdAsk<Value>, AbdAnswer<Value>>,
  Request,
  Value,
  AbdReplicaState<Value>
>

/** Correct reads and writes. A retry searches for the tag of its first attempt. */
export const operateOn =
  (systemOf: (members: readonly string[]) => QuorumSystem = majorities): Operate =>
  (request, id, coordinator) => {
    const about = { id, configuration: configuration(systemOf(coordinator.members)), againMs: 40, deadlineMs: 400 }
    if (request === 'read') return abdRead(about)
    return abdWrite<Value>({ ...about, value: request.write, ...(coordinator.isRetry ? { resume: 'find' } : {}) })
  }

/** Retries operations whose outcome is `unknown`. A write keeps its tag. */
export const persistent: Operate = (request, id, coordinator) => {
  const going = resuming<AbdState<Value>, AbdAsk<Value>, AbdAnswer<Value>, Value>({
    id,
    epoch: 1,
    laterOf: () => 0,
    triesMax: 40,
    make(_, before) {
      const version = before?.best?.version
      if (request === 'read' || version?.writer !== id) return operateOn()(request, id, coordinator)
      const about = { id, configuration: configuration(majorities(coordinator.members)), againMs: 40, deadlineMs: 400 }
      return abdWrite<Value>({ ...about, value: request.write, resume: version })
    },
  })
  // The simulator's node looks at nothing but the id, the start and the step.
  return going as unknown as AbdOperation<Value>
}

export interface AbdScenarioOptions {
  readonly name?: string
  readonly nodes?: number
  readonly replica?: Replica
  readonly operate?: Operate
  readonly faults?: readonly FaultKind[]
  readonly coreNodes?: number
  readonly operations?: number
  readonly clients?: number
  readonly answersMax?: number
  readonly timeoutMs?: number
}

export function abdScenario({
  name = 'register',
  nodes = 3,
  replica = abdReplica<Value>(null),
  operate = operateOn(),
  faults = usualFaults,
  operations = 8,
  clients = 3,
  answersMax = 1000,
  timeoutMs = 200,
  coreNodes = Math.floor(nodes / 2) + 1,
}: AbdScenarioOptions = {}): AbdScenario {
  return {
    name,
    protocol: serve({ replica, operation: operate, answersMax }),
    nodes,
    coreNodes,
    faults,
    workload: {
      operations,
      clients,
      timeoutMs,
      request: (random, number) => {
        const [bits, next] = randomInt(random, 2)
        return [bits === 0 ? 'read' : { write: number + 1 }, next]
      },
      operation: request => (request === 'read' ? { name: 'read' } : { name: 'write', input: request.write }),
      answer: (value, request) => (request === 'read' ? { output: value } : {}),
    },
    check: history => checkRegister(history),
  }
}

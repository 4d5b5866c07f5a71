// The ABD register during a change of members: from three of five nodes to another three, or to a lost node's
// replacement.

import {
  type AbdAnswer,
  type AbdAsk,
  type AbdReplicaState,
  type AbdState,
  abdRead,
  abdReplica,
  abdWrite,
  type Configuration,
  configuration,
  jointConfiguration,
  majorities,
  type OperationId,
  randomInt,
  replacedConfiguration,
  serve,
  settledConfiguration,
} from 'meldkit'
import { checkRegister } from 'meldkit/check'
import type { Action, AnyScenario, Schedule } from 'meldkit/simulate'
import type { Request, Value } from './abd'
import { resuming } from './resuming'

const first = configuration(majorities(['n1', 'n2', 'n3']))
const joint = jointConfiguration(first, majorities(['n3', 'n4', 'n5']))
const replacing = replacedConfiguration(first, 'n2', 'n4')

export interface MovingRegisterOptions {
  readonly hasJoint?: boolean
  /** `n2` loses its records, and `n4` replaces it. */
  readonly isLost?: boolean
}

/** Each epoch of a change of members. */
const epochsOf = (isLost: boolean): readonly Configuration[] => {
  const middle = isLost ? replacing : joint
  return [first, middle, settledConfiguration(middle, new Set(middle.system.members))]
}

export function movingRegister({ hasJoint = true, isLost = false }: MovingRegisterOptions = {}): AnyScenario {
  const epochs = epochsOf(isLost)
  const at = (epoch: number): Configuration => {
    return epochs[hasJoint || epoch === 1 ? epoch - 1 : 2] as Configuration
  }
  const operation = (
    request: Request | 'move',
    id: OperationId,
    { stored, isRetry }: { readonly stored: AbdReplicaState<Value>; readonly isRetry: boolean },
  ) => {
    // A coordinator uses its own replica's epoch until it learns of a later one.
    const now = Math.max(1, stored.epoch)
    const isMove = request === 'move'
    return resuming<AbdState<Value>, AbdAsk<Value>, AbdAnswer<Value>, Value>({
      id,
      epoch: isMove ? Math.max(hasJoint ? 2 : 3, now) : now,
      triesMax: 20,
      laterOf: answer => (answer.kind === 'epoch' ? answer.epoch : 0),
      following: epoch => (isMove && epoch === 2 ? 3 : undefined),
      make(epoch, before) {
        const about = { id, configuration: { ...at(epoch), epoch }, againMs: 40, deadlineMs: 300 }
        if (typeof request === 'string') return abdRead<Value>(about)
        const own = before?.best?.version.writer === id ? { resume: before.best.version } : undefined
        return abdWrite<Value>({ ...about, value: request.write, ...(own ?? (isRetry ? { resume: 'find' } : {})) })
      },
    })
  }
  return {
    name: isLost ? 'register, a member is lost' : 'register that moves',
    nodes: isLost ? 3 : 5,
    // Any set of this many nodes contains a quorum of each epoch.
    coreNodes: isLost ? 3 : 4,
    protocol: serve({ replica: abdReplica<Value>(null), operation }),
    workload: {
      operations: 12,
      request: (random: Parameters<typeof randomInt>[0], number: number) => {
        const [drawn, next] = randomInt(random, 9)
        return [drawn === 0 ? 'move' : drawn < 5 ? 'read' : { write: number + 1 }, next]
      },
      operation: (request: Request | 'move') =>
        typeof request === 'string' ? { name: 'read' } : { name: 'write', input: request.write },
      answer: (value: Value, request: Request | 'move') => (typeof request === 'string' ? { output: value } : {}),
    },
    check: history => checkRegister(history),
  }
}

/** Makes `n2` lose its records once, amid the requests. Its replacement starts a little later. */
export function losing(schedule: Schedule): Schedule {
  const requests = schedule.actions.filter(({ kind }) => kind === 'request')
  const { atUs } = requests[schedule.seed % Math.max(1, requests.length - 2)] as Action
  const lost: Action = { atUs, kind: 'amnesia-new-id', node: 'n2', forUs: 1000 + 500 * (schedule.seed % 64) }
  return { ...schedule, actions: [...schedule.actions, lost].sort((a, b) => a.atUs - b.atUs) }
}

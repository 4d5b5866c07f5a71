// CASPaxos during a change of members, from three of five nodes to another three.

import { type OperationId, type Outcome, randomInt } from 'meldkit'
import { casRegisterModel, checkLinearizable } from 'meldkit/check'
import type { Scenario } from 'meldkit/simulate'
import {
  type AcceptorAnswer,
  type AcceptorAsk,
  type AcceptorState,
  acceptor,
} from '../../../src/quorum/protocols/acceptor'
import type { CasAnswer, CasOperationState } from '../../../src/quorum/protocols/cas-operation'
import { casChange, casRead } from '../../../src/quorum/protocols/cas-paxos'
import {
  type FencedAnswer,
  type FencedAsk,
  type FencedState,
  fencedOperation,
  fencedReplica,
} from '../../../src/quorum/protocols/wrappers'
import type { QuorumSystem } from '../../../src/quorum/systems/quorums'
import { joint } from '../../../src/quorum/systems/standard'
import { type Cas, changeOf } from './cas-cluster'
import { type HostMessage, type HostState, host } from './host'
import { resuming } from './resuming'
import { counted } from './systems'

export type MovingBug = 'settles without a pass' | 'has no fence' | 'has no joint epoch'

type Request = 'read' | 'move' | { readonly write: number }
type Value = CasAnswer<number, unknown> & { readonly epoch?: number }
type Ask = FencedAsk<AcceptorAsk<Cas>>
type Answer = FencedAnswer<AcceptorAnswer<Cas>>
type Stored = FencedState<AcceptorState<Cas>>

const early = counted(['n1', 'n2', 'n3'])
const late = counted(['n3', 'n4', 'n5'])

export function movingCluster(
  bug?: MovingBug,
): Scenario<
  HostState<Stored, Request, Value, Ask, Answer, number>,
  HostMessage<Ask, Answer>,
  Request,
  unknown,
  Stored
> {
  const systemOf = (epoch: number): QuorumSystem => {
    if (epoch === 1) return early
    return epoch === 2 ? (bug === 'has no joint epoch' ? late : joint(early, late)) : late
  }
  const operation = (id: OperationId, request: Request, run: string, known: number | undefined) => {
    const at = known ?? 1
    const isMove = request === 'move'
    const isHasty = isMove && at < 3 && bug === 'settles without a pass'
    return resuming<CasOperationState<number>, Ask, Answer, Value>({
      id,
      epoch: isHasty ? 3 : isMove ? Math.max(2, at) : at,
      triesMax: 20,
      laterOf: answer => (answer.kind === 'later epoch' ? answer.epoch : 0),
      resultOf: (value, epoch) => ({ ...value, epoch }),
      following: epoch => (isMove && epoch === 2 ? 3 : undefined),
      make(epoch, _, unlike) {
        const proposer = `${run}.${unlike}`
        const options = {
          system: systemOf(epoch),
          proposer,
          isPromising: false,
          isResumed: true,
          attemptMs: 120,
          backOffMs: 30,
        }
        const made =
          typeof request === 'string'
            ? casRead<number>(id, options)
            : casChange<number, unknown>(id, changeOf(request), options)
        return fencedOperation(made as never, bug === 'has no fence' ? 0 : epoch)
      },
    })
  }
  return {
    name: bug === undefined ? 'members that change' : `a change of members that ${bug}`,
    nodes: 5,
    // Any four nodes contain a quorum of each epoch.
    coreNodes: 4,
    durationMs: 3000,
    protocol: ({ id: self }) =>
      host<Stored, Ask, Answer, Request, unknown, Value, number>(self, {
        replica: fencedReplica(acceptor<Cas>()),
        operation,
        reply: ({ result }) => result ?? null,
        carry: (outcome: Outcome<Value>) => (outcome.kind === 'ok' ? outcome.value.epoch : undefined),
        keepsCarried: true,
      }),
    workload: {
      operations: 12,
      timeoutMs: 1500,
      request: (random, number) => {
        const [kind, next] = randomInt(random, 5)
        return [kind < 2 ? 'read' : kind === 2 ? 'move' : { write: number + 1 }, next]
      },
      operation: request => (typeof request === 'string' ? { name: 'read' } : { name: 'write', input: request.write }),
      answer: (output, request) => (typeof request === 'string' ? { output } : {}),
    },
    check: history => checkLinearizable(casRegisterModel(), history),
  }
}

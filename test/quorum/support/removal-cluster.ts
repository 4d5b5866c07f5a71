// Registers that are written, deleted, removed and recreated in the simulator. A mutant replaces one part.

import { type Outcome, randomInt } from 'meldkit'
import { checkLinearizable, illegal, type Model } from 'meldkit/check'
import { type Scenario, usualFaults } from 'meldkit/simulate'
import {
  type AcceptorsState,
  acceptors,
  type RegisterAnswer,
  type RegisterAsk,
} from '../../../src/quorum/protocols/acceptors'
import type { CasHint, CasOptions } from '../../../src/quorum/protocols/cas-operation'
import { casChange, casDelete, casRead } from '../../../src/quorum/protocols/cas-paxos'
import { type CasRemoval, casRemove } from '../../../src/quorum/protocols/cas-removal'
import type { Operation, OperationEffect, ReplicaFunction } from '../../../src/quorum/protocols/operation'
import { type KeyedAsk, keyedOperation } from '../../../src/quorum/protocols/wrappers'
import { type HostMessage, type HostState, host } from './host'
import { counted } from './systems'

type Kind = 'read' | 'add' | 'put' | 'delete' | 'remove'
type Request = { readonly kind: Kind; readonly key: string; readonly put: number }
type Ask = KeyedAsk<RegisterAsk<number>>
type Answer = RegisterAnswer<number>
type Stored = AcceptorsState<number>
export type RemovalReplica = ReplicaFunction<Stored, Ask, Answer>

/** An operation's reply, and the hint for the next one on its key. */
interface Left {
  readonly reply: unknown
  readonly carried?: Carried
}
interface Carried {
  readonly key: string
  readonly hint: CasHint<number>
}

/** The parts that a mutant can replace. */
export interface RemovalParts {
  readonly replica?: RemovalReplica
  readonly erasedRowsMax?: number
  readonly removal?: (removal: CasRemoval<number>, options: CasOptions<number>) => CasRemoval<number>
  readonly stored?: (state: Stored) => Stored
}

export interface RemovalClusterOptions {
  readonly nodes?: number
  /** Sizes of phase-1 and phase-2 quorums; majorities if left out. */
  readonly sizes?: readonly [number, number]
  readonly clients?: number
  readonly operations?: number
  readonly timeoutMs?: number
  readonly durationMs?: number
  readonly faults?: Scenario<unknown>['faults']
  readonly keys?: readonly string[]
  readonly kinds?: readonly Kind[]
  readonly parts?: RemovalParts
}

export const usualKinds: readonly Kind[] = ['read', 'read', 'add', 'add', 'put', 'delete', 'delete', 'remove', 'remove']

export function removalCluster(
  name: string,
  about: RemovalClusterOptions = {},
): Scenario<
  HostState<Stored, Request, Left, Ask, Answer, Carried>,
  HostMessage<Ask, Answer>,
  Request,
  unknown,
  Stored
> {
  const { nodes = 3, parts = {}, keys = ['x', 'x', 'y'], kinds = usualKinds, durationMs = 3000 } = about
  const {
    erasedRowsMax = 1000,
    replica = acceptors<number>({ erasedRowsMax }),
    removal = same => same,
    stored = same => same,
  } = parts
  return {
    name,
    nodes,
    durationMs,
    faults: about.faults ?? usualFaults,
    // A removal needs everyone.
    coreNodes: nodes,
    protocol: ({ id: self }) =>
      host<Stored, Ask, Answer, Request, unknown, Left, Carried>(self, {
        replica,
        operation: (id, { kind, key, put }, run, carried, members) => {
          const hint = carried?.key === key ? carried.hint : undefined
          const patience = { attemptMs: 120, attemptsMax: 20, backOffMs: 30 }
          const options = {
            system: counted(members, ...(about.sizes ?? [])),
            proposer: run,
            hint,
            isResumed: true,
            ...patience,
          }
          if (kind === 'remove') {
            return left(keyedOperation(removal(casRemove<number>(id, options), options), key), reply => ({ reply }))
          }
          const made =
            kind === 'read'
              ? casRead<number>(id, options)
              : casChange<number, unknown>(id, changeOf(kind, put), options)
          return left(keyedOperation(made, key), ({ result, version, hint }) => {
            return { reply: [result ?? null, version], carried: { key, hint } }
          })
        },
        reply: ({ reply }) => reply,
        carry: (outcome: Outcome<Left>) => (outcome.kind === 'ok' ? outcome.value.carried : undefined),
        stored,
      }),
    workload: {
      clients: about.clients ?? 3,
      operations: about.operations ?? 14,
      timeoutMs: about.timeoutMs ?? 2500,
      request: (random, number) => {
        const [kind, next] = randomInt(random, kinds.length)
        const [key, last] = randomInt(next, keys.length)
        return [{ kind: kinds[kind]!, key: keys[key]!, put: (number + 1) * 100 }, last]
      },
      operation: ({ kind, key, put }) => ({ name: kind, key, ...(kind === 'put' ? { input: put } : {}) }),
    },
    check: history => checkLinearizable(registerModel, history),
    settled: (_, history) => {
      const late = history.filter(({ name, call }) => name === 'remove' && call >= durationMs * 1000)
      return late.some(({ outcome }) => outcome !== 'ok') ? 'A removal of calm times did not end well.' : undefined
    },
  }
}

function left<State, Value>(
  { id, initial, step }: Operation<State, Ask, Answer, Value>,
  leave: (value: Value) => Left,
): Operation<State, Ask, Answer, Left> {
  return {
    id,
    initial,
    step(from, event) {
      const { state, effects } = step(from, event)
      const leaving = (effect: OperationEffect<Ask, Value>): OperationEffect<Ask, Left> => {
        if (effect.kind !== 'done') return effect
        const { outcome } = effect
        return { kind: 'done', outcome: outcome.kind === 'ok' ? { ...outcome, value: leave(outcome.value) } : outcome }
      }
      return { state, effects: effects.map(leaving) }
    },
  }
}

function changeOf(kind: Exclude<Kind, 'read' | 'remove'>, put: number) {
  if (kind === 'delete') return casDelete<number>()
  if (kind === 'put') return () => ({ value: put, result: null })
  return (value = 0) => ({ value: value + 1, result: value + 1 })
}

/** A value or null, and a lower bound of its version. */
type Register = readonly [value: number | null, version: number]

/** A register whose version grows with each change, and may jump while it is empty. A removal is invisible. */
export const registerModel: Model<Register> = {
  name: 'register with versions',
  initial: [null, 0],
  step([value, version], { name, input, output, outcome }) {
    if (name === 'remove') return [value, version]
    const wasNone = value === null
    const isChange = name === 'put' || name === 'add' || (name === 'delete' && !wasNone)
    const next =
      name === 'put' ? (input as number) : name === 'add' ? (value ?? 0) + 1 : name === 'delete' ? null : value
    const least = isChange ? version + 1 : version
    if (outcome !== 'ok') return [next, least]
    const [told, at] = output as readonly [unknown, number]
    const want = name === 'put' ? null : name === 'delete' ? !wasNone : next
    return told === want && (wasNone ? at >= least : at === least || version === 0) ? [next, at] : illegal
  },
  isRead: ({ name }) => name === 'remove',
}

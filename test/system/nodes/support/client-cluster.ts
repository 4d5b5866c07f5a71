// Simulated clients that switch nodes, and read and write each node's local data. As in a store, a request waits until
// its guarantee allows it, or times out. The data and the checker are chosen separately, so one guarantee can be
// checked against the promise of another.

import {
  type Machine,
  type OperationId,
  ok,
  operationIdParts,
  type ProtocolEffect,
  type ProtocolEvent,
  randomInt,
  type SessionToken,
  unknown,
} from 'meldkit'
import type { Operation } from 'meldkit/check'
import { type FaultKind, type Scenario, usualFaults } from 'meldkit/simulate'
import { isTokenLong } from '../../../../src/guarantees/session/frontier'
import type { NodeEvent, NodeMachine, NodeMessage, NodeState } from '../../../protocol/support/full-node'
import { node } from './checked-node'
import { checkedWire } from './checked-wire'
import { type ClientData, clientData, Last, type Policy } from './client-data'
import type { GuaranteeChecker } from './guarantee-checkers'
import { connection } from './node-cluster'

type ClientRequest = { readonly write: number } | { readonly read: true }
type Answer = Pick<Operation, 'seen' | 'dot'> & { readonly process: string; readonly token: SessionToken | undefined }

/** A pending request of a client. */
interface Asked {
  readonly id: OperationId
  readonly request: ClientRequest
  readonly isRetry: boolean
  readonly token: SessionToken | undefined
  readonly untilMs: number
  /** Set for a write that is applied but not yet saved. */
  readonly made?: { readonly operation: OperationId | undefined; readonly answer: Answer }
}

interface ClientState {
  readonly node: NodeState<typeof Last, typeof Last>
  readonly asked: readonly Asked[]
  /** The node's last clock readings. */
  readonly now: { readonly wallMs: number; readonly monotonicMs: number }
}

export interface ClientOptions {
  /** The guarantee of the data. */
  readonly of: Policy
  readonly judge: GuaranteeChecker
  readonly faults?: readonly FaultKind[]
  readonly operations?: number
  /** A mutant's changes to the data and to the node. */
  readonly data?: Partial<ClientData>
  readonly machine?: (machine: NodeMachine<typeof Last, typeof Last>) => NodeMachine<typeof Last, typeof Last>
}

type Event = ProtocolEvent<NodeMessage, ClientRequest, Uint8Array>
type Effect = ProtocolEffect<NodeMessage, Answer, Uint8Array>
type Outcome = Extract<Effect, { kind: 'reply' }>['outcome']

// Shorter than the clients' timeout, so that they get an answer.
const patienceMs = 250
const members = ['n1', 'n2', 'n3']

/** A node and its effects during one event. */
interface Desk {
  node: ClientState['node']
  readonly machine: NodeMachine<typeof Last, typeof Last>
  readonly data: ClientData
  readonly event: Event
  readonly effects: Effect[]
}

/** Makes a request that the node answers in the same step. Returns the operation id of a change. */
function ask(desk: Desk, operation: OperationId, isRetry: boolean, request: Parameters<typeof made>[0]) {
  const { wallMs, monotonicMs, random } = desk.event
  const next = desk.machine.step(desk.node, { ...made(request, operation, isRetry), wallMs, monotonicMs, random })
  desk.node = next.state
  let changed: { readonly operation: OperationId | undefined } | undefined
  for (const effect of next.effects) {
    if (effect.kind !== 'reply') desk.effects.push(effect as Effect)
    else if (effect.outcome.kind === 'ok') {
      const { value } = effect.outcome
      changed = { operation: value.kind === 'changed' ? value.operation : undefined }
    }
  }
  return changed
}

type NodeAsk = Extract<NodeEvent<typeof Last, typeof Last>, { kind: 'request' }>
const made = (request: NodeAsk['request'], operation: OperationId, isRetry: boolean) =>
  ({ kind: 'request', operation, isRetry, request }) as const

/** Returns the outcome of a request, or the request if it must keep waiting. */
function tried(desk: Desk, asked: Asked): Asked | Outcome {
  const { data, event } = desk
  const { id, request, token } = asked
  const isWrite = 'write' in request
  const before = desk.node as unknown as NodeState
  if (!(isWrite ? data.mayWrite(before, token) : data.mayRead(before, token, event))) return asked
  const seen = data.seen(before, event)
  const written = isWrite ? ask(desk, id, asked.isRetry, data.write(request.write)) : undefined
  if (isWrite && written === undefined) return unknown(id, 'It may have been made before.')
  const dot = written && data.dot(desk.node as unknown as NodeState, written.operation)
  // Far earlier than in a store, so that short runs reach it.
  if (data.token !== undefined && isTokenLong(desk.node as unknown as NodeState, -2))
    ask(desk, id, false, { kind: 'attest', of: 'causal' })
  const after = data.token?.(desk.node as unknown as NodeState, token, isWrite)
  const answer = { process: operationIdParts(id).replica, seen, token: after, ...(dot && { dot }) }
  return written === undefined ? ok(answer) : { ...asked, made: { operation: written.operation, answer } }
}

/** Answers the requests that are ready or have timed out, and returns the rest. */
function serve(desk: Desk, all: readonly Asked[]): readonly Asked[] {
  return all.flatMap(before => {
    const asked = before.made === undefined ? tried(desk, before) : before
    const give = (outcome: Outcome) => {
      desk.effects.push({ kind: 'reply', operation: before.id, outcome })
      return []
    }
    if ('kind' in asked) return give(asked)
    if (asked.made !== undefined && desk.data.isSaved(desk.node as unknown as NodeState, asked.made.operation))
      return give(ok(asked.made.answer))
    return desk.event.monotonicMs > asked.untilMs ? give(unknown(before.id, 'It was not allowed in time.')) : [asked]
  })
}

function clientNode(
  id: string,
  tokens: ReadonlyMap<string, SessionToken>,
  { of, machine: wrap = same => same, data: other }: ClientOptions,
): Machine<ClientState, Event, Effect> {
  const data = { ...clientData[of], ...other }
  const machine = wrap(node({ eventual: Last, causal: Last, strong: [], ...data.options })({ id }))
  const nodeEventOf = (event: Exclude<Event, { kind: 'request' }>, state: ClientState['node']) => {
    if (event.kind === 'members') return connection(event, state as never) as NodeEvent<typeof Last, typeof Last>
    // Bounded data needs a fixed member list, without later joiners. Other data uses the reachable nodes.
    return event.kind === 'start' && of === 'bounded' ? { ...event, members } : event
  }
  return {
    initial: { node: machine.initial, asked: [], now: { wallMs: 0, monotonicMs: 0 } },
    step(state, event) {
      const { wallMs, monotonicMs } = event
      const desk: Desk = { node: state.node, machine, data, event, effects: [] }
      let asked = event.kind === 'start' ? [] : state.asked
      if (event.kind === 'request') {
        const { operation, request, isRetry = false } = event
        const token = tokens.get(operationIdParts(operation).replica)
        asked = [...asked, { id: operation, request, isRetry, token, untilMs: monotonicMs + patienceMs }]
      } else {
        const next = machine.step(state.node, nodeEventOf(event, state.node))
        desk.node = next.state
        desk.effects.push(...(next.effects.filter(({ kind }) => kind !== 'disconnect') as Effect[]))
      }
      asked = serve(desk, asked)
      return { state: { node: desk.node, asked, now: { wallMs, monotonicMs } }, effects: desk.effects }
    },
  }
}

export function clientCluster(
  name: string,
  about: ClientOptions,
): Scenario<ClientState, NodeMessage, ClientRequest, Answer, Uint8Array> {
  const { of, judge, faults = usualFaults, operations = 16 } = about
  const data = clientData[of]
  // The session token of each client process. A process that gets no answer is replaced by one without a token.
  let tokens = new Map<string, SessionToken>()
  return {
    name,
    faults,
    durationMs: 1000,
    wire: checkedWire,
    mayBeUnknown: true,
    protocol({ id }) {
      // The first node of a run.
      if (id === 'n1') tokens = new Map()
      return clientNode(id, tokens, about)
    },
    workload: {
      operations,
      timeoutMs: 700,
      request(random, number) {
        const [what, next] = randomInt(random, 2)
        return [what === 0 ? { write: number + 1 } : { read: true }, next]
      },
      operation: request => ('write' in request ? { name: 'write', input: request.write } : { name: 'read' }),
      answer({ process, token, seen, dot }) {
        if (token !== undefined) tokens.set(process, token)
        return { ...(seen && { seen }), ...(dot && { dot }) }
      },
    },
    ...(judge.check && { check: judge.check }),
    ...(judge.end && {
      settled(cluster, history) {
        const ends = [...cluster].map(([replica, { node: state, now }]) => ({
          replica,
          seen: data.seen(state as unknown as NodeState, now),
          bytes: data.bytes(state as unknown as NodeState, now),
        }))
        return judge.end?.(ends, history)
      },
    }),
  }
}

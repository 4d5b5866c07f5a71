// Whole nodes with finite capacity in a rush: three members and two clients, each with many concurrent operations.

import {
  type Edit,
  failed,
  lwwMap,
  type Machine,
  type OperationId,
  type Outcome,
  ok,
  operationId,
  type ProtocolEffect,
  type ProtocolEvent,
  quorum,
  randomInt,
  register,
  struct,
  unknown,
  type Value,
} from 'meldkit'
import { checkRegister, type History, type Operation, operationText, type Verdict } from 'meldkit/check'
import type { FaultKind, Scenario } from 'meldkit/simulate'
import {
  admit,
  afterRound,
  allowedMs,
  newPace,
  overloaded,
  type Pace,
  type Timing,
} from '../../../../src/core/base/admission'
import { recording } from '../../../../src/guarantees/row-log/used-keys'
import { valueIn, withChange } from '../../../../src/guarantees/strong/register/field-data'
import type { RegisterValue } from '../../../../src/guarantees/strong/register/register-value'
import type { RegisterChange } from '../../../../src/guarantees/strong/wire/messages'
import { anomaly, violation } from '../../../../src/lab/check/verdict'
import type { NodeReply } from '../../../../src/protocol/kernel/node-event'
import type { NodeEvent, NodeMachine, NodeMessage, NodeRequest, NodeState } from '../../../protocol/support/full-node'
import { lossy } from '../../../support/lossy'
import { node } from './checked-node'
import { checkedWire } from './checked-wire'

export const overloadedFields = ['strong register', 'strong map', 'quorum register'] as const

export interface OverloadOptions {
  readonly of: (typeof overloadedFields)[number]
  /** The nodes that receive the calls. Default: members and clients. */
  readonly to?: readonly string[]
  readonly faults: readonly FaultKind[]
  /** Replaces the admission rule, to inject a bug. */
  readonly admit?: typeof admit
  /** Wraps the machine of a node, to inject a bug. */
  readonly machine?: (machine: NodeMachine) => NodeMachine
}

/** A read, or a write of a unique value. A strong write returns the value that it replaced. */
interface Request {
  readonly key: string
  readonly write?: number
}

interface Call extends Request, Timing {
  /** The id that the simulated client knows. */
  readonly caller: OperationId
}

interface CallerState {
  readonly node: NodeState
  readonly waiting: readonly Call[]
  readonly running: { readonly call: Call; readonly operation: OperationId; readonly startMs: number } | undefined
  readonly pace: Pace
  readonly calls: number
  readonly unknowns: number
}

type Event = ProtocolEvent<NodeMessage, Request, Uint8Array>
type Effect = ProtocolEffect<NodeMessage, unknown, Uint8Array>

export const overloadMembers = ['n1', 'n2', 'n3']
export const overloadClients = ['n4', 'n5']
const deadlineMs = 1000

const Nothing = struct({})
const Seats = lwwMap<number>()
const seats = { name: 'seats', key: 'seats', type: Seats }

const fields = {
  'strong register': { strong: ['k0'] },
  'strong map': { strong: ['seats'], fields: [seats] },
  'quorum register': { strong: [], quorum: { k0: quorum(register<number | null>(null), { repair: 'awaited' }) } },
}

function requestOf(of: OverloadOptions['of'], { key, write }: Request): NodeRequest {
  if (of === 'quorum register') {
    const recipe = (edit: { set(value: unknown): void }) => edit.set(write)
    return { kind: 'quorum', key, ...(write !== undefined && { recipe: recipe as never }) }
  }
  const target = of === 'strong map' ? { key: seats.key, rows: { fields: [seats] } } : { key }
  if (write === undefined) return { kind: 'read', ...target }
  const swapValue: RegisterChange = data => ({ data: { v: write }, result: data.v ?? null })
  const swapRow: RegisterChange = (before, _, used) => {
    let result: unknown
    const data = withChange(seats, before, (edit: Edit<typeof Seats>, now: Value<typeof Seats>) => {
      const rows = used ? recording(edit, used) : edit
      result = (used ? recording(now, used) : now).get(key) ?? null
      rows.set(key, write)
    })
    return { data, result }
  }
  return { kind: 'update', ...target, change: of === 'strong map' ? swapRow : swapValue }
}

function outputOf(of: OverloadOptions['of'], { key }: Request, reply: NodeReply): unknown {
  if (reply.kind === 'updated') return reply.result
  if (reply.kind !== 'data') return reply.kind === 'shown' ? reply.value : null
  if (of !== 'strong map') return reply.data.v ?? null
  return (valueIn(seats, reply.data as RegisterValue) as Value<typeof Seats>).get(key) ?? null
}

/** A node and its calls during one event. */
interface Caller {
  readonly state: { -readonly [Key in keyof CallerState]: CallerState[Key] }
  readonly about: OverloadOptions
  readonly machine: NodeMachine
  readonly moment: Pick<Event, 'wallMs' | 'monotonicMs' | 'random'>
  readonly effects: Effect[]
}

function stepNode(context: Caller, event: NodeEvent): void {
  const next = context.machine.step(context.state.node, event)
  context.state.node = next.state
  for (const effect of lossy(next.effects)) {
    if (effect.kind === 'disconnect' || effect.kind === 'rejected')
      throw new Error(`A correct node was refused: ${effect.reason}`)
    if (effect.kind === 'reply') finish(context, effect.operation, effect.outcome)
    else context.effects.push(effect)
  }
}

function answer({ effects }: Caller, caller: OperationId, outcome: Outcome<unknown>): void {
  effects.push({ kind: 'cancel', timer: `deadline ${caller}` }, { kind: 'reply', operation: caller, outcome })
}

function finish(context: Caller, operation: OperationId, outcome: Outcome<NodeReply>): void {
  const { state, about, moment } = context
  if (state.running?.operation !== operation) return
  const { call, startMs } = state.running
  state.running = undefined
  state.pace = afterRound(state.pace, { tookMs: moment.monotonicMs - startMs, load: 1, allowedMs: allowedMs([call]) })
  if (outcome.kind === 'unknown') state.unknowns++
  answer(context, call.caller, outcome.kind === 'ok' ? ok(outputOf(about.of, call, outcome.value)) : outcome)
}

function refuse(context: Caller, caller: OperationId): void {
  context.state.waiting = context.state.waiting.filter(call => call.caller !== caller)
  context.effects.push({ kind: 'note', note: 'call refused as overloaded' })
  answer(context, caller, failed(overloaded('The field')))
}

function expire(context: Caller, caller: OperationId): void {
  const { running } = context.state
  if (running?.call.caller !== caller) {
    refuse(context, caller)
    return
  }
  const { operation, call } = running
  stepNode(context, { kind: 'request', operation, request: { kind: 'end', of: operation }, ...context.moment })
  finish(context, operation, call.write === undefined ? failed('Timed out.') : unknown(operation, 'Timed out.'))
}

function startNext(context: Caller): void {
  const { state, about, moment } = context
  const { started, refused } = (about.admit ?? admit)(state.pace, state.waiting, 1, moment.monotonicMs)
  for (const { caller } of refused) refuse(context, caller)
  const [call] = started
  if (call === undefined) return
  const operation = operationId(`${state.node.self}:${state.node.life + state.unknowns}`, ++state.calls)
  const request = { ...requestOf(about.of, call), deadlineAtMs: call.deadlineAtMs }
  state.waiting = state.waiting.filter(other => other !== call)
  state.running = { call, operation, startMs: moment.monotonicMs }
  stepNode(context, { kind: 'request', operation, request, ...moment })
}

/**
 * A node behind a queue with the admission rule of stores. Their own queue (`store/calls/`) uses promises, which the
 * simulator cannot run, so calls do not share rounds here.
 */
function callerNode(id: string, about: OverloadOptions): Machine<CallerState, Event, Effect> {
  const { of, machine: wrap = same => same } = about
  const machine = wrap(node({ eventual: Nothing, causal: Nothing, ...fields[of] })({ id }) as unknown as NodeMachine)
  return {
    initial: { node: machine.initial, waiting: [], running: undefined, pace: newPace(1), calls: 0, unknowns: 0 },
    step(before, event) {
      const { wallMs, monotonicMs, random } = event
      const state = { ...before }
      const effects: Effect[] = []
      const context = { state, about, machine, moment: { wallMs, monotonicMs, random }, effects }
      if (event.kind === 'request') {
        const { operation: caller, request } = event
        const call = { ...request, caller, sinceMs: monotonicMs, deadlineAtMs: monotonicMs + deadlineMs }
        state.waiting = [...state.waiting, call]
        effects.push({ kind: 'timer', timer: `deadline ${caller}`, afterMs: deadlineMs, detail: caller })
      } else if (event.kind === 'timer' && event.timer.startsWith('deadline '))
        expire(context, event.detail as OperationId)
      else if (event.kind === 'start') stepNode(context, { ...event, members: overloadMembers })
      else if (event.kind !== 'members') stepNode(context, event)
      while (state.running === undefined && state.waiting.length > 0) startNext(context)
      return { state, effects }
    },
  }
}

/**
 * Checks writes that return the value they replaced, without a search among hundreds of concurrent calls. Each counts
 * as a read and a write, so the next write reveals a `failed` one that took effect. No value may be replaced twice.
 */
function checkSwaps(history: History): Verdict {
  const swaps = history.filter(({ name, outcome }) => name === 'write' && outcome === 'ok')
  const replacers = new Map<string, Operation>()
  for (const swap of swaps) {
    const other = swap.input === swap.output ? swap : replacers.get(`${swap.key} ${swap.output}`)
    if (other !== undefined) {
      const text = `${operationText(other)} and ${operationText(swap)} replaced one value, or their own.`
      return violation('linearizability', swaps.length, anomaly('lost or repeated update', [other, swap], text))
    }
    replacers.set(`${swap.key} ${swap.output}`, swap)
  }
  const reads = swaps.map(({ input: _, ...swap }) => ({ ...swap, name: 'read', process: `${swap.process} (read)` }))
  return checkRegister([...history, ...reads])
}

export function overloadCluster(
  name: string,
  about: OverloadOptions,
): Scenario<CallerState, NodeMessage, Request, unknown, Uint8Array> {
  const { of, faults, to = [...overloadMembers, ...overloadClients] } = about
  return {
    name,
    nodes: 5,
    coreNodes: 5,
    faults,
    protocol: ({ id }) => callerNode(id, about),
    wire: checkedWire,
    // One node completes about 30 rounds per second.
    capacity: { bytesPerSecond: 200_000, bufferBytes: 64_000, messageMs: 5, inboxMax: 500, writeMs: 10 },
    workload: {
      operations: 0,
      timeoutMs: 2 * deadlineMs,
      load: [
        { perSecond: 5, forMs: 1000, to },
        { perSecond: 150, forMs: 4000, to },
        { perSecond: 5, forMs: 4000, to },
      ],
      request(random, number) {
        const [row, next] = randomInt(random, of === 'strong map' ? 32 : 1)
        const [coin, last] = randomInt(next, 3)
        return [{ key: `k${row}`, ...(coin > 0 && { write: number + 1 }) }, last]
      },
      operation: ({ key, write }) =>
        write === undefined ? { name: 'read', key } : { name: 'write', key, input: write },
    },
    check: of === 'quorum register' ? checkRegister : checkSwaps,
    progress: { fromMs: 1000, windowMs: 2000, okMin: 6, recoveryMs: 2 * deadlineMs },
  }
}

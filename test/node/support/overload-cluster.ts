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
import { recording } from '../../../src/guarantees/rows/used-keys'
import { valueIn, withChange } from '../../../src/guarantees/strong/field-data'
import type { RegisterChange } from '../../../src/guarantees/strong/messages'
import type { RegisterValue } from '../../../src/guarantees/strong/register-value'
import { anomaly, violation } from '../../../src/lab/check/verdict'
import type { NodeReply } from '../../../src/node/node-event'
import { lossy } from '../../support/lossy'
import { checkedWire } from './checked-wire'
import { type NodeEvent, type NodeMachine, type NodeMessage, type NodeRequest, type NodeState, node } from './full-node'

export const overloadedFields = ['strong register', 'strong map', 'quorum register'] as const

export interface OverloadOptions {
  readonly of: (typeof overloadedFields)[number]
  /** The nodes that receive the calls. Default: members and clients. */
  readonly to?: readonly string[]
  readonly faults: readonly FaultKind[]
  /** Wraps the machine of a node, to inject a bug. */
  readonly machine?: (machine: NodeMachine) => NodeMachine
}

/** A read, or a write of a unique value. A strong write returns the value that it replaced. */
interface Request {
  readonly key: string
  readonly write?: number
}

interface CallerState {
  readonly node: NodeState
  /** The open calls, by the id that the node knows. `caller` is the id of the simulated client. */
  readonly open: ReadonlyMap<OperationId, Request & { readonly caller: OperationId }>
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

/** A node whose calls get their ids and end at their deadlines as in a store (`store/ask-members.ts`). */
function callerNode(id: string, about: OverloadOptions): Machine<CallerState, Event, Effect> {
  const { of, machine: wrap = same => same } = about
  const machine = wrap(node({ eventual: Nothing, causal: Nothing, ...fields[of] })({ id }) as unknown as NodeMachine)
  return {
    initial: { node: machine.initial, open: new Map(), calls: 0, unknowns: 0 },
    step(before, event) {
      const state = { ...before }
      const effects: Effect[] = []
      const finish = (operation: OperationId, outcome: Outcome<NodeReply>) => {
        const call = state.open.get(operation)
        if (call === undefined) return
        state.open = new Map([...state.open].filter(([other]) => other !== operation))
        if (outcome.kind === 'unknown') state.unknowns++
        if (outcome.kind === 'failed' && /overloaded/i.test(outcome.reason))
          effects.push({ kind: 'note', note: 'call refused as overloaded' })
        const plain = outcome.kind === 'ok' ? ok(outputOf(of, call, outcome.value)) : outcome
        effects.push({ kind: 'cancel', timer: `deadline ${operation}` })
        effects.push({ kind: 'reply', operation: call.caller, outcome: plain })
      }
      const run = (input: NodeEvent) => {
        const next = machine.step(state.node, input)
        state.node = next.state
        for (const effect of lossy(next.effects)) {
          if (effect.kind === 'disconnect' || effect.kind === 'rejected')
            throw new Error(`A correct node was refused: ${effect.reason}`)
          if (effect.kind === 'reply') finish(effect.operation, effect.outcome)
          else effects.push(effect)
        }
      }
      if (event.kind === 'request') {
        const operation = operationId(`${id}:${state.node.life + state.unknowns}`, ++state.calls)
        const request = { ...requestOf(of, event.request), deadlineAtMs: event.monotonicMs + deadlineMs }
        state.open = new Map(state.open).set(operation, { ...event.request, caller: event.operation })
        effects.push({ kind: 'timer', timer: `deadline ${operation}`, afterMs: deadlineMs, detail: operation })
        run({ ...event, operation, request })
      } else if (event.kind === 'timer' && event.timer.startsWith('deadline ')) {
        const { wallMs, monotonicMs, random } = event
        const operation = event.detail as OperationId
        run({ kind: 'request', operation, request: { kind: 'end', of: operation }, wallMs, monotonicMs, random })
        const isRead = state.open.get(operation)?.write === undefined
        finish(operation, isRead ? failed('The deadline passed.') : unknown(operation, 'The deadline passed.'))
      } else if (event.kind === 'start') run({ ...event, members: overloadMembers })
      else if (event.kind !== 'members') run(event)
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

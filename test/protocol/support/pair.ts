// A small network of nodes without random faults, for scripted tests.

import { type AnyCrdt, type Outcome, operationId } from 'meldkit'
import type { NodeReply } from '../../../src/protocol/kernel/node-event'
import type { NodeEffect, NodeEvent, NodeMachine, NodeMessage, NodeOptions, NodeRequest, NodeState } from './full-node'
import { decodeMessage, encodeMessage, node, unicasts } from './full-node'

type Happening = NodeEvent extends infer Event
  ? Event extends unknown
    ? Omit<Event, 'wallMs' | 'monotonicMs' | 'random'>
    : never
  : never

export interface Network {
  /** Starts a node, perhaps with its own options. */
  readonly start: (name: string, members: readonly string[], own?: NodeOptions) => void
  readonly stop: (name: string) => void
  readonly ask: (
    name: string,
    request: NodeRequest,
    options?: { isRetry?: boolean; id?: string },
  ) => Outcome<NodeReply> | undefined
  /** Returns the outcome of this writer's last operation. */
  readonly reply: (id: string) => Outcome<NodeReply> | undefined
  /** Delivers an event to a node, and runs its consequences. Returns the outcome if it was a request. */
  readonly dispatch: (name: string, event: Happening) => Outcome<NodeReply> | undefined
  /** Runs messages, writes and timers for some milliseconds. */
  readonly run: (ms: number) => void
  /** Connects a client to a server. Their messages wait for the next `step` or `run`. */
  readonly connect: (client: string, server: string) => void
  /** Connects two peers without roles, such as tabs or members. */
  readonly meet: (one: string, other: string) => void
  /** Delivers one message, or completes one write. */
  readonly step: () => void
  /** Queues an event behind the messages in flight to a node. */
  readonly later: (name: string, event: Happening) => void
  /** Delivers events to several nodes at once, and runs their consequences. */
  readonly deliverAll: (events: readonly (readonly [string, Happening])[]) => void
  readonly state: (name: string) => NodeState
  readonly disk: (name: string) => Map<string, Uint8Array>
  readonly nowMs: () => number
  /** The isolated nodes, and the partitioned pairs such as `ann bob`. */
  readonly cut: Set<string>
  readonly cutPairs: Set<string>
  readonly notes: string[]
  /** By how much wall clocks are off. */
  readonly skewMs: Map<string, number>
  /** The latency of pairs such as `ann bob`. Messages stay in order. Default: 0. */
  readonly latencyMs: Map<string, number>
  readonly sent: { readonly from: string; readonly to: string; readonly message: NodeMessage }[]
  /** The rejections that nodes have reported to their applications. */
  readonly rejections: { readonly by: string; readonly effect: Extract<NodeEffect, { kind: 'rejected' }> }[]
  /** Set `areDone` to false to stall all disk writes. */
  readonly writes: { areDone: boolean }
}

/** The name of a pair in `cutPairs` and `latencyMs`. */
export const pairOf = (a: string, b: string) => [a, b].sort().join(' ')

const briefIn = (message: NodeMessage) =>
  'sync' in message && message.sync.kind === 'changes' ? message.sync.brief : undefined

/** Returns all text in a message. */
export const textOf = (message: NodeMessage): string =>
  Buffer.concat([encodeMessage(message), briefIn(message)?.bytes ?? new Uint8Array()]).toString('latin1')

/** A network of nodes of one schema. */
export function network<E extends AnyCrdt, C extends AnyCrdt>(
  options: NodeOptions<E, C>,
  wrap: (machine: NodeMachine) => NodeMachine = machine => machine,
): Network {
  const machines = new Map<string, NodeMachine>()
  const states = new Map<string, NodeState>()
  const disks = new Map<string, Map<string, Uint8Array>>()
  const timers = new Map<string, { at: number; name: string; timer: string; detail: unknown }>()
  const queue: { to: string; event: Happening; at: number }[] = []
  const replies = new Map<string, Outcome<NodeReply>>()
  const [cut, notes, sent] = [new Set<string>(), [] as string[], [] as Network['sent'][number][]]
  const rejections: Network['rejections'] = []
  const writes = { areDone: true }
  const skewMs = new Map<string, number>()
  const cutPairs = new Set<string>()
  const latencyMs = new Map<string, number>()
  let [now, random, asked] = [1, 1, 0]

  const dispatch = (name: string, event: Happening) => {
    const machine = machines.get(name)
    if (machine === undefined) return
    random = (random * 1_103_515_245 + 12_345) % 4_294_967_296
    const wallMs = now + (skewMs.get(name) ?? 0)
    const step = machine.step(states.get(name)!, { ...event, wallMs, monotonicMs: now, random } as NodeEvent)
    states.set(name, step.state)
    for (const effect of step.effects.flatMap(unicasts)) applyEffect(name, effect)
  }

  const applyEffect = (name: string, effect: NodeEffect) => {
    if (effect.kind === 'send') {
      // Only the codec of a connection writes the brief form of a change.
      const message = briefIn(effect.message) ? effect.message : decodeMessage(encodeMessage(effect.message))
      sent.push({ from: name, to: effect.to, message })
      const pair = pairOf(name, effect.to)
      if (!cut.has(name) && !cut.has(effect.to) && !cutPairs.has(pair))
        queue.push({
          to: effect.to,
          event: { kind: 'message', from: name, message },
          at: now + (latencyMs.get(pair) ?? 0),
        })
    } else if (effect.kind === 'timer') {
      timers.set(`${name} ${effect.timer}`, {
        at: now + effect.afterMs,
        name,
        timer: effect.timer,
        detail: effect.detail,
      })
    } else if (effect.kind === 'cancel') timers.delete(`${name} ${effect.timer}`)
    else if (effect.kind === 'persist') {
      if (!writes.areDone) return
      if (effect.value === undefined) disks.get(name)!.delete(effect.key)
      else disks.get(name)!.set(effect.key, effect.value)
      queue.push({ to: name, event: { kind: 'persisted', token: effect.token }, at: now })
    } else if (effect.kind === 'reply') replies.set(effect.operation, effect.outcome)
    else if (effect.kind === 'note') notes.push(effect.note)
    else if (effect.kind === 'rejected') rejections.push({ by: name, effect })
  }

  const drain = () => {
    const due = () => queue.findIndex(({ at }) => at <= now)
    for (let at = due(); at >= 0; at = due()) {
      const next = queue.splice(at, 1)[0]!
      // Messages in flight are lost when a connection closes.
      if (next.event.kind === 'message' && cutPairs.has(pairOf(next.event.from, next.to))) continue
      dispatch(next.to, next.event)
    }
  }

  return {
    step() {
      const next = queue.shift()
      if (next !== undefined) dispatch(next.to, next.event)
    },
    connect(client, server) {
      dispatch(server, { kind: 'connected', peer: client, role: 'client', hasOutbox: true })
      dispatch(client, { kind: 'connected', peer: server, role: 'server', hasOutbox: true })
    },
    meet(one, other) {
      dispatch(one, { kind: 'connected', peer: other, hasOutbox: true })
      dispatch(other, { kind: 'connected', peer: one, hasOutbox: true })
      drain()
    },
    start(name, members, own) {
      const machine = wrap(node(own ?? (options as unknown as NodeOptions))({ id: name }) as unknown as NodeMachine)
      machines.set(name, machine)
      states.set(name, machine.initial)
      if (!disks.has(name)) disks.set(name, new Map())
      dispatch(name, { kind: 'start', members, epoch: 1, records: new Map(disks.get(name)!), damaged: [] })
    },
    stop(name) {
      machines.delete(name)
      for (const [key, timer] of timers) if (timer.name === name) timers.delete(key)
    },
    ask(name, request, { isRetry = false, id } = {}) {
      const operation = operationId(id ?? 'client', ++asked)
      dispatch(name, { kind: 'request', operation, request, isRetry })
      if (request.kind !== 'change' && request.kind !== 'offer') drain()
      return replies.get(operation)
    },
    reply: id => [...replies].findLast(([operation]) => operation.startsWith(`${id}/`))?.[1],
    dispatch(name, event) {
      dispatch(name, event)
      drain()
      return event.kind === 'request' ? replies.get(event.operation) : undefined
    },
    run(ms) {
      drain()
      for (const end = now + ms; ; ) {
        const due = [...timers].sort(([, a], [, b]) => a.at - b.at)[0]
        const arrivalMs = Math.min(...queue.map(({ at }) => at))
        if (Math.min(due?.[1].at ?? end + 1, arrivalMs) > end) {
          now = end
          break
        }
        if (due === undefined || arrivalMs <= due[1].at) {
          now = arrivalMs
          drain()
          continue
        }
        timers.delete(due[0])
        now = Math.max(now, due[1].at)
        dispatch(due[1].name, { kind: 'timer', timer: due[1].timer, detail: due[1].detail })
        drain()
      }
    },
    later: (to, event) => queue.push({ to, event, at: now }),
    deliverAll(events) {
      for (const [name, event] of events) dispatch(name, event)
      drain()
    },
    state: name => states.get(name)!,
    disk: name => disks.get(name)!,
    nowMs: () => now,
    cut,
    cutPairs,
    notes,
    skewMs,
    latencyMs,
    sent,
    rejections,
    writes,
  }
}

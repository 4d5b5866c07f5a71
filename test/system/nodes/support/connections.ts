// A simulated network with connections like a store's. Each is ordered, has its own delay and codecs, and loses the
// messages in flight when it ends. Each end notices that separately, perhaps after it has reconnected.

import { type CausalContext, emptyContext, joinContexts } from 'meldkit'
import type { DataClass } from '../../../../src/protocol/base/data-class'
import type { Broadcast } from '../../../../src/protocol/sync/core/sync'
import { type LastShort, lastShort } from '../../../../src/protocol/wire/connection-codec'
import type { OutboxMessage } from '../../../../src/protocol/wire/outbox-messages'
import type {
  NodeEffect,
  NodeEvent,
  NodeMachine,
  NodeMessage,
  NodeOptions,
  NodeState,
} from '../../../protocol/support/full-node'
import { type ConnectionCodec, connectionCodec } from '../../../protocol/support/full-node'
import { node } from './checked-node'

export type Happening = NodeEvent extends infer Event
  ? Event extends unknown
    ? Omit<Event, 'wallMs' | 'monotonicMs' | 'random'>
    : never
  : never
type Role = 'server' | 'client' | undefined

export const dataClasses = ['eventual', 'causal'] as const

/** One end of a connection. */
interface End {
  readonly name: string
  readonly role: Role
  readonly codec: ConnectionCodec
  /** The instance of the node at this end. Later ones are larger. */
  readonly life: number
  /** When the last message to it arrives. */
  lastMs: number
  /** True once this end knows of the connection. `isOpen` is true while it still receives. */
  isMet: boolean
  isOpen: boolean
  /** Changes that have come over the connection. */
  heard: readonly Sent[]
  /** The number of hashes that either end has refused. Each refusal drops messages, and restarts both directions. */
  restarts: number
}

/** A connection. */
export interface Wire {
  readonly ends: readonly [End, End]
  readonly delayMs: number
  readonly sent: Sent[]
}

/** Changes that were sent over a connection. */
export interface Sent {
  readonly from: string
  readonly to: string
  readonly of: DataClass
  readonly message: Broadcast['message']
  /** The session of the receiver. */
  readonly life: number
  /** The changes that the sender had received by then. */
  readonly heard: readonly Sent[]
  readonly restarts: number
}

interface Running {
  readonly machine: NodeMachine
  readonly life: number
  readonly last: LastShort
  readonly timers: Map<string, object>
  /** The connection on which it sends to each peer. */
  readonly wires: Map<string, Wire>
  state: NodeState
}

export interface ConnectionsOptions {
  readonly draw: (below: number) => number
  readonly options: (name: string) => NodeOptions
  /** Wraps the machine of a node, to inject a bug. */
  readonly wrap?: (machine: NodeMachine, name: string) => NodeMachine
  /** Makes the codec of one end of a connection, in place of the right one. */
  readonly codec?: (from: string, to: string, isShort: boolean, last: LastShort) => ConnectionCodec
  /** Returns true for a node of an earlier release, which knows neither the outbox nor the short forms of messages. */
  readonly isEarlier?: (name: string) => boolean
  /** The fields that a client may not read. */
  readonly hidden?: (client: string) => readonly string[]
  /** The handshake level of all peers but the earlier ones. Default: none. */
  readonly level?: number | undefined
  readonly diskMs?: number
  /** After each step of a node. */
  readonly stepped?: (name: string, state: NodeState) => void
}

export const isRefusal = (message: NodeMessage): boolean => (message as Partial<OutboxMessage>).body?.kind === 'differs'

export function connections({
  draw,
  options,
  wrap = machine => machine,
  level,
  codec = (_from, _to, isShort, last) => connectionCodec(isShort, last, 'kept', level ?? 6),
  isEarlier = () => false,
  hidden: hiddenFrom = () => [],
  diskMs = 3,
  stepped,
}: ConnectionsOptions) {
  const nodes = new Map<string, Running>()
  const disks = new Map<string, Map<string, Uint8Array>>()
  /** The saved changes of each node. */
  const durable = new Map<string, Record<DataClass, CausalContext>>()
  const queue: { readonly atMs: number; readonly run: () => void }[] = []
  const [notes, problems] = [new Map<string, number>(), [] as string[]]
  const wires: Wire[] = []
  let [nowMs, messages, lives] = [1, 0, 0]

  /** Tasks due at the same time run in the order in which they were scheduled. */
  const at = (atMs: number, run: () => void) => {
    let place = queue.length
    while (place > 0 && queue[place - 1]!.atMs > atMs) place--
    queue.splice(place, 0, { atMs, run })
  }
  const after = (ms: number, run: () => void) => at(nowMs + ms, run)

  const dispatch = (name: string, event: Happening): readonly NodeEffect[] => {
    const running = nodes.get(name)
    if (running === undefined) return []
    const moment = { wallMs: nowMs, monotonicMs: nowMs, random: draw(2_147_483_647) }
    const { state, effects } = running.machine.step(running.state, { ...event, ...moment } as NodeEvent)
    running.state = state
    for (const effect of effects) carry(name, running, effect)
    stepped?.(name, state)
    return effects
  }

  const carry = (name: string, running: Running, effect: NodeEffect) => {
    const { timers, state, life: instanceId } = running
    const ifAlive = (run: () => void) => () => {
      if (nodes.get(name)?.life === instanceId) run()
    }
    if (effect.kind === 'send') {
      const { to, message } = effect
      const wire = running.wires.get(to)
      if (wire && isRefusal(message)) endsOf(wire, name)[0].restarts++
      // A client submits its pending changes in the same form.
      const isSubmit = state.outbox.role === 'follower' && state.outbox.contacts.get(to)?.hello?.role === 'authority'
      const changes = !isSubmit && 'sync' in message && message.sync.kind === 'changes' ? message.sync : undefined
      send(running, name, to, codec => codec.encode(message), changes && [message.to as DataClass, changes, changes.to])
    } else if (effect.kind === 'broadcast') {
      const { of, message } = effect
      for (const [i, to] of effect.to.entries()) {
        const session = effect.lives[i] as number
        send(running, name, to, codec => codec.changes(of, message, session), [of, message, session])
      }
    } else if (effect.kind === 'timer') {
      const token = {}
      timers.set(effect.timer, token)
      after(
        effect.afterMs,
        ifAlive(() => {
          if (timers.get(effect.timer) !== token) return
          timers.delete(effect.timer)
          dispatch(name, { kind: 'timer', timer: effect.timer, detail: effect.detail })
        }),
      )
    } else if (effect.kind === 'cancel') timers.delete(effect.timer)
    else if (effect.kind === 'persist') {
      const { key, value, token } = effect
      const writing = dataClasses.flatMap(of =>
        [state[of].disk.writing, state.outbox[of].disk.writing].flatMap(write =>
          write?.token === token ? [[of, write.seen] as const] : [],
        ),
      )
      after(
        diskMs,
        ifAlive(() => {
          if (value === undefined) disks.get(name)?.delete(key)
          else disks.get(name)?.set(key, value)
          for (const [of, seen] of writing) durable.get(name)![of] = joinContexts(durable.get(name)![of], seen)
          dispatch(name, { kind: 'persisted', token })
        }),
      )
    } else if (effect.kind === 'disconnect') problems.push(`${name} refuses ${effect.peer}: ${effect.reason}`)
    else if (effect.kind === 'error') problems.push(`${name} reports: ${effect.text}`)
    else if (effect.kind === 'note') notes.set(effect.note, (notes.get(effect.note) ?? 0) + 1)
  }

  const endsOf = (wire: Wire, name: string): readonly [own: End, other: End] =>
    wire.ends[0].name === name ? wire.ends : [wire.ends[1], wire.ends[0]]

  /** Runs a task at one end, after all messages sent to it so far. */
  const arrive = (wire: Wire, end: End, run: () => void) => {
    end.lastMs = Math.max(end.lastMs, nowMs + wire.delayMs)
    at(end.lastMs, () => {
      if (end.isOpen && nodes.get(end.name)?.life === end.life) run()
    })
  }

  const send = (
    running: Running,
    name: string,
    to: string,
    encode: (codec: ConnectionCodec) => Uint8Array,
    changes?: readonly [of: DataClass, message: Broadcast['message'], life: number],
  ) => {
    const wire = running.wires.get(to)
    if (wire === undefined) return
    const [own, other] = endsOf(wire, name)
    const sent = changes && {
      from: name,
      to,
      of: changes[0],
      message: changes[1],
      life: changes[2],
      heard: own.heard,
      restarts: own.restarts,
    }
    if (sent !== undefined) wire.sent.push(sent)
    const bytes = encode(own.codec)
    messages++
    arrive(wire, other, () => {
      let message: NodeMessage
      try {
        message = other.codec.decode(bytes, {})
      } catch (error) {
        problems.push(`${to} cannot read what ${name} sends: ${String(error)}`)
        return
      }
      // The numbers differ behind a hash that the receiver has refused, and it drops those changes.
      if (sent?.restarts === other.restarts) other.heard = [...other.heard, sent]
      if (isRefusal(message)) other.restarts++
      dispatch(to, { kind: 'message', from: name, message })
    })
  }

  /** Notifies one end of a connection. It sends on its newest one. */
  const opened = (wire: Wire, end: End) => {
    const [, other] = endsOf(wire, end.name)
    const running = nodes.get(end.name)!
    const before = running.wires.get(other.name)
    // The connection to the later instance wins.
    if (before !== undefined && endsOf(before, other.name)[0].life > other.life) end.isOpen = false
    if (!end.isOpen) return
    if (before !== undefined) {
      running.wires.delete(other.name)
      dispatch(end.name, { kind: 'disconnected', peer: other.name })
      if (endsOf(before, other.name)[0].life < other.life) endsOf(before, end.name)[0].isOpen = false
    }
    end.isMet = true
    running.wires.set(other.name, wire)
    const hidden = hiddenFrom(end.role === 'server' ? end.name : other.name)
    const hasOutbox = !isEarlier(end.name) && !isEarlier(other.name)
    // A node that dials uses the outbox protocol, which earlier releases lack.
    const isDialed = end.role === 'server' && !isEarlier(end.name)
    const known = level !== undefined && hasOutbox && !isEarlier(end.name) && { level }
    dispatch(end.name, { kind: 'connected', peer: other.name, role: end.role, hidden, hasOutbox, isDialed, ...known })
  }

  const closed = (wire: Wire, end: End) => {
    end.isOpen = false
    const running = nodes.get(end.name)
    const [, other] = endsOf(wire, end.name)
    if (running === undefined || running.life !== end.life || running.wires.get(other.name) !== wire) return
    running.wires.delete(other.name)
    dispatch(end.name, { kind: 'disconnected', peer: other.name })
    // An older connection may still be there.
    const left = wires.findLast(
      ({ ends }) =>
        ends.some(each => each.life === end.life && each.isMet && each.isOpen) &&
        ends.some(each => each.life === other.life),
    )
    if (left !== undefined) opened(left, endsOf(left, end.name)[0])
  }

  const endOf = (name: string, to: string, role: Role): End => {
    const { life: instanceId, last } = nodes.get(name)!
    return {
      name,
      role,
      life: instanceId,
      codec: codec(name, to, !isEarlier(name) && !isEarlier(to), last),
      lastMs: 0,
      isMet: false,
      isOpen: true,
      heard: [],
      restarts: 0,
    }
  }

  const world = {
    /** Starts a node with its disk, perhaps in place of a `previous` one that ran without it. */
    start(name: string, members: readonly string[], previous?: NodeState) {
      const machine = wrap(node(options(name))({ id: name }) as unknown as NodeMachine, name)
      if (!disks.has(name)) {
        disks.set(name, new Map())
        durable.set(name, { eventual: emptyContext(), causal: emptyContext() })
      }
      nodes.set(name, {
        machine,
        life: ++lives,
        last: lastShort(),
        timers: new Map(),
        wires: new Map(),
        state: machine.initial,
      })
      dispatch(name, { kind: 'start', members, epoch: 1, records: new Map(disks.get(name)), damaged: [], previous })
    },
    /** Stops a node immediately. Its last messages may still arrive. */
    stop(name: string) {
      const instanceId = nodes.get(name)?.life
      nodes.delete(name)
      for (const wire of wires) if (wire.ends.some(end => end.life === instanceId && end.isOpen)) world.end(wire, name)
    },
    /** Deletes the disk of a node that is stopped. */
    wipe: (name: string) => disks.delete(name),
    /** Connects a client to a server, or two equals. */
    connect(client: string, server: string, delayMs: number, areEqual = false) {
      if (!nodes.has(client) || !nodes.has(server)) return
      const ends = [
        endOf(client, server, areEqual ? undefined : 'server'),
        endOf(server, client, areEqual ? undefined : 'client'),
      ] as const
      const wire: Wire = { ends, delayMs, sent: [] }
      wires.push(wire)
      // The handshake: the client lets the server in first.
      arrive(wire, ends[0], () => {
        arrive(wire, ends[1], () => opened(wire, ends[1]))
        opened(wire, ends[0])
      })
    },
    /** Ends a connection. The messages of the closing node `by` still arrive, and the rest are lost. */
    end(wire: Wire, by?: string) {
      for (const end of wire.ends) {
        if (by !== undefined && end.name !== by) arrive(wire, end, () => closed(wire, end))
        else {
          end.isOpen = false
          after(by === undefined ? draw(60) : 0, () => closed(wire, end))
        }
      }
    },
    isUp: (name: string) => nodes.has(name),
    /** Returns true if two nodes are connected or connecting. */
    isLinked: (one: string, other: string) =>
      wires.some(({ ends }) =>
        ends.every(
          ({ name, life: instanceId, isOpen }) =>
            isOpen && [one, other].includes(name) && nodes.get(name)?.life === instanceId,
        ),
      ),
    /** Lets time pass. Returns whether something is still to come. */
    run(ms: number): boolean {
      const endMs = nowMs + ms
      while (queue.length > 0 && queue[0]!.atMs <= endMs && problems.length === 0) {
        const next = queue.shift()!
        nowMs = Math.max(nowMs, next.atMs)
        next.run()
      }
      nowMs = endMs
      return queue.length > 0
    },
    dispatch,
    state: (name: string) => nodes.get(name)?.state as NodeState,
    durable: (name: string) => durable.get(name)!,
    sent: () => messages,
    /** Timers that run, by node. */
    /**
     * Returns the timers that never end, or undefined if all is silent. A comparison with a peer that has left is kept
     * for up to ten minutes. After that, only the weekly check for compaction may be left, and it must end too.
     */
    unending(): string | undefined {
      world.run(660_000)
      const isBusy = world.timers().some(timer => !timer.endsWith('replicated compact')) || world.run(45 * 86_400_000)
      return isBusy ? `there is no silence: ${world.timers()}` : undefined
    },
    timers: () => [...nodes].flatMap(([name, { timers }]) => [...timers.keys()].map(timer => `${name} ${timer}`)),
    notes,
    problems,
    wires,
  }
  return world
}

// Real nodes with simulated connections, disks and clocks. Nothing happens by itself: the caller chooses each message,
// timer and write.

import { type Edit, lwwMap, openStruct, operationId, struct, text } from 'meldkit'
import type { IncomingChange } from '../../../src/protocol/base/change-filter'
import { ownLevel } from '../../../src/runtime/connections/earlier-releases'
import type { NodeEffect, NodeEvent, NodeMachine, NodeMessage, NodeState } from '../../protocol/support/full-node'
import { asClient, decodeMessage, encodeMessage, node, unicasts } from '../../protocol/support/full-node'

export const Doc = openStruct({ cells: lwwMap<string>(), locked: lwwMap<string>(), note: text() })
export const of = 'causal'
export const server = 'server'

/** Two equal servers. */
const members = ['east', 'west']

/** The name of a node determines its kind. */
export function kindOf(name: string): 'server' | 'edge' | 'tab' | 'client' {
  if (name === server || members.includes(name)) return 'server'
  if (name === 'edge') return 'edge'
  return name.endsWith('~tab') ? 'tab' : 'client'
}

/** A node event without its time. */
type Happening = { readonly kind: NodeEvent['kind']; readonly [name: string]: unknown }
export type Observer = (name: string, event: Happening, effects: readonly NodeEffect[]) => void

interface Host {
  state: NodeState
  readonly machine: NodeMachine
  readonly disk: Map<string, Uint8Array>
  /** The writes in progress. Those of one step are atomic. */
  readonly writes: Extract<NodeEffect, { kind: 'persist' }>[][]
  readonly timers: Map<string, { readonly atMs: number; readonly detail: unknown }>
}

export function createWorld(observe: Observer) {
  const hosts = new Map<string, Host>()
  /** The messages in flight, by `from to`. Each connection has two lines. */
  const lines = new Map<string, NodeMessage[]>()
  const sendOrder = new WeakMap<NodeMessage, number>()
  const rules = {
    /** True while no client may write to `locked`, except at the servers in `unlockedAt`. */
    isLocked: true,
    unlockedAt: new Set<string>(),
    readers: new Set<string>(),
    skewMs: new Map<string, number>(),
  }
  let [nowMs, steps, sent] = [0, 0, 0]
  const wallMsAt = (name: string) => 1e12 + nowMs + (rules.skewMs.get(name) ?? 0)
  const host = (name: string) => hosts.get(name)!

  function dispatch(name: string, event: Happening): void {
    const { machine, state, writes, timers } = host(name)
    const moment = { wallMs: wallMsAt(name), monotonicMs: nowMs, random: 7919 * ++steps }
    const step = machine.step(state, { ...event, ...moment } as NodeEvent)
    host(name).state = step.state
    const effects = step.effects.flatMap(unicasts)
    const batch = effects.filter(effect => effect.kind === 'persist')
    if (batch.length > 0) writes.push(batch)
    for (const effect of effects)
      if (effect.kind === 'send') send(name, effect.to, overWire(effect.message))
      else if (effect.kind === 'cancel') timers.delete(effect.timer)
      else if (effect.kind === 'timer')
        timers.set(effect.timer, { atMs: nowMs + Math.ceil(effect.afterMs), detail: effect.detail })
    observe(name, event, effects)
  }

  function send(from: string, to: string, message: NodeMessage): void {
    sendOrder.set(message, sent++)
    lines.get(`${from} ${to}`)?.push(message)
  }

  function problemAt(name: string, { from, data }: IncomingChange): string | undefined {
    if (members.includes(from)) return undefined
    if (rules.readers.has(from)) return `${from} may only read`
    const isLocked = rules.isLocked && !rules.unlockedAt.has(name)
    return isLocked && data.includes('locked') ? 'locked is read-only' : undefined
  }

  function machineOf(name: string): NodeMachine {
    const changeFilter = (change: IncomingChange) => problemAt(name, change)
    const options = {
      server: { changeFilter },
      edge: { changeFilter, topology: { dials: 1 } },
      client: { topology: asClient },
      tab: { topology: { decides: false, mayDial: true }, isVolatile: true },
    }[kindOf(name)]
    const sync = { isReliable: true, clockAheadMs: 300_000 }
    return node({ eventual: struct({}), causal: Doc, strong: [], sync, ...options })({ id: name }) as never
  }

  function deliverOldest(): boolean {
    const orderOf = (line: string) => sendOrder.get(lines.get(line)![0]!)!
    const [oldest] = [...lines.keys()]
      .filter(line => lines.get(line)!.length > 0)
      .sort((a, b) => orderOf(a) - orderOf(b))
    return oldest !== undefined && world.deliver(...(oldest.split(' ') as [string, string]))
  }

  const world = {
    rules,
    hosts,
    lines,
    /** The nodes whose disks finish no write. */
    stalled: new Set<string>(),
    /** Starts a node from its disk, or from a backup. A running one crashes first. */
    start(name: string, disk = hosts.get(name)?.disk ?? new Map<string, Uint8Array>()) {
      for (const peer of hosts.keys()) world.disconnect(peer, name)
      const machine = machineOf(name)
      hosts.set(name, { machine, state: machine.initial, disk, writes: [], timers: new Map() })
      const voters = members.includes(name) ? members : name === server ? [server] : []
      const epoch = voters.length > 0 ? 1 : 0
      dispatch(name, { kind: 'start', members: voters, epoch, records: new Map(disk), damaged: [] })
    },
    /** Connects a client to its server, or two nodes of equal rank: tabs or servers. They do not share `hidden`. */
    connect(client: string, peer = server, hidden?: readonly string[]) {
      lines.set(`${client} ${peer}`, []).set(`${peer} ${client}`, [])
      const isTab = kindOf(client) === 'tab'
      const isEqual = isTab || kindOf(client) === 'server'
      const connected = { kind: 'connected', hasOutbox: true, level: ownLevel, isTab, hidden } as const
      dispatch(peer, { ...connected, peer: client, ...(!isEqual && { role: 'client' }) })
      dispatch(client, { ...connected, peer, ...(!isEqual && { role: 'server', isDialed: true }) })
    },
    /** Closes a connection. Its messages in flight are lost. */
    disconnect(client: string, peer = server) {
      if (!lines.delete(`${client} ${peer}`) || !lines.delete(`${peer} ${client}`)) return
      dispatch(peer, { kind: 'disconnected', peer: client })
      dispatch(client, { kind: 'disconnected', peer })
    },
    /** Starts or ends backpressure, under which a sender holds its changes back. */
    setCongested(from: string, to: string, isSlow: boolean) {
      dispatch(from, { kind: 'pressed', peer: to, isSlow })
    },
    change(name: string, recipe: (edit: Edit<typeof Doc>) => unknown) {
      dispatch(name, {
        kind: 'request',
        operation: operationId('app', steps + 1),
        request: { kind: 'change', of, recipe, now: wallMsAt(name) },
      })
    },
    /** Sends the changes that wait for the next batch. */
    flush(name: string) {
      dispatch(name, { kind: 'request', operation: operationId('app', steps + 1), request: { kind: 'flush' } })
    },
    deliver(from: string, to: string): boolean {
      const message = lines.get(`${from} ${to}`)?.shift()
      if (message) dispatch(to, { kind: 'message', from, message })
      return message !== undefined
    },
    finishWrite(name: string): boolean {
      const { writes, disk } = host(name)
      const batch = world.stalled.has(name) ? undefined : writes.shift()
      for (const { key, value } of batch ?? []) value ? disk.set(key, value) : disk.delete(key)
      if (batch) dispatch(name, { kind: 'persisted', token: batch.at(-1)!.token })
      return batch !== undefined
    },
    /** Fires the earliest timer of some nodes, if it is due within a time. */
    fireTimer(names: readonly string[], withinMs: number): boolean {
      const all = names.flatMap(name => [...host(name).timers].map(([timer, rest]) => ({ name, timer, ...rest })))
      const [next] = all.sort((a, b) => a.atMs - b.atMs)
      if (next === undefined || next.atMs > nowMs + withinMs) return false
      nowMs = Math.max(nowMs, next.atMs)
      host(next.name).timers.delete(next.timer)
      dispatch(next.name, { kind: 'timer', timer: next.timer, detail: next.detail })
      return true
    },
    /** Moves all clocks forward. The timers that become due do not fire by themselves. */
    passTime(ms: number) {
      nowMs += ms
    },
    /**
     * Runs until only timers of more than `withinMs` are left, or until `isDone`. Messages arrive in the order in which
     * they were sent. They are faster than writes, and those are faster than timers.
     */
    settle(withinMs = 500, isDone = () => false) {
      const names = [...hosts.keys()]
      const next = () => deliverOldest() || names.some(world.finishWrite) || world.fireTimer(names, withinMs)
      for (let count = 0; !isDone() && next(); count++)
        if (count > 1000) throw new Error('The nodes never become quiet.')
    },
  }
  return world
}

export type World = ReturnType<typeof createWorld>

/** Only the codec of a connection writes the brief form of a change. */
const overWire = (message: NodeMessage): NodeMessage =>
  'sync' in message && 'brief' in message.sync && message.sync.brief ? message : decodeMessage(encodeMessage(message))

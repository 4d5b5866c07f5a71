// One server and its clients. Nothing happens by itself: the caller chooses each message, timer and write.

import { lwwMap, operationId, struct, text } from 'meldkit'
import type { NodeEffect, NodeEvent, NodeMachine, NodeMessage, NodeState } from '../../protocol/support/full-node'
import { asClient, decodeMessage, encodeMessage, node, unicasts } from '../../protocol/support/full-node'

export const Doc = struct({ cells: lwwMap<string>(), locked: lwwMap<string>(), note: text() })
export const of = 'causal'
export const server = 'server'

type Happening = { readonly kind: NodeEvent['kind']; readonly [name: string]: unknown }
export type Observer = (name: string, event: Happening, effects: readonly NodeEffect[]) => void

interface Host {
  state: NodeState
  readonly machine: NodeMachine
  readonly disk: Map<string, Uint8Array>
  /** The writes of one step are atomic. */
  readonly writes: Extract<NodeEffect, { kind: 'persist' }>[][]
  readonly timers: Map<string, { readonly atMs: number; readonly detail: unknown }>
}

export function createWorld(observe: Observer) {
  const hosts = new Map<string, Host>()
  /** The messages in flight, by `from to`. */
  const lines = new Map<string, NodeMessage[]>()
  const rules = { isLocked: true, readers: new Set<string>(), skewMs: new Map<string, number>() }
  let [nowMs, steps] = [0, 0]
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
      if (effect.kind === 'send') lines.get(`${name} ${effect.to}`)?.push(overWire(effect.message))
      else if (effect.kind === 'cancel') timers.delete(effect.timer)
      else if (effect.kind === 'timer')
        timers.set(effect.timer, { atMs: nowMs + Math.ceil(effect.afterMs), detail: effect.detail })
    observe(name, event, effects)
  }

  function changeFilter({ from, data }: { from: string; data: readonly string[] }): string | undefined {
    if (rules.readers.has(from)) return `${from} may only read`
    return rules.isLocked && data.includes('locked') ? 'locked is read-only' : undefined
  }

  const world = {
    rules,
    hosts,
    lines,
    stalled: new Set<string>(),
    /** Starts a node from its disk. A running one crashes first. */
    start(name: string) {
      for (const client of hosts.keys()) if (name === server || name === client) world.disconnect(client)
      const own = name === server ? { changeFilter } : { topology: asClient }
      const sync = { isReliable: true, clockAheadMs: 300_000 }
      const machine = node({ eventual: struct({}), causal: Doc, strong: [], sync, ...own })({ id: name }) as never
      const disk = hosts.get(name)?.disk ?? new Map()
      hosts.set(name, { machine, state: (machine as NodeMachine).initial, disk, writes: [], timers: new Map() })
      const members = name === server ? [server] : []
      dispatch(name, { kind: 'start', members, epoch: members.length, records: new Map(disk), damaged: [] })
    },
    connect(client: string) {
      lines.set(`${client} ${server}`, []).set(`${server} ${client}`, [])
      dispatch(server, { kind: 'connected', peer: client, role: 'client', hasOutbox: true })
      dispatch(client, { kind: 'connected', peer: server, role: 'server', hasOutbox: true })
    },
    disconnect(client: string) {
      if (!lines.delete(`${client} ${server}`) || !lines.delete(`${server} ${client}`)) return
      dispatch(server, { kind: 'disconnected', peer: client })
      dispatch(client, { kind: 'disconnected', peer: server })
    },
    // biome-ignore lint/suspicious/noExplicitAny: a script names its field in text
    change(name: string, recipe: (edit: any) => unknown) {
      dispatch(name, {
        kind: 'request',
        operation: operationId('app', steps + 1),
        request: { kind: 'change', of, recipe, now: wallMsAt(name) },
      })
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
    /** Runs until only timers of more than `withinMs` are left. */
    settle(withinMs = 500) {
      const names = [...hosts.keys()]
      const next = () =>
        [...lines.keys()].some(line => world.deliver(...(line.split(' ') as [string, string]))) ||
        names.some(world.finishWrite) ||
        world.fireTimer(names, withinMs)
      for (let count = 0; next(); count++) if (count > 1000) throw new Error('The nodes never become quiet.')
    },
  }
  return world
}

export type World = ReturnType<typeof createWorld>

/** Only the codec of a connection writes the brief form of a change. */
const overWire = (message: NodeMessage): NodeMessage =>
  'sync' in message && 'brief' in message.sync && message.sync.brief ? message : decodeMessage(encodeMessage(message))

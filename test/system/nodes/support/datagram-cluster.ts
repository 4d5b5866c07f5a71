// Simulates weak data over ordered connections with datagrams. Only the datagrams suffer the network's faults directly.

import { type Json, type Machine, ok, type ProtocolEffect, type ProtocolEvent, randomInt, struct } from 'meldkit'
import { type Cluster, type FaultKind, type Scenario, usualFaults } from 'meldkit/simulate'
import { champGet } from '../../../../src/core/collections/champ'
import type { WeakMessage } from '../../../../src/guarantees/weak/codec'
import { fieldAt, shownOf, slotOf } from '../../../../src/guarantees/weak/state'
import { datagramBytesMax, noTraffic } from '../../../../src/protocol/base/traffic'
import { frameHeaderBytes } from '../../../../src/runtime/connections/frame'
import {
  asClient,
  encodeMessage,
  type NodeEvent,
  type NodeMachine,
  type NodeState,
  unicasts,
} from '../../../protocol/support/full-node'
import { node } from './checked-node'
import type { Happening } from './connections'
import { type Frame, links, linkTimer } from './links'

export interface DatagramOptions {
  readonly faults?: readonly FaultKind[]
  /** True if all nodes are equals. Otherwise they are clients of the first one. */
  readonly isMesh?: boolean
  /** True if values are never refreshed and never expire, so that nothing hides a lost last value. */
  readonly isLasting?: boolean
  /** True if a client may read only the entries in its own zone. */
  readonly hasRule?: boolean
  readonly machine?: (machine: NodeMachine, id: string) => NodeMachine
}

/** `number` grows within one `life` of the writer. */
type Position = { by: string; life: number; number: number; zone: number; padding: string }

/** Some moves in a row. The writer may change its zone on each, and leave at the end. */
interface Walk {
  readonly steps: number
  readonly leaves: boolean
}

interface State {
  readonly node: NodeState
  readonly nowMs: number
  readonly walk: Walk
  /** The last value of this instance: null after it has left. */
  readonly own?: Position | null | undefined
  readonly wrong?: string | undefined
}

type Message = Frame | WeakMessage
type Effect = ProtocolEffect<Message, Json, Uint8Array>

const server = 'n1'
const field = 'players'
const Nothing = struct({})
const zoneOf = (content: unknown) => (content as Position | undefined)?.zone
const weakRules = new Map([[field, (own: unknown, other: unknown) => zoneOf(own) === zoneOf(other)]])

const shown = (state: NodeState, nowMs: number): Map<string, Position> =>
  new Map(shownOf(fieldAt(state, 0), nowMs).slots.map(({ writer, content }) => [writer, content as Position]))

function datagramNode(
  id: string,
  about: DatagramOptions,
): Machine<State, ProtocolEvent<Message, Walk, Uint8Array>, Effect> {
  const { isMesh, isLasting = false, hasRule, machine: wrap = same => same } = about
  const weak = [{ name: field, expireMs: isLasting ? 1e12 : 400, gatherMs: 5, isRepeated: !isLasting, writersMax: 9 }]
  const topology = isMesh || id === server ? {} : asClient
  const options = { eventual: Nothing, causal: Nothing, strong: [], weak, topology, sync: { isReliable: true } }
  const machine = wrap(node(options)({ id }) as never, id)
  const role = isMesh ? undefined : id === server ? 'client' : 'server'
  const rules = hasRule && id === server ? { weakRules } : {}
  let dispatch: (event: Happening) => void
  let count = 0
  const connections = links({
    connected: peer => dispatch({ kind: 'connected', peer, role, hasOutbox: true, level: 6, ...rules }),
    disconnected: peer => dispatch({ kind: 'disconnected', peer }),
    message: (from, message) => dispatch({ kind: 'message', from, message }),
  })
  /** The last shown value of each writer, while this node has its slot. */
  const latest = new Map<string, Position>()

  return {
    initial: { node: machine.initial, nowMs: 0, walk: { steps: 0, leaves: false } },
    step(before, event) {
      const { wallMs, monotonicMs: nowMs } = event
      const effects: Effect[] = []
      let { node: state, walk, own, wrong } = before
      let { random } = event
      const draw = () => (random = (Math.imul(random, 1_664_525) + 1_013_904_223) >>> 0)
      // Datagrams stop for a fifth of the time, at other times for each peer.
      const hasDatagrams = (peer: string) => (Math.floor(nowMs / 150) + Number(peer.slice(1))) % 5 > 0

      dispatch = input => {
        const moment = { wallMs, monotonicMs: nowMs, random: draw(), traffic: { ...noTraffic, hasDatagrams } }
        const next = machine.step(state, { ...input, ...moment } as NodeEvent)
        if (next.state.weak !== state.weak) wrong ??= outOfOrder(latest, next.state, nowMs)
        state = next.state
        for (const effect of next.effects.flatMap(unicasts)) {
          // A run that does not settle should end with its wrong value, and not with the expiry of all.
          if (effect.kind === 'timer' && effect.afterMs > 1e11) continue
          if (effect.kind === 'send') {
            const { to, message } = effect
            if (message.to === 'weak') wrong ??= tooLong(message) ?? (rules.weakRules && leaked(state, to, message))
            if (message.to === 'weak' && message.isDatagram) effects.push({ kind: 'send', to, message })
            else connections.send(to, message)
          } else if (['timer', 'cancel', 'persist', 'note'].includes(effect.kind)) effects.push(effect as Effect)
          else if (effect.kind === 'disconnect' || effect.kind === 'error') throw new Error(JSON.stringify(effect))
        }
      }

      function move(): void {
        const dice = draw() >>> 16
        const zone = own && dice % 5 > 0 ? own.zone : dice % 2
        const padding = 'x'.repeat([450, 900, 2000][dice % 17] ?? 0)
        own = walk.steps === 0 && walk.leaves ? null : { by: id, life: state.life, number: ++count, zone, padding }
        const request = { kind: 'say', datum: field, content: own ?? undefined } as const
        dispatch({ kind: 'request', operation: 'walk/1' as never, request })
        if (walk.steps > 0) effects.push({ kind: 'timer', timer: 'walk', afterMs: 12 })
        walk = { ...walk, steps: walk.steps - 1 }
      }

      if (event.kind === 'start') {
        connections.restart()
        latest.clear()
        dispatch({ ...event, members: [server], records: new Map(), damaged: [] })
        connections.keep(event.members.filter(name => name !== id && (isMesh || id === server || name === server)))
      } else if (event.kind === 'request') {
        walk = event.request
        move()
        effects.push({ kind: 'reply', operation: event.operation, outcome: ok(null) })
      } else if (event.kind === 'message') {
        if ('news' in event.message) {
          dispatch({ kind: 'message', from: event.from, message: event.message })
          const revived = [...shown(state, nowMs).keys()].find(writer => !shown(before.node, nowMs).has(writer))
          wrong ??= revived && `a datagram makes ${id} show ${revived}`
        } else connections.receive(event.from, event.message)
      } else if (event.kind === 'timer' && event.timer === 'walk') move()
      else if (event.kind === 'timer' && event.timer === linkTimer) connections.tick()
      else if (event.kind !== 'members') dispatch(event)
      return { state: { node: state, nowMs, walk, own, wrong }, effects: [...effects, ...connections.flush()] }
    },
  }
}

/** Finds a value under the wrong writer, or an older value in place of a newer one. Updates `latest`. */
function outOfOrder(latest: Map<string, Position>, state: NodeState, nowMs: number): string | undefined {
  for (const writer of latest.keys()) if (slotOf(state, 0, writer) === undefined) latest.delete(writer)
  for (const [writer, now] of shown(state, nowMs)) {
    const last = latest.get(writer)
    if (now.by !== writer) return `${state.self} shows the value of ${now.by} under ${writer}`
    if (last?.life === now.life && last.number > now.number)
      return `${state.self} shows ${now.number} of ${writer} after ${last.number}`
    latest.set(writer, now)
  }
  return undefined
}

function tooLong(message: WeakMessage): string | undefined {
  const bytes = message.isDatagram ? frameHeaderBytes + encodeMessage(message).length : 0
  return bytes > datagramBytesMax ? `a datagram has ${bytes} bytes` : undefined
}

/** A reader's new zone counts from the batch that has its move. */
function leaked(state: NodeState, to: string, { news }: WeakMessage): string | undefined {
  if (champGet(fieldAt(state, 0).news, to) !== undefined) return undefined
  const zone = zoneOf(slotOf(state, 0, to)?.content)
  const found = news[0]?.slots.find(({ content }) => content !== undefined && zoneOf(content) !== zone)
  return found && `${to} in zone ${zone} is sent ${found.writer} in zone ${zoneOf(found.content)}`
}

/** Checks that every node shows the last value of exactly those writers that it may read. */
function unsettled(cluster: Cluster<State>, { hasRule, isLasting }: DatagramOptions): string | undefined {
  for (const [reader, { node: state, nowMs, own }] of cluster)
    for (const [writer, { own: last, walk }] of cluster) {
      const isRuled = hasRule && reader !== server
      if (walk.steps > 0) return `${writer} still moves`
      // Without heartbeats, the value of an earlier instance stays.
      if (isLasting && (last === undefined || (isRuled && own === undefined))) continue
      const expected = !isRuled || own?.zone === last?.zone ? last?.number : undefined
      const found = shown(state, nowMs).get(writer)?.number
      if (found !== expected) return `${reader} shows ${found} of ${writer}, not ${expected}`
    }
  return undefined
}

export function datagramCluster(
  name: string,
  about: DatagramOptions,
): Scenario<State, Message, Walk, Json, Uint8Array> {
  return {
    name,
    nodes: 4,
    // The links of a store drop damaged datagrams, which test/adapters/transport/datagrams.test.ts checks.
    faults: about.faults ?? usualFaults.filter(kind => kind !== 'corruption'),
    durationMs: 2000,
    protocol: ({ id }) => datagramNode(id, about),
    mayBeUnknown: true,
    workload: {
      operations: 12,
      clients: 4,
      request(random) {
        const [dice, next] = randomInt(random, 28)
        return [{ steps: 1 + (dice % 7), leaves: dice < 7 }, next]
      },
      operation: () => ({ name: 'walk' }),
    },
    always: (cluster, stepped) => cluster.get(stepped)?.wrong,
    settled: cluster => unsettled(cluster, about),
  }
}

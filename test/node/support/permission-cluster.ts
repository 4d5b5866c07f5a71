// Servers with rules, and clients that try everything: n1 to n3 are the members. n4 may change the field `left`, n5 `right` and say what
// it does, all others may only read. Whoever makes something puts its name on it, so that nobody needs to know how it came somewhere.

import {
  addWinsSet,
  change,
  decode,
  encode,
  type Machine,
  type OperationId,
  ok,
  openStruct,
  operationIdParts,
  type ProtocolEffect,
  type ProtocolEvent,
  quorum,
  type ReplicaId,
  randomInt,
  register,
  replica,
  replicaId,
  view,
} from 'meldkit'
import type { History } from 'meldkit/check'
import { type FaultKind, type Scenario, usualFaults } from 'meldkit/simulate'
import { hasSeen } from '../../../src/core/clock/causal-context'
import { champEntries } from '../../../src/core/collections/champ'
import { shownOf } from '../../../src/guarantees/weak/state'
import type { ChangeFilter, IncomingChange } from '../../../src/node/change-filter'
import { votersOf } from '../../../src/node/members'
import type { DataClass } from '../../../src/node/node-message'
import { receiptIn } from '../../../src/node/replicated/receipts'
import { lossy } from '../../support/lossy'
import { checkedWire } from './checked-wire'
import type { NodeEvent, NodeMachine, NodeMessage, NodeRequest, NodeState } from './full-node'
import { node } from './full-node'

export const Fields = openStruct({ left: addWinsSet<string>(), right: addWinsSet<string>() })
type Side = 'left' | 'right'
type Data = typeof Fields
type State = NodeState<Data, Data>

export const servers = ['n1', 'n2', 'n3']
export const isServer = (name: string): boolean => servers.includes(name)
const classes = ['eventual', 'causal'] as const
const rights: Readonly<Record<string, readonly string[]>> = { n4: ['left'], n5: ['right', 'here'] }
const mayChange = (name: string, field: string): boolean => isServer(name) || rights[name]?.includes(field) === true

const mayChangeAny = (name: string): boolean => isServer(name) || rights[name] !== undefined

/** The rule of each server: all who may have had a hand in it must be allowed to change all that is changed. A server is believed. */
export const rule: ChangeFilter = ({ of, from, writers, data }: IncomingChange) => {
  if (isServer(from)) return undefined
  const names = [...new Set([...writers, from])]
  const isAllowed =
    of !== 'members' && names.every(name => mayChangeAny(name) && data.every(field => mayChange(name, field)))
  return isAllowed ? undefined : `${names.join(' and ')} may not change ${data.join(' and ')}.`
}

/** How somebody tries to change something. */
const ways = ['add', 'add', 'both', 'remove', 'import', 'weak', 'strong', 'quorum', 'members'] as const
type Request = { readonly way: (typeof ways)[number]; readonly of: DataClass; readonly side: Side; readonly number: number } // biome-ignore format: one line
/** What was made, as far as it must stay. */
type Answer = { readonly made: string; readonly of: DataClass; readonly side: Side } | null

type Event = ProtocolEvent<NodeMessage, Request, Uint8Array>
type Effect = ProtocolEffect<NodeMessage, Answer, Uint8Array>

interface Waiting {
  readonly asked: OperationId
  readonly operation: OperationId
  readonly answer: Answer
}

export interface PermissionState {
  readonly node: State
  readonly connected: readonly string[]
  /** Changes that must stay, once they are saved. */
  readonly waiting: readonly Waiting[]
  readonly nowMs: number
}

export interface PermissionOptions {
  readonly faults?: readonly FaultKind[]
  /** Whether disks forget and nodes leave for good: then what only they had is gone. */
  readonly isRisky?: boolean
  /** Whether nothing may be left of a change that was forbidden in one of its fields, also where its maker may change the others. */
  readonly areWhole?: boolean
  /** What a mutant changes. */
  readonly changeFilter?: ChangeFilter
  readonly machine?: (machine: NodeMachine<Data, Data>, id: string) => NodeMachine<Data, Data>
}

/** What is known of a run beside its nodes. */
interface Known {
  /** Where an element was added, by its text, and with which dot: one whose dot was seen and that is not there was removed. */
  readonly made: Map<string, { readonly of: DataClass; readonly side: Side; readonly id: ReplicaId; readonly counter: number }> // biome-ignore format: one line
  /** Whether a change that is forbidden in one of its fields must be gone from the others as well. */
  readonly areWhole: boolean
}

const elementsOf = (state: State, of: DataClass, side: Side): ReadonlySet<string> =>
  view(Fields, state[of].sync.replica)[side]

/** Who may remove something or change the members adds something instead: then whatever goes was removed by somebody who may not. */
const asked = (request: Request, self: string): Request => {
  const { way, side } = request
  const mayDoIt = way === 'members' ? isServer(self) : way === 'remove' && mayChange(self, side)
  return mayDoIt ? { ...request, way: 'add' } : request
}

/** What a node is asked for. What others made is claimed in an import: the name of n4 stands on a change that n4 never made. */
function requestOf({ way, of, side, number }: Request, self: string, state: State): NodeRequest<Data, Data> {
  const text = `${self}:${number}`
  // What it made itself it may take back before anybody has it.
  const victim = [...elementsOf(state, of, side)].find(each => !each.includes(`${self}:`)) ?? text
  switch (way) {
    case 'add':
      return { kind: 'change', of, recipe: edit => edit[side].add(text) }
    case 'both':
      return {
        kind: 'change',
        of,
        recipe(edit) {
          edit.left.add(`both ${text}`)
          edit.right.add(`both ${text}`)
        },
      }
    case 'remove':
      return { kind: 'change', of, recipe: edit => edit[side].remove(victim) }
    case 'import': {
      // All that is here, with a forged change: a full state, and no delta.
      const forger = replica(
        Fields,
        replicaId('n4', 1e12 + 2 * number + (of === 'causal' ? 1 : 0)),
        state[of].sync.replica,
      )
      const [forged] = change(Fields, forger, edit => edit[side].add(`forged ${text}`))
      return { kind: 'join', of, delta: decode(Fields, encode(Fields, forged)) } as NodeRequest<Data, Data>
    }
    case 'weak':
      return { kind: 'say', datum: 'here', content: text }
    case 'strong':
      return { kind: 'update', key: 'r', change: () => ({ data: { v: text }, result: null }) }
    case 'quorum':
      return { kind: 'quorum', key: 'q', recipe: edit => (edit as { set(value: string): void }).set(text) }
    case 'members':
      return { kind: 'members', add: [self], remove: ['n1'] }
  }
}

function permissionNode(
  id: string,
  known: Known,
  { changeFilter = rule, machine: wrap = same => same }: PermissionOptions,
): Machine<PermissionState, Event, Effect> {
  const right = node({
    eventual: Fields,
    causal: Fields,
    strong: ['r'],
    quorum: { q: quorum(register<string | null>(null)) },
    weak: [{ name: 'here', expireMs: 400, gatherMs: 5, isRepeated: true, writersMax: 100 }],
    ...(isServer(id) && { changeFilter }),
  })({ id })
  const machine = wrap(right, id)
  return {
    initial: { node: machine.initial, connected: [], waiting: [], nowMs: 0 },
    step(before, event) {
      const { wallMs, monotonicMs, random } = event
      const now = { wallMs, monotonicMs, random }
      const effects: Effect[] = []
      let state = before.node
      let waiting = event.kind === 'start' ? [] : before.waiting
      const hear = (told: NodeEvent<Data, Data>): void => {
        const next = machine.step(state, told)
        state = next.state
        for (const effect of lossy(next.effects)) {
          if (effect.kind === 'disconnect' || effect.kind === 'rejected') continue
          if (effect.kind !== 'reply') {
            effects.push(effect)
            continue
          }
          const { operation, outcome } = effect
          // Of what others must agree on nobody waits for the answer.
          if (event.kind !== 'request' || event.operation !== operation) continue
          const changed =
            outcome.kind === 'ok' && outcome.value.kind === 'changed' ? outcome.value.operation : undefined
          const request = event.kind === 'request' ? asked(event.request, id) : undefined
          if (request?.way === 'add' && changed !== undefined) {
            const { of, side, number } = request
            const text = `${id}:${number}`
            const dot = operationIdParts(changed)
            if (mayChange(id, side)) {
              known.made.set(text, { of, side, id: dot.replica as ReplicaId, counter: dot.number })
              waiting = [...waiting, { asked: operation, operation: changed, answer: { made: text, of, side } }]
              continue
            }
          }
          effects.push({ kind: 'reply', operation, outcome: outcome.kind === 'ok' ? ok(null) : outcome })
        }
      }
      let connected = event.kind === 'start' ? [] : before.connected
      if (event.kind === 'request' && ['strong', 'quorum', 'members'].includes(event.request.way))
        effects.push({ kind: 'reply', operation: event.operation, outcome: ok(null) })
      if (event.kind === 'request') hear({ ...event, request: requestOf(asked(event.request, id), id, state) })
      else if (event.kind === 'start') hear({ ...event, members: servers })
      else if (event.kind !== 'members') hear(event)
      if (event.kind === 'start' || event.kind === 'members') {
        // Clients connect to servers, and not to each other.
        const others = event.members.filter(name => name !== id && (isServer(id) || isServer(name)))
        for (const peer of connected) if (!others.includes(peer)) hear({ kind: 'disconnected', peer, ...now })
        for (const peer of others)
          if (!connected.includes(peer))
            hear({
              kind: 'connected',
              peer,
              role: isServer(peer) ? (isServer(id) ? undefined : 'server') : 'client',
              ...now,
            })
        connected = others
      }
      waiting = waiting.filter(({ asked: client, operation, answer }) => {
        if (!receiptIn(state as unknown as NodeState, operation).isSaved) return true
        effects.push({ kind: 'reply', operation: client, outcome: ok(answer) })
        return false
      })
      return { state: { node: state, connected, waiting, nowMs: monotonicMs }, effects }
    },
  }
}

/** What a node has that its maker had no right to make, or lacks that nobody had a right to remove; what it made itself it may have for a while. */
export function forbiddenAt(
  self: string,
  { node: state, nowMs }: PermissionState,
  { made, areWhole }: Known,
): string | undefined {
  for (const of of classes) {
    for (const side of ['left', 'right'] as const) {
      const elements = elementsOf(state, of, side)
      for (const text of elements) {
        const author = text.split(/[ :]/).at(-2) as string
        const isPart = areWhole && text.startsWith('both ')
        if (author !== self && !isServer(author) && !(!isPart && mayChange(author, side)))
          return `${self} has ${text} in the ${of} field ${side}`
      }
      if (!isServer(self)) continue
      for (const [text, dot] of made) {
        const isGone = dot.of === of && dot.side === side && !elements.has(text)
        if (isGone && hasSeen(state[of].sync.replica.seen, dot.id, dot.counter))
          return `${text} was removed from ${of} ${side} of ${self}`
      }
    }
  }
  const said = state.weak.data.flatMap(datum => shownOf(datum, nowMs).slots)
  const wrong = said.find(
    ({ writer, content }) => writer !== state.self && !mayChange(String(content).split(':')[0] as string, 'here'),
  )
  if (wrong !== undefined) return `${self} hears ${JSON.stringify(wrong.content)} said by ${wrong.writer}`
  const member = votersOf(state.members).find(name => !isServer(name))
  if (member !== undefined) return `${self} takes ${member} for a member`
  const isForbidden = (value: unknown) => typeof value === 'string' && !isServer(value.split(':')[0] as string)
  const strong = state.strong.acceptors.get('r')?.value?.value?.v
  if (isForbidden(strong)) return `${self} has accepted ${strong}`
  for (const [key, copy] of champEntries(state.quorum.replica.copies)) {
    const { value } = copy as { readonly value?: unknown }
    if (isForbidden(value)) return `${self} has a copy of ${key} with ${value}`
  }
  return undefined
}

export function permissionCluster(
  name: string,
  about: PermissionOptions,
): Scenario<PermissionState, NodeMessage, Request, Answer, Uint8Array> {
  const known: Known = { made: new Map(), areWhole: about.areWhole === true }
  const looked = new Map<string, readonly unknown[]>()
  return {
    name,
    nodes: 6,
    coreNodes: 6,
    durationMs: 1000,
    faults: about.faults ?? usualFaults,
    mayBeUnknown: true,
    wire: checkedWire,
    protocol({ id }) {
      // The first node of a run.
      if (id === 'n1') {
        known.made.clear()
        looked.clear()
      }
      return permissionNode(id, known, about)
    },
    workload: {
      operations: 16,
      clients: 5,
      timeoutMs: 700,
      request(random, number) {
        const [way, next] = randomInt(random, ways.length)
        const [which, last] = randomInt(next, 4)
        return [{ way: ways[way]!, of: classes[which % 2]!, side: which < 2 ? 'left' : 'right', number }, last]
      },
      operation: ({ way, of, side, number }) => ({ name: way, key: `${of} ${side}`, input: number }),
    },
    always(cluster, stepped) {
      const state = cluster.get(stepped)
      if (state === undefined) return undefined
      const { eventual, causal, weak, strong, quorum: copies, members } = state.node
      const parts = [eventual.sync.replica, causal.sync.replica, weak, strong.acceptors, copies.replica, members]
      const before = looked.get(stepped)
      if (parts.every((part, i) => part === before?.[i])) return undefined
      looked.set(stepped, parts)
      return forbiddenAt(stepped, state, known)
    },
    settled: (cluster, history) => lackingIn(cluster, history, known, about.isRisky === true),
  }
}

/** All have the same, readers as well; nothing allowed is lost; and nothing forbidden is left, also not where it was made. */
function lackingIn(
  cluster: ReadonlyMap<string, PermissionState>,
  history: History,
  known: Known,
  isRisky: boolean,
): string | undefined {
  const [first, ...others] = [...cluster]
  if (first === undefined) return undefined
  for (const of of classes) {
    const bytesOf = ({ node: state }: PermissionState) => Buffer.from(encode(Fields, state[of].sync.replica))
    const other = others.find(([, state]) => !bytesOf(state).equals(bytesOf(first[1])))
    if (other !== undefined) return `${of} data of ${first[0]} and ${other[0]} differ`
  }
  const forbidden = forbiddenAt('nobody', first[1], known)
  if (forbidden !== undefined || isRisky) return forbidden
  for (const { output } of history) {
    if (output === null || output === undefined) continue
    const { made, of, side } = output as NonNullable<Answer>
    if (!elementsOf(first[1].node, of, side).has(made)) return `${made} was saved in ${of} ${side} and is lost`
  }
  return undefined
}

// Servers with rules, and clients that try every kind of write. n1 to n3 are the members. n4 may change the field
// `left`, n5 may change `right` and its presence, and the rest may only read. Each value names its author, so the
// checks need not know its route. Connections are ordered and lossless (`links.ts`), so all nodes run the outbox
// protocol.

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
import { hasSeen, subtractContexts } from '../../../../src/clocks/causal-context'
import { champEntries } from '../../../../src/core/collections/champ'
import { shownOf } from '../../../../src/guarantees/weak/state'
import type { ChangeFilter, IncomingChange } from '../../../../src/protocol/base/change-filter'
import type { DataClass } from '../../../../src/protocol/base/data-class'
import { missingIn } from '../../../../src/protocol/base/ledger'
import { votersOf } from '../../../../src/protocol/base/members'
import { shownOf as replicaShownBy } from '../../../../src/protocol/kernel/outbox-context'
import { receiptIn } from '../../../../src/protocol/status'
import type { NodeEffect, NodeEvent, NodeMachine, NodeRequest, NodeState } from '../../../protocol/support/full-node'
import { unicasts } from '../../../protocol/support/full-node'
import { atomicWrite, damagedIn, emptySnapshot, latestIn, type Persist, type Snapshot } from './atomic-disk'
import { node } from './checked-node'
import { type Frame, frameWire, links, linkTimer } from './links'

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

/** The servers' rule: the sender and all writers need permission for every changed field. Servers are trusted. */
export const rule: ChangeFilter = ({ of, from, writers, data }: IncomingChange) => {
  if (isServer(from)) return undefined
  const names = [...new Set([...writers, from])]
  const isAllowed =
    of !== 'members' && names.every(name => mayChangeAny(name) && data.every(field => mayChange(name, field)))
  return isAllowed ? undefined : `${names.join(' and ')} may not change ${data.join(' and ')}.`
}

/** The kinds of write that clients try. */
const writeKinds = ['add', 'add', 'both', 'remove', 'import', 'weak', 'strong', 'quorum', 'members'] as const
type Request = {
  readonly way: (typeof writeKinds)[number]
  readonly of: DataClass
  readonly side: Side
  readonly number: number
}
/** The element that a request added, if it must survive. */
type Answer = { readonly made: string; readonly of: DataClass; readonly side: Side } | null

type Event = ProtocolEvent<Frame, Request, Snapshot>
type Effect = ProtocolEffect<Frame, Answer, Snapshot>

type Untimed<Timed> = Timed extends unknown ? Omit<Timed, 'wallMs' | 'monotonicMs' | 'random'> : never

interface Waiting {
  readonly asked: OperationId
  readonly operation: OperationId
  readonly answer: Answer
}

export interface PermissionState {
  readonly node: State
  /** The storage, including running writes. */
  readonly disk: Snapshot
  /** Changes that must stay, once they are saved. */
  readonly waiting: readonly Waiting[]
  readonly nowMs: number
}

export interface PermissionOptions {
  readonly faults?: readonly FaultKind[]
  /** True if disks lose data and nodes leave permanently, so that unreplicated changes may be lost. */
  readonly isRisky?: boolean
  /** The hooks for mutants. */
  readonly changeFilter?: ChangeFilter
  readonly machine?: (machine: NodeMachine<Data, Data>, id: string) => NodeMachine<Data, Data>
}

/** The checker's records of a run. */
interface Known {
  /**
   * The field and dot of each added element, by its text. A node that has the dot but not the element has removed it.
   */
  readonly made: Map<
    string,
    { readonly of: DataClass; readonly side: Side; readonly id: ReplicaId; readonly counter: number }
  >
}

/** The confirmed state of a node, joined with its outbox. */
const shownBy = (state: State, of: DataClass) =>
  replicaShownBy(state as unknown as NodeState, of) as unknown as State[DataClass]['sync']['replica']

const elementsOf = (state: State, of: DataClass, side: Side): ReadonlySet<string> =>
  view(Fields, shownBy(state, of))[side]

/** Turns permitted removals and membership changes into additions. So any removal that takes effect was forbidden. */
const asked = (request: Request, self: string): Request => {
  const { way, side } = request
  const mayDoIt = way === 'members' ? isServer(self) : way === 'remove' && mayChange(self, side)
  return mayDoIt ? { ...request, way: 'add' } : request
}

/** Builds the node's request. An import forges a change in the name of n4. */
function requestOf({ way, of, side, number }: Request, self: string, state: State): NodeRequest<Data, Data> {
  const text = `${self}:${number}`
  // Pick another writer's element, since a client may withdraw its own before it is sent.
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
      // A full snapshot that includes a forged change.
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
    sync: { isReliable: true },
    ...(isServer(id)
      ? { changeFilter, topology: { authorizes: true } }
      : { topology: { decides: false, dials: servers.length } }),
  })({ id })
  const machine = wrap(right, id)
  /** Passes an event to the node, within the current step. */
  let dispatch: (event: Untimed<NodeEvent<Data, Data>>) => void
  let epoch = 0
  const connections = links({
    connected(peer) {
      // Clients connect to servers, and not to each other.
      const role = isServer(peer) ? (isServer(id) ? undefined : 'server') : 'client'
      dispatch({ kind: 'connected', peer, role, hasOutbox: true })
    },
    disconnected: peer => dispatch({ kind: 'disconnected', peer }),
    message: (from, message) => dispatch({ kind: 'message', from, message }),
  })
  return {
    initial: { node: machine.initial, disk: emptySnapshot, waiting: [], nowMs: 0 },
    step(before, event) {
      const { wallMs, monotonicMs } = event
      const effects: Effect[] = []
      const refused: string[] = []
      const writes: Persist[] = []
      let { node: state, disk, waiting } = before
      let { random } = event

      function answer({ operation, outcome }: Extract<NodeEffect, { kind: 'reply' }>): void {
        // Requests that need agreement are not awaited.
        if (event.kind !== 'request' || event.operation !== operation) return
        const changed = outcome.kind === 'ok' && outcome.value.kind === 'changed' ? outcome.value.operation : undefined
        const { way, of, side, number } = asked(event.request, id)
        if (way !== 'add' || changed === undefined || !mayChange(id, side)) {
          effects.push({ kind: 'reply', operation, outcome: outcome.kind === 'ok' ? ok(null) : outcome })
          return
        }
        const text = `${id}:${number}`
        const dot = operationIdParts(changed)
        known.made.set(text, { of, side, id: dot.replica as ReplicaId, counter: dot.number })
        waiting = [...waiting, { asked: operation, operation: changed, answer: { made: text, of, side } }]
      }

      dispatch = input => {
        random = (Math.imul(random, 1_664_525) + 1_013_904_223) >>> 0
        const next = machine.step(state, Object.assign({}, input, { wallMs, monotonicMs, random }))
        state = next.state
        for (const effect of next.effects.flatMap(unicasts)) {
          if (effect.kind === 'send') connections.send(effect.to, effect.message)
          else if (effect.kind === 'persist') writes.push(effect)
          else if (effect.kind === 'reply') answer(effect)
          else if (effect.kind === 'disconnect') refused.push(effect.peer)
          else if (effect.kind === 'error') throw new Error(effect.text)
          else if (
            effect.kind !== 'rejected' &&
            effect.kind !== 'rejectedWrite' &&
            effect.kind !== 'warning' &&
            effect.kind !== 'encode' &&
            effect.kind !== 'defer'
          )
            effects.push(effect)
        }
      }

      if (event.kind === 'request') {
        if (['strong', 'quorum', 'members'].includes(event.request.way))
          effects.push({ kind: 'reply', operation: event.operation, outcome: ok(null) })
        dispatch({ ...event, request: requestOf(asked(event.request, id), id, state) })
      } else if (event.kind === 'start') {
        connections.restart()
        disk = latestIn(event.records)
        dispatch({ ...event, members: servers, records: disk.records, damaged: damagedIn(event.damaged) })
      } else if (event.kind === 'message') connections.receive(event.from, event.message)
      else if (event.kind === 'timer' && event.timer === linkTimer) connections.tick()
      else if (event.kind !== 'members') dispatch(event)
      // A list of an earlier epoch may arrive late.
      if (event.kind === 'start' || (event.kind === 'members' && event.epoch > epoch)) {
        epoch = event.epoch
        connections.keep(event.members.filter(name => name !== id && (isServer(id) || isServer(name))))
      }
      for (const peer of refused) connections.reconnect(peer)
      if (writes.length > 0) {
        const write = atomicWrite(disk, writes)
        disk = write.value
        effects.push(write)
      }
      waiting = waiting.filter(({ asked: client, operation, answer }) => {
        if (!receiptIn(state as unknown as NodeState, operation).isSaved) return true
        effects.push({ kind: 'reply', operation: client, outcome: ok(answer) })
        return false
      })
      return {
        state: { node: state, disk, waiting, nowMs: monotonicMs },
        effects: [...effects, ...connections.flush()],
      }
    },
  }
}

/** Finds a forbidden addition or removal on a node. The node's own pending changes are exempt. */
export function forbiddenAt(
  self: string,
  { node: state, nowMs }: PermissionState,
  { made }: Known,
): string | undefined {
  for (const of of classes) {
    for (const side of ['left', 'right'] as const) {
      const elements = elementsOf(state, of, side)
      for (const text of elements) {
        const author = text.split(/[ :]/).at(-2) as string
        // No client may change both fields, and a transaction is void as a whole.
        const isPart = text.startsWith('both ')
        if (author !== self && !isServer(author) && (isPart || !mayChange(author, side)))
          return `${self} has ${text} in the ${of} field ${side}`
      }
      if (!isServer(self)) continue
      // A server that has lost a change lists it as missing until a peer that may write the field returns it.
      const seen = subtractContexts(state[of].sync.replica.seen, missingIn(state.outbox[of].ledger, side))
      for (const [text, dot] of made) {
        const isGone = dot.of === of && dot.side === side && !elements.has(text)
        if (isGone && hasSeen(seen, dot.id, dot.counter)) return `${text} was removed from ${of} ${side} of ${self}`
      }
    }
  }
  const weakSlots = state.weak.data.flatMap(field => shownOf(field, nowMs).slots)
  const wrong = weakSlots.find(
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
): Scenario<PermissionState, Frame, Request, Answer, Snapshot> {
  const known: Known = { made: new Map() }
  const looked = new Map<string, readonly unknown[]>()
  return {
    name,
    nodes: 6,
    coreNodes: 6,
    durationMs: 1000,
    faults: about.faults ?? usualFaults,
    mayBeUnknown: true,
    wire: frameWire,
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
        const [way, next] = randomInt(random, writeKinds.length)
        const [which, last] = randomInt(next, 4)
        return [{ way: writeKinds[way]!, of: classes[which % 2]!, side: which < 2 ? 'left' : 'right', number }, last]
      },
      operation: ({ way, of, side, number }) => ({ name: way, key: `${of} ${side}`, input: number }),
    },
    always(cluster, stepped) {
      const state = cluster.get(stepped)
      if (state === undefined) return undefined
      const { weak, strong, quorum: copies, members } = state.node
      const parts = [...classes.map(of => shownBy(state.node, of)), weak, strong.acceptors, copies.replica, members]
      const before = looked.get(stepped)
      if (parts.every((part, i) => part === before?.[i])) return undefined
      looked.set(stepped, parts)
      return forbiddenAt(stepped, state, known)
    },
    settled: (cluster, history) => lackingIn(cluster, history, known, about.isRisky === true),
  }
}

/**
 * Checks that all nodes have converged, no allowed change is lost, and no forbidden one remains, even on its author.
 */
function lackingIn(
  cluster: ReadonlyMap<string, PermissionState>,
  history: History,
  known: Known,
  isRisky: boolean,
): string | undefined {
  const [first, ...others] = [...cluster]
  if (first === undefined) return undefined
  // A final rejection needs all members. While one is missing, forbidden changes stay in their authors' outboxes.
  const canVoid = servers.every(name => cluster.has(name))
  for (const of of classes) {
    const bytesOf = ({ node: state }: PermissionState) =>
      Buffer.from(encode(Fields, canVoid ? shownBy(state, of) : state[of].sync.replica))
    const other = others.find(([, state]) => !bytesOf(state).equals(bytesOf(first[1])))
    if (other !== undefined) return `${of} data of ${first[0]} and ${other[0]} differ`
  }
  const forbidden = forbiddenAt(canVoid || isServer(first[0]) ? 'nobody' : first[0], first[1], known)
  if (forbidden !== undefined || isRisky) return forbidden
  for (const { output } of history) {
    if (output === null || output === undefined) continue
    const { made, of, side } = output as NonNullable<Answer>
    if (!elementsOf(first[1].node, of, side).has(made)) return `${made} was saved in ${of} ${side} and is lost`
  }
  return undefined
}

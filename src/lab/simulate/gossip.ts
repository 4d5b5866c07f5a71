/**
 * The reference protocol: each node periodically pushes its whole replica to a peer. It favors simplicity over cost.
 *
 * An edit is persisted before it is acknowledged, read or sent. Only one disk write is in progress at a time. A node
 * that may have lost data restarts under a new replica id.
 */

import { highestOf, versionOf } from '../../clocks/causal-context'
import { type ReplicaId, replicaId } from '../../clocks/replica-id'
import { getOf } from '../../clocks/replica-map'
import { DecodeError } from '../../codec/decode-error'
import { plainOf } from '../../codec/plain'
import { InvariantError } from '../../core/base/error'
import type { Step } from '../../core/base/machine'
import type { OperationId } from '../../core/base/operation-id'
import { failed, ok } from '../../core/base/outcome'
import type { Moment, Protocol, ProtocolEffect, ProtocolEvent } from '../../core/base/protocol'
import { randomFrom, randomPick } from '../../core/base/random'
import { ForkedReplicaError } from '../../replica/chain'
import { type Delta, emptyDeltaLog, type Replica, replicaOf } from '../../replica/replica'
import { change, merge, replica } from '../../replica/verbs'
import type { AnyCrdt, Edit, Value } from '../../types/contract'
import { view } from '../../views/view'
import {
  bytesOf,
  type GossipAnswer,
  type GossipBytes,
  type GossipMessage,
  type GossipRecord,
  type GossipRequest,
  type GossipState,
} from './gossip-state'

/** Options of {@link gossip}. */
export interface GossipOptions<T extends AnyCrdt, Op> {
  /** Applies one edit through the type's mutators. */
  readonly apply: (edit: Edit<T>, op: Op) => unknown
  /** The interval between two sends, in milliseconds. Default: 50. */
  readonly everyMs?: number
  /** Send to one random peer or to all peers. Default: `one`. */
  readonly to?: 'one' | 'all'
  /**
   * `fresh` uses a new replica id at every start. `kept` reuses the id unless a record is damaged, which is unsafe if a
   * disk loses data. Default: `fresh`.
   */
  readonly incarnation?: 'fresh' | 'kept'
  /** Converts a view to plain data. Default: `plainOf`. */
  readonly plain?: (view: Value<T>) => unknown
}

/** The protocol that {@link gossip} returns, for the simulator or your own runtime. */
export type GossipProtocol<T extends AnyCrdt, Op> = Protocol<
  GossipState<T>,
  GossipMessage,
  GossipRequest<Op>,
  GossipAnswer,
  GossipRecord
>

// Demers et al., "Epidemic Algorithms for Replicated Database Maintenance" (PODC 1987), section 1.3. We merge states
// instead of comparing them, so versions need no order.
/**
 * Creates an anti-entropy protocol for any data type, in which each node periodically sends its whole replica to a
 * peer.
 *
 * An acknowledged edit is on one node's disk. It survives a crash, but survives the loss of that disk only once it has
 * been sent. Retries are deduplicated per node only: another node applies the edit again. Likewise, an edit that fails
 * on one node may already have succeeded on another.
 *
 * @throws InvariantError `replica-id` if a node's name is not a valid replica id.
 *
 * @example
 * ```ts
 * import { pnCounter } from 'meldkit'
 * import { gossip, simulate } from 'meldkit/simulate'
 *
 * const protocol = gossip(pnCounter(), { apply: (likes, by: number) => likes.increment(by) })
 * simulate({ name: 'likes', protocol }, { seeds: 5 }).failure // => undefined
 * ```
 *
 * @see docs/simulate.md
 */
export function gossip<T extends AnyCrdt, Op>(type: T, options: GossipOptions<T, Op>): GossipProtocol<T, Op> {
  const { everyMs = 50, to = 'one', incarnation = 'fresh', apply, plain = plainOf } = options
  const shared = {
    type,
    apply,
    everyMs,
    to,
    incarnation,
    plain,
    ...bytesOf(type),
  }
  return ({ id }) => {
    const context: Context<T, Op> = { ...shared, name: id }
    const empty = replica(type, id)
    return {
      initial: {
        members: [],
        epoch: 0,
        replica: empty,
        durable: empty,
        answers: new Map(),
        waiting: [],
        written: 0,
        forked: [],
      },
      step: (state, event) => take(context, state, event),
    }
  }
}

function take<T extends AnyCrdt, Op>(context: Context<T, Op>, state: GossipState<T>, event: Event<Op>): Next<T> {
  if (event.kind === 'start') return start(context, event)
  if (event.kind === 'timer') return { state, effects: [tick(context), ...sendings(context, state, event.random)] }
  if (event.kind === 'message') return hear(context, state, event.message)
  if (event.kind === 'members') return { state: joined(state, event.members, event.epoch), effects: [] }
  if (event.kind === 'persisted') return written(context, state, event.token)
  const { operation, request } = event
  return request.kind === 'read'
    ? { state, effects: [{ kind: 'reply', operation, outcome: ok(shown(context, state.durable)) }] }
    : edit(context, state, operation, request.op, event)
}

/** Membership events may arrive out of order. */
function joined<T extends AnyCrdt>(state: GossipState<T>, members: readonly string[], epoch: number): GossipState<T> {
  return epoch < state.epoch ? state : { ...state, members, epoch }
}


type Effect = ProtocolEffect<GossipMessage, GossipAnswer, GossipRecord>

export type Event<Op> = ProtocolEvent<GossipMessage, GossipRequest<Op>, GossipRecord>
export type Next<T extends AnyCrdt> = Step<GossipState<T>, Effect>

export interface Context<T extends AnyCrdt, Op> extends GossipBytes<T> {
  readonly name: string
  readonly type: T
  readonly apply: (edit: Edit<T>, op: Op) => unknown
  readonly everyMs: number
  readonly to: 'one' | 'all'
  readonly incarnation: 'fresh' | 'kept'
  readonly plain: (view: Value<T>) => unknown
}

/** Starts from the newest intact record. */
function start<T extends AnyCrdt, Op>(
  context: Context<T, Op>,
  { members, epoch, records, damaged, random }: Extract<Event<Op>, { kind: 'start' }>,
): Next<T> {
  const found = [...records.values()].sort((a, b) => b.number - a.number)
  const past = found.find(record => decodedOr(context, record.bytes) !== undefined)
  const isDamaged = damaged.length > 0 || past !== found[0]
  const isNew = context.incarnation === 'fresh' || isDamaged
  // The new id is random, because a stored counter may have been lost too.
  const id = isNew ? replicaId(context.name, 1 + random) : replicaId(past?.writer ?? context.name)
  const from = past && context.decode(past.bytes)
  const held = from === undefined || isNew ? replica(context.type, id, from) : replicaOf(id, from, emptyDeltaLog())
  const state: GossipState<T> = {
    members,
    epoch,
    replica: held,
    durable: held,
    answers: past?.answers ?? new Map(),
    waiting: [],
    written: past?.number ?? 0,
    forked: past?.forked ?? [],
  }
  const notes: Effect[] = isDamaged ? [{ kind: 'note', note: 'damaged record' }] : []
  return { state, effects: [tick(context), ...notes] }
}

/** Applies an edit. The reply waits for the disk. */
function edit<T extends AnyCrdt, Op>(
  context: Context<T, Op>,
  state: GossipState<T>,
  operation: OperationId,
  op: Op,
  { wallMs }: Moment,
): Next<T> {
  const { type, apply } = context
  const { replica: before, answers } = state
  const refuse = (reason: string): Next<T> => ({ state, effects: [reply(operation, failed(reason))] })
  const known = answers.get(operation)
  if (known !== undefined) {
    const isOpen = state.waiting.includes(operation) || state.writing?.operations.includes(operation)
    return { state, effects: isOpen ? [] : [reply(operation, ok(known))] }
  }
  if (state.forked.includes(before.id)) return refuse(`Replica ${before.id} is forked and accepts no more edits.`)
  try {
    const [after] = change(type, before, edit => void apply(edit, op), { now: Math.max(0, wallMs) })
    const answer = answerOf(before, after)
    const next = { ...state, replica: after, answers: new Map(answers).set(operation, answer) }
    return flush(context, { ...next, waiting: [...state.waiting, operation] })
  } catch (error) {
    // The type rejected the edit, so nothing has changed.
    if (error instanceof InvariantError) return refuse(error.message)
    throw error
  }
}

/** Starts a disk write, unless one is in progress or nothing has changed. */
function flush<T extends AnyCrdt, Op>(context: Context<T, Op>, state: GossipState<T>): Next<T> {
  const { replica: newest, durable, waiting: operations, answers, forked } = state
  if (state.writing !== undefined) return { state, effects: [] }
  if (newest === durable) {
    return { state: { ...state, waiting: [] }, effects: operations.map(operation => answered(state, operation)) }
  }
  const number = state.written + 1
  const value: GossipRecord = { number, writer: newest.id, bytes: context.encode(newest), answers, forked }
  return {
    state: { ...state, waiting: [], writing: { replica: newest, operations }, written: number },
    effects: [{ kind: 'persist', token: number, key: `state-${number % 2}`, value }],
  }
}

/** Acknowledges the edits of a completed write, and starts the next write. */
function written<T extends AnyCrdt, Op>(context: Context<T, Op>, state: GossipState<T>, token: number): Next<T> {
  const { writing, ...rest } = state
  if (writing === undefined || token !== state.written) return { state, effects: [] }
  const next = flush(context, { ...rest, durable: writing.replica })
  return {
    state: next.state,
    effects: [...writing.operations.map(operation => answered(state, operation)), ...next.effects],
  }
}

function hear<T extends AnyCrdt, Op>(
  context: Context<T, Op>,
  state: GossipState<T>,
  { bytes }: GossipMessage,
): Next<T> {
  const { replica: ours } = state
  const theirs = decodedOr(context, bytes)
  if (theirs === undefined) return { state, effects: [{ kind: 'note', note: 'damaged message' }] }
  if (state.forked.some(id => isOther(ours, theirs, id as ReplicaId))) return { state, effects: [] }
  // Only persisted edits are sent, so a peer that has more of our own edits proves that our disk lost data.
  const isLost = highestOf(theirs.seen, ours.id) > highestOf(ours.seen, ours.id)
  const notes: Effect[] = isLost ? [{ kind: 'note', note: 'own dots lost' }] : []
  try {
    const merged = merge(context.type, ours, theirs)
    if (merged === ours) return { state, effects: notes }
    const next = flush(context, { ...state, replica: merged })
    return { state: next.state, effects: [...notes, ...next.effects] }
  } catch (error) {
    if (!(error instanceof ForkedReplicaError)) throw error
    return {
      state: { ...state, forked: [...state.forked, error.writer] },
      effects: [...notes, { kind: 'note', note: 'fork' }],
    }
  }
}

/** True if `theirs` has changes of writer `id`, and they differ from ours. */
function isOther(ours: Delta<AnyCrdt>, theirs: Delta<AnyCrdt>, id: ReplicaId): boolean {
  const runs = getOf(theirs.seen, id)
  if (runs === undefined) return false
  const text = ({ seen, chains }: Delta<AnyCrdt>) => JSON.stringify([getOf(seen, id), getOf(chains, id)])
  return text(ours) !== text(theirs)
}

/** Sends the persisted version to one peer or to all. */
function sendings<T extends AnyCrdt, Op>(
  { name, to, encode }: Context<T, Op>,
  { members, durable }: GossipState<T>,
  random: number,
): readonly Effect[] {
  const peers = members.filter(member => member !== name)
  if (peers.length === 0 || durable.seen.ids.length === 0) return []
  const message: GossipMessage = { kind: 'state', bytes: encode(durable) }
  const chosen = to === 'all' ? peers : [randomPick(randomFrom(random), peers)[0]]
  return chosen.map(peer => ({ kind: 'send', to: peer, message }))
}

function tick({ everyMs }: { readonly everyMs: number }): Effect {
  return { kind: 'timer', timer: 'gossip', afterMs: everyMs }
}

function reply(operation: OperationId, outcome: Extract<Effect, { kind: 'reply' }>['outcome']): Effect {
  return { kind: 'reply', operation, outcome }
}

function answered({ answers }: GossipState<AnyCrdt>, operation: OperationId): Effect {
  return reply(operation, ok(answers.get(operation) as GossipAnswer))
}

function answerOf(before: Replica<AnyCrdt>, after: Replica<AnyCrdt>): GossipAnswer {
  const seen = vectorOf(before)
  return after === before ? { seen } : { seen, dot: [after.id, highestOf(after.seen, after.id)] }
}

function shown<T extends AnyCrdt>(
  { type, plain }: { readonly type: T; readonly plain: (view: Value<T>) => unknown },
  held: Replica<T>,
): GossipAnswer {
  return { view: plain(view(type, held)), seen: vectorOf(held) }
}

function vectorOf({ seen }: Replica<AnyCrdt>): Readonly<Record<string, number>> {
  const { ids, values } = versionOf(seen)
  return Object.fromEntries(ids.map((id, i) => [id, values[i] as number]))
}

function decodedOr<T extends AnyCrdt>({ decode }: GossipBytes<T>, bytes: Uint8Array): Delta<T> | undefined {
  try {
    return decode(bytes)
  } catch (error) {
    if (error instanceof DecodeError) return undefined
    throw error
  }
}

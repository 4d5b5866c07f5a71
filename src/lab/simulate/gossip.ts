/**
 * The reference protocol: each node periodically pushes its whole replica to a peer. It favors simplicity over cost.
 *
 * An edit is persisted before it is acknowledged, read or sent. Only one disk write is in progress at a time. A node
 * that may have lost data restarts under a new replica id.
 */

import { highestOf, versionOf } from '../../clocks/causal-context'
import { type ReplicaId, replicaId } from '../../clocks/replica-id'
import { getOf } from '../../clocks/replica-map'
import { plainOf } from '../../codec/plain'
import { InvariantError } from '../../core/base/error'
import { memoByIdentity } from '../../core/base/memo'
import { failed, type OperationId, ok } from '../../core/base/outcome'
import type { Protocol, ProtocolEffect, ProtocolEvent, Step } from '../../core/base/protocol'
import { randomFrom, randomPick } from '../../core/base/random'
import { ForkedReplicaError } from '../../replica/chain'
import { decode } from '../../replica/encode'
import { type Delta, emptyDeltaLog, type Replica, replicaOf } from '../../replica/replica'
import { change, encode, merge, replica } from '../../replica/verbs'
import type { AnyCrdt, Edit, Value } from '../../types/contract'
import { view } from '../../views/view'
import { tryDecode } from '../check/collections'

/** A gossip message: the sender's persisted replica as canonical bytes. */
export interface GossipMessage {
  readonly kind: 'state'
  readonly bytes: Uint8Array
}

/** A client request to a gossip node: an edit or a read. */
export type GossipRequest<Op> = { readonly kind: 'edit'; readonly op: Op } | { readonly kind: 'read' }

/** The reply of a gossip node. */
export interface GossipAnswer {
  /** For a read: the view as plain data. */
  readonly view?: unknown
  /** For an edit: the last write id (replica and counter) that it used. Absent for a no-op. */
  readonly dot?: readonly [replica: string, counter: number]
  /** The version vector that a read observed, or that the writer had seen before an edit. */
  readonly seen: Readonly<Record<string, number>>
}

/** The record that a gossip node persists. Two keys alternate, so a torn write leaves the previous record intact. */
export interface GossipRecord {
  /** The sequence number of the write. The larger number is newer. */
  readonly number: number
  /** The replica id of the node at the time of the write. */
  readonly writer: string
  readonly bytes: Uint8Array
  /** The replies to this node's edits, so that a retry is not applied twice. */
  readonly answers: ReadonlyMap<OperationId, GossipAnswer>
  readonly forked: readonly string[]
}

/** The in-memory state of a gossip node. */
export interface GossipState<T extends AnyCrdt> {
  readonly members: readonly string[]
  readonly epoch: number
  /** The newest version, which may not be persisted yet. */
  readonly replica: Replica<T>
  /** The persisted version. Only this version is sent and read, so a crash never undoes visible data. */
  readonly durable: Replica<T>
  readonly answers: ReadonlyMap<OperationId, GossipAnswer>
  /** The edits to acknowledge after the next write. */
  readonly waiting: readonly OperationId[]
  /** The write in progress, at most one at a time. */
  readonly writing?: GossipWriting<T>
  /** The number of writes started. */
  readonly written: number
  /** The writers with two conflicting histories. Their new changes are rejected. */
  readonly forked: readonly string[]
}

/** A disk write in progress on a gossip node. */
export interface GossipWriting<T extends AnyCrdt> {
  readonly replica: Replica<T>
  /** The edits to acknowledge when the write completes. */
  readonly operations: readonly OperationId[]
}

export interface GossipBytes<T extends AnyCrdt> {
  readonly encode: (version: Delta<T>) => Uint8Array
  readonly decode: (bytes: Uint8Array) => Delta<T>
}

/** Returns a memoized codec, because a node persists a version once and then sends it many times. */
export function bytesOf<T extends AnyCrdt>(type: T): GossipBytes<T> {
  return bytesOfAny(type) as unknown as GossipBytes<T>
}

const bytesOfAny = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) => ({
  encode: memoByIdentity((version: Delta<AnyCrdt>) => encode(type, version)),
  decode: memoByIdentity((bytes: Uint8Array) => decode(type, bytes)),
}))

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
   *
   * @remarks
   * With `kept`, these can follow any of the `dataLossFaults`:
   *
   * - Old and new changes end at the same dot. The writer is rejected with a `ForkedReplicaError` (note `fork`).
   * - Peers have more of the node's changes (note `own dots lost`). It recovers if it has not written since.
   * - The new history outgrows the old one. Replicas diverge silently, and a text may even encode to unreadable bytes.
   * - No peer had the lost changes. Replicas agree, but acknowledged edits are lost.
   * - A new change equals the old one, including its stamp. They count as one change.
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
  const { encode, decode } = bytesOf(type)
  const tick: Effect = { kind: 'timer', timer: 'gossip', afterMs: everyMs }

  /** Starts from the newest intact record. */
  function start(
    name: string,
    { members, epoch, records, damaged, random }: Extract<Event<Op>, { kind: 'start' }>,
  ): Next<T> {
    const found = [...records.values()].sort((a, b) => b.number - a.number)
    const past = found.find(record => tryDecode(() => decode(record.bytes)))
    const isDamaged = damaged.length > 0 || past !== found[0]
    const isNew = incarnation === 'fresh' || isDamaged
    // The new id is random, because a stored counter may have been lost too.
    const id = isNew ? replicaId(name, 1 + random) : replicaId(past?.writer ?? name)
    const from = past && decode(past.bytes)
    const held = from === undefined || isNew ? replica(type, id, from) : replicaOf(id, from, emptyDeltaLog())
    return next({ ...stateOf(held, past), members, epoch }, isDamaged ? [tick, note('damaged record')] : [tick])
  }

  /** Applies an edit. The reply waits for the disk. */
  function edit(state: GossipState<T>, operation: OperationId, op: Op, wallMs: number): Next<T> {
    const { replica: before, answers, waiting, writing, forked } = state
    const reject = (reason: string) => next(state, [reply(operation, failed(reason))])
    if (answers.has(operation)) {
      const isOpen = waiting.includes(operation) || writing?.operations.includes(operation)
      return next(state, isOpen ? [] : acknowledge(state, [operation]))
    }
    if (forked.includes(before.id)) return reject(`Replica ${before.id} is forked and accepts no more edits.`)
    try {
      const [after] = change(type, before, edit => void apply(edit, op), { now: Math.max(0, wallMs) })
      const seen = vectorOf(before)
      const answer: GossipAnswer =
        after === before ? { seen } : { seen, dot: [after.id, highestOf(after.seen, after.id)] }
      return flush({
        ...state,
        replica: after,
        answers: new Map(answers).set(operation, answer),
        waiting: [...waiting, operation],
      })
    } catch (error) {
      // The type rejected the edit, so nothing has changed.
      if (error instanceof InvariantError) return reject(error.message)
      throw error
    }
  }

  /** Adds a disk write to `effects`, unless one is in progress or nothing has changed. */
  function flush(state: GossipState<T>, effects: readonly Effect[] = []): Next<T> {
    const { replica: newest, durable, waiting: operations, answers, forked } = state
    if (state.writing) return next(state, effects)
    if (newest === durable) return next({ ...state, waiting: [] }, [...effects, ...acknowledge(state, operations)])
    const number = state.written + 1
    const value: GossipRecord = { number, writer: newest.id, bytes: encode(newest), answers, forked }
    const persist: Effect = { kind: 'persist', token: number, key: `state-${number % 2}`, value }
    return next({ ...state, waiting: [], writing: { replica: newest, operations }, written: number }, [
      ...effects,
      persist,
    ])
  }

  /** Acknowledges the edits of a completed write, and starts the next write. */
  function onPersisted(state: GossipState<T>, token: number): Next<T> {
    const { writing, ...rest } = state
    if (writing === undefined || token !== state.written) return next(state)
    return flush({ ...rest, durable: writing.replica }, acknowledge(state, writing.operations))
  }

  function receive(state: GossipState<T>, { bytes }: GossipMessage): Next<T> {
    const { replica: ours, forked } = state
    const theirs = tryDecode(() => decode(bytes))
    if (theirs === undefined) return next(state, [note('damaged message')])
    if (forked.some(id => isOther(ours, theirs, id as ReplicaId))) return next(state)
    // Only persisted edits are sent, so a peer that has more of our own edits proves that our disk lost data.
    const notes = highestOf(theirs.seen, ours.id) > highestOf(ours.seen, ours.id) ? [note('own dots lost')] : []
    try {
      const merged = merge(type, ours, theirs)
      return merged === ours ? next(state, notes) : flush({ ...state, replica: merged }, notes)
    } catch (error) {
      if (!(error instanceof ForkedReplicaError)) throw error
      return next({ ...state, forked: [...forked, error.writer] }, [...notes, note('fork')])
    }
  }

  /** Sends the persisted version to one peer or to all. */
  function push(name: string, { members, durable }: GossipState<T>, random: number): readonly Effect[] {
    const peers = members.filter(member => member !== name)
    if (peers.length === 0 || durable.seen.ids.length === 0) return []
    const message: GossipMessage = { kind: 'state', bytes: encode(durable) }
    const chosen = to === 'all' ? peers : [randomPick(randomFrom(random), peers)[0]]
    return chosen.map(peer => ({ kind: 'send', to: peer, message }))
  }

  return ({ id }) => ({
    initial: stateOf(replica(type, id)),
    step(state, event) {
      if (event.kind === 'start') return start(id, event)
      if (event.kind === 'timer') return next(state, [tick, ...push(id, state, event.random)])
      if (event.kind === 'message') return receive(state, event.message)
      if (event.kind === 'persisted') return onPersisted(state, event.token)
      // Membership events may arrive out of order.
      if (event.kind === 'members')
        return next(event.epoch < state.epoch ? state : { ...state, members: event.members, epoch: event.epoch })
      const { operation, request } = event
      if (request.kind !== 'read') return edit(state, operation, request.op, event.wallMs)
      const answer = { view: plain(view(type, state.durable)), seen: vectorOf(state.durable) }
      return next(state, [reply(operation, ok(answer))])
    },
  })
}

type Effect = ProtocolEffect<GossipMessage, GossipAnswer, GossipRecord>

export type Event<Op> = ProtocolEvent<GossipMessage, GossipRequest<Op>, GossipRecord>
export type Next<T extends AnyCrdt> = Step<GossipState<T>, Effect>

const next = <T extends AnyCrdt>(state: GossipState<T>, effects: readonly Effect[] = []): Next<T> => ({
  state,
  effects,
})
const note = (text: string): Effect => ({ kind: 'note', note: text })

function stateOf<T extends AnyCrdt>(held: Replica<T>, past?: GossipRecord): GossipState<T> {
  const { answers = new Map(), number: written = 0, forked = [] } = past ?? {}
  return { members: [], epoch: 0, replica: held, durable: held, answers, waiting: [], written, forked }
}

function acknowledge({ answers }: GossipState<AnyCrdt>, operations: readonly OperationId[]): readonly Effect[] {
  return operations.map(operation => reply(operation, ok(answers.get(operation) as GossipAnswer)))
}

/** True if `theirs` has changes of writer `id`, and they differ from ours. */
function isOther(ours: Delta<AnyCrdt>, theirs: Delta<AnyCrdt>, id: ReplicaId): boolean {
  const runs = getOf(theirs.seen, id)
  if (runs === undefined) return false
  const text = ({ seen, chains }: Delta<AnyCrdt>) => JSON.stringify([getOf(seen, id), getOf(chains, id)])
  return text(ours) !== text(theirs)
}

function reply(operation: OperationId, outcome: Extract<Effect, { kind: 'reply' }>['outcome']): Effect {
  return { kind: 'reply', operation, outcome }
}

function vectorOf({ seen }: Replica<AnyCrdt>): Readonly<Record<string, number>> {
  const { ids, values } = versionOf(seen)
  return Object.fromEntries(ids.map((id, i) => [id, values[i] as number]))
}

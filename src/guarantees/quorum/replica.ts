/**
 * A member's replica of the quorum fields. It loads copies from disk, and answers reads and writes.
 *
 * An answer is sent only once the state behind it is on disk.
 */

import { contextsDisjoint, emptyContext, joinContexts } from '../../clocks/causal-context'
import { DecodeError, type Limits } from '../../codec/format'
import { invariant } from '../../core/base/error'
import { heapSize } from '../../core/base/heap-size'
import type { Steps } from '../../core/base/steps'
import { champDelete, champGet, champSet } from '../../core/collections/champ'
import type { ChangeFilter } from '../../protocol/base/change-filter'
import { isHistory } from '../../protocol/base/field-set'
import { answerWhenSaved, note, persist, reportRejected } from '../../protocol/kernel/effects'
import type { NodeStart } from '../../protocol/kernel/node-event'
import { hiddenFor } from '../../protocol/state/partial-state'
import { schemasOf } from '../../protocol/state/schema-state'
import { messageBytesDefault } from '../../protocol/sync/core/item-size'
import { ForkedReplicaError } from '../../replica/chain'
import { sizeAmong } from '../../schema/fields/quorum'
import { typeConflict } from '../membership/field-types'
import {
  abstains,
  canAnswerNow,
  dropDamaged,
  hasVote,
  noteDamaged,
  postponeRequest,
  sendRefusal,
} from '../membership/operations'
import { addPin, pinnedBytesMin, pinnedFor } from '../membership/pins'
import { isReached } from '../membership/round-trips'
import { type CopyAsk, type QuorumMessage, recordPrefix } from './codec'
import type { Copies, Copy } from './copy'
import { changesAfter, type History, isShortOnly, noVersion, type Rows } from './history'
import { hostedFor, loadUndeclared } from './hosted'
import { fieldOfRecord, type Held, heldBy, heldWith, loadCopy, type ReadCopy, readCopy, saveCopy } from './records'
import { type QuorumContext, type QuorumField, type QuorumFields, setQuorum } from './state'

type Read = Pick<Extract<CopyAsk, { kind: 'read' }>, 'key' | 'name' | 'known'>

/** Returns changes as bytes; undefined if they do not fit in one message. */
export function encodeChanges({ encode }: Copies, changes: readonly Copy[]): readonly Uint8Array[] | undefined {
  const copies = changes.map(encode)
  return lengthOf(copies) <= messageBytesDefault ? copies : undefined
}

/** Returns the answer to a read. A reader that names versions of a map or set receives only what is newer. */
export function answerTo(
  context: QuorumContext,
  from: string,
  { key, name, known }: Read,
  { declared, copies }: QuorumField,
  { copy, history }: Held,
): QuorumMessage {
  if (known === undefined || !declared.type.isKeyed) {
    if (copy === undefined) return { to: 'quorum', kind: 'nothing', name }
    const encoded = copies.encode(copy)
    if (encoded.length > shortBytesMax) markAnswered(context, from, key, name)
    return { to: 'quorum', kind: 'found', name, copy: encoded }
  }
  const newer = history && changesFor(context, from, copies, history, known)
  const about = { to: 'quorum', kind: 'changes', name, key, hash: (history ?? noVersion).hash } as const
  // The reader loads the map from another member, and retries.
  if (isShortOnly(known) && copy !== undefined && heapSize(copy) > sharedBytesMax)
    return { ...about, isWhole: false, copies: [] }
  if (newer ? lengthOf(newer) > shortBytesMax : copy !== undefined) markAnswered(context, from, key, name)
  if (newer !== undefined) return { ...about, isWhole: false, copies: newer }
  if (copy === undefined) return { ...about, isWhole: true, copies: [] }
  return {
    ...about,
    isWhole: true,
    copies: history ? pinWhole(context, from, key, copies, history) : [copies.encode(copy)],
  }
}

/** A longer answer is sent once for each round. */
const shortBytesMax = 4096
/** A map with less memory is sent by all members at once, which saves a round trip. */
const sharedBytesMax = 128 * 1024

const lengthOf = (encoded: readonly Uint8Array[]): number => encoded.reduce((sum, { length }) => sum + length, 0)

function markAnswered(context: QuorumContext, peer: string, key: string, { attempt }: Read['name']): void {
  if (!isReached(context, peer) || peer === context.self) return
  const { wholes } = context.quorum
  setQuorum(context, { wholes: champSet(wholes, peer, new Map(champGet(wholes, peer)).set(key, attempt)) })
}

/** Returns the encoded changes after one of some versions, or undefined if the peer needs the whole copy. */
function changesFor(
  context: QuorumContext,
  peer: string,
  copies: Copies,
  history: History,
  known: readonly number[],
): readonly Uint8Array[] | undefined {
  const changes = changesAfter(history, ...known)
  const shown = changes && hiddenFor(context, peer).some(isHistory) ? withoutReplaced(copies, changes) : changes
  return shown && encodeChanges(copies, shown)
}

/** Returns a whole map, and pins it. After a break, that is the version of the first attempt and its later changes. */
function pinWhole(
  context: QuorumContext,
  peer: string,
  name: string,
  copies: Copies,
  history: History,
): readonly Uint8Array[] {
  const { pins } = context.quorum
  const last = pinnedFor(context, pins, peer, name)
  const later = last && changesFor(context, peer, copies, history, [last.hash])
  const isResumed =
    last !== undefined && later !== undefined && last.encoded.length + lengthOf(later) <= messageBytesDefault
  const value = isResumed ? last : { hash: history.hash, encoded: copies.encode(history.copy) }
  const bytes = value.encoded.length
  if (bytes >= pinnedBytesMin)
    setQuorum(context, { pins: addPin(context, 'quorum', pins, { peer, name, value, bytes }) })
  return isResumed ? [value.encoded, ...later] : [value.encoded]
}

/**
 * Hides overwritten values from a reader that may not see history, by merging changes that overwrite each other.
 * Independent changes stay separate, which is faster for a reader that has some of them.
 */
function withoutReplaced({ join }: Copies, changes: readonly Rows[]): readonly Copy[] | undefined {
  // Only the whole copy omits values that were overwritten before they arrived.
  if (changes.some(({ isOvertaken }) => isOvertaken)) return undefined
  let all = emptyContext()
  for (const { seen, ahead } of changes) {
    if (!contextsDisjoint(seen, all) || !contextsDisjoint(ahead, all))
      return [(changes as readonly Copy[]).reduce((sum, each) => join(sum, each))]
    all = joinContexts(all, seen)
  }
  return changes
}

/**
 * Returns true for a repeated read that has had a long answer. Sending it again would clog a slow connection.
 */
export function isAnswered({ quorum }: QuorumContext, from: string, { key, name }: Read): boolean {
  return champGet(quorum.wholes, from)?.get(key) === name.attempt
}

/** Forgets what was sent over a connection that has ended. */
export function forgetAnswers(context: QuorumContext, peer: string): void {
  setQuorum(context, { wholes: champDelete(context.quorum.wholes, peer) })
}

export interface QuorumSettings {
  readonly data: QuorumFields
  readonly operationsMax: number
  readonly limits: Limits
  /** The memory limit of one copy. */
  readonly fieldBytesMax: number
  /** Authorizes the changes of clients. Undefined if all changes are allowed. */
  readonly changeFilter: ChangeFilter | undefined
}

/** Answers a read or write from a peer, or from this node itself. */
export function answerRequest(context: QuorumContext, settings: QuorumSettings, from: string, ask: CopyAsk): void {
  const { key, name, epoch } = ask
  if (!canAnswerNow(context, epoch)) {
    postponeRequest(context, from, epoch, ask)
    return
  }
  const field = settings.data.get(key) ?? hostedFor(context, from, ask)
  const { members, quorum, voting } = context
  const isServed = !quorum.lost.includes(key) && hasVote(context)
  // Dropped, so that the sender retries. A refusal would promise that no duplicate of the request is ever applied.
  if (voting.held.length >= settings.operationsMax) {
    note(context, 'ask dropped')
    return
  }
  // A member that lost data still stores writes: that is how it catches up.
  const isWithheld =
    field && ask.kind === 'read' && abstains(context, sizeAmong(field.declared.read, members.members), key)
  const held = heldBy(context, key)
  if (field === undefined || !isServed || isWithheld || !hasBase(held, ask)) sendRefusal(context, from, 'quorum', name)
  else if (ask.kind === 'read') answerWhenSaved<QuorumMessage>(context, from, answerTo(context, from, ask, field, held))
  else if (store(context, settings, from, field, ask))
    answerWhenSaved<QuorumMessage>(context, from, { to: 'quorum', kind: 'stored', name })
  else sendRefusal(context, from, 'quorum', name)
}

type WriteAsk = Exclude<CopyAsk, { kind: 'read' }>

/**
 * Returns false if a read repair builds on a version that this member does not remember. The repair has only the
 * changes after that version, and this member may lack earlier ones too.
 */
export function hasBase({ history }: Held, ask: CopyAsk): boolean {
  return ask.kind !== 'repair' || (history !== undefined && changesAfter(history, ask.base) !== undefined)
}

/** Decodes the copies in a write or repair. Throws `DecodeError`. */
export function offeredIn(
  context: QuorumContext,
  limits: Limits,
  from: string,
  { decode }: Copies,
  ask: WriteAsk,
): readonly Copy[] {
  return (ask.kind === 'write' ? [ask.copy] : ask.copies).map(bytes => decode(bytes, limits, schemasOf(context, from)))
}

/** Returns false if the write is refused. */
function store(
  context: QuorumContext,
  { data, limits, fieldBytesMax }: QuorumSettings,
  from: string,
  field: QuorumField,
  ask: WriteAsk,
): boolean {
  const { key, terms } = ask
  const held = heldBy(context, key)
  const next = tryPeerCopy(context, from, () =>
    heldWith(field, held, offeredIn(context, limits, from, field.copies, ask)),
  )
  if (next === undefined) return false
  if (exceeds(fieldBytesMax, next.copy, held.copy)) {
    note(context, 'copy too large')
    reportRejectedCopy(
      context,
      from,
      ask,
      `The field would take more than ${fieldBytesMax} bytes (limits.fieldBytesMax).`,
    )
    return false
  }
  if (next.copy !== held.copy) saveCopy(context, key, field.copies, next, data.has(key) ? undefined : terms)
  return true
}

export function reportRejectedCopy(
  context: QuorumContext,
  peer: string,
  { key, name }: Pick<CopyAsk, 'key' | 'name'>,
  reason: string,
): void {
  reportRejected(context, { peer, data: [key], reason, id: name.operation })
}

/** Returns true if a copy has grown and exceeds the memory limit. */
function exceeds(bytesMax: number, copy: Copy | undefined, before: Copy | undefined): boolean {
  if (copy === before) return false
  const bytes = heapSize(copy)
  return bytes > bytesMax && bytes > heapSize(before)
}

/**
 * Runs code that decodes or merges a peer's copy, and returns undefined if that fails. A copy that is malformed, or
 * reuses a change id for other content, also closes the connection. One from another schema does not.
 */
export function tryPeerCopy<Whole>(context: QuorumContext, from: string, make: () => Whole): Whole | undefined {
  try {
    return make()
  } catch (error) {
    if (!(error instanceof DecodeError || error instanceof ForkedReplicaError)) throw error
    note(context, 'copy refused')
    if (!isNewer(error) && !isOtherType(error))
      context.effects.push({ kind: 'disconnect', peer: from, reason: error.message })
    return undefined
  }
}

/** Returns true for the error that an intact copy of another type causes. */
export function isOtherType(error: unknown): boolean {
  return error instanceof DecodeError && error.code === 'type'
}

/** Returns true if a copy is not damaged, but needs a newer release, a newer schema or higher limits to be decoded. */
function isNewer(error: unknown): boolean {
  return error instanceof DecodeError && ['upgrade', 'version', 'limit'].includes(error.code)
}

/**
 * Loads the copies from disk. A member stops answering for a field that it cannot read, because a quorum may rely on
 * the lost copy. Records of a newer schema are left untouched.
 *
 * @throws InvariantError `schema` when a record is of another type.
 */
export function loadCopies(
  context: QuorumContext,
  { data }: QuorumSettings,
  { records, damaged, slicer }: NodeStart,
): void {
  noteDamaged(context, recordPrefix, damaged)
  const fields = new Map<string, Map<string, Uint8Array>>()
  for (const [name, bytes] of records) {
    const key = fieldOfRecord(name)
    if (key !== undefined) fields.set(key, (fields.get(key) ?? new Map()).set(name, bytes))
  }
  function* readAll(): Steps<ReadonlyMap<string, ReadCopy>> {
    const all = new Map<string, ReadCopy>()
    for (const [key, own] of fields) {
      const field = data.get(key)
      if (field !== undefined) all.set(key, yield* readCopy(key, field, own, schemasOf(context), slicer))
    }
    return all
  }
  const prepared = slicer?.prepare(recordPrefix, records, readAll())
  for (const [key, own] of fields) {
    const field = data.get(key)
    if (field === undefined) loadUndeclared(context, key, own)
    const error = field && loadCopy(context, key, field, own, prepared?.get(key))
    if (field === undefined || error === undefined) continue
    invariant(!isOtherType(error), 'schema', () => {
      const found = `the record ${recordPrefix}${key} on disk is of another type`
      return `${typeConflict({ name: key, type: field.declared.type }, found)} ${error.message}`
    })
    const { unread, lost } = context.quorum
    const status = isNewer(error) ? 'kept' : 'damaged'
    setQuorum(context, { unread: new Map(unread).set(key, own), lost: [...lost, key] })
    context[status] = [...context[status], recordPrefix + key]
    note(context, `quorum record ${status}`)
  }
}

/** Deletes the fields with a damaged record. The snapshot goes first: without its log it would look intact. */
export function dropDamagedCopies(context: QuorumContext): void {
  const { lost: before } = context.quorum
  const lost = dropDamaged(context, recordPrefix, before)
  const unread = new Map(context.quorum.unread)
  for (const key of before.filter(key => !lost.includes(key))) {
    for (const name of unread.get(key)?.keys() ?? []) if (name !== recordPrefix + key) persist(context, name, undefined)
    unread.delete(key)
  }
  setQuorum(context, { lost, unread })
}

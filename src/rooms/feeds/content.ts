/** The saved content of a room: the values of its fields, and the rows that differ between two versions of it. */

import { createHash } from 'node:crypto'
import { show } from '../../core/base/error'
import { memoByIdentity } from '../../core/base/memo'
import { isMapOrSet } from '../../core/base/realms'
import { type Champ, champDelete, champGet, champSet, emptyChamp } from '../../core/collections/champ'
import { eachDifference } from '../../core/collections/champ-diff'
import type { Scalar } from '../../core/collections/key'
import { type OrderedMap, orderedMap } from '../../core/collections/ordered-map'
import { recordPrefix } from '../../guarantees/quorum/codec'
import { type Copy, copiesOf } from '../../guarantees/quorum/copy'
import { copiesIn, fieldOfRecord } from '../../guarantees/quorum/records'
import type { WithQuorum } from '../../guarantees/quorum/state'
import { recordsByKey, votePrefix, withRecords } from '../../guarantees/strong/consensus/vote-records'
import { decodeAcceptor } from '../../guarantees/strong/register/codec'
import { valueIn, versionsKnownTo } from '../../guarantees/strong/register/field-data'
import {
  entryIn,
  isSameEntry,
  type RegisterValue,
  type StrongAcceptor,
} from '../../guarantees/strong/register/register-value'
import type { WithStrong } from '../../guarantees/strong/state/strong-state'
import { byClass, confirmedOf } from '../../protocol/kernel/outbox-context'
import { schemasOf } from '../../protocol/state/schema-state'
import { type RecordChange, StorageError } from '../../runtime/adapter'
import type { StoreContext } from '../../runtime/context'
import { storedName } from '../../runtime/persistence/identity'
import { type Field, type LocalField, type Plan, shownFields } from '../../runtime/plan'
import type { Schema } from '../../schema/schema'
import { openWithParts } from '../../store/open'
import { versionsOf } from '../../store/versions'
import { behindView } from '../../types/champ-view'
import { fieldView } from '../../types/contract'
import { looksSame } from '../../types/looks-same'
import type { StructState } from '../../types/struct'
import { identityIn, type Records } from '../records'
import { keptStorage, type Loaded } from '../saved-storage'
import { ignore } from '../scheduling'

/**
 * The saved state of each quorum field, by key; `null` if it is unreadable. An update costs as much as the written
 * records, and unchanged rows keep their identity.
 */
type QuorumCopies = Champ<string, Copy | null>

/** Returns the copies of a store that has just read its records. */
function quorumCopiesOf(context: StoreContext): QuorumCopies {
  const { quorum } = context.state<Partial<WithQuorum>>()
  return (
    quorum?.lost.reduce<QuorumCopies>((all, key) => champSet(all, key, null), quorum.replica.copies) ?? emptyChamp()
  )
}

/** Returns the copies after a write. */
function quorumCopiesAfter(
  context: StoreContext,
  before: QuorumCopies,
  changes: readonly RecordChange[],
): QuorumCopies {
  let all = before
  for (const { key: name, value } of changes) {
    const key = fieldOfRecord(name)
    if (key === undefined) continue
    if (value === undefined && name === recordPrefix + key) all = champDelete(all, key)
    const field = value && context.plan.agreed.find(each => each.key === key)
    if (value === undefined || field === undefined) continue
    const copies = copiesOf(field.type)
    for (const copy of copiesIn(copies, name, value, schemasOf(context.state()))) {
      const held = champGet(all, key)
      all = champSet(all, key, held ? copies.join(held, copy) : copy)
    }
  }
  return all
}

/** Returns the value of a quorum field. Throws if it is unreadable, since it would look empty. */
function quorumValue({ key, label, type }: Field, all: QuorumCopies): unknown {
  const copy = champGet(all, key)
  if (copy === null) throw new StorageError('damaged', `rooms: the saved data of ${show(label)} is unreadable.`)
  return copiesOf(type).shown(copy)
}

type StrongCopies = OrderedMap<StrongAcceptor>

/** Returns the registers of a store that has just read its records. */
function strongCopiesOf(context: StoreContext): StrongCopies {
  return context.state<Partial<WithStrong>>().strong?.acceptors ?? orderedMap()
}

/** Returns the registers after a write. */
function strongCopiesAfter(before: StrongCopies, changes: readonly RecordChange[]): StrongCopies {
  const written = changes.flatMap(({ key, value }) => (value ? [[key, value] as const] : []))
  let copies = before
  for (const [key, { whole, diffs }] of recordsByKey(votePrefix, written)) {
    const start = whole ? decodeAcceptor(whole) : before.get(key)
    // Record 0 has only Paxos ballots, and no data.
    const records = [...diffs].filter(([number]) => number > 0).sort(([a], [b]) => a - b)
    if (start !== undefined)
      copies = copies.with(
        key,
        withRecords(
          start,
          records.map(([, bytes]) => bytes),
        ),
      )
  }
  return copies
}

const unwritten: RegisterValue = {}

const registerIn = (copies: StrongCopies, { key }: Field): RegisterValue => copies.get(key)?.value?.value ?? unwritten

/** The values that were read from a register, since decoding a text costs as much as the text. */
const valuesIn = /* @__PURE__ */ memoByIdentity((_: RegisterValue) => new WeakMap<Field, unknown>())

function strongValue(context: StoreContext, field: Field, copies: StrongCopies): unknown {
  const data = registerIn(copies, field)
  const known = valuesIn(data)
  if (!known.has(field)) known.set(field, valueIn(field, data, versionsKnownTo(context.state())))
  return known.get(field)
}

function isSameStrong(field: Field, before: StrongCopies, after: StrongCopies): boolean {
  return isSameEntry(entryIn(registerIn(before, field), field.name), entryIn(registerIn(after, field), field.name))
}

/** The state of all saved fields, by guarantee. A room has one member, so its strong and quorum records are final. */
export interface Content {
  readonly eventual: unknown
  readonly causal: unknown
  readonly strong: StrongCopies
  readonly quorum: QuorumCopies
}

/** Returns the content of a store that has just read its records. */
export function contentOf(context: StoreContext): Content {
  const state = context.state()
  return {
    ...byClass(of => confirmedOf(state, of).state),
    strong: strongCopiesOf(context),
    quorum: quorumCopiesOf(context),
  }
}

/** Returns the content after a write that the store has just started. */
export function contentAfter(context: StoreContext, before: Content, changes: readonly RecordChange[]): Content {
  const stateOf = (of: 'eventual' | 'causal'): unknown => {
    const isWritten = changes.some(({ key, value }) => value && key.startsWith(of) && /^\w+\/(whole\/)?\d+$/.test(key))
    return (isWritten && context.state()[of].disk.writing?.state) || before[of]
  }
  return {
    ...byClass(stateOf),
    strong: strongCopiesAfter(before.strong, changes),
    quorum: quorumCopiesAfter(context, before.quorum, changes),
  }
}

/** A room that was opened on a copy of its records, and closed again. */
export interface RoomCopy {
  readonly context: StoreContext
  readonly content: Content
  /** The records of the room, including the data of the export that it started from. */
  readonly records: Records
}

/** The eventual and causal states of copies. Their fields are never identical to a running store's, even if equal. */
const copiedStates = /* @__PURE__ */ new WeakSet<StructState>()

/**
 * Rejects if the schema cannot open the records. A store reads them, so that migrations apply as they do in a server.
 */
export async function openCopy(schema: Schema, { records: given, exported }: Loaded): Promise<RoomCopy> {
  const records = new Map(given)
  const storage = keptStorage(records)
  const replica = storedName(storage) ?? 'server'
  const limits = { sizeMax: Infinity, fieldBytesMax: Infinity, storeBytesMax: Infinity, writersMax: Infinity }
  const options = { storage, replica, members: [replica], limits, onError: ignore }
  const { store, context } = await openWithParts(schema, options, identityIn(records))
  try {
    if (exported !== undefined) store.import(exported)
    const content = contentOf(context)
    copiedStates.add(content.eventual as StructState).add(content.causal as StructState)
    return { context, content, records }
  } finally {
    await store.close()
  }
}

export const savedFields = (plan: Plan): readonly Field[] =>
  shownFields(plan.fields).filter(({ datum }) => datum.guarantee !== 'weak')

/** Hashes a schema together with some JSON values. */
export const schemaHash = (plan: Plan, ...more: unknown[]): string =>
  createHash('sha256')
    .update(JSON.stringify([versionsOf(plan).description, ...more]))
    .digest('base64url')

const isLocal = (field: Field): field is LocalField => 'of' in field

/** Returns the value of a field that is not weak. */
export function fieldValue(context: StoreContext, field: Field, content: Content): unknown {
  if (isLocal(field)) return fieldView(context.plan[field.of], content[field.of] as StructState, field.at)
  if (field.datum.guarantee === 'quorum') return quorumValue(field, content.quorum)
  return strongValue(context, field, content.strong)
}

/** The view of a map or a set. */
type Keyed = ReadonlySet<Scalar> & Partial<Pick<ReadonlyMap<Scalar, unknown>, 'get'>>

const isKeyed = (view: unknown): view is Keyed => isMapOrSet(view)

/** A field that is not a map or set counts as one row, with this key. */
const wholeKey = ''

export const keysIn = (view: unknown): Iterable<Scalar> => (isKeyed(view) ? view.keys() : [wholeKey])

/** Returns undefined for a row that is absent. */
export function rowIn(view: unknown, key: Scalar): unknown {
  if (!isKeyed(view)) return view
  return view.get ? view.get(key) : view.has(key) ? key : undefined
}

/**
 * Returns the keys of the rows that differ. If both states come from one store, it is O(changed rows) and never builds
 * a long text: a field that is one row then counts as changed by every write to it.
 */
export function changedKeys(context: StoreContext, field: Field, before: Content, after: Content): readonly Scalar[] {
  if (isUnchanged(context, field, before, after)) return []
  if (isLocal(field) && isKnownToBeWritten(field, before, after)) {
    const type = context.plan[field.of]
    if (!isKeyed(fieldView(type, type.bottom, field.at))) return [wholeKey]
  }
  const old = fieldValue(context, field, before)
  const now = fieldValue(context, field, after)
  const [a, b] = [old, now].map(view => (isKeyed(view) ? behindView(view) : undefined))
  const keys = new Set<Scalar>(a && a.show === b?.show ? [] : [...keysIn(old), ...keysIn(now)])
  if (a && a.show === b?.show) eachDifference(a.map, b.map, key => keys.add(key))
  return [...keys].filter(key => !looksSame(rowIn(old, key), rowIn(now, key)))
}

function isUnchanged({ plan }: StoreContext, field: Field, before: Content, after: Content): boolean {
  if (field.datum.guarantee === 'quorum')
    return champGet(before.quorum, field.key) === champGet(after.quorum, field.key)
  if (!isLocal(field)) return isSameStrong(field, before.strong, after.strong)
  const [old, now] = [before[field.of], after[field.of]] as [StructState, StructState]
  // A migration can derive a field from other fields.
  return old === now || (old[field.at] === now[field.at] && !plan[field.of].children[field.at]?.[1].viewIn)
}

function isKnownToBeWritten({ of, at }: LocalField, before: Content, after: Content): boolean {
  const [old, now] = [before[of], after[of]] as [StructState, StructState]
  return old[at] !== now[at] && !copiedStates.has(old)
}

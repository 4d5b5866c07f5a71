/**
 * The patches of a `RowLog`. A patch replaces or deletes whole rows.
 *
 * Rows are never merged, so a dot only has to be unique within its row. Clients can therefore change different rows
 * concurrently, all under the single writer id of strong data.
 */

import { contextsDisjoint, emptyContext, highestOf, joinContexts } from '../../clocks/causal-context'
import { type ReplicaId, replicaId } from '../../clocks/replica-id'
import { copyReplicaMap, mapReplicas } from '../../clocks/replica-map'
import { hashWriter } from '../../codec/hash-writer'
import { contentSize, heapSize, measureInSteps } from '../../core/base/heap-size'
import type { Steps } from '../../core/base/steps'
import {
  type AnyChamp,
  champEach,
  champEntries,
  champGet,
  champOf,
  champSingle,
  champUpdate,
} from '../../core/collections/champ'
import { eachDifference } from '../../core/collections/champ-diff'
import type { Scalar } from '../../core/collections/key'
import type { Slicer } from '../../protocol/kernel/slicer'
import { cachedHeapSize } from '../../protocol/replicated/memory-limits'
import { deadBytesMin, hasShrunk } from '../../protocol/storage/dead-content'
import { type BlobReader, readBlobs, tryDecode, withBlobs } from '../../protocol/wire/blobs'
import { encode } from '../../replica/encode'
import { type Delta, deltaOf, makeDelta, withoutHistory } from '../../replica/replica'
import type { AnyCrdt, Horizon, Schemas } from '../../types/contract'
import { namedRecords } from '../../types/named-fields'
import { appended, newestPatches, ownTail, type Patch, type RowLog, withoutNewest, withSnapshot } from './row-log'
import { hasRows } from './used-keys'

/** One version of a map or set. */
export type Rows = Delta<AnyCrdt>

/** A type with rows, and the function that decodes its replicas in whichever layout they were written. */
export interface RowType {
  readonly type: AnyCrdt
  readonly layout: unknown
  readonly schemas?: Schemas | undefined
  readonly decode: (bytes: Uint8Array) => Rows
}

/** All changes have this writer. */
export const strongWriter: ReplicaId = /* @__PURE__ */ replicaId('strong')

/**
 * Returns a version with the rows `state` that has seen the dots of `a` and `b`. It is never merged, so each writer's
 * hash chain needs only one entry.
 */
export function withState(state: AnyChamp, a: Rows, b: Rows = a): Rows {
  const stamp = Math.max(a.stamp, b.stamp)
  const seen = mapReplicas(joinContexts(a.seen, b.seen), runs => [1, runs.at(-1) as number])
  const chains = mapReplicas(seen, ([, counter]) => [{ counter: counter as number, hash: 1, stamp }])
  return makeDelta(false, seen, emptyContext(), chains, stamp, state)
}

/** Returns a version that has only the rows with these keys. */
export function someRows(rows: Rows, keys: readonly Scalar[]): Rows {
  const entries = keys.map(key => [key, champGet(rows.state, key)] as const)
  return withState(champOf(entries.filter(([, row]) => row !== undefined)), rows)
}

/** Returns a 53-bit hash of some rows. It includes their dots, so two writes of the same value hash differently. */
export function digestOfRows(type: AnyCrdt, state: AnyChamp, salt: number): number {
  const writer = hashWriter(salt)
  writer.writeRecord = namedRecords()
  type.write(writer, state)
  const { low, high } = writer.lanes()
  return (high >>> 11) * 0x1_0000_0000 + low
}

/** Compares two states of a row by content. Undefined stands for an absent row. */
export function isSameRow(type: AnyCrdt, key: Scalar, a: unknown, b: unknown, salt: number): boolean {
  const digest = (row: unknown): number => digestOfRows(type, champSingle(key, row), salt)
  return a === b || (a !== undefined && b !== undefined && digest(a) === digest(b))
}

/** Returns the patch from one version to the next; undefined if no row differs. */
export function patchBetween(type: AnyCrdt, before: Rows, after: Rows): Uint8Array | undefined {
  const keys = changedKeys(before, after)
  return keys.length === 0 ? undefined : patchOfKeys(type, after, keys, encode)
}

/** Like `patchBetween`, for the result of a recipe. The changed rows lose their tombstones. */
export function patchOfChange(type: AnyCrdt, before: Rows, after: Rows): Uint8Array | undefined {
  const keys = changedKeys(before, after)
  return keys.length === 0 ? undefined : patchOfKeys(type, withoutTombstones(type, someRows(after, keys)), keys, encode)
}

function changedKeys(before: Rows, after: Rows): readonly Scalar[] {
  const keys: Scalar[] = []
  eachDifference(before.state as AnyChamp, after.state, key => keys.push(key))
  return keys
}

/** Compacts strong data. Its changes come one after another, so none needs the tombstones of an earlier one. */
export function withoutTombstones(type: AnyCrdt, version: Delta<AnyCrdt>): Delta<AnyCrdt> {
  const horizon: Horizon = Object.assign(copyReplicaMap(version.seen), { isFinal: true })
  return deltaOf({ ...version, state: type.compact(version.state, horizon) })
}

/**
 * Encodes a snapshot, without the deleted rows that releases up to 0.3 have left. All other rows stay exactly as they
 * are, because stores compare their hashes.
 */
export function encodeSnapshot(type: AnyCrdt, rows: Rows): Uint8Array {
  const owner = {}
  let state: AnyChamp = rows.state
  eachDifference(state, withoutTombstones(type, rows).state, (key, _, kept) => {
    if (kept === undefined) state = champUpdate(state, key, () => undefined, owner)
  })
  return encode(type, state === rows.state ? rows : deltaOf({ ...rows, state }))
}

const sampleRows = 64

/** Returns true if a third of the rows are deleted. Rows are in hash order, so the first are a fair sample. */
function hasManyTombstones(type: AnyCrdt, { snapshot }: RowLog, rows: Rows): boolean {
  if (snapshot.length <= deadBytesMin || !hasRows(type)) return false
  const keys: Scalar[] = []
  for (const [key] of champEntries(rows.state as AnyChamp)) if (keys.push(key) === sampleRows) break
  return keys.length > 1.5 * (withoutTombstones(type, someRows(rows, keys)).state as AnyChamp).size
}

/** Returns the patch that sets some keys to their rows in `after`, and deletes those that it lacks. */
export function patchOfKeys(type: AnyCrdt, after: Rows, keys: readonly Scalar[], toBytes: typeof encode): Uint8Array {
  const written = withoutHistory(type, someRows(after, keys))
  const deleted = keys.filter(key => champGet(written.state, key) === undefined)
  return withBlobs(to => {
    to.head.list(deleted, key => to.head.value(key))
    to.blob(toBytes(type, written))
  })
}

/** Reads a list of keys. Throws `DecodeError`. */
export function readKeys({ head }: BlobReader): readonly Scalar[] {
  return head.list(() => {
    const key = head.value()
    return key === null || typeof key !== 'object' ? (key as Scalar) : head.refuse('a key', key)
  })
}

/** A decoded patch. */
export interface RowChanges {
  readonly deleted: readonly Scalar[]
  readonly written: Rows
}

const sectionsOf = (patch: Uint8Array) => readBlobs(patch, {}, from => [readKeys(from), from.blob()] as const)

/** Throws `DecodeError`. */
export function decodePatch({ decode }: RowType, patch: Uint8Array): RowChanges {
  const [deleted, bytes] = sectionsOf(patch)
  return { deleted, written: decode(bytes) }
}

/** Returns true if a client's patch writes only these keys, and if the result could be encoded and decoded again. */
export function fits({ deleted, written }: RowChanges, rows: Rows, keys: readonly Scalar[] | undefined): boolean {
  const { names, seen, ahead } = written
  const isKnown = (id: ReplicaId): boolean => id === strongWriter || highestOf(seen, id) <= highestOf(rows.seen, id)
  if (names || !seen.ids.every(isKnown) || ahead.ids.includes(strongWriter)) return false
  if (!contextsDisjoint(ahead, rows.seen)) return false
  if (keys === undefined) return true
  const allowed = new Set(keys)
  let isAllowed = deleted.every(key => allowed.has(key))
  champEach(written.state as AnyChamp, (_, key) => {
    isAllowed &&= allowed.has(key)
  })
  return isAllowed
}

/** The rows of a version, and how many versions were decoded since older ones were last released. */
interface Decoded extends Pick<RowType, 'type' | 'layout'> {
  readonly rows: Rows
  readonly age: number
  /** The rows of the snapshot, and the memory of those that patches have written since. Older versions keep them. */
  readonly first: Rows
  readonly patchMemory: number
  /** True if the snapshot was decoded, and has many tombstones. */
  readonly hasTombstones: boolean
}

const decoded = /* @__PURE__ */ new WeakMap<Patch, Decoded>()
/** This many decoded versions stay cached, so that rolling back a failed proposal needs no decoding. */
const decodedMin = 160

/**
 * Returns the rows of a log. It decodes only the patches since the last call, and all other rows keep their identity.
 *
 * @throws DecodeError
 */
export function rowsOfLog(rowType: RowType, log: RowLog): Rows {
  const decodedAt = (patch: Patch): Decoded | undefined => {
    const found = decoded.get(patch)
    return found?.type === rowType.type && found.layout === rowType.layout ? found : undefined
  }
  const patches: Uint8Array[] = []
  let start = log.last
  for (; decodedAt(start) === undefined && patches.length < log.count; start = start.parent as Patch)
    patches.push(start.bytes)
  const known = decodedAt(start)
  if (known !== undefined && patches.length === 0) return known.rows
  let rows = known?.rows ?? rowType.decode(log.snapshot)
  const first = known?.first ?? rows
  const hasTombstones = known?.hasTombstones ?? hasManyTombstones(rowType.type, log, first)
  let patchMemory = known?.patchMemory ?? 0
  const owner = {}
  for (const patch of patches.reverse()) {
    const changes = decodePatch(rowType, patch)
    patchMemory += heapSize(changes.written.state)
    rows = patched(rows, changes, owner)
  }
  const age = ((known?.age ?? 0) + 1) % decodedMin
  decoded.set(log.last, { type: rowType.type, layout: rowType.layout, rows, age, first, patchMemory, hasTombstones })
  if (age === 0) releaseOld(log.last)
  return rows
}

function patched(rows: Rows, { deleted, written }: RowChanges, owner: object): Rows {
  let state: AnyChamp = rows.state
  for (const key of deleted) state = champUpdate(state, key, () => undefined, owner)
  if (state.size === 0) state = written.state
  else
    champEach(written.state as AnyChamp, (row, key) => {
      state = champUpdate(state, key, () => row, owner)
    })
  return withState(state, rows, written)
}

/** Decodes a stored log in steps, for `rowsOfLog` to find. It leaves a log that it cannot read to that function. */
export function* prepareRows({ type, layout, schemas }: RowType, log: RowLog, slicer: Slicer): Steps<void> {
  const first = yield* slicer.decode(type, log.snapshot, schemas)
  if (first === undefined) return
  yield* measureInSteps(first.state)
  const owner = {}
  let rows = first
  let patchMemory = 0
  for (const patch of ownTail(log).patches) {
    const [deleted, bytes] = tryDecode(() => sectionsOf(patch)) ?? []
    const written = bytes && (yield* slicer.decode(type, bytes, schemas))
    if (deleted === undefined || written === undefined) return
    yield* measureInSteps(written.state)
    patchMemory += heapSize(written.state)
    rows = patched(rows, { deleted, written }, owner)
  }
  const hasTombstones = hasManyTombstones(type, log, first)
  decoded.set(log.last, { type, layout, rows, age: 1, first, patchMemory, hasTombstones })
}

function cacheRows({ type, layout }: RowType, log: RowLog, rows: Rows): void {
  decoded.set(log.last, { type, layout, rows, age: 0, first: rows, patchMemory: 0, hasTombstones: false })
}

/** Returns the memory of the rows that have been decoded from a log. */
export function decodedMemory({ last }: RowLog): number {
  let patch: Patch | undefined = last
  for (let depth = 0; patch !== undefined && depth < decodedMin; depth++, patch = patch.parent) {
    const found = decoded.get(patch)
    if (found !== undefined) return cachedHeapSize(found.first.state) + found.patchMemory
  }
  return 0
}

function releaseOld(last: Patch): void {
  let count = 0
  for (let patch: Patch | undefined = last; patch !== undefined && count < 2 * decodedMin; patch = patch.parent)
    if (decoded.has(patch) && ++count > decodedMin) decoded.delete(patch)
}

/** Returns true if much of the snapshot is deleted: by patches, whose own size does not show that, or by tombstones. */
export function hasLostRows(rowType: RowType, log: RowLog): boolean {
  if (log.count === 0 || log.snapshot.length <= deadBytesMin) return false
  const { state } = rowsOfLog(rowType, log)
  const { first, hasTombstones } = decoded.get(log.last) as Decoded
  return hasTombstones || hasShrunk(contentSize(first.state), contentSize(state))
}

/** Returns the same version on a new snapshot. The snapshot has the layout of `type`. */
export function compacted(rowType: RowType, log: RowLog): RowLog {
  const rows = rowsOfLog(rowType, log)
  const next = withSnapshot(log, encodeSnapshot(rowType.type, rows))
  cacheRows(rowType, next, rows)
  return next
}

/**
 * Compacts all but the newest patches. Those may not be agreed on yet, and a member could not undo them within a
 * snapshot: it would need the whole map again.
 */
export function mostlyCompacted(rowType: RowType, log: RowLog): RowLog {
  const rows = rowsOfLog(rowType, log)
  const newest = newestPatches(log)
  const next = appended(compacted(rowType, withoutNewest(log, newest.length)), newest)
  cacheRows(rowType, next, rows)
  return next
}

/**
 * Lets a log that arrived whole share its unchanged rows with an earlier version, so that live views stay incremental.
 */
export function shareRows(rowType: RowType, log: RowLog, earlier: Rows): void {
  const rows = rowsOfLog(rowType, log)

  const owner = {}
  let state: AnyChamp = earlier.state
  eachDifference(earlier.state as AnyChamp, rows.state, (key, old, row) => {
    if (!isSameRow(rowType.type, key, old, row, 0)) state = champUpdate(state, key, () => row, owner)
  })
  cacheRows(rowType, log, withState(state, rows))
}

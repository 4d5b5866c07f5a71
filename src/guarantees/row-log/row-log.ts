/**
 * A map or set as bytes: a snapshot, and the patches since then. Stores can extend, compare and send it without knowing
 * its type.
 *
 * Each version has an id, which hashes its history. So a store that has an earlier version needs only the patches after
 * it. `patch.ts` gives the bytes their meaning.
 */

import { checksum } from '../../codec/checksum'
import { memoByIdentity } from '../../core/base/memo'

/** One version of a log. The oldest version has no parent and no bytes. */
export class Patch {
  constructor(
    readonly id: number,
    readonly bytes: Uint8Array,
    readonly parent: Patch | undefined,
  ) {}
}

/**
 * `snapshot` lacks the last `count` patches, which take `patchBytes`. Earlier patches are kept only for peers that are
 * behind.
 */
export class RowLog {
  constructor(
    readonly snapshot: Uint8Array,
    readonly last: Patch,
    readonly count: number,
    readonly patchBytes: number,
  ) {}
}

/** The patches that follow the version `after`. It stands for a log in messages and records. */
export class LogTail {
  constructor(
    readonly after: number,
    readonly patches: readonly Uint8Array[],
  ) {}
}

const noBytes: Uint8Array = /* @__PURE__ */ new Uint8Array()

/** A log is compacted when its patches outgrow its snapshot, within these bounds. */
const patchBytesMin = 2048
const patchBytesMax = 2 * 1024 * 1024
/** A compacted log keeps at most this many patches for peers that are behind. */
const keptMax = 1024

/** Returns a 53-bit hash of the bytes that follow a version. It is never 0, which stands for no data. */
export function idAfter(parent: number, bytes: Uint8Array): number {
  const low = checksum(bytes, 0, bytes.length, parent | 0)
  const high = checksum(bytes, 0, bytes.length, low ^ (parent / 0x1_0000_0000))
  return (high >>> 11) * 0x1_0000_0000 + low || 1
}

/** Returns a log without patches. */
export function logAt(id: number, snapshot: Uint8Array): RowLog {
  return new RowLog(snapshot, new Patch(id, noBytes, undefined), 0, 0)
}

const logOfSnapshot = /* @__PURE__ */ memoByIdentity((bytes: Uint8Array) => logAt(idAfter(0, bytes), bytes))

/** Treats an encoded replica as the first snapshot of a log. */
export function logOf(data: RowLog | Uint8Array): RowLog {
  return data instanceof RowLog ? data : logOfSnapshot(data)
}

export function appended(log: RowLog, patches: readonly Uint8Array[]): RowLog {
  if (patches.length === 0) return log
  let { last, patchBytes } = log
  for (const bytes of patches) {
    last = new Patch(idAfter(last.id, bytes), bytes, last)
    patchBytes += bytes.length
  }
  return new RowLog(log.snapshot, last, log.count + patches.length, patchBytes)
}

/** Returns the patches that the snapshot lacks. */
export function ownTail({ last, count }: RowLog): LogTail {
  return tailUntil(last, (_, depth) => depth === count) as LogTail
}

/** Returns the patches after the newest of some versions; undefined if the log has none of them. */
export function tailSince({ last }: RowLog, ids: readonly number[]): LogTail | undefined {
  return ids.length === 0 ? undefined : tailUntil(last, ({ id }) => ids.includes(id))
}

function tailUntil(last: Patch, isStart: (patch: Patch, depth: number) => boolean): LogTail | undefined {
  const patches: Uint8Array[] = []
  for (let patch: Patch | undefined = last; patch !== undefined; patch = patch.parent) {
    if (isStart(patch, patches.length)) return new LogTail(patch.id, patches.reverse())
    patches.push(patch.bytes)
  }
  return undefined
}

/**
 * Returns the log that results from applying a tail's patches. Returns undefined if `log` lacks the version that they
 * follow.
 */
export function extended(log: RowLog, { after, patches }: LogTail): RowLog | undefined {
  const own = tailSince(log, [after])?.patches
  if (own === undefined) return undefined
  // Patches that both the log and the tail have are kept, and with them the rows that were decoded from them.
  let shared = 0
  const isShared = (a: Uint8Array, b: Uint8Array | undefined): boolean =>
    b !== undefined && idAfter(0, a) === idAfter(0, b)
  while (shared < own.length && isShared(own[shared] as Uint8Array, patches[shared])) shared++
  const undone = own.length - shared
  if (undone > log.count) return undefined
  return appended(withoutNewest(log, undone), patches.slice(shared))
}

/** Undoes patches. The snapshot must lack them. */
export function withoutNewest(log: RowLog, count: number): RowLog {
  let { last, patchBytes } = log
  for (let i = 0; i < count; i++) {
    patchBytes -= last.bytes.length
    last = last.parent as Patch
  }
  return count === 0 ? log : new RowLog(log.snapshot, last, log.count - count, patchBytes)
}

/** Returns the newest patches that a compaction leaves out: about two rounds, and too few to trigger the next. */
export function newestPatches(log: RowLog): readonly Uint8Array[] {
  let left = Math.min(patchBytesMin, patchBytesOf(log) * 0.6)
  const tail = tailUntil(log.last, ({ bytes }, depth) => {
    left -= bytes.length
    return left < 0 || depth === log.count
  })
  return (tail as LogTail).patches
}

const patchBytesOf = ({ snapshot }: RowLog): number => Math.min(patchBytesMax, Math.max(patchBytesMin, snapshot.length))

/**
 * Returns the ids of versions at growing distances. A peer on another branch, or behind, then finds one that is close.
 */
export function recentIds({ last, count }: RowLog): readonly number[] {
  const ids: number[] = []
  let patch = last
  for (let depth = 0; depth <= Math.min(count, keptMax); depth++, patch = patch.parent as Patch)
    if ((depth & (depth - 1)) === 0 || depth === count) ids.push(patch.id)
  return ids
}

/** Returns true if a log should be compacted. With `times`, only if that is long overdue. */
export function isOvergrown(log: RowLog, times = 1): boolean {
  return log.patchBytes > times * patchBytesOf(log)
}

/** Returns the same version on a snapshot that has all its patches. */
export function withSnapshot({ last }: RowLog, snapshot: Uint8Array): RowLog {
  let left = Math.max(patchBytesMin, snapshot.length)
  const { after, patches } = tailUntil(last, ({ bytes, parent }, depth) => {
    left -= bytes.length
    return parent === undefined || depth === keptMax || (depth > 0 && left < 0)
  }) as LogTail
  return new RowLog(snapshot, appended(logAt(after, snapshot), patches).last, 0, 0)
}

/** Returns the same content with ids that are computed here. The ids in a client's log cannot be trusted. */
export function withOwnIds(log: RowLog): RowLog {
  return appended(logOf(log.snapshot), ownTail(log).patches)
}

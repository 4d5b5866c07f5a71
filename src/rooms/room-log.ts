/**
 * The entries of a room's stream in an engine, and the state that they produce. All processes read the same order, so
 * they agree on the owner.
 *
 * A claim wins if the room has no owner, or if it names the current one. Only the current owner's writes count, each
 * once. This fences off a process that was wrongly declared dead.
 */

import {
  type BlobReader,
  type BlobWriter,
  checked,
  opened,
  readBlobs,
  readFlag,
  readText,
  withBlobs,
  writeText,
} from '../node/wire/blobs'
import type { RecordChange } from '../store/adapter'
import { applyChanges, changesOf, type Records, readChanges, unlimited, writeChanges } from './records'

/** A claim on a room. `key` is unique, and starts with the id of its process. */
export interface Owner {
  readonly key: string
  readonly address: string
}

/** One message. Writes are numbered from 1 in each claim; a long one is several. */
export type LogEntry =
  | ({ readonly kind: 'claim'; readonly replaces: string } & Owner)
  | { readonly kind: 'release'; readonly key: string }
  | {
      readonly kind: 'write'
      readonly key: string
      readonly number: number
      readonly isLast: boolean
      readonly bytes: Uint8Array
    }

/** A stream, read up to some position. It is changed in place. */
export interface LogState {
  owner: Owner | undefined
  /** The owner's last write. */
  number: number
  /** The first parts of a long write. */
  parts: Uint8Array[]
  readonly records: Records
}

const kinds = ['claim', 'release', 'write'] as const
const [entryMark, snapshotMark] = [0x4d4c01, 0x4d5301]
/** The maximum overhead of a write entry. */
const entryHeadBytes = 128

export const emptyLog = (): LogState => ({ owner: undefined, number: 0, parts: [], records: new Map() })

export function applyEntry(state: LogState, entry: LogEntry): void {
  const isOwner = state.owner?.key === entry.key
  if (entry.kind === 'claim') {
    if (state.owner === undefined || state.owner.key === entry.replaces)
      Object.assign(state, { owner: { key: entry.key, address: entry.address }, number: 0, parts: [] })
  } else if (entry.kind === 'release') {
    if (isOwner) state.owner = undefined
  } else if (isOwner && entry.number === state.number + 1) {
    state.number++
    state.parts.push(entry.bytes)
    if (entry.isLast)
      applyChanges(state.records, readBlobs(Buffer.concat(state.parts.splice(0)), unlimited, readChanges))
  }
}

/** Returns the entries of one write, which follows the write `last`. */
export function entriesOf(
  key: string,
  last: number,
  changes: readonly RecordChange[],
  bytesMax: number,
): readonly Extract<LogEntry, { kind: 'write' }>[] {
  const whole = withBlobs(to => writeChanges(to, changes))
  const size = bytesMax - entryHeadBytes
  const count = Math.ceil(whole.length / size)
  return Array.from({ length: count }, (_, i) => {
    const bytes = whole.subarray(i * size, (i + 1) * size)
    return { kind: 'write', key, number: last + i + 1, isLast: i === count - 1, bytes }
  })
}

export function encodeEntry(entry: LogEntry): Uint8Array {
  return checked(entryMark, to => {
    to.head.uint(kinds.indexOf(entry.kind))
    writeText(to, entry.key)
    if (entry.kind === 'claim') for (const text of [entry.address, entry.replaces]) writeText(to, text)
    if (entry.kind !== 'write') return
    to.head.uint(entry.number)
    to.head.uint(entry.isLast ? 1 : 0)
    to.blob(entry.bytes)
  })
}

/** @throws DecodeError */
export function decodeEntry(bytes: Uint8Array): LogEntry {
  return opened(bytes, entryMark, (from): LogEntry => {
    const number = from.head.uint()
    const kind = kinds[number] ?? from.head.refuse('a kind of entry', number, 'upgrade')
    const key = readText(from)
    if (kind === 'claim') return { kind, key, address: readText(from), replaces: readText(from) }
    if (kind === 'release') return { kind, key }
    return { kind, key, number: from.head.uint(), isLast: readFlag(from), bytes: from.blob() }
  })
}

/** Only an owner takes snapshots, and only between its writes. */
export function encodeSnapshot({ number, records }: LogState, { key, address }: Owner): Uint8Array {
  return checked(snapshotMark, (to: BlobWriter) => {
    for (const text of [key, address]) writeText(to, text)
    to.head.uint(number)
    writeChanges(to, changesOf(records))
  })
}

/** @throws DecodeError */
export function decodeSnapshot(bytes: Uint8Array): LogState {
  const read = (from: BlobReader): LogState => ({
    owner: { key: readText(from), address: readText(from) },
    number: from.head.uint(),
    parts: [],
    records: applyChanges(new Map(), readChanges(from)),
  })
  return opened(bytes, snapshotMark, read, unlimited)
}

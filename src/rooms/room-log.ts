/**
 * The entries of a room's stream in an engine, and the state that they produce. All processes read the same order, so
 * they agree on the owner.
 *
 * A claim wins if the room has no owner, or if it names the current one. Only the current owner's writes count, each
 * once. This fences off a process that was wrongly declared dead.
 */

import { bodyFormat } from '../node/outbox/message-codec'
import { checked, opened, readBlobs, withBlobs } from '../node/wire/blobs'
import { bytes, flag, number, recordOf } from '../node/wire/formats'
import type { RecordChange } from '../store/adapter'
import { applyChanges, changeList, type Records, recordMap, text, unlimited } from './records'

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
      applyChanges(state.records, readBlobs(Buffer.concat(state.parts.splice(0)), unlimited, changeList.read))
  }
}

/** Returns the entries of one write, which follows the write `last`. */
export function entriesOf(
  key: string,
  last: number,
  changes: readonly RecordChange[],
  bytesMax: number,
): readonly Extract<LogEntry, { kind: 'write' }>[] {
  const whole = withBlobs(to => changeList.write(to, changes))
  const size = bytesMax - entryHeadBytes
  const count = Math.ceil(whole.length / size)
  return Array.from({ length: count }, (_, i) => {
    const bytes = whole.subarray(i * size, (i + 1) * size)
    return { kind: 'write', key, number: last + i + 1, isLast: i === count - 1, bytes }
  })
}

const entryFormat = bodyFormat<LogEntry>(
  {
    claim: { key: text, address: text, replaces: text },
    release: { key: text },
    write: { key: text, number, isLast: flag, bytes },
  },
  'a kind of entry',
)

export const encodeEntry = (entry: LogEntry): Uint8Array => checked(entryMark, to => entryFormat.write(to, entry))

/** @throws DecodeError */
export const decodeEntry = (message: Uint8Array): LogEntry => opened(message, entryMark, entryFormat.read)

const snapshotFormat = recordOf({ owner: recordOf<Owner>({ key: text, address: text }), number, records: recordMap })

/** Only an owner takes snapshots, and only between its writes. */
export const encodeSnapshot = (state: LogState, owner: Owner): Uint8Array =>
  checked(snapshotMark, to => snapshotFormat.write(to, { ...state, owner }))

/** @throws DecodeError */
export const decodeSnapshot = (snapshot: Uint8Array): LogState => ({
  ...opened(snapshot, snapshotMark, snapshotFormat.read, unlimited),
  parts: [],
})

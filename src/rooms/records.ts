/**
 * The records of a room's storage, and their encoding.
 *
 * Format: a checksum (4 bytes); then, as in `node/wire/blobs.ts`, the count, and for each record its key, whether it
 * has a value, and the value. The bytes for `save` are prefixed with `MR` and the version 1.
 */

import { concatBytes } from '../codec/byte-values'
import { DecodeError } from '../codec/decode-error'
import { type BlobReader, type BlobWriter, checked, opened, readFlag, readText, writeText } from '../node/wire/blobs'
import type { RecordChange } from '../store/adapter'
import { textRecord } from '../store/persistence/disk'
import { generationMark, roomKey } from '../store/persistence/own-room'

/** The records of a room, by key. */
export type Records = Map<string, Uint8Array>

/** A room may be larger than a message. */
export const unlimited = { sizeMax: Number.MAX_SAFE_INTEGER }

export function writeChanges(to: BlobWriter, changes: readonly RecordChange[]): void {
  to.head.uint(changes.length)
  for (const { key, value } of changes) {
    writeText(to, key)
    to.head.uint(value === undefined ? 0 : 1)
    if (value !== undefined) to.blob(value)
  }
}

export function readChanges(from: BlobReader): readonly RecordChange[] {
  const changes: RecordChange[] = []
  for (let left = from.head.uint(); left > 0; left--)
    changes.push({ key: readText(from), value: readFlag(from) ? new Uint8Array(from.blob()) : undefined })
  return changes
}

export const changesOf = (records: ReadonlyMap<string, Uint8Array>): readonly RecordChange[] =>
  Array.from(records, ([key, value]) => ({ key, value }))

/** Returns `records` with the changes applied. */
export function applyChanges(records: Records, changes: readonly RecordChange[]): Records {
  for (const { key, value } of changes) {
    if (value === undefined) records.delete(key)
    else records.set(key, value)
  }
  return records
}

/** Returns the changes that turn a storage with some keys into one with these records. */
export function replacing(keys: Iterable<string>, records: ReadonlyMap<string, Uint8Array>): readonly RecordChange[] {
  const removed = [...keys].filter(key => !records.has(key))
  return [...removed.map(key => ({ key, value: undefined })), ...changesOf(records)]
}

function textOf(records: ReadonlyMap<string, Uint8Array>, key: string): string | undefined {
  const bytes = records.get(key)
  return bytes && Buffer.from(bytes).toString()
}

/** The record that counts the saves of a room, or its writes in an engine. */
export const revisionKey = 'revision'

export const revisionIn = (records: ReadonlyMap<string, Uint8Array>): number =>
  Number(textOf(records, revisionKey) ?? 0)

export const revisionRecord = (revision: number): RecordChange => textRecord(revisionKey, String(revision))

/** Returns the name of a room with its generation, a suffix that changes each time the room is deleted. */
export const identityIn = (records: ReadonlyMap<string, Uint8Array>): string | undefined => textOf(records, roomKey)

/** Returns true if a room was never saved, or is deleted. */
export const isEmpty = (records: ReadonlyMap<string, Uint8Array>): boolean =>
  [...records.keys()].every(key => key === roomKey || key === revisionKey)

/** A deleted room leaves a tombstone: its name with a new generation, and nothing else. */
export const isTombstone = (records: ReadonlyMap<string, Uint8Array>): boolean =>
  identityIn(records)?.includes(generationMark) === true && isEmpty(records)

const header = [0x4d, 0x52, 1]
const mark = 0x4d52

export function encodeRoom(records: ReadonlyMap<string, Uint8Array>): Uint8Array {
  const body = checked(mark, to => writeChanges(to, changesOf(records)))
  return concatBytes([header, body])
}

/** @throws DecodeError for anything that `encodeRoom` has not written. */
export function decodeRoom(bytes: Uint8Array): Records {
  if (bytes[0] !== header[0] || bytes[1] !== header[1])
    throw new DecodeError(
      'malformed',
      0,
      'the bytes that save received, or an export of a store',
      `${bytes.length} other bytes`,
    )
  if (bytes[2] !== header[2]) throw new DecodeError('version', 2, `version ${header[2]} of a saved room`, bytes[2])
  return applyChanges(new Map(), opened(bytes.subarray(header.length), mark, readChanges, unlimited))
}

/** Returns true for the bytes of `store.export()`. */
export const isExport = (bytes: Uint8Array): boolean => bytes[0] === 0x4d && bytes[1] === 0x58

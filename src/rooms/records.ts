/**
 * The records of a room's storage, and their encoding.
 *
 * Format: a checksum (4 bytes); then, as in `protocol/wire/blobs.ts`, the count, and for each record its key, whether
 * it has a value, and the value. The bytes for `save` are prefixed with `MR` and the version 1.
 */

import { concatBytes, isBytes } from '../codec/byte-values'
import { DecodeError } from '../codec/format'
import { checked, opened, readText, writeText } from '../protocol/wire/blobs'
import { bytes, type Format, listOf, optional, recordOf } from '../protocol/wire/formats'
import type { RecordChange } from '../runtime/adapter'
import { textRecord } from '../runtime/persistence/disk'
import { generationMark, roomKey } from '../runtime/persistence/identity'

/** The records of a room, by key. */
export type Records = Map<string, Uint8Array>

/** A room may be larger than a message. */
export const unlimited = { sizeMax: Number.MAX_SAFE_INTEGER }

export const text: Format<string> = { write: writeText, read: readText }

/** Values are copied, so that a record does not keep its whole message in memory. */
const copiedBytes: Format<Uint8Array> = { ...bytes, read: from => new Uint8Array(from.blob()) }
const change = recordOf<RecordChange>({ key: text, value: optional(copiedBytes) })

export const changeList: Format<readonly RecordChange[]> = listOf(change)

export const recordMap: Format<Records> = {
  write: (to, records) => changeList.write(to, changesOf(records)),
  read: from => applyChanges(new Map(), changeList.read(from)),
}

const changesOf = (records: ReadonlyMap<string, Uint8Array>): readonly RecordChange[] =>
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

/** A file is two identifying bytes, a version and a checksummed body. The texts are for error messages. */
interface FileType<Content> {
  readonly mark: number
  readonly format: Format<Content>
  readonly name: string
  readonly expected: string
}

const version = 1

function encodeFile<Content>({ mark, format }: FileType<Content>, content: Content): Uint8Array {
  return concatBytes([[mark >> 8, mark & 0xff, version], checked(mark, to => format.write(to, content))])
}

function decodeFile<Content>({ mark, format, name, expected }: FileType<Content>, file: Uint8Array): Content {
  if (!isBytes(file) || file[0] !== mark >> 8 || file[1] !== (mark & 0xff))
    throw new DecodeError('malformed', 0, expected, isBytes(file) ? `${file.length} other bytes` : typeof file)
  if (file[2] !== version) throw new DecodeError('version', 2, `version ${version} of ${name}`, file[2])
  return opened(file.subarray(3), mark, format.read, unlimited)
}

const roomFile = {
  mark: 0x4d52,
  format: recordMap,
  name: 'a saved room',
  expected: 'the bytes that save received, or an export of a store',
}

export const encodeRoom = (records: ReadonlyMap<string, Uint8Array>): Uint8Array =>
  encodeFile(roomFile, records as Records)

/** @throws DecodeError for anything that `encodeRoom` has not written. */
export const decodeRoom = (file: Uint8Array): Records => decodeFile(roomFile, file)

/** A backup starts with `MB`, and holds two saved rooms. */
export interface Backup {
  readonly room: Records
  readonly versions: Records
}

const savedRoom: Format<Records> = {
  write: (to, records) => to.blob(encodeRoom(records)),
  read: from => decodeRoom(from.blob()),
}

const backupFile = {
  mark: 0x4d42,
  format: recordOf<Backup>({ room: savedRoom, versions: savedRoom }),
  name: 'a backup',
  expected: 'the bytes that server.backup returned',
}

export const encodeBackup = (backup: Backup): Uint8Array => encodeFile(backupFile, backup)

/** @throws DecodeError for anything that `encodeBackup` has not written. */
export const decodeBackup = (file: Uint8Array): Backup => decodeFile(backupFile, file)

/** Returns true for the bytes of `store.export()`. */
export const isExport = (bytes: Uint8Array): boolean => bytes[0] === 0x4d && bytes[1] === 0x58

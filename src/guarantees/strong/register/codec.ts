/**
 * The state of a register as bytes: the same in messages (`wire/message-codec.ts`), in records and in engines.
 */

import { copyBytes, isBytes } from '../../../codec/byte-values'
import { recordOf } from '../../../codec/value'
import {
  type BlobReader,
  type BlobWriter,
  checked,
  opened,
  readFlag,
  readText,
  writeText,
} from '../../../protocol/wire/blobs'
import { type Ballot, ballotOf } from '../../../quorum/protocols/acceptor'
import { type CasRow, type CasState, emptyCasState } from '../../../quorum/protocols/cas-state'
import { appended, LogTail, logAt, ownTail, RowLog } from '../../row-log/row-log'
import { namesMax, type RegisterEntry, type RegisterValue, type StrongAcceptor } from './register-value'
import type { Entries, StateDiff } from './state-diff'

export function writeBallot(to: BlobWriter, { counter, proposer }: Ballot): void {
  to.head.uint(counter)
  writeText(to, proposer)
}

export function readBallot(from: BlobReader): Ballot {
  return ballotOf(from.head.uint(), readText(from))
}

/** The first number is 0 without a state, 1 for a state without a value, and 2 otherwise. */
export function writeCasState(to: BlobWriter, state: CasState<Entries> | undefined): void {
  const { head } = to
  head.uint(state === undefined ? 0 : state.value === undefined ? 1 : 2)
  if (state === undefined) return
  const { value, version, places, dropped, rows } = state
  if (value !== undefined) writeEntries(to, value)
  head.uint(version)
  head.uint(places)
  head.uint(dropped)
  head.list(rows, row => {
    writeText(to, row.writer)
    head.uint(row.number)
    head.value(row.result)
    head.uint(row.version)
    head.uint(row.place)
  })
}

export const readCasState = (from: BlobReader): CasState<RegisterValue> | undefined =>
  readState(from, false) as CasState<RegisterValue> | undefined

function readState(from: BlobReader, hasTails: boolean): CasState<Entries> | undefined {
  const { head } = from
  const kind = head.uint()
  if (kind > 2) head.refuse('0, 1 or 2', kind)
  if (kind === 0) return undefined
  const value = kind === 2 ? readEntries(from, hasTails) : undefined
  const readRow = (): CasRow => ({
    writer: readText(from),
    number: head.uint(),
    result: head.value(),
    version: head.uint(),
    place: head.uint(),
  })
  return { value, version: head.uint(), places: head.uint(), dropped: head.uint(), rows: head.list(readRow) }
}

export function writeDiff(to: BlobWriter, diff: StateDiff): void {
  writeCasState(to, diff)
  writeTexts(to, diff.removed)
  to.head.uint(diff.hasAllRows ? 1 : 0)
}

export const writeTexts = (to: BlobWriter, texts: readonly string[]): void =>
  to.head.list(texts, text => writeText(to, text))

export function writeOptional<Value>(
  to: BlobWriter,
  value: Value | undefined,
  write: (to: BlobWriter, value: Value) => void,
): void {
  to.head.uint(value === undefined ? 0 : 1)
  if (value !== undefined) write(to, value)
}

export function readDiff(from: BlobReader): StateDiff {
  const state = readState(from, true) ?? from.head.refuse('a difference', undefined)
  return { ...state, removed: from.head.list(() => readText(from)), hasAllRows: readFlag(from) }
}

/**
 * Each entry has a tag: 0 for a plain value, 1 for bytes, 2 for the change log of a map or set, and 3 for only the end
 * of such a log.
 */
export function writeEntries(to: BlobWriter, value: Entries): void {
  const writeTail = ({ after, patches }: LogTail): void => {
    to.head.uint(after)
    to.head.list(patches, patch => to.blob(patch))
  }
  to.head.list(Object.keys(value).sort(), name => {
    const entry = value[name] as Entries[string]
    writeText(to, name)
    to.head.uint(isBytes(entry) ? 1 : entry instanceof RowLog ? 2 : entry instanceof LogTail ? 3 : 0)
    if (isBytes(entry)) to.blob(entry)
    else if (entry instanceof LogTail) writeTail(entry)
    else if (entry instanceof RowLog) {
      to.blob(entry.snapshot)
      writeTail(ownTail(entry))
    } else to.head.value(entry)
  })
}

export function readEntries(from: BlobReader, hasTails: boolean): Entries {
  const { head } = from
  // Copied, so that a stored entry does not keep the whole message in memory.
  const readBytes = (): Uint8Array => copyBytes(from.blob())
  const readTail = (): LogTail => new LogTail(head.uint(), head.list(readBytes))
  const names: string[] = []
  const entries = head.list((i): Entries[string] => {
    const name = readText(from)
    if (i > 0 && name <= (names[i - 1] as string)) head.refuse('names in ascending order', name)
    names.push(name)
    const form = head.uint()
    if (form > (hasTails ? 3 : 2)) head.refuse('the form of an entry', form)
    if (form === 0) return head.value() as RegisterEntry
    if (form === 3) return readTail()
    const bytes = readBytes()
    if (form === 1) return bytes
    const { after, patches } = readTail()
    return appended(logAt(after, bytes), patches)
  })
  if (names.length > namesMax) head.refuse(`at most ${namesMax} data`, names.length)
  return recordOf(names, entries) as Entries
}

/** Magic numbers that identify the kind of a record. */
const acceptorMark = 0x53a1
const registerMark = 0x53a3

/** Encodes the record of an acceptor. */
export function encodeAcceptor({ promised, accepted, value }: StrongAcceptor): Uint8Array {
  return checked(acceptorMark, to => {
    writeBallot(to, promised)
    writeBallot(to, accepted)
    writeCasState(to, value)
  })
}

/** Throws `DecodeError`. */
export function decodeAcceptor(bytes: Uint8Array): StrongAcceptor {
  return opened(bytes, acceptorMark, from => {
    return { promised: readBallot(from), accepted: readBallot(from), value: readCasState(from) }
  })
}

/** Encodes a register for a database engine. */
export function encodeRegister(state: CasState<RegisterValue>): Uint8Array {
  return checked(registerMark, to => writeCasState(to, state))
}

/** Throws `DecodeError`. */
export function decodeRegister(bytes: Uint8Array): CasState<RegisterValue> {
  return opened(bytes, registerMark, readCasState) ?? emptyCasState()
}

/**
 * Strong data as bytes: the same for messages and for the records of acceptors and members.
 *
 * Left out: frames, and who sends what (`wire.ts`).
 */

import type { ByteReader } from '../codec/byte-reader'
import { copyBytes } from '../codec/byte-values'
import { checksum, putUint32, uint32At } from '../codec/checksum'
import { DecodeError } from '../codec/decode-error'
import { recordOf } from '../codec/value'
import { type Ballot, ballotOf } from '../quorum/ballot'
import { type CasRow, type CasState, emptyCasState } from '../quorum/cas-state'
import { type BlobReader, type BlobWriter, readBlobs, withBlobs } from './blobs'
import { type Members, membersOf } from './members'
import type { RegisterValue, StrongDatum } from './register-value'
import type { StrongAcceptor } from './strong-state'

/** How many names a list of members, and how many data a register, may have. */
const namesMax = 1024

export function writeText({ head }: BlobWriter, text: string): void {
  head.value(text)
}

export function readText({ head }: Pick<BlobReader, 'head'>): string {
  const text = head.value()
  if (typeof text === 'string' && text.length <= 1024) return text
  return head.refuse('a text of at most 1,024 units', text)
}

export function writeMembers(to: BlobWriter, { epoch, members, next, removed }: Members): void {
  to.head.uint(epoch)
  to.head.uint(next === undefined ? 0 : 1)
  for (const names of [members, next ?? [], removed]) to.head.list(names, name => writeText(to, name))
}

export function readMembers(from: BlobReader): Members {
  const { head } = from
  const epoch = head.uint()
  const isJoint = flag(head)
  const names = () => {
    const list = head.list(() => readText(from))
    if (list.length > namesMax || new Set(list).size < list.length) head.refuse('names, each once', list.length)
    return list
  }
  const members = names()
  const next = names()
  if (!isJoint && next.length > 0) head.refuse('no next members', next.length)
  return membersOf(epoch, members, isJoint ? next : undefined, names())
}

function flag(head: ByteReader): boolean {
  const n = head.uint()
  if (n > 1) head.refuse('0 or 1', n)
  return n === 1
}

export function writeBallot(to: BlobWriter, { counter, proposer }: Ballot): void {
  to.head.uint(counter)
  writeText(to, proposer)
}

export function readBallot(from: BlobReader): Ballot {
  return ballotOf(from.head.uint(), readText(from))
}

/** Undefined, when nothing was written or accepted yet, is a state too. */
export function writeCasState(to: BlobWriter, state: CasState<RegisterValue> | undefined): void {
  const { head } = to
  head.uint(state === undefined ? 0 : state.value === undefined ? 1 : 2)
  if (state === undefined) return
  const { value, version, places, dropped, rows } = state
  if (value !== undefined) writeData(to, value)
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

export function readCasState(from: BlobReader): CasState<RegisterValue> | undefined {
  const { head } = from
  const kind = head.uint()
  if (kind > 2) head.refuse('0, 1 or 2', kind)
  if (kind === 0) return undefined
  const value = kind === 2 ? readData(from) : undefined
  const [version, places, dropped] = [head.uint(), head.uint(), head.uint()]
  const rows = head.list((): CasRow => {
    return {
      writer: readText(from),
      number: head.uint(),
      result: head.value(),
      version: head.uint(),
      place: head.uint(),
    }
  })
  return { value, version, places, dropped, rows }
}

function writeData(to: BlobWriter, value: RegisterValue): void {
  const names = Object.keys(value).sort()
  to.head.list(names, name => {
    const datum = value[name] as StrongDatum
    writeText(to, name)
    to.head.uint(datum instanceof Uint8Array ? 1 : 0)
    if (datum instanceof Uint8Array) to.blob(datum)
    else to.head.value(datum)
  })
}

function readData(from: BlobReader): RegisterValue {
  const { head } = from
  const names: string[] = []
  const data = head.list((i): StrongDatum => {
    const name = readText(from)
    if (i > 0 && name <= (names[i - 1] as string)) head.refuse('names in ascending order', name)
    names.push(name)
    // A copy: what is kept must not hold the whole message.
    return flag(head) ? copyBytes(from.blob()) : (head.value() as StrongDatum)
  })
  if (names.length > namesMax) head.refuse(`at most ${namesMax} data`, names.length)
  return recordOf(names, data) as RegisterValue
}

/** Tells the records of acceptors and members from each other and from anything else. */
const acceptorMark = 0x53a1
const membersMark = 0x53a2
const registerMark = 0x53a3

/** What an acceptor has on disk. */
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

/** A register as a whole, as an engine holds it. */
export function encodeRegister(state: CasState<RegisterValue>): Uint8Array {
  return checked(registerMark, to => writeCasState(to, state))
}

/** Throws `DecodeError`. */
export function decodeRegister(bytes: Uint8Array): CasState<RegisterValue> {
  return opened(bytes, registerMark, readCasState) ?? emptyCasState()
}

/** The members as a record. */
export function encodeMembers(members: Members): Uint8Array {
  return checked(membersMark, to => writeMembers(to, members))
}

/** Throws `DecodeError`. */
export function decodeMembers(bytes: Uint8Array): Members {
  return opened(bytes, membersMark, readMembers)
}

const sumBytes = 4

/** A record with its checksum; the mark tells it from other kinds. */
export function checked(mark: number, write: (to: BlobWriter) => void): Uint8Array {
  const body = withBlobs(write)
  const bytes = new Uint8Array(sumBytes + body.length)
  bytes.set(body, sumBytes)
  putUint32(bytes, 0, checksum(body, 0, body.length, mark))
  return bytes
}

/** What is in such a record. Throws `DecodeError`. */
export function opened<Whole>(bytes: Uint8Array, mark: number, read: (from: BlobReader) => Whole): Whole {
  const sum = checksum(bytes, Math.min(sumBytes, bytes.length), bytes.length, mark)
  if (bytes.length < sumBytes || uint32At(bytes, 0) !== sum)
    throw new DecodeError('checksum', 0, `the checksum ${sum}`, bytes.length)
  return readBlobs(bytes.subarray(sumBytes), {}, read)
}

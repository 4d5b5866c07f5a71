/**
 * The records of one register: a whole one, and the differences since then. So a vote writes only what it has changed.
 *
 * The whole record is written again when the differences outgrow it, or when the value has shrunk. The first difference
 * has the number 1. Number 0 holds ballots that are newer than the last difference, so that reads add no records.
 */

import { DecodeError } from '../../../codec/format'
import { deadBytesMin, hasShrunk } from '../../../protocol/storage/dead-content'
import { checked, opened, readFlag } from '../../../protocol/wire/blobs'
import { isBelow, isSameBallot } from '../../../quorum/protocols/acceptor'
import { numberedRecord, numberMark } from '../../membership/numbered-records'
import {
  decodeAcceptor,
  encodeAcceptor,
  readBallot,
  readDiff,
  writeBallot,
  writeDiff,
  writeOptional,
} from '../register/codec'
import { bytesOfAll, type StrongAcceptor } from '../register/register-value'
import { diffOf, type StateDiff, withDiffs } from '../register/state-diff'
import type { SavedRegister } from '../state/strong-state'

export const nothingSaved: SavedRegister = { wholeBytes: 0, count: 0, diffBytes: 0, top: -1 }

/** A write of a record. Without a value it is a deletion. */
interface RecordChange {
  readonly key: string
  readonly value: Uint8Array | undefined
}

/** The records of a register in a storage. */
export interface RegisterRecords {
  whole: Uint8Array | undefined
  readonly diffs: Map<number, Uint8Array>
}

/** A register, and the size and number of its records. */
export interface StoredRegister {
  readonly acceptor: StrongAcceptor
  readonly saved: SavedRegister
}

interface Vote extends Pick<StrongAcceptor, 'promised' | 'accepted'> {
  /** The number of differences up to and including this record. */
  readonly count: number
  readonly diff: StateDiff | undefined
}

export const votePrefix = 'strong/'

const voteMark = 0x53a4
/** Smaller registers are always written whole. */
const wholeBytesMin = 1024
/** The storage overhead of one record. */
const recordBytes = 48

/** Returns the register that a record belongs to, and its number if it is a difference. */
export function parseRecord(prefix: string, record: string): { readonly key: string; readonly number?: number } {
  const name = record.slice(prefix.length)
  const [, number, key] = (name[0] === numberMark && /^.(\d{1,9}) (.*)$/s.exec(name)) || []
  return key === undefined ? { key: name } : { key, number: Number(number) }
}

/** Groups the records with a prefix by their register. */
export function recordsByKey(
  prefix: string,
  records: Iterable<readonly [string, Uint8Array]>,
): ReadonlyMap<string, RegisterRecords> {
  const found = new Map<string, RegisterRecords>()
  for (const [record, bytes] of records) {
    if (!record.startsWith(prefix)) continue
    const { key, number } = parseRecord(prefix, record)
    const known = found.get(key) ?? { whole: undefined, diffs: new Map() }
    if (number === undefined) known.whole = bytes
    else known.diffs.set(number, bytes)
    found.set(key, known)
  }
  return found
}

function encodeVote({ promised, accepted, count, diff }: Vote): Uint8Array {
  return checked(voteMark, to => {
    writeBallot(to, promised)
    writeBallot(to, accepted)
    to.head.uint(count)
    writeOptional(to, diff, writeDiff)
  })
}

function decodeVote(bytes: Uint8Array): Vote {
  return opened(bytes, voteMark, from => ({
    promised: readBallot(from),
    accepted: readBallot(from),
    count: from.head.uint(),
    diff: readFlag(from) ? readDiff(from) : undefined,
  }))
}

/** Every vote raises the accepted ballot, or keeps it and raises the promised one. */
function isLater(vote: Vote, { promised, accepted }: Pick<Vote, 'promised' | 'accepted'>): boolean {
  return isSameBallot(accepted, vote.accepted) ? isBelow(promised, vote.promised) : isBelow(accepted, vote.accepted)
}

const missing = (what: string): DecodeError => new DecodeError('malformed', 0, what, 'nothing')

/** Applies records of differences that follow each other. Throws `DecodeError`. */
export function withRecords(state: StrongAcceptor, records: readonly Uint8Array[]): StrongAcceptor {
  return withVotes(state, records.map(decodeVote))
}

function withVotes(state: StrongAcceptor, votes: readonly Vote[]): StrongAcceptor {
  const { promised, accepted } = votes.at(-1) ?? state
  const diffs = votes.flatMap(({ diff }) => diff ?? [])
  const value = diffs.length === 0 ? state.value : withDiffs(state.value, diffs)
  if (value === undefined && diffs.length > 0) throw missing('the log that a difference extends')
  return { promised, accepted, value }
}

/** Returns the largest number among the records of a register. */
export const topOf = ({ diffs }: RegisterRecords): number => [...diffs.keys()].reduce((a, b) => Math.max(a, b), -1)

/** Throws `DecodeError` if a record is damaged, or if one is missing that a later one builds on. */
export function readRegister(records: RegisterRecords): StoredRegister {
  const { whole, diffs } = records
  if (whole === undefined) throw missing('the whole record of a register')
  const first = decodeAcceptor(whole)
  const votes: Vote[] = []
  let count = 0
  let diffBytes = 0
  // Number 0 comes last.
  for (const [number, bytes] of [...diffs].sort(([a], [b]) => (a || Infinity) - (b || Infinity))) {
    const vote = decodeVote(bytes)
    if (!isLater(vote, votes.at(-1) ?? first)) continue
    if (number > 0) {
      count++
      diffBytes += bytes.length + recordBytes
    }
    if (vote.count !== count) throw missing(`the difference ${count} of a register`)
    votes.push(vote)
  }
  const saved = { wholeBytes: whole.length, count, diffBytes, top: topOf(records) }
  return { acceptor: withVotes(first, votes), saved }
}

/** Returns the deletions of all differences of a register. */
export function withoutDiffs(prefix: string, key: string, { top }: SavedRegister): readonly RecordChange[] {
  return Array.from({ length: top + 1 }, (_, number) => ({
    key: numberedRecord(prefix, key, number),
    value: undefined,
  }))
}

const isEmpty = ({ value = {}, removed, rows }: StateDiff): boolean =>
  Object.keys(value).length + removed.length + rows.length === 0

/**
 * Returns the writes that replace one saved state of a register by the next, in the order in which they must be made.
 */
export function writeRegister(
  prefix: string,
  key: string,
  saved: SavedRegister,
  before: StrongAcceptor['value'],
  after: StrongAcceptor,
): { readonly changes: readonly RecordChange[]; readonly saved: SavedRegister } {
  const { promised, accepted, value } = after
  const { wholeBytes, count, diffBytes, top } = saved
  const isSmaller = wholeBytes > deadBytesMin && hasShrunk(bytesOfAll(before?.value), bytesOfAll(value?.value))
  if (wholeBytes >= wholeBytesMin && value !== undefined && !isSmaller) {
    const diff = diffOf(before, value)
    if (isEmpty(diff) && !diff.hasAllRows && diff.places === before?.places && diff.version === before.version) {
      const ballots = encodeVote({ promised, accepted, count, diff: undefined })
      const changes = [{ key: numberedRecord(prefix, key, 0), value: ballots }]
      return { changes, saved: { ...saved, top: Math.max(top, 0) } }
    }
    const number = count + 1
    const bytes = encodeVote({ promised, accepted, count: number, diff })
    const next = {
      wholeBytes,
      count: number,
      diffBytes: diffBytes + bytes.length + recordBytes,
      top: Math.max(top, number),
    }
    if (next.diffBytes <= wholeBytes)
      return { changes: [{ key: numberedRecord(prefix, key, number), value: bytes }], saved: next }
  }
  const whole = encodeAcceptor(after)
  const changes = [{ key: prefix + key, value: whole }, ...withoutDiffs(prefix, key, saved)]
  return { changes, saved: { ...nothingSaved, wholeBytes: whole.length } }
}

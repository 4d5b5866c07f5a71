/** The numbered writes of a member, the check that its storage still has them all, and the reports that carry them. */

import { type BlobReader, type BlobWriter, checked, opened, readText, writeText } from '../../protocol/wire/blobs'
import type { MessageCodec } from '../../protocol/wire/node-message'
import { readChoice } from '../membership/operations'

// A count alone is not enough: a restored member continues counting, and soon passes the number that its peers
// remember. So each count is paired with the instance id, which is new at each start.

/** Identifies a write of a member: the instance that made it, and its number among the writes of all instances. */
export interface Mark {
  readonly life: number
  readonly count: number
  /** Shows that the member has made this mark. Only a member with actions adds it, and only for clients. */
  readonly proof?: number
}

/** A part that makes the proofs of marks (`proofs.ts`). */
export interface Prover<State = unknown> {
  prove(state: State, mark: Mark): number
}

/** The writes that a storage holds. */
export interface WriteHistory {
  /** Every write up to this number counts as held, whichever start made it. */
  readonly floor: number
  /** The last write of each later start, oldest first. */
  readonly lives: readonly Mark[]
}

export const noWrites: WriteHistory = { floor: 0, lives: [] }

/** The maximum number of instances whose last write a history lists. */
export const instancesMax = 8

/** Returns true if a history includes a write. */
export function includes({ floor, lives: instances }: WriteHistory, { life: instanceId, count }: Mark): boolean {
  return count <= floor || instances.some(last => last.life === instanceId && count <= last.count)
}

/** Returns the number of the last write. */
export const countOf = (history: WriteHistory): number => lastMark(history)?.count ?? history.floor

export const lastMark = (history: WriteHistory): Mark | undefined => history.lives.at(-1)

export const isSameWrite = (a: Mark | undefined, b: Mark): boolean => a?.life === b.life && a.count === b.count

/** Returns a history with one more write. */
export function withWrite(history: WriteHistory, instanceId: number): WriteHistory {
  const instances = [
    ...history.lives.filter(last => last.life !== instanceId),
    { life: instanceId, count: countOf(history) + 1 },
  ]
  const dropped = instances.length > instancesMax ? instances.shift() : undefined
  return { floor: dropped?.count ?? history.floor, lives: instances }
}

/** Returns a history in which every write up to a number counts as held. */
export function withFloor({ floor, lives: instances }: WriteHistory, count: number): WriteHistory {
  return { floor: Math.max(floor, count), lives: instances.filter(last => last.count > count) }
}

/**
 * Returns a history that includes every write made before a time, even unknown ones.
 *
 * The count jumps to 100 for each millisecond of that time. No member writes that fast, so all earlier counts are
 * lower.
 */
export function withAllBefore(history: WriteHistory, wallMs: number): WriteHistory {
  return withFloor(history, Math.floor(wallMs * 100))
}

/** How a member found out that it lost data. */
export type Loss = 'older' | 'damaged'

const losses = [undefined, 'older', 'damaged'] as const

/** A member's knowledge of its own writes and of those of the other members. */
export interface Report {
  readonly history: WriteHistory
  /** The last known write of each member. */
  readonly marks: ReadonlyMap<string, Mark>
  /** Set until the member has caught up. */
  readonly loss: Loss | undefined
}

export interface RecoveryMessage extends Report {
  readonly to: 'recovery'
  /**
   * `ask` and `handshake` list all marks, and `ask` wants a `handshake` in return. `update` lists none, or one to
   * check.
   */
  readonly kind: (typeof kinds)[number]
}

const kinds = ['ask', 'handshake', 'update'] as const

/**
 * A flag in the encoded `loss`: each mark is followed by its proof, or by 0. Without it, a report has the format of
 * release 0ea9a66.
 */
const provenFlag = 64

function writeMark({ head }: BlobWriter, { life: instanceId, count, proof = 0 }: Mark, hasProofs: boolean): void {
  head.uint(instanceId)
  head.uint(count)
  if (hasProofs) head.uint(proof)
}

function readMark({ head }: BlobReader, hasProofs: boolean): Mark {
  const instanceId = head.uint()
  const count = head.uint()
  const proof = hasProofs ? head.uint() : 0
  return proof === 0 ? { life: instanceId, count } : { life: instanceId, count, proof }
}

function writeReport(to: BlobWriter, { history, marks, loss }: Report): void {
  const hasProofs = [...history.lives, ...marks.values()].some(mark => mark.proof !== undefined)
  to.head.uint(losses.indexOf(loss) + (hasProofs ? provenFlag : 0))
  to.head.uint(history.floor)
  to.head.list(history.lives, mark => writeMark(to, mark, hasProofs))
  to.head.list([...marks], ([name, mark]) => {
    writeText(to, name)
    writeMark(to, mark, hasProofs)
  })
}

function readReport(from: BlobReader): Report {
  const { head } = from
  const first = head.uint()
  const floor = head.uint()
  const hasProofs = first >= provenFlag
  const number = hasProofs ? first - provenFlag : first
  if (number >= losses.length) head.refuse('a kind of loss', number, 'upgrade')
  const instances = head.list(() => readMark(from, hasProofs))
  if (instances.length > instancesMax) head.refuse(`at most ${instancesMax} starts`, instances.length)
  const marks = new Map(head.list(() => [readText(from), readMark(from, hasProofs)] as const))
  return { history: { floor, lives: instances }, marks, loss: losses[number] }
}

export const recoveryCodec: MessageCodec<RecoveryMessage> = {
  write(to, message) {
    to.head.uint(kinds.indexOf(message.kind))
    writeReport(to, message)
  },
  read(from) {
    const kind = readChoice(from, kinds, 'a kind of message', 'upgrade')
    return { to: 'recovery', kind, ...readReport(from) }
  },
}

export const reportRecord = 'recovery/report'
const reportMark = 0x53a5

export function encodeReport(report: Report): Uint8Array {
  return checked(reportMark, to => writeReport(to, report))
}

/** Throws `DecodeError`. */
export function decodeReport(bytes: Uint8Array): Report {
  return opened(bytes, reportMark, readReport)
}

/** Returns a report with only marks, as clients and backups keep it. */
export const reportOfMarks = (marks: Report['marks']): Report => ({ history: noWrites, marks, loss: undefined })

/** The fields that clients without a proof have stopped (`field-stop.ts`). */
export interface FieldStop {
  /** The names of fields, or of groups. A group is one register, so it stops as a whole. */
  readonly keys: readonly string[]
  /** The highest write number that those clients have returned. */
  readonly claimed: number
}

/**
 * Limits the loss in the saved report to some fields. A release that does not know this record stops all fields. It
 * holds the report's write number, so it is void once such a release has written another report.
 */
export const stopRecord = 'recovery/stopped'
const stopMark = 0x53b7

export function encodeStop({ keys, claimed }: FieldStop, history: WriteHistory): Uint8Array {
  return checked(stopMark, to => {
    to.head.uint(countOf(history))
    to.head.uint(claimed)
    to.head.list(keys, key => writeText(to, key))
  })
}

/** Returns undefined if the record belongs to another history. Throws `DecodeError`. */
export function decodeStop(bytes: Uint8Array, history: WriteHistory): FieldStop | undefined {
  return opened(bytes, stopMark, from => {
    const count = from.head.uint()
    const stop = { claimed: from.head.uint(), keys: from.head.list(() => readText(from)) }
    return count === countOf(history) ? stop : undefined
  })
}

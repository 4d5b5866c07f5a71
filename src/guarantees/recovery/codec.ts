/**
 * The message and the record of the recovery part, as bytes. Both hold a report.
 */

import type { MessageCodec } from '../../node/part'
import { type BlobReader, type BlobWriter, checked, opened, readText, writeText } from '../../node/wire/blobs'
import { readChoice } from '../membership/operations'
import { instancesMax, type Mark, noWrites, type WriteHistory } from './history'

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
 * Added to the number of the loss if each mark is followed by its proof, or by 0. Other reports are those of release
 * 0ea9a66.
 */
const provenFlag = 64

function writeMark({ head }: BlobWriter, { life: instanceId, count, proof = 0 }: Mark, hasProofs: boolean): void {
  head.uint(instanceId)
  head.uint(count)
  if (hasProofs) head.uint(proof)
}

function readMark({ head }: BlobReader, hasProofs: boolean): Mark {
  const [instanceId, count, proof] = [head.uint(), head.uint(), hasProofs ? head.uint() : 0]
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
  const [first, floor] = [head.uint(), head.uint()]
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

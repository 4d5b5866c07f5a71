/**
 * The message and the record of the recovery part, as bytes. Both hold a report.
 */

import type { MessageCodec } from '../../node/part'
import type { BlobReader, BlobWriter } from '../../node/wire/blobs'
import { checked, opened, readText, writeText } from '../../node/wire/blobs'
import { livesMax, type Mark, type WriteHistory } from './history'

/** How a member found out that it lost data. */
export type Loss = 'older' | 'damaged'

const losses = [undefined, 'older', 'damaged'] as const

/** What a member knows about its own writes and those of the others. */
export interface Report {
  readonly history: WriteHistory
  /** The last known write of each member. */
  readonly marks: ReadonlyMap<string, Mark>
  /** Set until the member has caught up. */
  readonly loss: Loss | undefined
}

export interface RecoveryMessage extends Report {
  readonly to: 'recovery'
  /** `ask` and `handshake` list all marks, and `ask` wants a `handshake` in return. `update` lists none, or one to check. */
  readonly kind: (typeof kinds)[number]
}

const kinds = ['ask', 'handshake', 'update'] as const

function writeMark({ head }: BlobWriter, { life, count }: Mark): void {
  head.uint(life)
  head.uint(count)
}

const readMark = ({ head }: BlobReader): Mark => ({ life: head.uint(), count: head.uint() })

function writeReport(to: BlobWriter, { history, marks, loss }: Report): void {
  to.head.uint(losses.indexOf(loss))
  to.head.uint(history.floor)
  to.head.list(history.lives, mark => writeMark(to, mark))
  to.head.list([...marks], ([name, mark]) => {
    writeText(to, name)
    writeMark(to, mark)
  })
}

function readReport(from: BlobReader): Report {
  const { head } = from
  const [number, floor] = [head.uint(), head.uint()]
  if (number >= losses.length) head.refuse('a kind of loss', number, 'upgrade')
  const lives = head.list(() => readMark(from))
  if (lives.length > livesMax) head.refuse(`at most ${livesMax} starts`, lives.length)
  const marks = new Map(head.list(() => [readText(from), readMark(from)] as const))
  return { history: { floor, lives }, marks, loss: losses[number] }
}

export const recoveryCodec: MessageCodec<RecoveryMessage> = {
  write(to, message) {
    to.head.uint(kinds.indexOf(message.kind))
    writeReport(to, message)
  },
  read(from) {
    const number = from.head.uint()
    const kind = kinds[number] ?? from.head.refuse('a kind of message', number, 'upgrade')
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

/**
 * Combines the calls that share a round into one change of their register.
 *
 * To members and engines it is an ordinary operation. Its stored result lists what became of each call, so that any
 * store can resume one of them (`rounds.ts`).
 */

import { isBytes } from '../../../codec/byte-values'
import { sizeOfValue } from '../../../codec/size-writer'
import { findLast } from '../../../core/collections/arrays'
import type { NodeReply } from '../../../protocol/kernel/node-event'
import { RowLog } from '../../row-log/row-log'
import { checkResult, entryIn, layoutEntry, type RegisterValue } from '../register/register-value'
import { digestOf } from '../register/results'
import type { RegisterChange } from '../wire/messages'

/**
 * The stored result of a shared operation. `since` is a position of the register from before it began. A call whose
 * result is false or absent was not applied. True stands for a result that was too large to store.
 */
export type SharedRecord = readonly [run: number, since: number, ...results: unknown[]]

export interface SharedStep {
  /** Undefined for a read. */
  readonly change: RegisterChange | undefined
  /** Returns false if the call is to be skipped. */
  readonly enter: () => boolean
}

/** One run of the combined function. */
export interface SharedRun {
  readonly record: SharedRecord
  readonly replies: readonly (NodeReply | undefined)[]
  /** The bytes that its calls have encoded. */
  readonly bytes: number
}

/** The bytes for the results of all calls. They travel with later rounds too, so larger ones stay in memory. */
const resultBytesMax = 2048

/** Runs the calls in order, each on the data that the one before it has left. */
export function runShared(
  steps: readonly SharedStep[],
  [run, since]: SharedRecord,
  ...[found, version, used]: Parameters<RegisterChange>
): SharedRun & Pick<ReturnType<RegisterChange>, 'data'> {
  let data = found
  let bytes = 0
  const replies = steps.map(({ change, enter }): NodeReply | undefined => {
    if (!enter()) return undefined
    if (change === undefined) {
      if (used) used.isWhole = true
      return { kind: 'data', data, version }
    }
    const changed = change(data, version, used)
    bytes += encodedBytes(data, changed.data)
    data = changed.data
    return { kind: 'updated', result: checkResult(changed.result), version }
  })
  const last = findLast(replies, reply => reply?.kind === 'updated')
  const results = replies.map(reply => {
    if (reply?.kind !== 'updated') return false
    if (sizeOfValue(reply.result) * steps.length <= resultBytesMax) return reply.result
    // The last result may be the value itself, from which any store can recover it by its digest.
    return reply === last ? digestOf(reply.result) : true
  })
  return { data, replies, bytes, record: [run, since, ...results] }
}

/** Returns the size of a change's patch or encoded replica. A plain value is encoded only once per round. */
function encodedBytes(before: RegisterValue, after: RegisterValue): number {
  let bytes = 0
  for (const [name, entry] of Object.entries(after)) {
    if (entry === entryIn(before, name)) continue
    if (entry instanceof RowLog) bytes += entry.last.bytes.length
    else if (isBytes(entry) && layoutEntry(name) in after) bytes += entry.length
  }
  return bytes
}

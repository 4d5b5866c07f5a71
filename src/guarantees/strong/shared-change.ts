/**
 * Combines the calls that share a round into one change of their register.
 *
 * To members and engines it is an ordinary operation. Its stored result lists what became of each call, so that any
 * store can resume one of them (`handle-rounds.ts`).
 */

import { sizeOfValue } from '../../codec/size-writer'
import type { NodeReply } from '../../node/node-event'
import type { RegisterChange } from './messages'
import { checkResult } from './register-value'
import { digestOf } from './results'

/**
 * The stored result of a shared operation. `since` is a position of the register from before it began. A call whose
 * result is false or absent was not applied.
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
}

/** The bytes for the results of all calls. It is half of what a register keeps, and larger results become digests. */
const resultBytesMax = 8 * 1024

/** Runs the calls in order, each on the data that the one before it has left. */
export function runShared(
  steps: readonly SharedStep[],
  [run, since]: SharedRecord,
  ...[found, version, used]: Parameters<RegisterChange>
): SharedRun & Pick<ReturnType<RegisterChange>, 'data'> {
  let data = found
  const replies = steps.map(({ change, enter }): NodeReply | undefined => {
    if (!enter()) return undefined
    if (change === undefined) {
      if (used) used.isWhole = true
      return { kind: 'data', data, version }
    }
    const changed = change(data, version, used)
    data = changed.data
    return { kind: 'updated', result: checkResult(changed.result), version }
  })
  const stored = (result: unknown) => (sizeOfValue(result) * steps.length > resultBytesMax ? digestOf(result) : result)
  const results = replies.map(reply => reply?.kind === 'updated' && stored(reply.result))
  return { data, replies, record: [run, since, ...results] }
}

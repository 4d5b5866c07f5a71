/** The stored form of a result, which calls and follow-ups share. */

import { type Format, listOf, optional, recordOf } from '../../protocol/wire/formats'
import { type Result, resultFormat, text, unknownResult } from './messages'

/** A result, and who may see it. */
export interface KeptResult {
  readonly result: Result
  readonly action: string
  /** A digest of the user. */
  readonly owner: string
  /** The fields that the user could read. Undefined means all. */
  readonly read: readonly string[] | undefined
}

export const resultPrefix = 'actions/result/'
export const callerPrefix = 'actions/caller/'
/** The memory of a caller or a result, without its content. */
export const entryBytes = 300
/** One batch forgets at most this many callers, and as many follow-ups. */
export const sweepMax = 1000

export const keptFormat: Format<KeptResult> = /* @__PURE__ */ recordOf<KeptResult>({
  result: resultFormat,
  action: text,
  owner: text,
  read: optional(listOf(text)),
})

export const dropped: Result = /* @__PURE__ */ unknownResult(
  'The server no longer has the result of this call, and does not run it again.',
)

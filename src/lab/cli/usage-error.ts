/** Usage errors. */

import { DecodeError } from '../../codec/decode-error'
import { InvariantError } from '../../core/base/error'
import { defined } from '../check/collections'

/** A bad option, module or file, for exit code 2. The one-line message names the problem and the fix. */
export class UsageError extends Error {
  override readonly name = 'UsageError'
}

export function usageError(message: string, cause?: unknown): never {
  throw new UsageError(message, defined({ cause }))
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}

/** True for errors about bad input, which need no stack trace. */
export function isUsersFault(error: unknown): boolean {
  return error instanceof UsageError || error instanceof InvariantError || error instanceof DecodeError
}

/**
 * The interface between the commands and their process: I/O, exit codes and usage errors. Tests use a fake `Shell`, and
 * `node-shell.ts` has the real one.
 */

import { DecodeError } from '../../codec/format'
import { InvariantError } from '../../core/base/error'
import { defined } from '../check/collections'

/** Exit codes. */
export const exitCode = {
  ok: 0,
  /** A schedule failed, or a history violates the guarantee. */
  problem: 1,
  /** Wrong options, or a module or file that cannot be read. */
  usage: 2,
  /** A check reached its limit or had nothing to check. This must not count as a success. */
  undecided: 3,
  /** Stopped by Ctrl-C, with no problem so far. */
  interrupted: 130,
} as const

export type ExitCode = (typeof exitCode)[keyof typeof exitCode]

export function worst(codes: readonly ExitCode[]): ExitCode {
  const { problem, usage, interrupted, undecided, ok } = exitCode
  return [problem, usage, interrupted, undecided].find(code => codes.includes(code)) ?? ok
}

/** A bad option, module or file, for exit code 2. The one-line message names the problem and the fix. */
export class UsageError extends Error {
  override readonly name = 'UsageError'
}

export function usageError(message: string, cause?: unknown): never {
  throw new UsageError(message, defined({ cause }))
}

/** True for errors about bad input, which need no stack trace. */
export function isUsersFault(error: unknown): boolean {
  return error instanceof UsageError || error instanceof InvariantError || error instanceof DecodeError
}

export interface Shell {
  /** Writes to standard output: results. */
  readonly out: (text: string) => void
  /** Writes to standard error: progress and errors. */
  readonly err: (text: string) => void
  /** The width of the terminal, or undefined if standard error is not one. */
  readonly columns: () => number | undefined
  /** A monotonic clock, in milliseconds. */
  readonly now: () => number
  /** Yields to the event loop. */
  readonly breathe: () => Promise<void>
  /** Handles Ctrl-C instead of exiting. Returns an unsubscribe function. */
  readonly onInterrupt: (listener: () => void) => () => void
  /** Prompts for a line, and resolves to undefined at the end of input. Absent without a terminal. */
  readonly ask: ((prompt: string) => Promise<string | undefined>) | undefined
  /** The text of a file, or of standard input for `-`. */
  readonly read: (path: string) => Promise<string>
  /** Creates missing parent folders. */
  readonly write: (path: string, text: string) => Promise<void>
  /** Imports a module. */
  readonly load: (path: string) => Promise<Readonly<Record<string, unknown>>>
}

/**
 * The interface between the commands and their process: I/O, exit codes and usage errors. Tests use a fake `Shell`, and
 * `node-shell.ts` has the real one.
 */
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

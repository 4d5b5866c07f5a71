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

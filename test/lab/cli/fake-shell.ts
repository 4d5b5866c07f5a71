// An in-memory shell that records output and written files.

import type { Shell } from '../../../src/lab/cli/shell'
import { UsageError } from '../../../src/lab/cli/shell'

export interface FakeShell extends Shell {
  readonly output: { out: string; err: string }
  readonly written: Map<string, string>
  /** Simulates Ctrl-C. Returns false if there is no listener, so a real process would exit. */
  readonly interrupt: () => boolean
}

export interface FakeMachine {
  readonly files?: Readonly<Record<string, string>>
  readonly modules?: Readonly<Record<string, Readonly<Record<string, unknown>>>>
  readonly columns?: number
  /** The lines that the user types. Without them, there is no terminal. */
  readonly lines?: readonly string[]
  /** The clock advances by this much on each read. */
  readonly tickMs?: number
  readonly onBreathe?: (shell: FakeShell) => void
}

export function fakeShell({
  files = {},
  modules = {},
  columns,
  lines,
  tickMs = 1,
  onBreathe,
}: FakeMachine = {}): FakeShell {
  const output = { out: '', err: '' }
  const written = new Map<string, string>()
  let listener: (() => void) | undefined
  let time = 0
  let line = 0
  const found = <Value>(values: Readonly<Record<string, Value>>, path: string): Value => {
    const value = values[path]
    if (value === undefined) throw new UsageError(`${path} is not there.`)
    return value
  }
  const shell: FakeShell = {
    output,
    written,
    interrupt() {
      const current = listener
      current?.()
      return current !== undefined
    },
    out: text => {
      output.out += text
    },
    err: text => {
      output.err += text
    },
    columns: () => columns,
    now: () => {
      time += tickMs
      return time
    },
    breathe: async () => onBreathe?.(shell),
    onInterrupt(added) {
      listener = added
      return () => {
        listener = undefined
      }
    },
    ask: lines && (async () => lines[line++]),
    read: async path => written.get(path) ?? found(files, path),
    write: async (path, text) => void written.set(path, text),
    load: async path => found(modules, path),
  }
  return shell
}

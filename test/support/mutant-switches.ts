// Puts mutants into the text of a source file, each behind a switch.

/** Replaces one expression. That may contain, or equal, the expressions of other mutants. */
export interface Switch {
  readonly start: number
  readonly end: number
  readonly mutated: string
  /** The expression that is true while the mutant is on. */
  readonly isOn: string
}

/** The result calls `__same`, because a statement that starts with a bracket would continue the line before it. */
export function withSwitches(code: string, switches: readonly Switch[]): string {
  const outerFirst = switches.toSorted((a, b) => a.start - b.start || b.end - a.end)
  /** Returns a range of the code, with the switches of all mutants inside it. */
  function range(start: number, end: number): string {
    const [next] = outerFirst
    if (next === undefined || next.end > end) return code.slice(start, end)
    outerFirst.shift()
    const switched = `__same(${next.isOn} ? (${next.mutated}) : (${range(next.start, next.end)}))`
    return code.slice(start, next.start) + switched + range(next.end, end)
  }
  return range(0, code.length)
}

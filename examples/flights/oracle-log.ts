// The oracle's log: each line follows the last one that its writer saw. A replica shows a line if it knows it and shows
// its predecessor. Lines with the same predecessor are ordered by writer.

import type { Knows } from './oracle-cells'

/** One line, or the start of the log, which has neither batch nor text. */
export interface Line {
  readonly batch: number
  /** One instance of a replica. Each restart is a new writer. */
  readonly writer: string
  readonly text: string
  /** The lines that were written right behind this one, by their writers' names, backwards. */
  readonly followers: Line[]
}

/** A log without lines: its start. */
export function startOfLog(): Line {
  return { batch: -1, writer: '', text: '', followers: [] }
}

/** Writes a line at the end of what its writer shows. */
export function append(start: Line, knows: Knows, line: Omit<Line, 'followers'>): void {
  const { followers } = linesOf(start, knows).at(-1) ?? start
  followers.push({ ...line, followers: [] })
  followers.sort((a, b) => (a.writer < b.writer ? 1 : -1))
}

/** The lines that a replica shows, in order. */
export function linesOf(start: Line, knows: Knows): readonly Line[] {
  const shown: Line[] = []
  const waiting = [...start.followers]
  for (let line = waiting.pop(); line !== undefined; line = waiting.pop()) {
    if (!knows[line.batch]) continue
    shown.push(line)
    waiting.push(...line.followers)
  }
  return shown
}

/** Adds the lines of a log to values by path. */
export function putLines(values: Map<string, number | string | boolean>, lines: readonly string[]): void {
  lines.forEach((line, i) => {
    values.set(`log/${i + 1}`, line)
  })
}

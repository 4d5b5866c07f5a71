// A causal log. Each entry lists what its writer had seen, so that a reader can detect a missing cause.

import type { Seen } from './orders'

/** The writer, its own sequence number, a globally unique number, and the entries that it had seen. */
export type Entry = readonly [writer: string, count: number, number: number, seen: Seen]

const entriesOf = (log: Iterable<string>): Entry[] => [...log].map(text => JSON.parse(text) as Entry)

/** Counts the entries of each writer. */
export function seenIn(log: Iterable<string>): Seen {
  const seen: Record<string, number> = {}
  for (const [writer, count] of entriesOf(log)) seen[writer] = Math.max(seen[writer] ?? 0, count)
  return seen
}

/** Describes an entry whose cause is missing, if there is one. */
export function logProblem(log: Iterable<string>): string | undefined {
  const entries = entriesOf(log)
  const seen = seenIn(log)
  const counts: Record<string, number> = {}
  for (const [writer, count, , causes] of entries) {
    counts[writer] = (counts[writer] ?? 0) + 1
    for (const [cause, most] of Object.entries(causes)) {
      if ((seen[cause] ?? 0) < most) return `${writer} ${count} is here without ${cause} ${most}, which it had seen`
    }
  }
  for (const [writer, count] of Object.entries(counts)) {
    if (count !== seen[writer]) return `${writer} has a gap: ${count} entries up to ${seen[writer]}`
  }
  return undefined
}

// Checks a history against a `QuorumLevel`: by version for registers, and by inclusion for sets.

import type { QuorumLevel } from 'meldkit'
import { checkRegister, endOf, type History, type Operation } from 'meldkit/check'

/** Returns true if the result of `later` includes, or is newer than, what `earlier` wrote or returned. */
function covers(later: Operation, earlier: Operation): boolean {
  if (later.version !== undefined) {
    const [seq, writer] = earlier.version as readonly [number, string]
    return later.version[0] > seq || (later.version[0] === seq && later.version[1] >= writer)
  }
  const values = new Set(later.output as readonly number[])
  const wanted = earlier.name === 'read' ? (earlier.output as readonly number[]) : [earlier.input as number]
  return wanted.every(value => values.has(value))
}

/** The history has `read`s, and either versioned `write`s or `add`s to a set. */
export function isKept(level: QuorumLevel, history: History): boolean {
  if (level === 'stale') return true
  const answered = history.filter(({ outcome }) => outcome === 'ok')
  const reads = answered.filter(({ name }) => name === 'read')
  for (const later of reads) {
    for (const earlier of answered) {
      if (endOf(earlier) >= later.call || (earlier.name === 'read' && level === 'regular')) continue
      if (!covers(later, earlier)) return false
    }
  }
  if (level !== 'linearizable') return true
  if (history.some(({ name }) => name === 'write')) return checkRegister(history).kind === 'ok'
  // Adds commute, so a set is linearizable if its reads are also totally ordered by inclusion.
  return reads.every(one => reads.every(other => covers(one, other) || covers(other, one)))
}

/**
 * Myers' diff with a bounded edit distance.
 *
 * The common prefix and suffix are skipped first. If the rest needs more edits than the bound, it counts as one
 * replacement, so the cost is O(length · bound).
 *
 * Source: Myers, "An O(ND) Difference Algorithm and Its Variations" (Algorithmica 1986), section 4.
 */

/** Replaces `removed` old items at the index `at` with the new items `from … to - 1`. */
export interface Replacement {
  readonly at: number
  readonly removed: number
  readonly from: number
  readonly to: number
}

/**
 * The replacements that lead from one sequence to another, ascending. It looks for at most `editsMax` insertions and
 * deletions.
 */
export function replacements(
  oldLength: number,
  newLength: number,
  isSame: (old: number, next: number) => boolean,
  editsMax = 200,
): readonly Replacement[] {
  let start = 0
  const shorter = Math.min(oldLength, newLength)
  while (start < shorter && isSame(start, start)) start++
  let end = 0
  while (end < shorter - start && isSame(oldLength - 1 - end, newLength - 1 - end)) end++
  const n = oldLength - start - end
  const m = newLength - start - end
  if (n === 0 && m === 0) return []
  const whole: Replacement = { at: start, removed: n, from: start, to: start + m }
  if (n === 0 || m === 0 || Math.abs(n - m) > editsMax) return [whole]
  return middle(n, m, isSame, start, editsMax) ?? [whole]
}

/** Runs the greedy search. Returns undefined if it exceeds `editsMax`. */
function middle(
  n: number,
  m: number,
  isSame: (old: number, next: number) => boolean,
  shift: number,
  editsMax: number,
): Replacement[] | undefined {
  // After `d` edits, of which `i` are deletions, a path is on the diagonal `2i - d` and reaches `trace[d][i]`.
  const trace: number[][] = []
  for (let d = 0, reach = [0]; d <= editsMax; d++) {
    const next: number[] = new Array(d + 1)
    for (let i = Math.max(d - m, 0); i <= d && i <= n; i++) {
      const k = 2 * i - d
      let x = isInsertion(reach, i, d) ? (reach[i] as number) : (reach[i - 1] as number) + 1
      while (x < n && x - k < m && isSame(shift + x, shift + x - k)) x++
      next[i] = x
      if (x >= n && x - k >= m) return script(trace, n, m, d, shift)
    }
    reach = next
    trace.push(reach)
  }
  return undefined
}

/** Returns true if the best path with `d` edits and `i` deletions ends with an insertion. */
function isInsertion(reach: readonly number[], i: number, d: number): boolean {
  return i === 0 || (i < d && (reach[i - 1] as number) < (reach[i] as number))
}

/** Backtracks from the end, and merges adjacent edits. */
function script(trace: readonly number[][], n: number, m: number, edits: number, shift: number): Replacement[] {
  const out: Replacement[] = []
  let x = n
  let y = m
  for (let d = edits; d > 0; d--) {
    const reach = trace[d - 1] as number[]
    const k = x - y
    const i = (k + d) / 2
    const removed = isInsertion(reach, i, d) ? 0 : 1
    const previous = removed ? k - 1 : k + 1
    x = reach[i - removed] as number
    y = x - previous
    const step = { at: shift + x, removed, from: shift + y, to: shift + y + 1 - removed }
    const next = out[0]
    if (next?.at === step.at + removed && next.from === step.to)
      out[0] = { ...step, removed: removed + next.removed, to: next.to }
    else out.unshift(step)
  }
  return out
}

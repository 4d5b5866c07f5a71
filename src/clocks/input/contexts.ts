/**
 * Reads causal contexts. A replica's ranges are `[[from, to], …]` or `[from, to, …]`, in any order, and may overlap.
 */
import { show } from '../../core/base/error'
import { type CollectedDots, collectDot, contextOfDots, type Runs } from '../causal-context'
import { counterMax } from '../dot'
import type { ReplicaId } from '../replica-id'
import { mapReader } from './maps'
import { checkOnce, checkTheSource, isIntegerIn, readInteger, refuseClock } from './scalars'

const contextName = 'Causal context'

export const contextInput = /* @__PURE__ */ mapReader<Runs>({
  name: contextName,
  remedy: 'Pass ranges such as { alice: [[1, 3]] }, or {} for none. Read JSON text with causalContextFromJson.',
  isValid: runs => Array.isArray(runs) && areCanonical(runs),
  looksLikeEntry: value => Array.isArray(value),
  parse: parseRuns,
})

/** Returns true if there is a range, and the ranges ascend without touching. */
const areCanonical = /* @__PURE__ */ checkOnce(runs => {
  for (let i = 0, min = 1; i < runs.length; i += 2) {
    const from = runs[i]
    const to = runs[i + 1]
    if (!isIntegerIn(from, min) || !isIntegerIn(to, from, counterMax)) return false
    min = to + 2
  }
  return runs.length > 0
})

function parseRuns(input: unknown, id: ReplicaId): Runs | undefined {
  if (!Array.isArray(input)) {
    const remedy = 'Write [[1, 3]] for the dots 1 to 3. Convert a version vector with contextOf.'
    refuseClock(contextName, `an array of ranges for ${show(id)}`, input, remedy)
  }
  let dots: CollectedDots
  for (const range of Array.isArray(input[0]) ? input : pairsOf(input)) {
    if (!Array.isArray(range) || range.length !== 2)
      refuseClock(contextName, `a range of ${show(id)} to be [from, to]`, range, checkTheSource)
    const from = readRangeStart(range[0], id)
    dots = collectDot(dots, id, from, readRangeEnd(range[1], id, from))
  }
  return contextOfDots(dots).values[0]
}

export function readRangeStart(from: unknown, id: ReplicaId): number {
  return readInteger(from, contextName, { part: 'the start of a range', id, min: 1, max: counterMax })
}

export function readRangeEnd(to: unknown, id: ReplicaId, min: number): number {
  return readInteger(to, contextName, { part: 'the end of a range', id, min, max: counterMax })
}

/** Splits `[from, to, from, to, …]` into pairs. */
export function pairsOf<End>(runs: readonly End[]): [from: End, to: End][] {
  return Array.from({ length: Math.ceil(runs.length / 2) }, (_, i) => runs.slice(2 * i, 2 * i + 2) as [End, End])
}

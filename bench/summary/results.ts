/** Runs the contests of some rows, and compares their figures. */
import { attempt } from '../shared/attempts'
import { type Figures, median } from '../shared/figures'
import type { Setting } from './jobs'
import { type Contest, type Row, titleOf } from './rows'

/** For each contest its rounds, each with the figures of all its libraries. A library that failed has none. */
export type Results = ReadonlyMap<Contest, readonly (readonly (Figures | undefined)[])[]>

/** The libraries of a contest take turns, so that all meet the same state of the machine. */
export async function measureRows(rows: readonly Row[], rounds: number, setting: Setting): Promise<Results> {
  const results = new Map<Contest, (Figures | undefined)[][]>()
  for (const { name, contest } of rows) {
    if (results.has(contest)) continue
    const all: (Figures | undefined)[][] = []
    while (all.length < (contest.runsOnce ? 1 : rounds)) {
      const round: (Figures | undefined)[] = []
      for (const library of contest.libraries)
        round.push(await attempt(`${name} ${library}`, () => contest.measure(library, setting)))
      all.push(round)
    }
    results.set(contest, all)
  }
  return results
}

export interface Comparison {
  readonly peer: string
  /** Medians. */
  readonly ours: number
  readonly theirs: number
  readonly ratio: number
  /** The lowest and highest ratio of a single round. */
  readonly range: readonly [number, number]
}

/** One comparison for each peer. A figure that any round lacks is NaN. */
export function compared(results: Results, contest: Contest, figure: string): readonly Comparison[] {
  const valuesAt = (at: number): number[] =>
    (results.get(contest) ?? []).map(round => round[at]?.[figure] ?? Number.NaN)
  const medianOf = (values: number[]): number => (values.some(Number.isNaN) ? Number.NaN : (median(values) as number))
  return contest.libraries.slice(1).map((peer, i) => {
    const [ours, theirs] = [valuesAt(0), valuesAt(i + 1)]
    const ratios = ours.map((value, round) => value / (theirs[round] as number))
    return {
      peer: titleOf(peer),
      ours: medianOf(ours),
      theirs: medianOf(theirs),
      ratio: medianOf(ours) / medianOf(theirs),
      range: [Math.min(...ratios), Math.max(...ratios)],
    }
  })
}

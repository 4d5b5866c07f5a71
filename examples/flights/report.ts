// The final report of the full run, and its verdict.

import { allDifferences, type Difference } from './compare'
import type { Moment } from './course'
import type { Flight } from './flight'
import { gatesReport } from './gates-report'
import { guaranteesReport } from './guarantees-report'
import { type Section, titled } from './judged'
import { logReport } from './log'
import { number } from './number'
import type { Values } from './oracle'
import { type RegionOf, regions } from './regions'
import type { Run } from './run'
import { safetyReport } from './safety-report'
import { tableOf } from './table'

const differencesShown = 5

/** Checks a run. `isOnEngines` is true if engines stored the data instead of the replicas. */
export function reportOf(run: Run, flights: readonly Flight[], regionOf: RegionOf, isOnEngines = false): Section {
  const { weak, session, bounded, quorum } = guaranteesReport(run, isOnEngines)
  const parts: Readonly<Record<string, Section>> = {
    weak,
    eventual: boardReport(run),
    causal: logReport(run.beforeHealing, run.afterHealing, run.end),
    session,
    bounded,
    quorum,
    strong: gatesReport(run.gates, isOnEngines ? 'in etcd' : 'on the three replicas'),
    ...safetyReport(run, isOnEngines),
    replicas: equalityReport(run),
  }
  return {
    lines: [
      ...tableOf(run, flights, regionOf),
      '',
      ...Object.entries(parts).flatMap(([title, { lines }]) => titled(title, lines)),
    ],
    isRight: Object.values(parts).every(({ isRight }) => isRight),
  }
}

/** All values that are wrong at one of the three moments. */
export function wrongIn(run: Pick<Run, 'beforeHealing' | 'afterHealing' | 'end'>): readonly Difference[] {
  return [run.beforeHealing, run.afterHealing, run.end].flatMap(({ expected, shown }) =>
    allDifferences(expected, shown),
  )
}

/** Every value on the board and in the log, and what add-wins meant for the routes. */
function boardReport(run: Run): Section {
  const { beforeHealing: before, afterHealing: after, end } = run
  const wrong = wrongIn(run)
  const total = [before, after, end]
    .flatMap(({ expected }) => regions.map(region => expected[region].size))
    .reduce((sum, size) => sum + size, 0)
  const [west, east, now] = [served(before.shown.west), served(before.shown.east), served(after.shown.west)]
  const kept = [...now].filter(path => west.has(path) && !east.has(path)).length
  const gone = new Set([...west, ...east].filter(path => !now.has(path))).size
  return {
    lines: [
      `${number(total)} values compared with a plain computation: ` +
        `${wrong.length === 0 ? 'all are correct' : `${number(wrong.length)} are WRONG`}.`,
      ...wrong
        .slice(0, differencesShown)
        .map(({ path, expected, shown }) => `  ${path}: expected ${expected}, got ${shown}`),
      `Routes: ${number(kept)} that east had removed or never seen remain, because other replicas added flights;`,
      `  ${number(gone)} were removed by a replica that had seen all their flights.`,
    ],
    isRight: wrong.length === 0,
  }
}

function served(values: Values): ReadonlySet<string> {
  return new Set([...values.keys()].filter(path => /^airports\/[^/]+\/routes\//.test(path)))
}

/** Checks that the replicas were equal after east reconnected, and at the end. */
function equalityReport({ afterHealing, end }: Run): Section {
  const isEqual = ({ looks }: Moment): boolean => regions.every(region => looks[region].sha256 === looks.west.sha256)
  const { bytes, sha256 } = end.looks.west
  const isRight = isEqual(afterHealing) && isEqual(end)
  const verdict = isRight
    ? `All three are equal: ${number(bytes)} identical bytes, sha256 ${sha256.slice(0, 16)}….`
    : 'WRONG: they differ at the end, or differed after east reconnected.'
  return { lines: [verdict], isRight }
}

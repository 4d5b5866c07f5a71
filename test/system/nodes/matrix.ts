// The guarantee matrix: guarantee × fault × checker. A cell counts the schedules in which the fault took effect and the
// checker passed. Results are saved in matrix.json, from which docs/internals/matrix.md is generated.

import { type Guarantee as DataGuarantee, guarantees } from 'meldkit'
import type { FaultKind } from 'meldkit/simulate'
import { faultNames } from '../../../src/lab/simulate/fault'
import { scaledMin } from '../../support/depth'
import { type Outside, outside } from './outside'
import { allScenarios, type TriedScenario } from './support/scenarios'
import { weaker } from './weaker'

/** Permissions have their own rows, because they apply to every guarantee. */
type Guarantee = DataGuarantee | 'permissions'
const promises = [...Object.keys(guarantees), 'permissions']

/** How often each fault took effect, in schedules that were checked to the end. */
export type Effects = Readonly<Partial<Record<FaultKind, number>>>

export interface MatrixRow {
  readonly guarantee: Guarantee
  readonly checker: string
  /** The files with the clients whose histories are checked. */
  readonly clients: readonly string[]
  readonly schedules: number
  readonly faults: Effects
}

/** The greatest staleness of any read. */
export interface MatrixAge {
  readonly scenario: string
  readonly guarantee: Guarantee
  readonly schedules: number
  readonly boundMs: number
  /** The same limit, measured by an accurate clock. */
  readonly allowedMs: number
  readonly oldestMs: number
}

export interface Matrix {
  /** All schedules of the run, also those of no row. */
  readonly schedules: number
  readonly rows: readonly MatrixRow[]
  readonly outside: readonly Outside[]
  readonly ages: readonly MatrixAge[]
  /** The average number of schedules until the next stronger guarantee's checker found a violation. */
  readonly weaker: readonly {
    readonly data: string
    readonly as: string
    readonly checker: string
    readonly finds: string
    readonly gap: number
  }[]
}

/** The results of one scenario. */
export interface Tally {
  schedules: number
  /** Excludes the schedules that ended early at an operation that was allowed to stall. */
  judged: number
  readonly faults: Partial<Record<FaultKind, number>>
  oldestMs: number
}

export const emptyTally = (): Tally => ({ schedules: 0, judged: 0, faults: {}, oldestMs: 0 })

/** In how many schedules each fault must have taken effect. */
export const effectsMin = 200
/** Lower for permissions, whose schedules use every guarantee and take ten times as long. */
const permissionEffectsMin = 25

/** Guarantees with their checkers, as the scenarios have them, the weakest first. */
function pairs(): readonly (readonly [Guarantee, string])[] {
  const names = new Set(
    allScenarios.flatMap(({ judged }) => judged?.slice(1).map(checker => `${judged[0]} ${checker}`) ?? []),
  )
  return [...names]
    .map(name => name.split(' ') as [Guarantee, string])
    .sort(([a], [b]) => promises.indexOf(a) - promises.indexOf(b))
}

const isOf = ({ judged }: TriedScenario, guarantee: string, checker: string) =>
  judged?.[0] === guarantee && (judged as readonly string[]).includes(checker, 1)

/** The matrix of a run: `tallies` are those of `allScenarios`, `gaps` those of `weaker`. */
export function matrixOf(tallies: readonly Tally[], gaps: readonly number[]): Matrix {
  const rows = pairs().map(([guarantee, checker]): MatrixRow => {
    const of = allScenarios.flatMap((about, i) =>
      isOf(about, guarantee, checker) ? [[about, tallies[i] as Tally] as const] : [],
    )
    const total = (kind: FaultKind) => of.reduce((sum, [, { faults }]) => sum + (faults[kind] ?? 0), 0)
    return {
      guarantee,
      checker,
      clients: [...new Set(of.map(([{ file }]) => `test/system/nodes/support/${file}`))],
      schedules: of.reduce((sum, [, { judged }]) => sum + judged, 0),
      faults: Object.fromEntries(faultNames.map(kind => [kind, total(kind)]).filter(([, times]) => times !== 0)),
    }
  })
  const ages = allScenarios.flatMap(({ name: scenario, judged, age }, i): readonly MatrixAge[] => {
    const { judged: schedules, oldestMs } = tallies[i] as Tally
    if (judged === undefined || age === undefined) return []
    const { boundMs, allowedMs } = age
    return [{ scenario, guarantee: judged[0], schedules, boundMs, allowedMs, oldestMs: Math.round(oldestMs) }]
  })
  const found = weaker.map(({ data, as, checker, finds }, i) => ({ data, as, checker, finds, gap: gaps[i] as number }))
  return { schedules: tallies.reduce((sum, { schedules }) => sum + schedules, 0), rows, outside, ages, weaker: found }
}

const isOutside = ({ outside }: Matrix, row: Pick<MatrixRow, 'guarantee' | 'checker'>, kind: FaultKind) =>
  outside.some(
    ({ guarantee, checker, faults }) => guarantee === row.guarantee && checker === row.checker && faults.includes(kind),
  )

/** Returns the cells that are neither full nor out of scope, or are both. */
export function cellsWrong(matrix: Matrix, schedules = Number.POSITIVE_INFINITY): readonly string[] {
  return matrix.rows.flatMap(row =>
    faultNames.flatMap(kind => {
      const times = row.faults[kind] ?? 0
      const name = `${row.guarantee}, ${kind}, ${row.checker}`
      if (isOutside(matrix, row, kind)) return times === 0 ? [] : [`${name}: outside, yet tried ${times} times`]
      const most = scaledMin(row.guarantee === 'permissions' ? permissionEffectsMin : effectsMin, schedules)
      return times >= most ? [] : [`${name}: took effect in ${times} schedules, not ${most}`]
    }),
  )
}

/** Returns the names that occur only in the matrix, or only in the code. */
export function namesWrong(matrix: Matrix): readonly string[] {
  const differ = (what: string, data: readonly string[], code: readonly string[]) => [
    ...data.filter(name => !code.includes(name)).map(name => `${what}: the code has no ${name}`),
    ...code.filter(name => !data.includes(name)).map(name => `${what}: the data have no ${name}`),
  ]
  const rowNames = matrix.rows.map(({ guarantee, checker }) => `${guarantee} ${checker}`)
  const kinds = matrix.rows.flatMap(({ faults }) => Object.keys(faults))
  return [
    ...differ('guarantee', [...new Set(matrix.rows.map(({ guarantee }) => guarantee))], promises),
    ...differ(
      'checker',
      rowNames,
      pairs().map(pair => pair.join(' ')),
    ),
    ...differ('fault', [...new Set([...kinds, ...matrix.outside.flatMap(({ faults }) => faults)])], faultNames),
    ...differ(
      'outside',
      matrix.outside.map(text => JSON.stringify(text)),
      outside.map(text => JSON.stringify(text)),
    ),
    ...differ(
      'weaker',
      matrix.weaker.map(({ data, as }) => `${data} as ${as}`),
      weaker.map(({ data, as }) => `${data} as ${as}`),
    ),
  ]
}

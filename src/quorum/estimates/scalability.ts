/**
 * Fits the universal scalability law to measurements, to predict the throughput of more replicas and its peak.
 *
 * Contention (alpha) is serial work. Coherency (beta) is work per pair of replicas, which makes throughput fall after a
 * peak. The model has no superlinear scaling, which a fit reports in `clamped`.
 */

import { checkNumber, checkThat, checkWhole } from '../systems/checks'

/**
 * Returns the linear combination of the columns that is closest to the target. The columns must be linearly
 * independent. O(rows × columns²).
 *
 * Uses modified Gram-Schmidt, which is more accurate than the normal equations for nearly parallel columns. Source:
 * Björck, "Numerical Methods for Least Squares Problems" (1996), section 2.4.
 */
function leastSquares(columns: readonly (readonly number[])[], target: readonly number[]): readonly number[] {
  const basis: number[][] = []
  const shares: number[][] = []
  for (const column of [...columns, target]) {
    let rest = column.slice()
    shares.push(
      basis.map(unit => {
        const share = dot(unit, rest)
        rest = rest.map((value, i) => value - share * (unit[i] as number))
        return share
      }),
    )
    const length = Math.sqrt(dot(rest, rest))
    shares.at(-1)?.push(length)
    basis.push(rest.map(value => value / length))
  }
  const factors: number[] = []
  for (let i = columns.length - 1; i >= 0; i--) {
    let left = shares[columns.length]?.[i] as number
    for (let j = i + 1; j < columns.length; j++) left -= (shares[j]?.[i] as number) * (factors[j] as number)
    factors[i] = left / (shares[i]?.[i] as number)
  }
  return factors
}

function dot(a: readonly number[], b: readonly number[]): number {
  return a.reduce((sum, value, i) => sum + value * (b[i] as number), 0)
}

/** The universal scalability law: X(N) = gamma N / (1 + alpha (N - 1) + beta N (N - 1)). */
export interface ScalabilityModel {
  /** The throughput for N = 1, in any unit. */
  readonly gamma: number
  /** The contention coefficient, at least 0. */
  readonly alpha: number
  /** The coherency coefficient, at least 0. */
  readonly beta: number
}

/** The throughput measured with `n` replicas, threads or clients. */
export interface ScalabilityPoint {
  readonly n: number
  readonly throughput: number
}

/** A model fitted to measurements, with indicators of its reliability. */
export interface ScalabilityFit {
  readonly model: ScalabilityModel
  /** The N with the highest throughput, not rounded. It is `Infinity` if beta is 0. */
  readonly peak: number
  /** The largest N that was measured. */
  readonly measuredMax: number
  /** True if the peak is at most twice the largest measured N. Otherwise it is a guess. */
  readonly isPeakKnown: boolean
  /** The coefficients that were set to 0 to avoid a negative one. The cause is noise or superlinear scaling. */
  readonly clamped: readonly ('alpha' | 'beta')[]
  /** The root mean square of the model's relative errors. */
  readonly error: number
}

/**
 * Returns a model's throughput for any N. Use {@link predictThroughput} to stay within the range that measurements
 * support.
 *
 * @example
 * ```ts
 * import { throughputOf } from 'meldkit/quorum'
 *
 * throughputOf({ gamma: 100, alpha: 0, beta: 0 }, 8) // => 800
 * throughputOf({ gamma: 100, alpha: 1, beta: 0 }, 8) // => 100
 * ```
 */
export function throughputOf({ gamma, alpha, beta }: ScalabilityModel, n: number): number {
  return (gamma * n) / (1 + alpha * (n - 1) + beta * n * (n - 1))
}

// Source: Gunther, "Guerrilla Capacity Planning" (2007), chapter 5. The book divides by one measurement of X(1), which
// spreads its error to all points. We fit gamma too, and minimize relative errors.
/**
 * Fits the universal scalability law to throughput measurements, by least squares of the relative errors.
 *
 * An N may be repeated, and N = 1 is not required. With 2% noise, about ten measurements from 1 to beyond the peak
 * locate it within about 10%.
 *
 * @throws InvariantError `argument` if an N is not a whole number from 1 to 1,000,000, a throughput is not from 10^-9
 * to 10^15, or there are fewer than three different N.
 *
 * @example
 * ```ts
 * import { fitScalability, throughputOf } from 'meldkit/quorum'
 *
 * const truth = { gamma: 1000, alpha: 0.05, beta: 0.001 }
 * const fit = fitScalability([1, 2, 4, 8, 16, 32].map(n => ({ n, throughput: throughputOf(truth, n) })))
 * Math.round(fit.peak) // => 31
 * fit.clamped // => []
 * ```
 */
export function fitScalability(points: readonly ScalabilityPoint[]): ScalabilityFit {
  for (const { n, throughput } of points) {
    checkWhole('Scalability: n', n, 1, 1_000_000)
    checkNumber('Scalability: a throughput', throughput, 1e-9, 1e15)
  }
  const different = new Set(points.map(({ n }) => n)).size
  checkThat(different >= 3, 'Scalability: expected measurements of at least three different n', different)
  const free = fitted(points, both)
  const model = bestValidFit(points)
  const measuredMax = points.reduce((max, { n }) => Math.max(max, n), 1)
  const peak = peakOf(model)
  return {
    model,
    peak,
    measuredMax,
    isPeakKnown: peak <= 2 * measuredMax,
    clamped: both.filter(name => model[name] === 0 && matters(free, name, measuredMax)),
    error: errorOf(points, model),
  }
}

/**
 * Returns the throughput that a fit predicts for N.
 *
 * @throws InvariantError `argument` if N is not from 1 to twice the largest measured N. Beyond that,
 * `throughputOf(fit.model, n)` returns a guess.
 *
 * @example
 * ```ts
 * import { fitScalability, predictThroughput } from 'meldkit/quorum'
 *
 * const fit = fitScalability([1, 2, 4].map(n => ({ n, throughput: 100 * n })))
 * Math.round(predictThroughput(fit, 8)) // => 800
 * ```
 */
export function predictThroughput(fit: ScalabilityFit, n: number): number {
  const nMax = 2 * fit.measuredMax
  checkNumber(`Scalability: n, for which ${fit.measuredMax} was measured,`, n, 1, nMax)
  return throughputOf(fit.model, n)
}

/** Where the derivative is 0: N = sqrt((1 - alpha) / beta). */
function peakOf({ alpha, beta }: ScalabilityModel): number {
  if (alpha >= 1) return 1
  return beta === 0 ? Infinity : Math.max(1, Math.sqrt((1 - alpha) / beta))
}

/** Returns true if a coefficient is larger than a rounding error, which even exactly linear measurements produce. */
function matters(model: ScalabilityModel, name: Coefficient, n: number): boolean {
  return Math.abs(model[name]) * (name === 'alpha' ? n : n * n) > 1e-9
}

type Coefficient = 'alpha' | 'beta'

const both: readonly Coefficient[] = ['alpha', 'beta']

/** Solves non-negative least squares by trying every subset of the coefficients, with the rest set to 0. */
function bestValidFit(points: readonly ScalabilityPoint[]): ScalabilityModel {
  const models = [both, ['alpha'], ['beta'], []].map(free => fitted(points, free as readonly Coefficient[]))
  const allowed = models.filter(({ gamma, alpha, beta }) => gamma > 0 && alpha >= 0 && beta >= 0)
  return allowed.reduce((a, b) => (errorOf(points, b) < errorOf(points, a) ? b : a))
}

/**
 * Fits the `free` coefficients, with the rest set to 0. N / X(N) is linear in 1 / gamma, alpha / gamma and beta /
 * gamma. Each row is divided by the measured N / X, so that errors are relative.
 */
function fitted(points: readonly ScalabilityPoint[], free: readonly Coefficient[]): ScalabilityModel {
  const columns = {
    alpha: points.map(({ n, throughput }) => (throughput / n) * (n - 1)),
    beta: points.map(({ n, throughput }) => throughput * (n - 1)),
  }
  const one = points.map(({ n, throughput }) => throughput / n)
  const target = points.map(() => 1)
  const [inverse, ...bends] = leastSquares([one, ...free.map(name => columns[name])], target) as [number, ...number[]]
  const of = (name: Coefficient) => (free.includes(name) ? (bends[free.indexOf(name)] as number) / inverse : 0)
  return { gamma: 1 / inverse, alpha: of('alpha'), beta: of('beta') }
}

/** Returns the root mean square of the relative errors in N / X(N). */
function errorOf(points: readonly ScalabilityPoint[], model: ScalabilityModel): number {
  const errors = points.map(({ n, throughput }) => throughput / throughputOf(model, n) - 1)
  return Math.sqrt(dot(errors, errors) / points.length)
}

/**
 * Runs a test on the values of an arbitrary, and shrinks the first failure.
 *
 * The runners of fast-check 5 are asynchronous, while `generate` and `shrink` are not. Seeds and paths mean the same
 * as in `fc.assert`. A *path* such as `3:0:2` is the number of a run, and then the index of each smaller value taken.
 */

import * as fc from 'fast-check'
import { invariant, show } from '../../core/base/error'
import { randomSources } from './random-sources'

export interface Runs {
  readonly seed: number
  /** The value to start at. Default: the first run. */
  readonly path?: string | undefined
  /** The number of values to try. A path into a shrink ignores it, and tries all later values of that shrink. */
  readonly runs: number
  readonly shrink: boolean
}

export interface Candidate<Value> {
  readonly value: Value
  readonly context: unknown
  readonly path: string
}

/** `fc.pre` may reject this many values for each run. */
const skipsPerRun = 100

/** The global settings that our own options replace, or that only arbitraries read. */
const plainSettings: readonly string[] = ['seed', 'numRuns', 'verbose', 'baseSize', 'defaultSizeToMaxWhenMaxSpecified']

/**
 * Returns the synchronous runner of fast-check 3 or 4, if the program has given it hooks, time limits or the like. Only
 * that runner applies them.
 */
function configuredRunner(): typeof fc.check | undefined {
  if (Number.parseInt(fc.__version, 10) >= 5) return undefined
  const hasSettings = Object.keys(fc.readConfigureGlobal() ?? {}).some(name => !plainSettings.includes(name))
  // Bundlers refuse a named import that version 5 lacks.
  return hasSettings ? Reflect.get(fc, 'check') : undefined
}

function findWith<Value>(
  check: typeof fc.check,
  arbitrary: fc.Arbitrary<Value>,
  { seed, path = '', runs, shrink }: Runs,
  fails: (value: Value) => boolean,
): Candidate<Value> | undefined {
  let failure: { readonly value: Value } | { readonly error: unknown } | undefined
  function holds(value: Value): boolean {
    try {
      if (!fails(value)) return true
      failure = { value }
    } catch (error) {
      if (fc.PreconditionFailure.isFailure(error)) throw error
      failure = { error }
    }
    return false
  }
  const { counterexamplePath } = check(fc.property(arbitrary, holds), {
    seed,
    path,
    numRuns: runs,
    endOnFailure: !shrink,
  })
  if (failure !== undefined && 'error' in failure) throw failure.error
  return failure && { value: failure.value, context: undefined, path: counterexamplePath ?? path }
}

/** Returns the last value for which `fails` returned true. `fails` may call `fc.pre` to skip a value. */
export function findFailure<Value>(
  arbitrary: fc.Arbitrary<Value>,
  { seed, path = '', runs, shrink }: Runs,
  fails: (value: Value) => boolean,
): Candidate<Value> | undefined {
  const check = configuredRunner()
  if (check !== undefined) return findWith(check, arbitrary, { seed, path, runs, shrink }, fails)

  function firstFailure(candidates: Iterable<Candidate<Value>>, count = Infinity): Candidate<Value> | undefined {
    let passes = 0
    let skips = 0
    if (count === 0) return undefined
    for (const candidate of candidates) {
      try {
        if (fails(candidate.value)) return candidate
        if (++passes >= count) break
      } catch (error) {
        if (!fc.PreconditionFailure.isFailure(error)) throw error
        invariant(++skips <= skipsPerRun * count, 'law', () => 'fc.pre rejected almost all runs. Generate valid edits.')
      }
    }
    return undefined
  }

  let smallest: Candidate<Value> | undefined
  let next = firstFailure(candidatesFrom(arbitrary, seed, path), path.includes(':') ? Infinity : runs)
  while (next !== undefined) {
    smallest = next
    next = shrink ? firstFailure(smallerThan(arbitrary, smallest, 0)) : undefined
  }
  return smallest
}

function candidatesFrom<Value>(arbitrary: fc.Arbitrary<Value>, seed: number, path: string): Iterable<Candidate<Value>> {
  const problem = (): string => `Cannot replay the path ${show(path)}. Copy the seed and the path from the report.`
  const [run = 0, ...indexes] = path.split(':').map(Number)
  invariant([run, ...indexes].every(Number.isInteger), 'argument', problem)
  let candidates = generated(arbitrary, seed, run)
  for (const index of indexes) {
    const [first] = candidates
    invariant(first !== undefined, 'argument', problem)
    candidates = smallerThan(arbitrary, first, index)
  }
  return candidates
}

function* generated<Value>(arbitrary: fc.Arbitrary<Value>, seed: number, from: number): Generator<Candidate<Value>> {
  let run = 0
  for (const random of randomSources(seed)) {
    if (run >= from) {
      const { value, context } = arbitrary.generate(random, biasOf(run))
      yield { value, context, path: String(run) }
    }
    run++
  }
}

/** One in this many choices favors small and extreme values. It grows with the digits of the run's number. */
function biasOf(run: number): number {
  return 1 + String(run + 1).length
}

function* smallerThan<Value>(
  arbitrary: fc.Arbitrary<Value>,
  { value, context, path }: Candidate<Value>,
  from: number,
): Generator<Candidate<Value>> {
  let index = 0
  for (const smaller of arbitrary.shrink(value, context)) {
    if (index >= from) yield { value: smaller.value, context: smaller.context, path: `${path}:${index}` }
    index++
  }
}

/** The interface of a job, and its timing helpers. */
import type { Shape } from '../peers'
import type { Entries, Library, MapShape } from '../peers/peer'
import { stopwatch } from '../shared/stopwatch'
import type { Goal } from './goal'

export interface Plan {
  readonly peer: string
  /** 1 for published results, and smaller for quick trials. */
  readonly scale: number
  /** The only column that is needed. A job may then skip the rest. */
  readonly column?: string
}

export const needs = (plan: Plan, column: string): boolean => (plan.column ?? column) === column

export interface Column {
  readonly id: string
  readonly title: string
  readonly unit: 'ms' | 'µs' | 'bytes' | 'MB' | 'KB'
}

/** Medians by column, with a note for the reader. */
export interface Measured {
  readonly values: Readonly<Record<string, number>>
  readonly note?: string
}

export interface Job {
  readonly name: string
  readonly title: string
  /** One paragraph for the page: what is timed and what is not. */
  readonly about: string
  readonly shape: Shape
  /** One name for several jobs, by which they are asked for together. */
  readonly group?: string
  readonly columns: readonly Column[]
  readonly goals: readonly Goal[]
  /** Undefined when the library lacks what the job needs. */
  run(library: Library, plan: Plan): Measured | undefined
}

/** The range of sample counts for a fast task, and their total budget in milliseconds. */
const [leastSamples, mostSamples, budget] = [5, 15, 500]
/** A task that takes more milliseconds than this, including setup, gets few samples. A very slow one gets one. */
const slow = 500
const verySlow = 2_500
/** A run that takes this long has warmed up by itself. */
const warm = 1_000
const fewSamples = 3
/** The smallest sample count in this process. */
let fewest = leastSamples

/** Returns a note if a slow library got fewer samples. */
export const samplesNote = (): string | undefined =>
  fewest === leastSamples ? undefined : fewest === 1 ? '1 sample' : `${fewest} samples`

/** A task. Only `work` is timed. */
export interface Timed<I, O> {
  readonly prepare: () => I
  readonly work: (input: I) => O
  readonly check: (result: O) => void
}

/**
 * Returns the median milliseconds of `work`, since a mean would follow garbage collection pauses. After a warm-up it
 * takes at least 5 samples, and up to 15 within 0.5 s including setup.
 *
 * A slow task warms up within its first run, which then counts as a sample.
 */
export const timed = <I, O>(task: Timed<I, O>): number => timedStages(() => [once(task)])[0] as number

/** The same for several stages that share a setup. `run` returns the time of each. */
export function timedStages(run: () => readonly number[]): readonly number[] {
  const elapsed = stopwatch()
  const first = run()
  const cost = elapsed()
  const count = cost > verySlow ? 1 : cost > slow ? fewSamples : leastSamples
  fewest = Math.min(fewest, count)
  const samples = first.every(ms => ms > warm) ? [first] : []
  const isQuick = (): boolean => count === leastSamples && samples.length < mostSamples && elapsed() - cost < budget
  while (samples.length < count || isQuick()) samples.push(run())
  return first.map((_, stage) => median(samples.map(times => times[stage] as number)))
}

/** The milliseconds of one run. */
export function once<I, O>({ prepare, work, check }: Timed<I, O>): number {
  const input = prepare()
  globalThis.gc?.()
  const elapsed = stopwatch()
  const result = work(input)
  const time = elapsed()
  check(result)
  return time
}

export const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[values.length >> 1] as number

export const scaled = (plan: Plan, n: number): number => Math.max(1, Math.round(n * plan.scale))

/** Returns how many of `n` steps this peer runs, with a note if it runs fewer. */
export function steps(plan: Plan, n: number, fewer: number = n): { readonly steps: number; readonly note?: string } {
  if (fewer >= n) return { steps: scaled(plan, n) }
  const some = scaled(plan, fewer)
  return { steps: some, note: `${fewer.toLocaleString('en')} of ${n.toLocaleString('en')} steps, scaled` }
}

export function entries(n: number): Entries {
  return { keys: Array.from({ length: n }, (_, i) => `key${i}`), values: Array.from({ length: n }, (_, i) => i) }
}

/** A document of `n` entries, made in one transaction. */
export function filled<Doc>(map: MapShape<Doc>, n: number, id = 0): Doc {
  return map.setAll(map.create(id), entries(n))
}

/** Fails the job when the library did not do what it was asked for. */
export function expectEqual(found: unknown, wanted: unknown, what: string): void {
  if (found !== wanted) throw new Error(`${what}: expected ${wanted}, found ${found}`)
}

/**
 * Times steps on `n` entries, in µs each. A step writes a value at an index, and returns what a snapshot then has
 * there.
 */
export function timedSteps(
  plan: Plan,
  n: number,
  fewer: number,
  start: (size: number) => (index: number, value: number) => unknown,
): Measured {
  const { steps: count, note } = steps(plan, n, fewer)
  const size = scaled(plan, n)
  const step = start(size)
  let next = size
  const ms = timed({
    prepare: () => undefined,
    work: () => {
      let found: unknown
      for (let i = 0; i < count; i++, next++) found = step((next * 7919) % size, next)
      return found
    },
    check: found => expectEqual(found, next - 1, 'the newest value'),
  })
  return { values: { us: (ms / count) * 1000 }, ...(note && { note }) }
}

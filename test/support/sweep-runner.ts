// The test runner of `npm run sweep`. It repeats each test with the mutants that the test reaches, in one process.
// Most mutants that are left pass most tests, so it turns on many at once, and fewer after a failure.

import { appendFileSync, readFileSync } from 'node:fs'
import { type RunnerTestCase, TestRunner } from 'vitest'

/** A line of the log, from which a sweep continues after its process has hung or crashed. */
export interface LogLine {
  readonly test: string
  /** The mutants of the run that starts now. */
  readonly trying?: readonly number[]
  /** The time after which that run counts as hanging. */
  readonly msMax?: number
  /** Mutants that have stopped the process together. */
  readonly suspects?: readonly number[]
  readonly reached?: readonly number[]
  readonly caught?: readonly number[]
  /** True if the test fails without a mutant. */
  readonly isBroken?: true
}

/** The result of one run of a test. */
interface Run {
  readonly hasPassed: boolean
  readonly reached: readonly number[]
  readonly ms: number
  readonly checks: number
}

/** The mutants of a run, and the limits at which it counts as hanging. */
interface Trial {
  readonly mutants: readonly number[]
  readonly msMax: number
  readonly checksMax: number
}

/** After this time with one test, its remaining mutants are left to other tests. */
const testMsMax = Number(process.env.MELDKIT_SWEEP)
const withoutMutants: Trial = { mutants: [], msMax: 30_000, checksMax: Infinity }

// Tests replace the globals.
const { setTimeout, clearTimeout } = globalThis
const nowMs = performance.now.bind(performance)

const logPath = `${process.env.MELDKIT_MUTANTS}/log.jsonl`
const log = (line: LogLine) => appendFileSync(logPath, `${JSON.stringify(line)}\n`)
const earlier: LogLine[] = readFileSync(logPath, 'utf8')
  .split('\n')
  .flatMap(line => (line === '' ? [] : JSON.parse(line)))
const tried = new Set(earlier.map(({ test }) => test))
const caught = new Set(earlier.flatMap(line => line.caught ?? []))
const suspects = new Set(earlier.flatMap(line => line.suspects ?? []))
/** The mutants that have passed a test. */
const survivors = new Set<number>()

let active = new Set<number>()
let reached = new Set<number>()
let checks = 0
let checksMax = Infinity
let hasFailed = false

Object.assign(globalThis, {
  __isMutant(id: number): boolean {
    if (++checks === checksMax) {
      // Code that catches the error must be able to end.
      active.clear()
      hasFailed = true
      throw new Error('A mutant loops forever.')
    }
    if (active.size === 0) reached.add(id)
    return active.has(id)
  },
  __same: (value: unknown) => value,
})
for (const event of ['uncaughtException', 'unhandledRejection'])
  process.on(event, () => {
    hasFailed = true
  })

/** Yields the trials of one test, and logs the mutants that it catches. */
function* trialsOf(test: string): Generator<Trial, void, Run> {
  const first = yield withoutMutants
  if (!first.hasPassed) return log({ test, isBroken: true })
  if (first.reached.length === 0) return
  // A test that cannot be repeated would seem to catch everything.
  const usual = yield withoutMutants
  const left = usual.hasPassed ? usual.reached.filter(id => !caught.has(id)) : []
  left.sort((a, b) => Number(survivors.has(b)) - Number(survivors.has(a)))
  const limits = { msMax: 3 * usual.ms + 100, checksMax: 10 * usual.checks + 10_000 }
  const found: number[] = []
  const endMs = nowMs() + testMsMax
  let count = Math.max(1, left.filter(id => survivors.has(id)).length)
  while (left.length > 0 && nowMs() < endMs) {
    const group = left.slice(0, count)
    const mutants = group.some(id => suspects.has(id)) ? group.slice(0, 1) : group
    const { hasPassed } = yield { mutants, ...limits }
    if (hasPassed) for (const id of mutants) survivors.add(id)
    else if (mutants.length === 1) found.push(...mutants)
    if (hasPassed || mutants.length === 1) left.splice(0, mutants.length)
    count = hasPassed ? Math.ceil(1.5 * mutants.length) : Math.ceil(mutants.length / 3)
  }
  // A mutant may have damaged state that outlasts the run.
  const isTrusted = found.length === 0 || (yield withoutMutants).hasPassed
  if (isTrusted) for (const id of found) caught.add(id)
  log({ test, reached: first.reached, caught: isTrusted ? found : [] })
}

const nameOf = (test: RunnerTestCase): string => `${test.id} ${test.fullName}`

/** Uses the retries of vitest as its loop, so that each run has the hooks of the test. */
export default class SweepRunner extends TestRunner {
  #trials!: Generator<Trial, void, Run>
  #trial = withoutMutants
  #ms = 0

  override async onBeforeRunTask(test: RunnerTestCase): Promise<void> {
    if (tried.has(nameOf(test))) test.mode = 'skip'
    test.retry = Number.MAX_SAFE_INTEGER
    this.#trials = trialsOf(nameOf(test))
    this.#trial = this.#trials.next().value as Trial
    await super.onBeforeRunTask(test)
  }

  async runTask(test: RunnerTestCase): Promise<void> {
    const { mutants, msMax } = this.#trial
    log({ test: nameOf(test), trying: mutants, msMax })
    active = new Set(mutants)
    reached = new Set()
    checks = 0
    checksMax = this.#trial.checksMax
    hasFailed = false
    const startMs = nowMs()
    let timer: NodeJS.Timeout | undefined
    const hanging = new Promise((_, reject) => {
      timer = setTimeout(reject, msMax)
    })
    try {
      await Promise.race([TestRunner.getTestFn(test)(), hanging])
    } catch {
      hasFailed = true
    }
    clearTimeout(timer)
    this.#ms = nowMs() - startMs
    active = new Set()
    checksMax = Infinity
  }

  onAfterRetryTask({ result }: RunnerTestCase): void {
    if (result === undefined || result.state === 'skip') return
    const hasPassed = !hasFailed && result.state === 'pass'
    const next = this.#trials.next({ hasPassed, reached: [...reached], ms: this.#ms, checks })
    if (!next.done) this.#trial = next.value
    result.state = next.done ? 'pass' : 'fail'
    // Vitest retries only after an error.
    result.errors = next.done ? [] : [{ message: 'The sweep of this test goes on.' }]
  }
}

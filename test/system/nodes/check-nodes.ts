// Runs whole nodes under many simulated schedules, on two cores.
//
// It passes only if no schedule fails, each cell of the guarantee matrix is covered, each rare state is reached, and
// each injected bug is found within its budget. `--write` saves the matrix as test/system/nodes/matrix.json, from which
// its docs page is generated. `--only TEXT` runs just the scenarios with that text in their names, without coverage.
// A turn of CI runs a share of each scenario's seeds, also without coverage.

import { writeFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { isMainThread, parentPort } from 'node:worker_threads'
import { matrixText } from '../../../scripts/matrix-tables.mjs'
import { hasTurn, turn, turns } from '../../../scripts/turns.mjs'
import { share } from '../../support/workers'
import { cellsWrong, emptyTally, type Matrix, matrixOf, type Tally } from './matrix'
import { fullRun, type Job, type Result, resultOf, runsFor, searched, searches } from './support/jobs'
import { allScenarios, rareNodeStates } from './support/scenarios'
import { weaker } from './weaker'

const program = new URL(import.meta.url)

function add(tally: Tally, more: Tally): void {
  tally.schedules += more.schedules
  tally.judged += more.judged
  tally.oldestMs = Math.max(tally.oldestMs, more.oldestMs)
  for (const kind of Object.keys(more.faults) as (keyof Tally['faults'])[])
    tally.faults[kind] = (tally.faults[kind] ?? 0) + (more.faults[kind] ?? 0)
}

/** Runs the schedules. Returns the tally of each scenario, and the failures. */
async function tried(
  jobs: Iterator<Job>,
  workers: number,
  rareStates: readonly string[],
): Promise<readonly [readonly Tally[], readonly string[]]> {
  const rows = allScenarios.map(({ name }) => ({ name, ms: 0, tally: emptyTally() }))
  const notes: Record<string, number> = {}
  const wrong: string[] = []
  await share<Job, Result>(program, jobs, workers, result => {
    const row = rows[result.job.of]!
    row.ms += result.ms
    add(row.tally, result.tally)
    for (const [note, times] of Object.entries(result.notes)) notes[note] = (notes[note] ?? 0) + times
    if (result.wrong !== undefined) wrong.push(result.wrong)
    // Collect a few failures before stopping, since they help to find the cause.
    return wrong.length < 5
  })
  for (const { name, tally, ms } of rows.filter(row => row.tally.schedules > 0))
    console.log(`${count(tally.schedules)} schedules, ${count((tally.schedules / ms) * 1000)}/s on one core: ${name}`)
  console.log('\nRare states, and how often each was reached')
  for (const note of [...new Set([...rareStates, ...Object.keys(notes)])].sort())
    console.log(`${count(notes[note] ?? 0)} ${note}`)
  const missed = rareStates.filter(note => notes[note] === undefined)
  if (missed.length > 0) wrong.push(`Never reached: ${missed.join(', ')}.`)
  return [rows.map(({ tally }) => tally), wrong]
}

/** Searches for the injected bugs. Returns the mean number of schedules for each, and the bugs that were missed. */
async function found(jobs: Iterator<Job>, workers: number): Promise<readonly [readonly number[], readonly string[]]> {
  console.log('\nMistakes and weaker data: schedules until each was found, on average, and the budget')
  const means: number[] = []
  const wrong: string[] = []
  await share<Job, Result>(program, jobs, workers, ({ job, gaps, ms }) => {
    const { name, within } = searched[job.of]!
    const { first, found, schedules } = gaps!
    const start = first === 1 ? '' : `, from schedule ${count(first).trim()} on`
    const mean = schedules / found
    means[job.of] = Math.round(mean)
    console.log(
      `${found === 0 ? '     none' : count(mean)} ${count(within)} ${name}${start}, in ${count(ms).trim()} ms`,
    )
    if (found === 0) wrong.push(`Not found: ${name}.`)
    return true
  })
  return [means, wrong]
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      schedules: { type: 'string', default: String(fullRun) },
      minutes: { type: 'string' },
      only: { type: 'string' },
      from: { type: 'string', default: '1' },
      workers: { type: 'string', default: '2' },
      'skip-mutants': { type: 'boolean', default: false },
      write: { type: 'boolean', default: false },
    },
  })
  const { minutes, only } = values
  const until = minutes === undefined ? Number.POSITIVE_INFINITY : Date.now() + Number(minutes) * 60_000
  const schedules = minutes === undefined ? Number(values.schedules) : Number.MAX_SAFE_INTEGER / 2
  const workers = Number(values.workers)
  const jobs = runsFor(schedules, Number(values.from), () => Date.now() > until, only)
  const isPart = only !== undefined || turn !== undefined
  const [tallies, wrong] = await tried(turn === undefined ? jobs : inTurn(jobs), workers, isPart ? [] : rareNodeStates)
  if (only !== undefined) return report(wrong)
  const sought = searches(values.write ? 3 : 1, values['skip-mutants'])
  const [means, missed] = wrong.length === 0 ? await found(sought, workers) : [[], []]
  if (isPart) return report([...wrong, ...missed])
  const matrix = matrixOf(
    tallies,
    weaker.map((_, i) => means[i] ?? 0),
  )
  console.log(`\n${matrixText(matrix)}`)
  const all = [
    ...wrong,
    ...missed,
    ...(wrong.length === 0 ? cellsWrong(matrix, values.write ? undefined : schedules) : []),
  ]
  report(all)
  if (all.length === 0 && values.write) write(matrix)
}

/** Splits the seeds of each job into one range per turn, and keeps that of this turn. */
function* inTurn(jobs: Iterable<Job>): Generator<Job> {
  console.log(`Turn ${turn} of ${turns}: that share of each scenario's seeds.`)
  for (const job of jobs)
    for (let at = 0; job.kind === 'run' && at < turns; at++) {
      const [start, end] = [at, at + 1].map(each => Math.floor((job.count * each) / turns)) as [number, number]
      if (hasTurn(at)) yield { ...job, from: job.from + start, count: end - start }
    }
}

function report(failures: readonly string[]): void {
  for (const text of failures) console.error(text)
  if (failures.length > 0) process.exitCode = 1
}

function write(matrix: Matrix): void {
  writeFileSync('test/system/nodes/matrix.json', `${JSON.stringify(matrix, undefined, 2)}\n`)
  console.log('\nWritten to test/system/nodes/matrix.json; `npm run docs:sync` makes the page of it.')
}

const count = (number: number) => Math.round(number).toLocaleString('en').padStart(9)

if (isMainThread) await main()
else parentPort!.on('message', (job: Job) => parentPort!.postMessage(resultOf(job)))

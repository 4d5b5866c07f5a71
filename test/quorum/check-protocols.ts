// `npm run simulate -- protocols` and `npm run simulate -- protocols --minutes 10`: simulates the protocols of quorum/
// under many schedules, on two cores. It passes if no schedule fails, each rare state is reached often enough, and each
// mutant is caught within its budget.

import { parseArgs } from 'node:util'
import { isMainThread, parentPort } from 'node:worker_threads'
import { assertScenario, runSchedule, runText, scheduleOf, shrinkSchedule } from 'meldkit/simulate'
import { scaledMin } from '../support/depth'
import { share } from '../support/workers'
import { correct, mistakes, rareStates, reachedMin } from './support/catalogue'
import { type Gaps, gapsOf, gapText } from './support/gaps'
import { wasUnknownWriteRead, watched } from './support/watched'

/** A unit of work for one worker. */
type Job =
  | { readonly kind: 'run'; readonly of: number; readonly from: number; readonly count: number }
  | { readonly kind: 'mistake'; readonly of: number }

interface Ran {
  readonly schedules: number
  readonly notes: Readonly<Record<string, number>>
  readonly ms: number
  /** The first failing seed. */
  readonly wrong?: number
}

type Result = { readonly job: Job; readonly ran?: Ran; readonly gaps?: Gaps }

const chunk = 250
const program = new URL(import.meta.url)
/** Observing rare states takes a fifth longer, so it is done for every second schedule. */
const watchedEach = 2
/** The number of detections to average over. Rare mutants would take too long. */
const finds = 2
const rareFinds = 1

function ranOf({ of, from, count }: Extract<Job, { kind: 'run' }>): Ran {
  const { scenario, aim = same => same } = correct[of]!
  const notes: Record<string, number> = {}
  const note = (text: string) => {
    notes[text] = (notes[text] ?? 0) + 1
  }
  const start = performance.now()
  for (let i = 0; i < count; i++) {
    const isWatched = i % watchedEach === 0
    const run = runSchedule(isWatched ? watched(scenario, note) : scenario, aim(scheduleOf(scenario, from + i)))
    add(notes, run.notes)
    if (isWatched && wasUnknownWriteRead(run.history)) note('unknown write came to light')
    if (run.problem !== undefined) return { schedules: i + 1, notes, ms: performance.now() - start, wrong: from + i }
  }
  return { schedules: count, notes, ms: performance.now() - start }
}

function add(notes: Record<string, number>, more: Readonly<Record<string, number>>): void {
  for (const [note, times] of Object.entries(more)) notes[note] = (notes[note] ?? 0) + times
}

/**
 * For the rarest mutants, the number of schedules that are known not to catch them. Protocol changes can shift these.
 */
const skipped: Readonly<Record<string, number>> = {
  'a read does not wait for its write-back': 17_500,
  'linearizable is promised and repair not awaited': 7700,
}

/** Runs until a mutant was caught a few times. It counts as missed if the first detection exceeds its budget. */
function gapsOfMistake({ name, scenario, within, isRare = false }: (typeof mistakes)[number]): Gaps {
  const skip = skipped[name] ?? 0
  const rest = gapsOf(scenario, 1, within - skip, skip + 1)
  const first = { ...rest, schedules: skip + rest.schedules }
  if (first.found === 0) return first
  const left = (isRare ? rareFinds : finds) - 1
  const more = gapsOf(scenario, left, within * left, first.schedules + 1)
  return { found: first.found + more.found, schedules: first.schedules + more.schedules }
}

function work(): void {
  parentPort!.on('message', (job: Job) => {
    const result: Result =
      job.kind === 'run' ? { job, ran: ranOf(job) } : { job, gaps: gapsOfMistake(mistakes[job.of]!) }
    parentPort!.postMessage(result)
  })
}

function* runsFor(schedules: number, from: number, isTimeUp: () => boolean): Generator<Job> {
  const shares = correct.reduce((sum, { share }) => sum + share, 0)
  const seeds = correct.map(() => from)
  const ends = correct.map(({ share }) => from + Math.ceil((schedules * share) / shares))
  // Interleaved, so that each scenario has had its share whenever the run ends.
  for (let round = 1; seeds.some((seed, of) => seed < ends[of]!); round++) {
    for (const [of, { share }] of correct.entries()) {
      const until = Math.min(ends[of]!, from + round * share * 50)
      while (seeds[of]! < until) {
        if (isTimeUp()) return
        const count = Math.min(chunk, until - seeds[of]!)
        yield { kind: 'run', of, from: seeds[of]!, count }
        seeds[of]! += count
      }
    }
  }
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      schedules: { type: 'string', default: '60000' },
      minutes: { type: 'string' },
      from: { type: 'string', default: '1' },
      workers: { type: 'string', default: '2' },
    },
  })
  const { minutes } = values
  const start = Date.now()
  const isTimeUp = () => minutes !== undefined && Date.now() > start + Number(minutes) * 60_000
  const workers = Number(values.workers)
  const schedules = minutes === undefined ? Number(values.schedules) : Number.MAX_SAFE_INTEGER / 2
  const isRight = await holds(
    runsFor(schedules, Number(values.from), isTimeUp),
    workers,
    scaledMin(reachedMin, schedules),
  )
  // A long run searches for real failures. A short one catches the mutants just as well.
  const areSeen = minutes !== undefined || (await mistakesAreSeen(workers))
  if (!isRight || !areSeen) process.exitCode = 1
}

async function holds(jobs: Generator<Job>, workers: number, least: number): Promise<boolean> {
  const rows = correct.map(({ name }) => ({ name, schedules: 0, ms: 0 }))
  const notes: Record<string, number> = {}
  let wrong: { readonly of: number; readonly seed: number } | undefined
  const start = performance.now()
  await share<Job, Result>(program, jobs, workers, ({ job, ran }) => {
    const row = rows[job.of]!
    row.schedules += ran!.schedules
    row.ms += ran!.ms
    add(notes, ran!.notes)
    if (ran!.wrong !== undefined) wrong = { of: job.of, seed: ran!.wrong }
    return wrong === undefined
  })
  const seconds = (performance.now() - start) / 1000
  for (const { name, schedules, ms } of rows)
    console.log(`${count(schedules)} schedules, ${count((schedules / ms) * 1000)}/s on one core: ${name}`)
  const total = rows.reduce((sum, { schedules }) => sum + schedules, 0)
  console.log(`${count(total)} schedules in ${seconds.toFixed(0)} s, ${count(total / seconds)}/s on ${workers} cores`)
  if (wrong !== undefined) {
    console.error(wrongText(wrong.of, wrong.seed))
    return false
  }
  return areReached(notes, least)
}

/** Describes a failure, with the shrunk schedule. */
function wrongText(of: number, seed: number): string {
  const { name, scenario, aim } = correct[of]!
  if (aim !== undefined) {
    const shortest = shrinkSchedule(scenario, aim(scheduleOf(scenario, seed)))
    return `${name}, seed ${seed}: ${runText(runSchedule(scenario, shortest, { trace: true }))}`
  }
  try {
    assertScenario(scenario, { from: seed, seeds: 1 })
  } catch (error) {
    return `${name}, seed ${seed}: ${(error as Error).message}`
  }
  return `${name}, seed ${seed}: wrong once, and not when tried again.`
}

function areReached(notes: Readonly<Record<string, number>>, least: number): boolean {
  console.log('\nRare states, and how often each was reached')
  for (const note of [...new Set([...rareStates, ...Object.keys(notes)])].sort())
    console.log(`${count(notes[note] ?? 0)} ${note}${rareStates.includes(note) ? '' : ' (not in the list)'}`)
  const rare = rareStates.filter(note => (notes[note] ?? 0) < least)
  if (rare.length > 0) console.error(`Reached less than ${least} times: ${rare.join(', ')}.`)
  return rare.length === 0
}

async function mistakesAreSeen(workers: number): Promise<boolean> {
  // Those that take long come first, so that the workers end at the same time.
  const tried = [...mistakes.keys()].sort((a, b) => mistakes[b]!.within - mistakes[a]!.within)
  const seen = new Map<number, Gaps>()
  const jobs = tried.map(of => ({ kind: 'mistake', of }) as const)
  await share<Job, Result>(
    program,
    jobs[Symbol.iterator](),
    workers,
    ({ job, gaps }) => seen.set(job.of, gaps!) !== undefined,
  )
  console.log('\nMistakes: schedules until each was seen, on average; those of a smaller simulator; budget')
  let areSeen = true
  for (const [of, { protocol, name, known, within }] of mistakes.entries()) {
    const gaps = seen.get(of)
    if (gaps === undefined) continue
    const text = gapText(gaps)
    console.log(
      `${text.padStart(8)} ${String(known ?? '-').padStart(7)} ${String(within).padStart(7)} ${protocol}: ${name}`,
    )
    if (gaps.found > 0) continue
    areSeen = false
    console.error(`Not seen within ${within} schedules: ${protocol}: ${name}.`)
  }
  return areSeen
}

const count = (number: number) => Math.round(number).toLocaleString('en').padStart(9)

if (isMainThread) await main()
else work()

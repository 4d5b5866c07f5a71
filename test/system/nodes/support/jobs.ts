// The jobs of test/system/nodes/check-nodes.ts: schedules of a scenario, and searches for injected bugs.

import { runSchedule, scheduleOf } from 'meldkit/simulate'
import { emptyTally, type Tally } from '../matrix'
import { allMistakes } from '../mutants'
import { weaker } from '../weaker'
import { type NodeGaps, nodeGaps } from './node-gaps'
import { allScenarios } from './scenarios'

/** The checkers must catch the injected bugs, and data with a weaker guarantee than they expect. */
export const searched = [...weaker, ...allMistakes]

/** A part of the work, small enough to be shared out. */
export type Job =
  | { readonly kind: 'run'; readonly of: number; readonly from: number; readonly count: number }
  | { readonly kind: 'search'; readonly of: number; readonly times: number }

export interface Result {
  readonly job: Job
  readonly ms: number
  readonly notes: Readonly<Record<string, number>>
  readonly tally: Tally
  readonly wrong?: string
  readonly gaps?: NodeGaps
}

export function resultOf(job: Job): Result {
  const start = performance.now()
  const about = job.kind === 'run' ? runOf(job) : { gaps: gapsOf(job), notes: {}, tally: emptyTally() }
  return { job, ...about, ms: performance.now() - start }
}

/**
 * The first seed for each rare bug, shortly before one that finds it. This saves a minute. After a change to nodes, the
 * search may take longer again.
 */
const begins: Readonly<Record<string, number>> = {
  'a quorum request of an earlier epoch is answered': 3100,
  'a request of an earlier epoch is answered': 2400,
  'strong answers leave before they are on disk': 1300,
  'messages are accepted out of order and from any session': 1100,
  'a member accepts an already held value from any peer': 1000,
  'what a peer has joined counts as saved there': 800,
  'records are deleted before their replacement is saved': 600,
  'a member ignores the write numbers that its peers remember': 600,
  'a member answers a read of a client without a quorum': 500,
}

const gapsOf = ({ of, times }: Extract<Job, { kind: 'search' }>): NodeGaps => {
  const about = searched[of]!
  // A rare bug is slow to find, so find it only once.
  return nodeGaps(about, about.within > 5000 ? 1 : times, about.within, begins[about.name])
}

function runOf({ of, from, count }: Extract<Job, { kind: 'run' }>): Omit<Result, 'job' | 'ms'> {
  const { name, scenario, mayStall = false, age } = allScenarios[of]!
  const notes: Record<string, number> = {}
  const tally = emptyTally()
  for (let seed = from; seed < from + count; seed++) {
    const { problem, notes: made, faults, history } = runSchedule(scenario, scheduleOf(scenario, seed))
    for (const [note, times] of Object.entries(made)) notes[note] = (notes[note] ?? 0) + times
    tally.schedules++
    if (problem?.kind === 'settle' && mayStall) continue
    if (problem !== undefined) return { notes, tally, wrong: `${name}, seed ${seed}: ${problem.text}` }
    tally.judged++
    for (const kind of Object.keys(faults) as (keyof typeof faults)[])
      tally.faults[kind] = (tally.faults[kind] ?? 0) + 1
    if (age !== undefined) tally.oldestMs = Math.max(tally.oldestMs, age.oldestIn(history))
    if (age !== undefined && tally.oldestMs > age.allowedMs)
      return { notes, tally, wrong: `${name}, seed ${seed}: something was read that was ${tally.oldestMs} ms old` }
  }
  return { notes, tally }
}

/** Interleaves the scenarios, so that each has had its share whenever time runs out. */
export function* runsFor(schedules: number, first: number, isTimeUp: () => boolean, only = ''): Generator<Job> {
  const chosen = [...allScenarios.entries()].filter(([, { name }]) => name.includes(only))
  if (chosen.length === 0)
    throw new Error(`No scenario has "${only}" in its name. See test/system/nodes/support/scenarios.ts.`)
  const perRound = chosen.reduce((sum, [, { share }]) => sum + countOf(share), 0)
  for (let round = 0; round * perRound < schedules; round++) {
    for (const [of, { share }] of chosen) {
      if (isTimeUp()) return
      const count = countOf(share)
      yield { kind: 'run', of, from: first + round * count, count }
    }
  }
}

const countOf = (share: number) => Math.round(100 * share)

/** The shares fill each cell of the matrix in ten rounds. So a new scenario makes this run longer. */
export const fullRun = 10 * allScenarios.reduce((sum, { share }) => sum + countOf(share), 0)

/** Returns the longest searches first. Repeating a search measures how rare its bug is. */
export function searches(times: number, skipsMutants: boolean): Iterator<Job> {
  const order = [...(skipsMutants ? weaker : searched).keys()].sort((a, b) => searched[b]!.within - searched[a]!.within)
  return order.map(of => ({ kind: 'search', of, times }) as const)[Symbol.iterator]()
}

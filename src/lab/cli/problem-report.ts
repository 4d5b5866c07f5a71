/** Shrinks a failed run, writes its timeline and schedule to files, and reads such schedules again. */

import { join } from 'node:path'
import type { Problem, Run } from '../simulate/run'
import { runSchedule } from '../simulate/run-schedule'
import { runText } from '../simulate/run-text'
import type { AnyScenario } from '../simulate/scenario'
import type { Schedule } from '../simulate/schedule'
import { shrinkSchedule } from '../simulate/shrink'
import { timelineHtml } from '../simulate/timeline-html'
import type { Shell } from './shell'
import { counted, fileName } from './text'
import { UsageError } from './usage-error'

export interface ProblemReport {
  readonly run: Run
  readonly text: string
  readonly html: string
  /** The path of the schedule. */
  readonly json: string
}

/** Shrinks the schedule of a run, runs it once more with its trace, and writes both. */
export async function reportProblem(
  scenario: AnyScenario,
  failed: Run,
  out: string,
  shell: Shell,
): Promise<ProblemReport> {
  const { seed, actions } = failed.schedule
  shell.err(`Shrinking the schedule of seed ${seed} …\n`)
  // Shrinking blocks the event loop, so let the line above appear first.
  await shell.breathe()
  const again = runSchedule(scenario, failed.schedule)
  if (again.problem?.kind !== failed.problem?.kind || again.steps !== failed.steps) throw notRepeated(scenario, seed)
  const schedule = shrinkSchedule(scenario, failed.schedule)
  const run = runSchedule(scenario, schedule, { trace: true })
  if (run.problem === undefined) throw notRepeated(scenario, seed)
  const base = baseName(out, scenario, schedule)
  const json = `${base}.json`
  await shell.write(json, scheduleText(scenario.name, schedule, run.problem))
  const smaller = `Smallest failing schedule found, with ${schedule.actions.length} of ${counted(actions.length, 'action')}:\n\n`
  return { ...(await shown(run, base, smaller, shell)), json }
}

/** Reports a replayed schedule without shrinking it. */
export async function reportReplay(
  scenario: AnyScenario,
  run: Run,
  out: string,
  json: string,
  shell: Shell,
): Promise<ProblemReport> {
  return { ...(await shown(run, baseName(out, scenario, run.schedule), '', shell)), json }
}

async function shown(run: Run, base: string, intro: string, shell: Shell): Promise<Omit<ProblemReport, 'json'>> {
  const html = `${base}.html`
  await shell.write(html, timelineHtml(run))
  return { run, html, text: `${run.problem?.text.trimEnd()}\n\n${intro}${runText(run).trimEnd()}\n` }
}

function baseName(out: string, { name }: AnyScenario, { seed }: Schedule): string {
  return join(out, `${fileName(name)}-seed-${seed}`)
}

function notRepeated({ name }: AnyScenario, seed: number): UsageError {
  return new UsageError(
    `${name}: seed ${seed} failed, but a second run had a different result. The scenario depends on outside state, such as a clock, Math.random or a shared variable. Read times and random numbers from the events, and keep all data in the state.`,
  )
}


export interface StoredSchedule {
  /** The scenario's name; absent in a file that is a bare schedule. */
  readonly scenario?: string
  readonly schedule: Schedule
}

function scheduleText(scenario: string, schedule: Schedule, problem: Problem): string {
  const { kind, text } = problem
  return `${JSON.stringify({ scenario, problem: { kind, text }, schedule }, null, 2)}\n`
}

/** Accepts a file from `reportProblem`, or a bare schedule. */
export function parseScheduleText(path: string, text: string): StoredSchedule {
  const refuse = (what: string): never => {
    throw new UsageError(`${path} is not a schedule: ${what} Use a file written by \`meldkit simulate\`.`)
  }
  const parsed = parseJson(text)
  if (!isRecord(parsed)) return refuse('it must be a JSON object.')
  const schedule = 'schedule' in parsed ? parsed.schedule : parsed
  if (!isRecord(schedule)) return refuse('`schedule` must be an object.')
  if (!isCount(schedule.seed)) return refuse('`seed` must be a whole number of at least 0.')
  if (!isCount(schedule.nodes)) return refuse('`nodes` must be a whole number.')
  if (!isCount(schedule.durationUs)) return refuse('`durationUs` must be a whole number.')
  if (!Array.isArray(schedule.actions) || !schedule.actions.every(isAction)) {
    return refuse('`actions` must be a list of objects with `atUs` and `kind`.')
  }
  if (!isRecord(schedule.rates)) return refuse('`rates` must be an object.')
  return {
    ...(typeof parsed.scenario === 'string' && 'schedule' in parsed && { scenario: parsed.scenario }),
    schedule: schedule as unknown as Schedule,
  }
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)
const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && (value as number) >= 0
const isAction = (value: unknown): boolean => isRecord(value) && isCount(value.atUs) && typeof value.kind === 'string'

/** Shrinks a failed run, writes its timeline and schedule to files, and reads such schedules again. */

import { join } from 'node:path'
import { isCount, isRecord } from '../check/collections'
import type { Problem, Run } from '../simulate/run'
import { runSchedule } from '../simulate/run-schedule'
import type { AnyScenario } from '../simulate/scenario'
import type { Schedule } from '../simulate/schedule'
import { shrinkSchedule } from '../simulate/shrink'
import { timelineHtml } from '../simulate/timeline-html'
import type { Shell } from './shell'
import { fileName, prettyJson } from './text'
import { usageError } from './usage-error'

/** Shrinks a failed run, and returns the result with its trace. */
export async function shrunk(scenario: AnyScenario, failed: Run, shell: Shell): Promise<Run> {
  const { schedule } = failed
  shell.err(`Shrinking the schedule of seed ${schedule.seed} …\n`)
  // Shrinking blocks the event loop, so let the line above appear first.
  await shell.breathe()
  const again = runSchedule(scenario, schedule)
  if (again.problem?.kind === failed.problem?.kind && again.steps === failed.steps) {
    const run = runSchedule(scenario, shrinkSchedule(scenario, schedule), { trace: true })
    if (run.problem) return run
  }
  usageError(
    `${scenario.name}: seed ${schedule.seed} failed, but a second run had a different result. The scenario depends on outside state, such as a clock, Math.random or a shared variable. Read times and random numbers from the events, and keep all data in the state.`,
  )
}

/** Writes the timeline, and the schedule unless it came from the file `replayed`. Returns the data for `--json`. */
export async function writeReport(run: Run, out: string, replayed: string | undefined, shell: Shell) {
  const { scenario, schedule } = run
  const { kind, text, step } = run.problem as Problem
  const base = join(out, `${fileName(scenario)}-seed-${schedule.seed}`)
  const [json, html] = [replayed ?? `${base}.json`, `${base}.html`]
  if (replayed === undefined) await shell.write(json, prettyJson({ scenario, problem: { kind, text }, schedule }))
  await shell.write(html, timelineHtml(run))
  return { seed: schedule.seed, kind, text, step, schedule: json, html }
}

export interface StoredSchedule {
  /** The scenario's name; absent in a file that is a bare schedule. */
  readonly scenario?: string
  readonly schedule: Schedule
}

/** Accepts a file from `writeReport`, or a bare schedule. */
export function parseScheduleText(path: string, text: string): StoredSchedule {
  const refuse = (what: string): never => {
    usageError(`${path} is not a schedule: ${what} Use a file written by \`meldkit simulate\`.`)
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

const isAction = (value: unknown): boolean => isRecord(value) && isCount(value.atUs) && typeof value.kind === 'string'

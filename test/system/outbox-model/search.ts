// Runs many schedules, sums up what happened, and shrinks a wrong schedule to a story that people can read.

import { userOf } from './cluster'
import { type Combined, countCombined } from './combinations'
import type { Finding, History } from './history'
import { runSchedule } from './run'
import { type Feature, type Schedule, scheduleOf, serversOf } from './schedule'

export interface Search {
  schedules: number
  /** The findings of each wrong schedule, by seed. */
  readonly wrong: Map<number, readonly Finding[]>
  readonly statistics: Map<string, number>
  readonly combined: Combined
}

export function* seedsFrom(first: number, count: number): Iterable<number> {
  for (let seed = first; seed < first + count; seed++) yield seed
}

export async function search(
  seeds: Iterable<number>,
  features?: readonly Feature[],
  onWrong?: (seed: number, first: Finding) => void,
): Promise<Search> {
  const result: Search = { schedules: 0, wrong: new Map(), statistics: new Map(), combined: {} }
  for (const seed of seeds) {
    const schedule = scheduleOf(seed, features)
    const { findings, statistics } = await runSchedule(schedule)
    countCombined(result.combined, schedule.topology, statistics)
    result.schedules++
    if (findings.length > 0) result.wrong.set(seed, findings)
    if (findings[0]) onWrong?.(seed, findings[0])
    for (const [what, times] of statistics) result.statistics.set(what, (result.statistics.get(what) ?? 0) + times)
  }
  return result
}

/** Returns one line per kind of finding, with the number of schedules and their first seeds. */
export function summaryOf({ wrong }: Search): string[] {
  const kinds = new Set([...wrong.values()].flatMap(findings => findings.map(({ kind }) => kind)))
  return [...kinds].sort().map(kind => {
    const seeds = [...wrong].filter(([, findings]) => findings.some(each => each.kind === kind)).map(([seed]) => seed)
    return `${kind}: ${seeds.length} schedules, seeds ${seeds.slice(0, 12).join(' ')}`
  })
}

const plainRows = [{ onDemand: [] }, { lacksUndo: true }, { isOnHub: false }, { hasRoomClient: false }]

/**
 * Removes steps, then edits of transactions, then traits of users, while a finding of this kind remains.
 *
 * It halves like the simulator's `shrinkSchedule`, which cannot await a run.
 */
export async function shrink(given: Schedule, kind: Finding['kind'], ms: number): Promise<Schedule> {
  let schedule = given
  const untilMs = Date.now() + ms
  async function adopt(changed: Partial<Schedule>): Promise<boolean> {
    if (Date.now() >= untilMs) return false
    const { findings } = await runSchedule({ ...schedule, ...changed }, kind)
    const isWrong = findings.some(finding => finding.kind === kind)
    if (isWrong) schedule = { ...schedule, ...changed }
    return isWrong
  }
  for (const name of ['server', ...schedule.users.map(({ name }) => name)])
    await adopt({ steps: schedule.steps.filter(step => !('by' in step && userOf(step.by) === name)) })
  for (const verb of new Set(schedule.steps.map(step => step.do)))
    await adopt({ steps: schedule.steps.filter(step => step.do !== verb) })
  for (let before = Number.POSITIVE_INFINITY; schedule.steps.length < before; ) {
    before = schedule.steps.length
    for (let size = Math.ceil(before / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2))
      for (let at = 0; at < schedule.steps.length; )
        if (!(await adopt({ steps: schedule.steps.toSpliced(at, size) }))) at += size
  }
  for (const at of schedule.steps.keys())
    for (const edit of editsAt(schedule, at)) {
      const edits = editsAt(schedule, at).filter(other => other !== edit)
      const step = { ...schedule.steps[at]!, edits }
      if (edits.length > 0) await adopt({ steps: schedule.steps.with(at, step) })
    }
  for (const at of schedule.users.keys())
    for (const plain of [{ role: {} }, { lacksHistory: false }, { aheadMs: 0 }, { undoGroupMs: 0 }, ...plainRows])
      await adopt({ users: schedule.users.with(at, { ...schedule.users[at]!, ...plain }) })
  if (serversOf(schedule.topology).length === 1) await adopt({ topology: schedule.isApp ? 'rooms' : 'server' })
  await adopt({ hasRoles: true })
  for (const name of Object.keys(schedule.thresholds ?? {}))
    await adopt({ thresholds: { ...schedule.thresholds, [name]: undefined } })
  if (schedule.selectorSizes) await adopt({ selectorSizes: undefined })
  for (const name of Object.keys(schedule.sizes ?? {})) await adopt({ sizes: { ...schedule.sizes, [name]: undefined } })
  return schedule
}

function editsAt({ steps }: Schedule, at: number) {
  const step = steps[at]
  return step?.do === 'change' ? step.edits : []
}

export function storyOf(
  { seed, topology, hasRoles, fields, users, sizes, selectorSizes, thresholds }: Schedule,
  { trace }: History,
): string {
  // The last phase only adds probes.
  const reloaded = trace.findIndex(line => line.includes('all stores upgrade'))
  const quietFrom = reloaded < 0 ? trace.length : reloaded + 1
  return [
    `Seed ${seed}: ${topology}, transports ${hasRoles ? 'with' : 'without'} roles. Tab 3 has no server connection.`,
    `Fields: ${fields.map(({ name, kind, of }) => `${name}: ${of}(${kind})`).join(', ')}`,
    ...(sizes ? [`Sizes: ${JSON.stringify(sizes)}`] : []),
    ...(selectorSizes ? [`Selectors: ${JSON.stringify(selectorSizes)}`] : []),
    ...(thresholds ? [`Thresholds: ${JSON.stringify(thresholds)}`] : []),
    ...users.map(user => JSON.stringify(user)),
    ...trace.filter((line, at) => at < quietFrom || /WRONG| = |onRejected/.test(line)),
  ].join('\n')
}

/** Returns the story of a seed. If it is wrong, it is shrunk for its first finding, or the first of this kind. */
export async function replay(
  seed: number,
  shrinkMs: number,
  features?: readonly Feature[],
  kind?: string,
): Promise<string> {
  const whole = scheduleOf(seed, features)
  const history = await runSchedule(whole, kind as Finding['kind'])
  const finding = history.findings.find(each => kind === undefined || each.kind === kind)
  if (finding === undefined) return storyOf(whole, history)
  const shrunk = await shrink(whole, finding.kind, shrinkMs)
  return storyOf(shrunk, await runSchedule(shrunk, finding.kind))
}

/** `meldkit simulate`: searches the seeds of the scenarios of a module for schedules that go wrong. */

import { scheduleOf } from '../simulate/draw-schedule'
import { type FaultKind, faultKinds } from '../simulate/fault'
import type { Run } from '../simulate/run'
import { runSchedule } from '../simulate/run-schedule'
import { runText } from '../simulate/run-text'
import type { AnyScenario } from '../simulate/scenario'
import { oneOf, onlyFile, parseCommand, positiveNumber, wholeNumber } from './arguments'
import { type ExitCode, exitCode, worst } from './exit-code'
import { type ProblemReport, parseScheduleText, reportProblem, reportReplay } from './problem-report'
import { progressBar } from './progress'
import { noRuns, type Often, type Search, search, withRun } from './search'
import type { Shell } from './shell'
import { counted, grouped, indented, perSecond, table } from './text'
import { UsageError } from './usage-error'

export async function simulateCommand(args: readonly string[], shell: Shell): Promise<ExitCode> {
  const options = simulateOptions(args)
  const found = scenariosOf(await shell.load(options.module), options.module, options.export)
  const scenarios = found.map(scenario => (options.faults ? { ...scenario, faults: options.faults } : scenario))
  if (options.schedule !== undefined) return replay(scenarios, options.schedule, options, shell)
  return searchAll(scenarios, options, shell)
}

async function searchAll(scenarios: readonly AnyScenario[], options: SimulateOptions, shell: Shell): Promise<ExitCode> {
  const bar = progressBar(shell)
  const began = shell.now()
  const codes: ExitCode[] = []
  const data: unknown[] = []
  let stopped = false
  for (const [at, scenario] of scenarios.entries()) {
    const ms = (options.ms - (shell.now() - began)) / (scenarios.length - at)
    // A second Ctrl-C, or one during shrinking, finds no listener and ends the process.
    const release = shell.onInterrupt(() => {
      stopped = true
      release()
    })
    const plan = { from: options.from, seeds: options.seeds, ms }
    const result = await search(scenario, plan, shell, bar, () => stopped)
    release()
    codes.push(codeOf(result, stopped))
    if (!options.json) shell.out(`${at > 0 ? '\n' : ''}${searchText(result, stopped && result.failed === undefined)}`)
    const report = result.failed && (await reportProblem(scenario, result.failed, options.out, shell))
    if (!options.json) shell.out(report ? reportText(report, options) : shownRun(scenario, options))
    data.push({ ...searchData(result), ...(report && { problem: problemData(report) }) })
    if (stopped) break
  }
  if (options.json) shell.out(`${JSON.stringify({ module: options.module, scenarios: data, stopped }, null, 2)}\n`)
  return worst(codes)
}

async function replay(
  scenarios: readonly AnyScenario[],
  path: string,
  options: SimulateOptions,
  shell: Shell,
): Promise<ExitCode> {
  const stored = parseScheduleText(path, await shell.read(path))
  const scenario = scenarioFor(scenarios, stored.scenario, path, options.module)
  const began = shell.now()
  const run = runSchedule(scenario, stored.schedule, { trace: true })
  const result = resultOf(scenario, run, shell.now() - began)
  const report = result.failed && (await reportReplay(scenario, run, options.out, path, shell))
  if (options.json) {
    const data = { ...searchData(result), ...(report && { problem: problemData(report) }) }
    shell.out(`${JSON.stringify({ module: options.module, scenarios: [data], stopped: false }, null, 2)}\n`)
  } else {
    shell.out(searchText(result, false))
    shell.out(report ? reportText(report, options) : options.text ? `\n${runText(run).trimEnd()}\n` : '')
  }
  return codeOf(result, false)
}

function resultOf(scenario: AnyScenario, run: Run, ms: number): Search {
  const failed = run.problem !== undefined && run.problem.kind !== 'unknown' ? { failed: run } : {}
  return { scenario, from: run.schedule.seed, tally: withRun(noRuns, run), ms, ...failed }
}

/** Finds the scenario of a saved schedule. A file without a name needs a module with a single scenario. */
function scenarioFor(
  scenarios: readonly AnyScenario[],
  name: string | undefined,
  path: string,
  module: string,
): AnyScenario {
  const fitting = name === undefined ? scenarios : scenarios.filter(scenario => scenario.name === name)
  const [first, second] = fitting
  const names = scenarios.map(scenario => scenario.name).join(', ')
  if (first === undefined) throw new UsageError(`${path} is for the scenario ${name}; ${module} has ${names}.`)
  if (second === undefined) return first
  throw new UsageError(`${path} matches several scenarios of ${module}: ${names}. Choose one with --export.`)
}

function codeOf({ failed, tally }: Search, stopped: boolean): ExitCode {
  if (failed !== undefined) return exitCode.problem
  if (stopped) return exitCode.interrupted
  return tally.undecided > 0 ? exitCode.undecided : exitCode.ok
}

/** The run of a single seed, for `--text`. */
function shownRun(scenario: AnyScenario, { text, from }: SimulateOptions): string {
  if (!text) return ''
  return `\n${runText(runSchedule(scenario, scheduleOf(scenario, from), { trace: true })).trimEnd()}\n`
}

function reportText({ text, html, json }: ProblemReport, { module, schedule }: SimulateOptions): string {
  const wrote = `${html} (open it in a browser)${schedule === undefined ? ` and ${json}` : ''}`
  return `\n${text}\nWrote ${wrote}.\nRun it again:  npx meldkit simulate ${quoted(module)} --schedule ${quoted(json)}\n`
}

function problemData({ run, html, json }: ProblemReport): Readonly<Record<string, unknown>> {
  const { kind, text } = run.problem ?? {}
  return { seed: run.schedule.seed, kind, text, step: run.problem?.step, schedule: json, html }
}

/** Quotes a path for a POSIX shell, if necessary. */
const quoted = (path: string): string => (/^[\w./:\\@-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`)


export interface SimulateOptions {
  readonly module: string
  /** The first seed. */
  readonly from: number
  /** The number of seeds per scenario. May be Infinity. */
  readonly seeds: number
  /** The total time limit. May be Infinity. */
  readonly ms: number
  /** The path of a schedule to replay. */
  readonly schedule?: string
  /** Overrides the scenario's faults. */
  readonly faults?: readonly FaultKind[]
  /** The one export to simulate. */
  readonly export?: string
  /** The output folder. */
  readonly out: string
  /** Prints the run even if it passes. */
  readonly text: boolean
  readonly json: boolean
}

const types = {
  seeds: 'string',
  seed: 'string',
  from: 'string',
  schedule: 'string',
  minutes: 'string',
  out: 'string',
  faults: 'string',
  export: 'string',
  text: 'boolean',
  json: 'boolean',
  debug: 'boolean',
} as const

const seedsDefault = 1000

function simulateOptions(args: readonly string[]): SimulateOptions {
  const { values, files } = parseCommand('simulate', args, types)
  const { seed, schedule, faults, minutes } = values
  const search = (['seeds', 'from', 'minutes'] as const).filter(name => values[name] !== undefined)
  for (const [name, value] of Object.entries({ seed, schedule })) {
    if (value === undefined || search.length === 0) continue
    throw new UsageError(`--${name} runs one schedule and cannot be combined with --${search[0]}. Remove one of them.`)
  }
  if (seed !== undefined && schedule !== undefined) {
    throw new UsageError('--schedule contains its seed and cannot be combined with --seed. Remove one of them.')
  }
  if (schedule !== undefined && faults !== undefined) {
    throw new UsageError('--schedule contains its faults and cannot be combined with --faults. Remove one of them.')
  }
  const text = values.text === true
  if (text && seed === undefined && schedule === undefined) {
    throw new UsageError('--text prints one run. Choose it with --seed or --schedule.')
  }
  return {
    module: onlyFile('simulate', 'module', files),
    from: wholeNumber(seed === undefined ? 'from' : 'seed', seed ?? values.from ?? '1', 0),
    seeds: seedCount(values.seeds, seed, minutes),
    ms: minutes === undefined ? Number.POSITIVE_INFINITY : positiveNumber('minutes', minutes) * 60_000,
    ...(schedule !== undefined && { schedule }),
    ...(faults !== undefined && { faults: faultList(faults) }),
    ...(values.export !== undefined && { export: values.export }),
    out: values.out ?? 'meldkit-report',
    text,
    json: values.json === true,
  }
}

function seedCount(seeds: string | undefined, seed: string | undefined, minutes: string | undefined): number {
  if (seed !== undefined) return 1
  if (seeds !== undefined) return wholeNumber('seeds', seeds, 1)
  return minutes === undefined ? seedsDefault : Number.POSITIVE_INFINITY
}

function faultList(text: string): readonly FaultKind[] {
  const kinds = Object.keys(faultKinds) as FaultKind[]
  const names = text.split(',').map(name => name.trim())
  return names.filter(name => name !== '').map(name => oneOf('faults', name, kinds))
}


/** Summarizes one scenario, with tables of its faults and notes. */
function searchText(search: Search, stopped: boolean): string {
  const { scenario, tally } = search
  const { schedules } = tally
  const last = search.from + schedules - 1
  const seeds = schedules <= 1 ? `seed ${search.from}` : `seeds ${search.from} to ${last}`
  const ran = `${counted(schedules, 'schedule')} (${seeds}) in ${(search.ms / 1000).toFixed(1)} s, ${perSecond(schedules, search.ms)} per second`
  const did = `${counted(tally.steps, 'step')}, ${counted(tally.messages, 'message')}, ${counted(tally.operations, 'operation')}`
  const lines = [`${scenario.name}: ${ran}; ${did}: ${resultText(search)}${stopped ? '; stopped early' : ''}.\n`]
  const faults = faultRows(search)
  if (faults !== '') lines.push(indented(faults))
  if (Object.keys(tally.notes).length > 0) lines.push(indented(often('note', tally.notes, Object.keys(tally.notes))))
  return lines.join('\n')
}

function resultText({ failed, tally: { undecided, firstUndecided } }: Search): string {
  if (failed !== undefined) return `a problem at seed ${failed.schedule.seed}`
  if (firstUndecided === undefined) return 'no problems found'
  const { seed, text } = firstUndecided
  return `${counted(undecided, 'check')} gave up, first at seed ${seed}: ${text.replace(/\.$/, '')}`
}

function faultRows({ scenario, tally }: Search): string {
  const kinds = Object.keys(faultKinds) as (keyof typeof faultKinds)[]
  const seen = kinds.filter(kind => tally.faults[kind] !== undefined)
  const never = (scenario.faults ?? []).filter(kind => tally.faults[kind] === undefined)
  const rows = seen.length === 0 ? '' : often('fault', tally.faults, seen)
  return never.length === 0 ? rows : `${rows}never took effect: ${never.join(', ')}\n`
}

function often(what: string, counts: Readonly<Record<string, Often>>, names: readonly string[]): string {
  const rows = names.map(name => {
    const { times, schedules } = counts[name]!
    return [name, grouped(times), grouped(schedules), '']
  })
  return table([[what, 'took effect', 'in schedules', ''], ...rows])
}

/** The summary as data, for `--json`. */
function searchData({ scenario, from, tally, ms }: Search): Readonly<Record<string, unknown>> {
  return { scenario: scenario.name, from, ...tally, seconds: Math.round(ms) / 1000 }
}


type Exports = Readonly<Record<string, unknown>>

/** Returns the distinct scenarios that a module exports, or only the export `name`. */
function scenariosOf(exports: Exports, path: string, name?: string): readonly AnyScenario[] {
  const named = allExports(exports)
  if (name !== undefined) {
    const value = named.get(name)
    if (isScenario(value)) return [value]
    throw new UsageError(
      `${path}: ${named.has(name) ? `the export ${name} is not a scenario (an object with a name and a protocol)` : `nothing is exported as ${name}`}. ${theirScenarios(named)}`,
    )
  }
  const found = [...new Set(named.values())].filter(isScenario)
  if (found.length === 0) {
    throw new UsageError(
      `${path} exports no scenario. A scenario is an object with \`name\` (a string) and \`protocol\` (a function); ${named.size === 0 ? 'it exports nothing' : `it exports ${list(named.keys())}`}.`,
    )
  }
  return found
}

/** Includes the properties of the default export, where a CommonJS module has its exports. */
function allExports(exports: Exports): ReadonlyMap<string, unknown> {
  const named = new Map<string, unknown>()
  for (const [name, value] of Object.entries(exports)) if (name !== 'module.exports') named.set(name, value)
  const whole = exports.default
  if (typeof whole !== 'object' || whole === null || isScenario(whole)) return named
  for (const [name, value] of Object.entries(whole)) if (!isScenario(named.get(name))) named.set(name, value)
  return named
}

function isScenario(value: unknown): value is AnyScenario {
  if (typeof value !== 'object' || value === null) return false
  const { name, protocol } = value as { readonly name?: unknown; readonly protocol?: unknown }
  return typeof name === 'string' && typeof protocol === 'function'
}

function theirScenarios(named: ReadonlyMap<string, unknown>): string {
  const names = [...named].filter(([, value]) => isScenario(value)).map(([name]) => name)
  return names.length === 0 ? 'It exports no scenario.' : `Its scenarios: ${list(names)}.`
}

const list = (names: Iterable<string>): string => [...names].join(', ')

/** `meldkit simulate`: searches the seeds of the scenarios of a module for schedules that go wrong. */

import { isObject } from '../check/collections'
import { countText, numberText } from '../check/report-text'
import { scheduleOf } from '../simulate/draw-schedule'
import { faultNames } from '../simulate/fault'
import type { Run } from '../simulate/run'
import { runSchedule } from '../simulate/run-schedule'
import { runText, totalsText } from '../simulate/run-text'
import type { AnyScenario } from '../simulate/scenario'
import { commaList, oneOf, onlyFile, optional, parseCommand, positiveNumber, wholeNumber } from './arguments'
import {
  addRun,
  emptySearch,
  type Frequencies,
  parseScheduleText,
  type Search,
  search,
  shrunk,
  writeReport,
} from './search'
import { type ExitCode, exitCode, type Shell, usageError, worst } from './shell'
import { indented, perSecond, prettyJson, progressBar, table } from './terminal'

export async function simulateCommand(args: readonly string[], shell: Shell): Promise<ExitCode> {
  const options = simulateOptions(args)
  const { module, faults, schedule: path, json } = options
  const found = scenariosOf(await shell.load(module), module, options.export)
  const scenarios = found.map(scenario => (faults ? { ...scenario, faults } : scenario))
  const print = json ? undefined : shell.out
  const codes: ExitCode[] = []
  const data: unknown[] = []
  let stopped = false

  async function reportProblem(scenario: AnyScenario, failed: Run) {
    const isReplay = path !== undefined
    const run = isReplay ? failed : await shrunk(scenario, failed, shell)
    const problem = await writeReport(run, options.out, path, shell)
    const { text, html, schedule } = problem
    const size = `${run.schedule.actions.length} of ${countText(failed.schedule.actions.length, 'action')}`
    print?.(
      paragraph(text) +
        (isReplay ? '' : paragraph(`Smallest failing schedule found, with ${size}:`)) +
        paragraph(runText(run)) +
        paragraph(`Wrote ${html} (open it in a browser)${isReplay ? '' : ` and ${schedule}`}.`),
    )
    print?.(`Run it again:  npx meldkit simulate ${quoted(module)} --schedule ${quoted(schedule)}\n`)
    return problem
  }

  async function report(scenario: AnyScenario, result: Search, tracedRun: () => Run): Promise<void> {
    const { failed, ms, ...totals } = result
    codes.push(codeOf(result, stopped))
    print?.(`${data.length > 0 ? '\n' : ''}${searchText(scenario, result, stopped && !failed)}`)
    const problem = failed && (await reportProblem(scenario, failed))
    if (!failed && options.text) print?.(paragraph(runText(tracedRun())))
    data.push({ scenario: scenario.name, ...totals, seconds: Math.round(ms) / 1000, problem })
  }

  async function replay(file: string): Promise<void> {
    const stored = parseScheduleText(file, await shell.read(file))
    const scenario = scenarioFor(scenarios, stored.scenario, file, module)
    const began = shell.now()
    const run = runSchedule(scenario, stored.schedule, { trace: true })
    const result = { ...emptySearch(run.schedule.seed), ms: shell.now() - began }
    addRun(result, run)
    await report(scenario, result, () => run)
  }

  async function searchAll(): Promise<void> {
    const bar = progressBar(shell)
    const began = shell.now()
    for (const [at, scenario] of scenarios.entries()) {
      const ms = (options.ms - (shell.now() - began)) / (scenarios.length - at)
      // A second Ctrl-C, or one during shrinking, finds no listener and ends the process.
      const release = shell.onInterrupt(() => {
        stopped = true
        release()
      })
      const result = await search(scenario, { ...options, ms }, shell, bar, () => stopped)
      release()
      await report(scenario, result, () => runSchedule(scenario, scheduleOf(scenario, options.from), { trace: true }))
      if (stopped) break
    }
  }

  await (path === undefined ? searchAll() : replay(path))
  if (json) shell.out(prettyJson({ module, scenarios: data, stopped }))
  return worst(codes)
}

const paragraph = (text: string): string => `\n${text.trimEnd()}\n`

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
  if (first === undefined) usageError(`${path} is for the scenario ${name}; ${module} has ${names}.`)
  if (second === undefined) return first
  usageError(`${path} matches several scenarios of ${module}: ${names}. Choose one with --export.`)
}

function codeOf({ failed, undecided }: Search, stopped: boolean): ExitCode {
  if (failed !== undefined) return exitCode.problem
  if (stopped) return exitCode.interrupted
  return undecided > 0 ? exitCode.undecided : exitCode.ok
}

/** Quotes a path for a POSIX shell, if necessary. */
const quoted = (path: string): string => (/^[\w./:\\@-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`)

const optionNames = ['seeds', 'seed', 'from', 'schedule', 'minutes', 'out', 'faults', 'export'] as const

const seedsDefault = 1000

function simulateOptions(args: readonly string[]) {
  const [values, files] = parseCommand('simulate', args, optionNames, ['text'])
  const { seed, seeds, schedule, faults, minutes, from = '1', out = 'meldkit-report' } = values
  const exclude = (option: string, why: string, ...others: readonly string[]) => {
    const other = others.find(name => name in values)
    if (option in values && other)
      usageError(`--${option} ${why} and cannot be combined with --${other}. Remove one of them.`)
  }
  for (const option of ['seed', 'schedule']) exclude(option, 'runs one schedule', 'seeds', 'from', 'minutes')
  for (const part of ['seed', 'faults']) exclude('schedule', `contains its ${part}`, part)
  if (values.text && seed === undefined && schedule === undefined)
    usageError('--text prints one run. Choose it with --seed or --schedule.')
  const usualSeeds = minutes === undefined ? seedsDefault : Infinity
  return {
    ...values,
    module: onlyFile('simulate', 'module', files),
    from: wholeNumber(seed === undefined ? 'from' : 'seed', seed ?? from, 0),
    seeds: seed === undefined ? (optional(seeds, text => wholeNumber('seeds', text, 1)) ?? usualSeeds) : 1,
    ms: minutes === undefined ? Infinity : positiveNumber('minutes', minutes) * 60_000,
    faults: optional(faults, commaList)?.flatMap(name => (name === '' ? [] : oneOf('faults', name, faultNames))),
    out,
  }
}

/** Summarizes one scenario, with tables of its faults and notes. */
function searchText(scenario: AnyScenario, result: Search, stopped: boolean): string {
  const { from, schedules, ms, faults, notes } = result
  const seeds = schedules <= 1 ? `seed ${from}` : `seeds ${from} to ${from + schedules - 1}`
  const ran =
    `${countText(schedules, 'schedule')} (${seeds}) in ${(ms / 1000).toFixed(1)} s, ` +
    `${perSecond(schedules, ms)} per second`
  const totals = totalsText(result.steps, result.messages, result.operations)
  const effective = faultNames.filter(kind => faults[kind])
  const never = scenario.faults?.filter(kind => !faults[kind]).join(', ')
  const parts = [
    `${scenario.name}: ${ran}; ${totals}: ${resultText(result)}${stopped ? '; stopped early' : ''}.\n`,
    indented(frequencyTable('fault', faults, effective) + (never ? `never took effect: ${never}\n` : '')),
    indented(frequencyTable('note', notes, Object.keys(notes))),
  ]
  return parts.filter(part => part !== '').join('\n')
}

function frequencyTable(what: string, counts: Frequencies, names: readonly string[]): string {
  const rows = names.map(name => [name, numberText(counts[name]!.times), numberText(counts[name]!.schedules), ''])
  return rows.length === 0 ? '' : table([[what, 'took effect', 'in schedules', ''], ...rows])
}

function resultText({ failed, undecided, firstUndecided }: Search): string {
  if (failed !== undefined) return `a problem at seed ${failed.schedule.seed}`
  if (firstUndecided === undefined) return 'no problems found'
  const { seed, text } = firstUndecided
  return `${countText(undecided, 'check')} gave up, first at seed ${seed}: ${text.replace(/\.$/, '')}`
}

type Exports = Readonly<Record<string, unknown>>

/** Returns the distinct scenarios that a module exports, or only the export `name`. */
function scenariosOf(exports: Exports, path: string, name?: string): readonly AnyScenario[] {
  const named = allExports(exports)
  if (name !== undefined) {
    const value = named.get(name)
    if (isScenario(value)) return [value]
    const problem = named.has(name)
      ? `the export ${name} is not a scenario (an object with a name and a protocol)`
      : `nothing is exported as ${name}`
    usageError(`${path}: ${problem}. ${theirScenarios(named)}`)
  }
  const found = [...new Set(named.values())].filter(isScenario)
  if (found.length === 0) {
    usageError(
      `${path} exports no scenario. A scenario is an object with \`name\` (a string) ` +
        `and \`protocol\` (a function); it exports ${list(named.keys()) || 'nothing'}.`,
    )
  }
  return found
}

/** Includes the properties of the default export, where a CommonJS module has its exports. */
function allExports(exports: Exports): ReadonlyMap<string, unknown> {
  const named = new Map(Object.entries(exports))
  named.delete('module.exports')
  const whole = exports.default
  if (!isObject(whole) || isScenario(whole)) return named
  for (const [name, value] of Object.entries(whole)) if (!isScenario(named.get(name))) named.set(name, value)
  return named
}

function isScenario(value: unknown): value is AnyScenario {
  return isObject(value) && typeof value.name === 'string' && typeof value.protocol === 'function'
}

function theirScenarios(named: ReadonlyMap<string, unknown>): string {
  const names = [...named].filter(([, value]) => isScenario(value)).map(([name]) => name)
  return names.length === 0 ? 'It exports no scenario.' : `Its scenarios: ${list(names)}.`
}

const list = (names: Iterable<string>): string => [...names].join(', ')

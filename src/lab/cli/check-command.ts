/** `meldkit check`: checks recorded histories against a guarantee. */

import { join } from 'node:path'
import { messageOf } from '../../core/base/error'
import { escapeControls } from '../../core/base/log-text'
import { byKey, byProcess, type History, type Operation, operationText } from '../check/history'
import { historyHtml } from '../check/history-html'
import { splitKeys } from '../check/independent-keys'
import { stepsMaxDefault } from '../check/linear-search'
import { countText, numberText } from '../check/report-text'
import { isReadName } from '../check/validation'
import { undecided, type Verdict, verdictText } from '../check/verdict'
import { oneOf, optional, parseCommand, wholeNumber } from './arguments'
import {
  assumesInitial,
  type CheckerOptions,
  checkers,
  type GuaranteeName,
  guaranteeNames,
  ignoresOrder,
  type ModelName,
  modelNames,
  modelOf,
  searches,
  usualGuarantee,
} from './checkers'
import { askForModel, fittingModel, hasIndependentKeys, requirePlainReads } from './detect-workload'
import { initialHint } from './initial-hint'
import { historyFormats, readHistory } from './read-history'
import { type ExitCode, exitCode, isUsersFault, type Shell, usageError, worst } from './shell'
import { fileName, prettyJson, progressBar } from './terminal'

/** Ctrl-C needs no handler, because each verdict is printed as soon as it is known. */
export async function checkCommand(args: readonly string[], shell: Shell): Promise<ExitCode> {
  const options = checkOptions(args)
  const { files, json } = options
  const codes: ExitCode[] = []
  const data: unknown[] = []
  const guarantees = new Set<GuaranteeName>()
  for (const file of files) {
    try {
      const history = historyOf(file, await shell.read(file), options)
      const guarantee = options.guarantee ?? usualGuarantee(history)
      const checked = await checkFile(file, history, guarantee, options, shell)
      if (!json) shell.out(files.length === 1 ? checkedText(checked, history) : checkedLine(checked))
      // The valid order is omitted, because it is as long as the history.
      data.push({ ...checked, verdict: { ...checked.verdict, order: undefined } })
      guarantees.add(guarantee)
      codes.push(codeOf(checked.verdict))
    } catch (error) {
      const message = refusal(file, error)
      // With several files, one bad file does not stop the rest.
      if (files.length === 1) usageError(message, error)
      if (!json) shell.err(`meldkit: ${escapeControls(message)}\n`)
      data.push({ file, error: message })
      codes.push(exitCode.usage)
    }
  }
  if (json) shell.out(prettyJson({ guarantee: guarantees.size === 1 ? [...guarantees][0] : undefined, files: data }))
  return worst(codes)
}

type CheckOptions = ReturnType<typeof checkOptions>

function historyOf(file: string, text: string, { format, strictCas, guarantee, independent }: CheckOptions): History {
  const history = readHistory(file, text, format, { strictCas, ignoresOrder: ignoresOrder(guarantee) })
  const hasKeys = independent === 'auto' ? hasIndependentKeys(history) : independent === 'yes'
  return hasKeys ? splitKeys(history) : history
}

async function checkFile(
  file: string,
  history: History,
  guarantee: GuaranteeName,
  options: CheckOptions,
  shell: Shell,
): Promise<CheckedFile> {
  const operations = history.length
  const model = searches(guarantee) ? (options.model ?? fittingModel(history, options.initial)) : undefined
  const decideAs = (name: ModelName, part = history, initial = options.initial): Promise<Verdict> =>
    decide(file, part, guarantee, { ...options, initial, model: () => modelOf(name, part, initial) }, shell)
  let verdict = await decideAs(model as ModelName)
  // A detected model may report only a violation that the other readings of the history share.
  if (verdict.kind === 'violation' && searches(guarantee) && options.model === undefined) {
    requirePlainReads(history)
    if (model === 'queue' && (await decideAs('unordered-queue')).kind !== 'violation') {
      askForModel(history, 'values are not dequeued in order, which some queues allow')
    }
  }
  if (verdict.kind === 'ok' && !history.some(hasResult)) {
    const reason = operations === 0 ? emptyText : 'There is nothing to check: no operation returned a result.'
    verdict = undecided(verdict.guarantee, 0, reason)
  }
  const checked = { file, operations, model: operations > 0 ? model : undefined, verdict }
  if (verdict.kind !== 'violation') return checked
  const html = join(options.out, `${fileName(file === '-' ? 'stdin' : file)}.html`)
  await shell.write(html, historyHtml(history, verdict))
  if (options.initial !== undefined || !assumesInitial(guarantee, model)) return { ...checked, html }
  const hint = await initialHint(history, verdict, model, (part, initial) =>
    decideAs(model as ModelName, part, initial),
  )
  return { ...checked, html, hint }
}

/** True if an operation observed something that could contradict a guarantee. */
function hasResult({ name, outcome, output, seen, version }: Operation): boolean {
  if (outcome !== 'ok') return false
  if (isReadName(name) || (seen ?? version) !== undefined) return true
  if (name === 'acquire' || name === 'release') return output !== false
  if (name === 'txn') return Array.isArray(output) && output.some(([step]) => step === 'r')
  return typeof output === 'boolean' && ['cas', 'add', 'remove'].includes(name)
}

function codeOf({ kind }: Verdict): ExitCode {
  return kind === 'ok' ? exitCode.ok : kind === 'violation' ? exitCode.problem : exitCode.undecided
}

/** Explains why a file could not be checked. Rethrows internal errors. */
function refusal(file: string, error: unknown): string {
  if (!isUsersFault(error)) throw error
  const message = messageOf(error)
  return message.startsWith(file) ? message : `${file}: ${message}`
}

const optionNames = ['guarantee', 'model', 'initial', 'steps', 'format', 'independent', 'out'] as const

function checkOptions(args: readonly string[]) {
  const [values, files] = parseCommand('check', args, optionNames, ['strict-cas'])
  if (files.length === 0) {
    usageError('meldkit check needs at least one file, or - for standard input. Run `npx meldkit help check`.')
  }
  return {
    files,
    guarantee: optional(values.guarantee, text => oneOf('guarantee', text, guaranteeNames)),
    model: optional(values.model, text => oneOf('model', text, modelNames)),
    initial: optional(values.initial, jsonValue),
    stepsMax: optional(values.steps, text => wholeNumber('steps', text, 1)) ?? stepsMaxDefault,
    format: oneOf('format', values.format ?? 'auto', ['auto', ...historyFormats] as const),
    independent: oneOf('independent', values.independent ?? 'auto', ['auto', 'yes', 'no'] as const),
    strictCas: values['strict-cas'] === true,
    out: values.out ?? 'meldkit-report',
    json: values.json,
  }
}

function jsonValue(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    usageError(`--initial needs JSON, such as 0 or '"a"', got ${JSON.stringify(text)}: ${messageOf(error)}.`)
  }
}

/** The result for one file, as `--json` prints it. */
interface CheckedFile {
  readonly file: string
  readonly operations: number
  readonly model: ModelName | undefined
  readonly verdict: Verdict
  /** The path of the HTML report. */
  readonly html?: string
  /** An option that may explain the violation. */
  readonly hint?: string | undefined
}

/** Further operations appear only in the HTML report. */
const listedMax = 20

/** An empty history does not pass, because it usually means that the recorder is broken. */
const emptyText = 'There is nothing to check: the history has no operations.'

function checkedLine({ file, verdict, operations, html, hint }: CheckedFile): string {
  if (operations === 0) return `${escapeControls(file)}: ${emptyText}\n`
  const { kind, guarantee, steps } = verdict
  const size = `${countText(operations, 'operation')}, ${countText(steps, 'step')}`
  const what = kind === 'violation' ? `violated (${verdict.anomaly})` : kind
  const line = `${file}: ${guarantee}: ${what} (${size})${html === undefined ? '' : `; see ${html}`}`
  return `${escapeControls(line)}\n${hint === undefined ? '' : `  ${escapeControls(hint)}\n`}`
}

function checkedText(checked: CheckedFile, history: History): string {
  const { file, verdict, model, html, hint } = checked
  if (history.length === 0) return checkedLine(checked)
  const keys = countText(byKey(history).length, 'key')
  const processes = countText(byProcess(history).length, 'process', 'processes')
  const as = model === undefined ? '' : `, as ${model}`
  const lines = [
    `${file}: ${countText(history.length, 'operation')} of ${processes} on ${keys}${as}.`,
    `${verdictText(verdict)} (${countText(verdict.steps, 'step')})`,
  ]
  if (verdict.kind === 'violation') {
    const { operations } = verdict
    lines.push('', `Smallest violation found, ${countText(operations.length, 'operation')}:`)
    for (const operation of operations.slice(0, listedMax)) lines.push(`  ${operationText(operation)}`)
    if (operations.length > listedMax) lines.push(`  and ${operations.length - listedMax} more`)
  }
  if (hint !== undefined) lines.push('', hint)
  if (html !== undefined) lines.push('', `Wrote ${html} (open it in a browser).`)
  return `${lines.map(escapeControls).join('\n')}\n`
}

const growth = 4

/**
 * Restarts a search with growing step limits, to show progress in between. With a factor of four, the repeated work is
 * at most a third of the last search.
 */
export async function decide(
  file: string,
  history: History,
  guarantee: GuaranteeName,
  options: CheckerOptions,
  shell: Shell,
  firstSteps = 250_000,
): Promise<Verdict> {
  const { stepsMax } = options
  const [, check] = checkers[guarantee]
  const bar = progressBar(shell)
  for (let steps = firstSteps; ; steps *= growth) {
    const verdict = check(history, { ...options, stepsMax: Math.min(steps, stepsMax) })
    if (verdict.kind !== 'unknown' || steps >= stepsMax || !searches(guarantee)) {
      bar.clear()
      return verdict
    }
    const after = `undecided after ${numberText(steps)} of ${numberText(stepsMax)} steps`
    bar.show({ part: steps / stepsMax, before: file, after })
    await shell.breathe()
  }
}

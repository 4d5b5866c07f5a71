/** `meldkit check`: checks recorded histories against a guarantee. */

import { join } from 'node:path'
import { escapeControls } from '../../core/base/escape'
import { isReadName } from '../check/completeness'
import { type History, type Operation, operationText } from '../check/history'
import { historyHtml } from '../check/history-html'
import { type Verdict, verdictText } from '../check/verdict'
import { oneOf, parseCommand, wholeNumber } from './arguments'
import { type ExitCode, exitCode, worst } from './exit-code'
import { ask, type GuaranteeName, guaranteeNames, type Question, searches, usualGuarantee } from './guarantees'
import { fittingModel, type ModelName, modelNames, modelOf } from './models'
import { type ProgressBar, progressBar } from './progress'
import { type HistoryFormat, historyFormats, readHistory } from './read-history'
import type { Shell } from './shell'
import { counted, fileName, grouped } from './text'
import { isUsersFault, messageOf, UsageError } from './usage-error'

/** Ctrl-C needs no handler, because each verdict is printed as soon as it is known. */
export async function checkCommand(args: readonly string[], shell: Shell): Promise<ExitCode> {
  const options = checkOptions(args)
  const codes: ExitCode[] = []
  const data: unknown[] = []
  const guarantees = new Set<GuaranteeName>()
  for (const file of options.files) {
    try {
      const checked = await checkFile(file, options, shell)
      if (!options.json) shell.out(options.files.length === 1 ? checkedText(checked) : checkedLine(checked))
      data.push(checkedData(checked))
      guarantees.add(checked.asked)
      codes.push(codeOf(checked.verdict))
    } catch (error) {
      const message = refusal(file, error)
      // With several files, one bad file does not stop the rest.
      if (options.files.length === 1) throw new UsageError(message, { cause: error })
      if (!options.json) shell.err(`meldkit: ${escapeControls(message)}\n`)
      data.push({ file, error: message })
      codes.push(exitCode.usage)
    }
  }
  if (options.json) shell.out(`${JSON.stringify({ guarantee: commonOf([...guarantees]), files: data }, null, 2)}\n`)
  return worst(codes)
}

/** Returns undefined if the files were checked against different guarantees. */
function commonOf([first, ...others]: readonly GuaranteeName[]): GuaranteeName | undefined {
  return others.length === 0 ? first : undefined
}

interface Asked extends CheckedFile {
  readonly asked: GuaranteeName
}

async function checkFile(file: string, options: CheckOptions, shell: Shell): Promise<Asked> {
  const history = readHistory(file, await shell.read(file), options.format)
  const { guarantee = usualGuarantee(history) } = options
  const modelName = searches(guarantee) ? (options.model ?? fittingModel(history)) : undefined
  const bar = progressBar(shell)
  const verdict = await decide(file, { guarantee }, questionOf(history, modelName, options), shell, bar)
  bar.clear()
  const model = history.length > 0 && modelName !== undefined && { model: modelName }
  const checked = { file, history, verdict, asked: guarantee, ...model }
  if (verdict.kind === 'ok' && !history.some(hasResult)) {
    const reason = history.length === 0 ? emptyText : 'There is nothing to check: no operation returned a result.'
    return { ...checked, verdict: { kind: 'unknown', guarantee: verdict.guarantee, steps: 0, reason } }
  }
  if (verdict.kind !== 'violation') return checked
  const html = join(options.out, `${fileName(file === '-' ? 'stdin' : file)}.html`)
  await shell.write(html, historyHtml(history, verdict))
  return { ...checked, html }
}

/** True if an operation observed something that could contradict a guarantee. */
function hasResult({ name, outcome, output, seen, version }: Operation): boolean {
  if (outcome !== 'ok') return false
  if (isReadName(name) || (seen ?? version) !== undefined) return true
  if (name === 'txn') return Array.isArray(output) && output.some(([step]) => step === 'r')
  return typeof output === 'boolean' && ['cas', 'add', 'remove'].includes(name)
}

function questionOf(history: History, model: ModelName | undefined, { initial, steps }: CheckOptions) {
  return {
    history,
    initial: initial?.value ?? null,
    model: () => modelOf(model ?? 'register', history, initial),
    stepsMax: steps,
  }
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


export interface CheckOptions {
  readonly files: readonly string[]
  /** Default: chosen from the operation names, like `model`. */
  readonly guarantee?: GuaranteeName
  readonly model?: ModelName
  /** Overrides the model's initial value. It is wrapped because it may be any JSON. */
  readonly initial?: { readonly value: unknown }
  readonly steps: number
  readonly format: HistoryFormat | 'auto'
  readonly out: string
  readonly json: boolean
}

const types = {
  guarantee: 'string',
  model: 'string',
  initial: 'string',
  steps: 'string',
  format: 'string',
  out: 'string',
  json: 'boolean',
  debug: 'boolean',
} as const

const stepsDefault = 20_000_000

function checkOptions(args: readonly string[]): CheckOptions {
  const { values, files } = parseCommand('check', args, types)
  if (files.length === 0) {
    throw new UsageError(
      'meldkit check needs at least one file, or - for standard input. Run `npx meldkit help check`.',
    )
  }
  const { guarantee, model, initial, steps, format = 'auto' } = values
  return {
    files,
    ...(guarantee !== undefined && { guarantee: oneOf('guarantee', guarantee, guaranteeNames) }),
    ...(model !== undefined && { model: oneOf('model', model, modelNames) }),
    ...(initial !== undefined && { initial: { value: jsonValue(initial) } }),
    steps: steps === undefined ? stepsDefault : wholeNumber('steps', steps, 1),
    format: oneOf('format', format, ['auto', ...historyFormats] as const),
    out: values.out ?? 'meldkit-report',
    json: values.json === true,
  }
}

function jsonValue(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    throw new UsageError(`--initial needs JSON, such as 0 or '"a"', got ${JSON.stringify(text)}: ${messageOf(error)}.`)
  }
}


export interface CheckedFile {
  readonly file: string
  readonly history: History
  readonly verdict: Verdict
  /** The model, where the checker has one. */
  readonly model?: ModelName
  /** The path of the HTML report. */
  readonly html?: string
}

/** Further operations appear only in the HTML report. */
const listedMax = 20

/** An empty history does not pass, because it usually means that the recorder is broken. */
const emptyText = 'There is nothing to check: the history has no operations.'

function checkedLine({ file, verdict, history, html }: CheckedFile): string {
  if (history.length === 0) return `${escapeControls(file)}: ${emptyText}\n`
  const { kind, guarantee, steps } = verdict
  const size = `${counted(history.length, 'operation')}, ${counted(steps, 'step')}`
  const what = kind === 'ok' ? 'ok' : kind === 'unknown' ? 'unknown' : `violated (${verdict.anomaly})`
  return `${escapeControls(`${file}: ${guarantee}: ${what} (${size})${html === undefined ? '' : `; see ${html}`}`)}\n`
}

function checkedText(checked: CheckedFile): string {
  const { file, history, verdict, model, html } = checked
  if (history.length === 0) return checkedLine(checked)
  const keys = counted(new Set(history.map(({ key }) => key)).size, 'key')
  const processes = counted(new Set(history.map(operation => operation.process)).size, 'process', 'processes')
  const as = model === undefined ? '' : `, as ${model}`
  const lines = [
    `${file}: ${counted(history.length, 'operation')} of ${processes} on ${keys}${as}.`,
    `${verdictText(verdict)} (${counted(verdict.steps, 'step')})`,
  ]
  if (verdict.kind === 'violation') {
    const { operations } = verdict
    lines.push('', `Smallest violation found, ${counted(operations.length, 'operation')}:`)
    for (const operation of operations.slice(0, listedMax)) lines.push(`  ${operationText(operation)}`)
    if (operations.length > listedMax) lines.push(`  and ${operations.length - listedMax} more`)
  }
  if (html !== undefined) lines.push('', `Wrote ${html} (open it in a browser).`)
  return `${lines.map(escapeControls).join('\n')}\n`
}

/** Builds the `--json` output. It omits the valid order, which is as long as the history. */
function checkedData({ file, history, verdict, model, html }: CheckedFile): Readonly<Record<string, unknown>> {
  const { order: _, ...told } = { order: undefined, ...verdict }
  return { file, operations: history.length, model, verdict: told, html }
}


const growth = 4

/**
 * Restarts a search with growing step limits, to show progress in between. With a factor of four, the repeated work is
 * at most a third of the last search.
 */
export async function decide(
  file: string,
  { guarantee }: { readonly guarantee: GuaranteeName },
  question: Question,
  shell: Shell,
  bar: ProgressBar,
  firstSteps = 250_000,
): Promise<Verdict> {
  const { stepsMax } = question
  if (!searches(guarantee)) return ask(guarantee, question)
  for (let steps = firstSteps; steps < stepsMax; steps *= growth) {
    const verdict = ask(guarantee, { ...question, stepsMax: steps })
    if (verdict.kind !== 'unknown') return verdict
    bar.show(() => ({
      part: steps / stepsMax,
      before: file,
      after: `undecided after ${grouped(steps)} of ${grouped(stepsMax)} steps`,
    }))
    await shell.breathe()
  }
  return ask(guarantee, question)
}

/** Detects the format of a history file, and parses it. */

import { isPair } from '../check/collections'
import type { History, Operation } from '../check/history'
import { type ParseHistoryOptions, parseHistory } from '../check/history-text'
import { isMismatch, mismatch } from '../check/jepsen-events'
import { isReadName, isWriteName } from '../check/validation'
import { ednEvents, isEdn, logEvents, loggedEvent, type RecordedEvent } from './read-events'
import { usageError } from './shell'

export interface ReadOptions extends ParseHistoryOptions {
  /** True if the guarantee depends neither on times nor on the order of a process. */
  readonly ignoresOrder?: boolean
}

interface Open {
  readonly event: RecordedEvent
  readonly call: number
}

/** Pairs invocations with outcomes, using event indexes as times. `info` or a missing outcome means unknown. */
function eventHistory(path: string, events: readonly RecordedEvent[], strictCas: boolean): History {
  const open = new Map<string, Open>()
  const history: Operation[] = []
  // After an unknown outcome, the same process number continues under a new name.
  const generations = new Map<string, number>()
  const processName = (process: string): string =>
    generations.has(process) ? `${process}.${generations.get(process)}` : process
  for (const [at, event] of events.entries()) {
    const { process, type, line } = event
    const opened = open.get(process)
    if (type === 'invoke') {
      if (opened !== undefined)
        usageError(
          `${path}:${line}: process ${process} invokes ${event.name} while its ${opened.event.name} ` +
            `of line ${opened.event.line} is open. A process can have only one open operation.`,
        )
      open.set(process, { event, call: at })
      continue
    }
    // Fault injectors log their actions as `info` under names of their own.
    if (opened === undefined && type === 'info' && !/^\d+$/.test(process)) continue
    if (opened === undefined || (event.name !== undefined && opened.event.name !== event.name)) {
      const name = event.name ?? 'an operation'
      usageError(`${path}:${line}: process ${process} has an outcome of ${name}, which it did not invoke.`)
    }
    open.delete(process)
    const operation = operationOf(opened, processName(process), event, at)
    if (operation.outcome === 'unknown') generations.set(process, (generations.get(process) ?? 0) + 1)
    const isFalse = strictCas && type === 'fail' && isMismatch(operation.name, event.value, event.error)
    history.push(isFalse ? { ...operation, ...mismatch } : operation)
  }
  for (const [process, opened] of open) history.push(operationOf(opened, processName(process), undefined, 0))
  return history
}

function operationOf({ event, call }: Open, process: string, end: RecordedEvent | undefined, at: number): Operation {
  const { key, name = '' } = event
  // A client that chooses the value of a write records it only in the outcome.
  const isChosen = isWriteName(name) && end?.type === 'ok' && typeof end.value !== 'boolean' && end.value !== ':ok'
  const value = event.value ?? (isChosen ? end.value : undefined) ?? event.value
  const hasInput = value !== undefined && (value !== null || isWriteName(name))
  const request = { process, key, name, ...(hasInput && { input: value }), call }
  if (end === undefined || end.type === 'info') return { ...request, outcome: 'unknown' }
  if (end.type === 'ok') {
    const output = outputOf(event, end.value)
    return { ...request, ...(output !== undefined && { output }), outcome: 'ok', return: at }
  }
  return { ...request, outcome: 'failed', return: at }
}

/** Returns the result of an `:ok`. A write repeats its argument there, and so does a `cas` that swapped. */
function outputOf({ name, value: input }: RecordedEvent, value: unknown): unknown {
  if (value === undefined || isReadName(name) || name === 'txn') return value
  // With independent keys, a result follows its key.
  if (isPair(value) && isPair(input) && typeof value[1] === 'boolean' && value[1] !== input[1]) return value[1]
  if (name === 'cas') return value !== false
  return typeof value === 'boolean' && value !== input ? value : undefined
}

/** Elle accepts transactions without invocations. Their order is unknown, so they all overlap. */
function unorderedHistory(path: string, events: readonly RecordedEvent[], { ignoresOrder }: ReadOptions): History {
  if (ignoresOrder !== true) {
    usageError(
      `${path}: the transactions have no :invoke events, so their order in time is unknown. ` +
        'Pass --guarantee serializable, snapshot-isolation or read-committed.',
    )
  }
  return events.map((event, at) => operationOf({ event, call: 0 }, `${event.process}.${at}`, event, at))
}

export const historyFormats = ['jsonl', 'jepsen', 'porcupine'] as const

export type HistoryFormat = (typeof historyFormats)[number]

export function readHistory(
  path: string,
  text: string,
  format: HistoryFormat | 'auto',
  options: ReadOptions = {},
): History {
  const known = format === 'auto' ? formatOf(path, text) : format
  if (known === 'jsonl') return parseHistory(text, options)
  const isLog = known === 'jepsen' && !isEdn(text)
  if (isLog && !hasLogLines(text)) {
    usageError(`${path} has no operations in the format ${known}. Choose another format with --format.`)
  }
  const events = isLog ? logEvents(path, text) : ednEvents(path, text)
  const isUnordered = events.length > 0 && events.every(({ name, type }) => name === 'txn' && type !== 'invoke')
  return isUnordered ? unorderedHistory(path, events, options) : eventHistory(path, events, options.strictCas === true)
}

/** A file with only whitespace and comments is an empty history. */
function formatOf(path: string, text: string): HistoryFormat {
  if (isEdn(text)) return 'porcupine'
  const start = startOf(text)
  if (start === '' || /^(\[\s*)?\{\s*["}]|^\[\s*\]/.test(start)) return 'jsonl'
  if (hasLogLines(text)) return 'jepsen'
  usageError(
    `${path}: cannot detect the format. Expected JSON lines, EDN maps, or a Jepsen log; ` +
      `the file starts with ${JSON.stringify(start.slice(0, 40).split('\n')[0])}. Set it with --format.`,
  )
}

const hasLogLines = (text: string): boolean => text.split('\n').some(line => loggedEvent(line) !== undefined)

/** Skips leading whitespace and comments. */
function startOf(text: string): string {
  return text.replace(/^(\s+|(#|\/\/|;).*(\n|$))+/, '')
}

/** Detects the format of a history file, and parses it. */

import { isRecord, times } from '../check/collections'
import type { History, Operation } from '../check/history'
import { eventTypes, parseHistory } from '../check/history-text'
import { isReadName, isWriteName } from '../check/validation'
import { usageError } from './shell'

// Parses the subset of EDN, Clojure's data notation, that recorded histories use. Tags, characters and ratios are not
// supported.

/** Keywords (with their colon) and symbols become strings. Lists and sets become arrays. */
type Edn = null | boolean | number | string | readonly Edn[] | EdnMap

interface EdnMap {
  readonly [key: string]: Edn
}

/** Parses one value at `start`. Returns undefined for invalid syntax. */
function readEdn(text: string, start = 0): readonly [value: Edn, end: number] | undefined {
  const at = skipBlank(text, start)
  // An opening bracket, a string or an atom.
  const token = matchAt(/#?\{|[[(]|"(?:[^"\\]|\\.)*"|[^\s,()[\]{}"]+/suy, text, at)
  if (token === '') return undefined
  const close = closers.get(token)
  if (close === undefined) return [atom(token), at + token.length]
  const items: Edn[] = []
  let end = skipBlank(text, at + token.length)
  while (text[end] !== close) {
    const item = readEdn(text, end)
    if (item === undefined) return undefined
    items.push(item[0])
    end = skipBlank(text, item[1])
  }
  if (token !== '{') return [items, end + 1]
  if (items.length % 2 === 1) return undefined
  return [Object.fromEntries(times(items.length / 2, i => [keyText(items[2 * i]!), items[2 * i + 1]!])), end + 1]
}

const closers = new Map(Object.entries({ '{': '}', '#{': '}', '[': ']', '(': ')' }))
const escapes: Readonly<Record<string, string>> = { n: '\n', t: '\t', r: '\r' }

const keyText = (key: Edn): string => (typeof key === 'string' ? key : JSON.stringify(key))

function endsAt(text: string, end: number): boolean {
  return skipBlank(text, end) === text.length
}

/** Skips whitespace, commas and comments. */
function skipBlank(text: string, start = 0): number {
  return start + matchAt(/(?:[\s,]+|;.*)*/uy, text, start).length
}

function matchAt(sticky: RegExp, text: string, at: number): string {
  sticky.lastIndex = at
  return sticky.exec(text)?.[0] ?? ''
}

function atom(word: string): Edn {
  if (word[0] === '"') return word.slice(1, -1).replace(/\\(.)/gsu, (_, char: string) => escapes[char] ?? char)
  if (word === 'nil') return null
  if (word === 'true' || word === 'false') return word === 'true'
  return /^[-+]?\d+(\.\d+)?([eE][-+]?\d+)?[NM]?$/.test(word) ? Number(word.replace(/[NM]$/, '')) : word
}

// Parses the history files of Jepsen and Porcupine:
//
// - Jepsen's log, with lines such as `… jepsen.util - 0 :invoke :read nil`. Other lines are skipped.
// - EDN maps such as `{:process 0, :type :invoke, :f :get, :key "k", :value nil}`, as in Porcupine's test data and
//   Jepsen's `history.edn`.

const logLine = /\bjepsen\.util:?\s+(?:-\s+)?(\S+)\s+:(\S+)\s+:(\S+)\s*(.*)$/

function isLogLine(line: string): boolean {
  return logLine.test(line)
}

function parseJepsenLog(path: string, text: string): History {
  const events: RecordedEvent[] = []
  for (const [at, content] of text.split(/\r?\n/).entries()) {
    const line = at + 1
    const found = logLine.exec(content)
    if (found === null) continue
    const [, process, type, name, rest] = found as unknown as [string, string, string, string, string]
    const read = rest.trim() === '' ? ([undefined, rest.length] as const) : readEdn(rest)
    if (read === undefined) usageError(`${path}:${line}: cannot read the value ${JSON.stringify(rest)}.`)
    const [value, end] = read
    // Any text after the value is an error message.
    const error = endsAt(rest, end) ? null : rest.slice(end)
    const map = { ':process': process, ':type': `:${type}`, ':f': `:${name}`, ':value': value, ':error': error }
    const event = eventOf(path, line, map)
    if (event !== undefined) events.push(event)
  }
  return eventHistory(path, events)
}

/** Accepts consecutive maps, or a vector of maps. */
function parseEdnMaps(path: string, text: string): History {
  const events: RecordedEvent[] = []
  const start = skipBlank(text)
  const isVector = text[start] === '['
  let at = skipBlank(text, isVector ? start + 1 : start)
  let [line, counted] = [1, 0]
  while (at < text.length && !(isVector && text[at] === ']' && endsAt(text, at + 1))) {
    line += text.slice(counted, at).split('\n').length - 1
    counted = at
    const [map, end] = readEdn(text, at) ?? []
    if (!isRecord(map)) {
      const excerpt = JSON.stringify(text.slice(at, at + 80).split('\n')[0])
      usageError(
        `${path}:${line}: expected a map such as {:process 0, :type :invoke, :f :read, :value nil}, got ${excerpt}.`,
      )
    }
    const event = eventOf(path, line, map as EdnMap)
    if (event !== undefined) events.push(event)
    at = skipBlank(text, end)
  }
  if (isVector && at >= text.length) usageError(`${path}:${line}: the end of the vector, "]", is missing.`)
  return eventHistory(path, events)
}

/** Returns undefined for events that are not from a client, such as those of Jepsen's fault injector, the nemesis. */
function eventOf(path: string, line: number, map: Partial<EdnMap>): RecordedEvent | undefined {
  const {
    ':process': process,
    ':type': type,
    ':f': name,
    ':key': key = '',
    ':value': value,
    ':error': error = null,
  } = map
  const word = bare(type)?.toLowerCase()
  const isNamed = typeof process === 'string' && !/^\d+$/.test(process)
  if (isNamed && (/nemesis/i.test(process) || !eventTypes.includes(word))) return undefined
  if (process === undefined || process === null || !eventTypes.includes(word)) {
    usageError(`${path}:${line}: an event needs :process and a :type of :invoke, :ok, :fail or :info.`)
  }
  const f = bare(name)
  if (f === undefined) usageError(`${path}:${line}: an event needs :f, the name of the operation.`)
  return {
    line,
    process: String(process),
    type: word as RecordedEvent['type'],
    name: f,
    key: keyText(key),
    value: f === 'txn' ? stepsOf(value) : value,
    isPlain: error === null,
  }
}

/** Strips the colon from the step names of a transaction. */
function stepsOf(value: Edn | undefined): Edn | undefined {
  if (!Array.isArray(value)) return value
  return value.map((step: Edn) => (Array.isArray(step) ? [bare(step[0]) ?? null, ...step.slice(1)] : step))
}

function bare(keyword: Edn | undefined): string | undefined {
  return typeof keyword === 'string' ? keyword.replace(/^:/, '') : undefined
}

export interface RecordedEvent {
  readonly line: number
  readonly process: string
  readonly type: 'invoke' | 'ok' | 'fail' | 'info'
  readonly name: string
  readonly key: string
  /** Undefined if the event has no `:value`, which differs from nil. */
  readonly value: Edn | undefined
  /** True if the event has no error message. */
  readonly isPlain: boolean
}

interface Open {
  readonly event: RecordedEvent
  readonly call: number
}

/** Pairs invocations with outcomes, using event indexes as times. `info` or a missing outcome means unknown. */
function eventHistory(path: string, events: readonly RecordedEvent[]): History {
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
    if (opened === undefined || opened.event.name !== event.name) {
      usageError(`${path}:${line}: process ${process} has an outcome of ${event.name}, which it did not invoke.`)
    }
    open.delete(process)
    const operation = operationOf(opened, processName(process), event, at)
    if (operation.outcome === 'unknown') generations.set(process, (generations.get(process) ?? 0) + 1)
    history.push(operation)
  }
  for (const [process, opened] of open) history.push(operationOf(opened, processName(process), undefined, 0))
  return history
}

function operationOf({ event, call }: Open, process: string, end: RecordedEvent | undefined, at: number): Operation {
  const { key, name, value } = event
  const hasInput = value !== undefined && (value !== null || isWriteName(name))
  const request = { process, key, name, ...(hasInput && { input: value }), call }
  if (end === undefined || end.type === 'info') return { ...request, outcome: 'unknown' }
  if (end.type === 'ok') {
    const output = outputOf(event, end.value)
    return { ...request, ...(output !== undefined && { output }), outcome: 'ok', return: at }
  }
  // A `cas` that fails without an error did run: it observed a different value.
  if (name === 'cas' && end.isPlain && Array.isArray(end.value))
    return { ...request, output: false, outcome: 'ok', return: at }
  return { ...request, outcome: 'failed', return: at }
}

/** Returns the result of an `:ok`. A write repeats its argument there, and so does a `cas` that swapped. */
function outputOf({ name, value: input }: RecordedEvent, value: Edn | undefined): Edn | undefined {
  if (value === undefined || isReadName(name) || name === 'txn') return value
  if (name === 'cas') return value !== false
  return typeof value === 'boolean' && value !== input ? value : undefined
}

export const historyFormats = ['jsonl', 'jepsen', 'porcupine'] as const

export type HistoryFormat = (typeof historyFormats)[number]

export function readHistory(path: string, text: string, format: HistoryFormat | 'auto'): History {
  const known = format === 'auto' ? formatOf(path, text) : format
  if (known === 'jsonl') return parseHistory(text)
  const history = known === 'jepsen' && !isEdn(text) ? parseJepsenLog(path, text) : parseEdnMaps(path, text)
  if (history.length === 0 && text.trim() !== '') {
    usageError(`${path} has no operations in the format ${known}. Choose another format with --format.`)
  }
  return history
}

/** A file with only whitespace and comments is an empty history. */
function formatOf(path: string, text: string): HistoryFormat {
  const start = startOf(text)
  if (start === '' || /^(\[\s*)?\{\s*["}]|^\[\s*\]/.test(start)) return 'jsonl'
  if (isEdn(text)) return 'porcupine'
  if (text.split('\n').some(isLogLine)) return 'jepsen'
  usageError(
    `${path}: cannot detect the format. Expected JSON lines, EDN maps, or a Jepsen log; ` +
      `the file starts with ${JSON.stringify(start.slice(0, 40).split('\n')[0])}. Set it with --format.`,
  )
}

const isEdn = (text: string): boolean => /^(\[\s*)?\{\s*:/.test(startOf(text))

/** Skips leading whitespace and comments. */
function startOf(text: string): string {
  return text.replace(/^(\s+|(#|\/\/|;).*(\n|$))+/, '')
}

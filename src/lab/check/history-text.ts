/**
 * Histories as text: JSON, an operation a line or an array of them. The parser also takes lines of events, as recorders of real processes
 * write them while things happen, which are paired into operations.
 */

import { jsonText } from '../../core/codec/byte-values'
import { valuesEqual } from '../../core/codec/value'
import type { History, Operation } from './history'
import { type Line, lineOf, textOf, timeOf, whiteBoxOf, wordOf, written } from './history-fields'

/**
 * The operations as text, one line of JSON each, in their order: {@link parseHistory} gives them back, but for bytes, which
 * come back as records `{ $bytes }`.
 *
 * @example
 * ```ts
 * import { historyText } from 'meldkit/check'
 *
 * historyText([{ process: 'a', key: 'x', name: 'read', output: 3, outcome: 'ok', call: 1, return: 2 }])
 * // '{"process":"a","key":"x","name":"read","output":3,"outcome":"ok","call":1,"return":2}\n'
 * ```
 */
export function historyText(history: History): string {
  return history.map(operation => `${jsonText(written(operation))}\n`).join('')
}

/**
 * The history of a text: JSON, either of operations or of events, not of both. They stand one a line, or in an array, or one
 * after another over several lines. Lines that are empty or start with `#` or `//` are skipped.
 *
 * An operation has the fields of {@link Operation}; `key` is the empty text if left out. The outcome may be in capital letters,
 * and `fail` and `info` stand for `failed` and `unknown`. Other fields are skipped, but for misspelt ones, such as `Output`.
 *
 * An event is `{"type":"invoke", "process", "name", "key"?, "value"?, "time"?}` for a call, and later one of the same process
 * with the type `ok`, `fail` (it certainly had no effect) or `info` (nobody knows) for its end:
 *
 * - `process` is a text or a whole number, `name` may be called `f`, as Jepsen does. Other fields are skipped.
 * - `value` of a call is its input, if it is not null; of an `ok` the output, unless it repeats the input of anything but a
 *   transaction (`txn`). To say exactly what is meant, use `input` and `output` instead. An `ok` may bring `seen`, `dot` and `version`.
 * - `time` stands on all lines or on none; without it, the number of the line is the time.
 * - Whoever had an `info` calls no more. An `info` of a process that has called nothing tells of the test itself, as Jepsen's
 *   nemesis does, and is skipped. What has not ended when the text ends has an unknown outcome.
 *
 * @throws DecodeError `malformed` when one is no JSON object, or its fields are not as said; `offset` is `line 3`, counted
 *   from 1. Whether the operations fit together is for the checkers to say.
 *
 * @example
 * ```ts
 * import { parseHistory } from 'meldkit/check'
 *
 * const events = `
 *   {"type":"invoke","process":0,"f":"write","key":"x","value":3}
 *   {"type":"invoke","process":1,"f":"read","key":"x","value":null}
 *   {"type":"ok","process":1,"f":"read","key":"x","value":3}
 *   {"type":"info","process":0,"f":"write","key":"x","value":3}`
 * parseHistory(events).map(({ process, outcome }) => `${process} ${outcome}`) // => ['0 unknown', '1 ok']
 * parseHistory('{"process":') // => throws DecodeError
 * ```
 */
export function parseHistory(text: string): History {
  const lines = linesOf(text)
  const [first] = lines
  if (first === undefined || !('type' in first.fields) || 'outcome' in first.fields) return lines.map(operationOf)
  const events = eventReader(first)
  lines.forEach(events.take)
  return events.history()
}

function linesOf(text: string): readonly Line[] {
  const lines: JsonItem[] = []
  // A byte order mark may stand before the first line.
  const raw = text.replace(/^\ufeff/, '').split(/\r\n?|\n/)
  for (const [at, each] of raw.entries()) {
    const content = each.trim()
    if (content === '' || content.startsWith('#') || content.startsWith('//')) continue
    // Records over several lines, which begin where the first line does.
    if (lines.length === 0 && (content === '{' || content.startsWith('[')))
      return jsonItems(raw.slice(at).join('\n')).map(item => lineOf(item.content, item.number + at))
    // Lines out of an array end with a comma.
    lines.push({ content: content.replace(/\}\s*,$/, '}'), number: at + 1 })
  }
  return lines.map(({ content, number }) => lineOf(content, number))
}

/** What the words for an outcome mean; those of events are taken as well. */
const outcomes: ReadonlyMap<unknown, Operation['outcome']> = new Map([
  ['ok', 'ok'],
  ['failed', 'failed'],
  ['fail', 'failed'],
  ['unknown', 'unknown'],
  ['info', 'unknown'],
])
const known: readonly string[] = [
  'process',
  'key',
  'name',
  'input',
  'output',
  'outcome',
  'call',
  'return',
  'seen',
  'dot',
  'version',
]

/** The field that a name was to be, if it differs in case or in the order of letters only. */
function meantBy(name: string): string | undefined {
  const letters = (word: string): string => [...word.toLowerCase()].sort().join('')
  return known.find(field => letters(field) === letters(name))
}

function operationOf(line: Line): Operation {
  const { process: who, key = '', name, outcome, call, return: end, seen, dot, version, ...rest } = line.fields
  const { input, output, ...others } = rest
  for (const other of Object.keys(others)) {
    const field = meantBy(other)
    if (field !== undefined) line.refuse(`the field ${field}`, other)
  }
  const told = outcomes.get(wordOf(outcome)) ?? line.refuse('the outcome ok, failed or unknown', outcome)
  return written({
    process: textOf(line, 'process', who),
    key: textOf(line, 'key', key),
    name: textOf(line, 'name', name),
    input,
    output,
    outcome: told,
    call: timeOf(line, 'call', call),
    return: end === undefined ? undefined : timeOf(line, 'return', end),
    ...whiteBoxOf(line, { seen, dot, version }),
  })
}

// From events to operations: a call and, later, what its process was told. What the fields of an event mean is said at
// `parseHistory`.

/** Takes events in their order. */
export interface EventReader {
  readonly take: (line: Line) => void
  /** The operations by call; those that did not end are unknown. */
  readonly history: () => History
}

/** Makes a reader of the events; the first line says whether they have times. */
function eventReader({ fields: { time: first } }: Line): EventReader {
  const operations: Operation[] = []
  /** Where the operation of a process stands that has not ended, and that of one that must not call again. */
  const open = new Map<string, number>()
  const retired = new Map<string, number>()
  let last = 0

  function timeAt(line: Line): number {
    const { time } = line.fields
    if (first === undefined && time !== undefined) line.refuse('no time, as on the first line', time)
    // Several may stand on one line.
    if (first === undefined) last = Math.max(last + 1, line.number)
    return first === undefined ? last : timeOf(line, 'time', time)
  }

  function invoke(line: Line, who: string, call: number): void {
    const { key = '', name, f = name, value, input = value ?? undefined } = line.fields
    const last = retired.get(who)
    if (open.has(who)) line.refuse('the outcome of the previous call of this process', line.fields)
    if (last !== undefined) line.refuse(`another process, as this one had an info on line ${last}`, who)
    open.set(who, operations.length)
    const asked = { process: who, key: textOf(line, 'key', key), name: textOf(line, 'name or f', f), input }
    operations.push(written({ ...asked, outcome: 'unknown', call }))
  }

  function end(line: Line, who: string, at: number, outcome: Operation['outcome'], time: number): void {
    const called = operations[at] as Operation
    if (time < called.call) line.refuse(`a time of ${called.call} or later, when it was called`, time)
    open.delete(who)
    if (outcome === 'unknown') retired.set(who, line.number)
    else
      operations[at] = written({
        ...called,
        outcome,
        return: time,
        ...(outcome === 'ok' ? answerOf(line, called) : {}),
      })
  }

  return {
    take(line) {
      const outcome = eventOutcomes.get(wordOf(line.fields.type))
      if (outcome === undefined) return line.refuse('the type invoke, ok, fail or info', line.fields.type)
      const who = processOf(line)
      const time = timeAt(line)
      const at = open.get(who)
      if (outcome === '') invoke(line, who, time)
      else if (at !== undefined) end(line, who, at, outcome, time)
      else if (outcome !== 'unknown') line.refuse('an earlier invoke by this process', line.fields)
    },
    history: () => operations.slice(),
  }
}

/** What the types of events say of an operation; a call says nothing yet. */
const eventOutcomes: ReadonlyMap<unknown, Operation['outcome'] | ''> = new Map([
  ['invoke', ''],
  ['ok', 'ok'],
  ['fail', 'failed'],
  ['info', 'unknown'],
])

function processOf(line: Line): string {
  const { process: who } = line.fields
  if (Number.isSafeInteger(who)) return String(who)
  return typeof who === 'string' ? who : line.refuse('a string or an integer as process', who)
}

/** What an `ok` adds. A value that repeats the input says no more than that it happened, but for a transaction that read nothing. */
function answerOf(line: Line, { input, name }: Operation): Partial<Operation> {
  const { value, seen, dot, version } = line.fields
  const isRepeated = name !== 'txn' && input !== undefined && valuesEqual(input, value)
  const output = 'output' in line.fields ? line.fields.output : isRepeated ? undefined : value
  return { output, ...whiteBoxOf(line, { seen, dot, version }) }
}

// Cuts JSON that holds many records into them, each with its line: an array, or objects one after another over several lines, as
// `jq` writes them. So a fault in one of them is named by its line. Left out: whether each is JSON, which its reader finds out.

/** One record as text; `number` is its line, counted from 1. */
export interface JsonItem {
  readonly content: string
  readonly number: number
}

/** The records of a text that starts with `[` or `{`; the last one is empty where the end of an array is missing. */
function jsonItems(text: string): readonly JsonItem[] {
  const isArray = /^\s*\[/.test(text)
  const items: JsonItem[] = []
  let [depth, line] = [0, 1]
  let [from, fromLine] = [0, 1]
  const cut = (end: number, next: number): void => {
    const content = text.slice(from, end)
    const start = content.search(/\S/)
    if (start >= 0) items.push({ content: content.trim(), number: fromLine + linesIn(content.slice(0, start)) })
    from = next
    fromLine = line
  }
  for (const { 0: token, index } of text.matchAll(/"(?:[^"\\]+|\\.)*"?|[{}[\],\n]/gs)) {
    line += linesIn(token)
    if (token === '{' || token === '[') {
      depth++
      if (isArray && depth === 1) from = index + 1
    } else if (token === '}' || token === ']') {
      depth--
      if (depth === 0) cut(isArray ? index : index + 1, index + 1)
    } else if (token === ',' && depth === (isArray ? 1 : 0)) cut(index, index + 1)
  }
  cut(text.length, text.length)
  if (isArray && depth > 0) items.push({ content: '', number: line })
  return items
}

/** What a JSON text holds: its value, or, if it holds several records one after another, an array of them. */
export function jsonOf(text: string): unknown {
  const items = /^\s*\{/.test(text) ? jsonItems(text) : []
  if (items.length < 2) return JSON.parse(text) as unknown
  return items.map(({ content, number }) => {
    try {
      return JSON.parse(content) as unknown
    } catch (error) {
      throw new Error(`line ${number}: ${(error as Error).message}`, { cause: error })
    }
  })
}

function linesIn(text: string): number {
  return text.split('\n').length - 1
}

/** Reads and writes histories as JSON. The parser also pairs invoke and outcome events into operations. */

import { jsonText } from '../../codec/byte-values'
import { DecodeError } from '../../codec/format'
import { isPlainObject, valuesEqual } from '../../codec/value'
import { defined, isCount, isPair } from './collections'
import type { History, Operation } from './history'
import { bare, eventName, eventTypes, eventValue, isMismatch, mismatch } from './jepsen-events'
import { extraFields, isReadName, isWriteName, misnamedField, operationFields } from './validation'

/** One JSON record. `refuse` throws an error with its line number. */
interface Line {
  readonly fields: Readonly<Record<string, unknown>>
  /** Counted from 1. */
  readonly number: number
  readonly refuse: (expected: string, got: unknown) => never
}

/**
 * Parses one record.
 *
 * @throws DecodeError `malformed` if it is not a JSON object.
 */
function lineOf(content: string, number: number): Line {
  const refuse = (expected: string, got: unknown): never => {
    throw new DecodeError('malformed', `line ${number}`, expected, got)
  }
  if (content === '') refuse('the end of the array, "]"', 'the end of the text')
  let json: unknown
  try {
    json = JSON.parse(content)
  } catch {
    refuse(expectedSyntax(content), content)
  }
  if (!isPlainObject(json)) refuse('a JSON object', json)
  // Without a prototype, names such as `constructor` are ordinary fields.
  const fields = Object.assign(Object.create(null) as Record<string, unknown>, json)
  return { fields, number, refuse }
}

/** Describes the expected syntax, with a hint for common mistakes. */
function expectedSyntax(content: string): string {
  if (/,\s*[\]}]/.test(content)) return 'a JSON object without a trailing comma'
  if (/[:,[]\s*-?(NaN|Infinity)\b/.test(content)) return 'a JSON object with null instead of NaN and Infinity'
  return 'a JSON object'
}

/** Puts the fields into their usual order, and drops undefined ones. */
function normalized(operation: { readonly [Field in keyof Operation]?: Operation[Field] | undefined }): Operation {
  const fields = Object.fromEntries(operationFields.map(field => [field, operation[field]]))
  // JSON has no infinity, so an operation that never returned has no return.
  if (fields.return === Infinity) fields.return = undefined
  return defined(fields) as unknown as Operation
}

function textOf(line: Line, field: string, value: unknown): string {
  return typeof value === 'string' ? value : line.refuse(`a string as ${field}`, value)
}

/** Normalizes the case and whitespace of a string, and strips the colon of a keyword. */
function wordOf(value: unknown): unknown {
  return typeof value === 'string' ? value.trim().toLowerCase().replace(/^:/, '') : value
}

/** Rejects unsafe integers, because rounding may have changed their order. */
function timeOf(line: Line, field: string, value: unknown): number {
  const isTime =
    typeof value === 'number' && Number.isFinite(value) && (Number.isSafeInteger(value) || !Number.isInteger(value))
  return isTime
    ? value
    : line.refuse(
        `a number within ±(2^53 - 1) as ${field} (count from the start of the test, or use a coarser unit)`,
        value,
      )
}

/** Validates the optional `seen`, `dot` and `version`, which describe the internals of the tested system. */
function whiteBoxOf(line: Line): Partial<Operation> {
  const { seen, dot, version } = line.fields
  if (seen !== undefined && !isVector(seen)) line.refuse('counters by replica as seen', seen)
  if (dot !== undefined && !(isPair(dot) && typeof dot[0] === 'string' && isCount(dot[1]))) {
    line.refuse('[replica, counter] as dot', dot)
  }
  if (version !== undefined && !(isPair(version) && isCount(version[0]) && typeof version[1] === 'string')) {
    line.refuse('[counter, writer] as version', version)
  }
  return { seen, dot, version } as Partial<Operation>
}

function isVector(value: unknown): boolean {
  return isPlainObject(value) && Object.values(value as object).every(isCount)
}

/**
 * Serializes a history as JSON lines for {@link parseHistory}. Bytes are written as `{ $bytes }` objects and stay
 * objects when parsed.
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
  return history.map(operation => `${jsonText(normalized(withNull(operation)))}\n`).join('')
}

/** JSON has no `undefined`, and a read without an output is rejected. */
function withNull(operation: Operation): Operation {
  const isEmpty = isReadName(operation.name) && operation.outcome === 'ok' && 'output' in operation
  return isEmpty ? { ...operation, output: operation.output ?? null } : operation
}

/** Options of {@link parseHistory}. */
export interface ParseHistoryOptions {
  /**
   * Reads the `fail` event of a `cas` as the result false, if it repeats the input and has no `error`. The register
   * must then have held another value. Default: false, so `fail` means only that the operation had no effect.
   */
  readonly strictCas?: boolean
}

/**
 * Parses a history from JSON lines, a JSON array or consecutive JSON objects. The text holds either operations or
 * events.
 *
 * An operation has the fields of {@link Operation}; `key` defaults to `''`. Outcomes are case-insensitive, and `fail`
 * and `info` mean `failed` and `unknown`. Blank lines, `#` and `//` comments and extra fields are skipped, but
 * misspelled fields such as `Output` throw. So does `value` or `result` in place of `input` or `output`.
 *
 * An event is `{"type":"invoke", "process", "name", "key"?, "value"?, "time"?}`, followed later by an `ok`, `fail` or
 * `info` event of the same process:
 *
 * - `process` and `key` are strings or integers. `f` is an alias of `name`, as in Jepsen. Transactions need no name.
 * - `value` is the input of an `invoke`; null counts only for a write. It is the output of an `ok`.
 * If it repeats the input, a `cas` has returned true and a write has no output.
 * - Use `input` and `output` to be explicit. An `ok` may also have `seen`, `dot` and `version`.
 * - `time` is on all lines or on none. Default: the line number.
 * - A process cannot call again after `info`. An `info` without a call is skipped, and so is the process `nemesis`.
 *   A call without an outcome is `unknown`.
 *
 * @throws DecodeError `malformed` for invalid JSON or fields, with an `offset` such as `line 3`. The checkers validate
 * the order of operations.
 *
 * @example
 * ```ts
 * import { parseHistory } from 'meldkit/check'
 *
 * const history = parseHistory(`
 *   {"type":"invoke","process":0,"f":"write","key":"x","value":3}
 *   {"type":"info","process":0,"f":"write","key":"x","value":3}`)
 * history[0].outcome // => 'unknown'
 * ```
 */
export function parseHistory(text: string): History
/** Parses a history with options, such as `{ strictCas: true }`. */
export function parseHistory(text: string, options: ParseHistoryOptions | undefined): History
// With one signature, `texts.map(parseHistory)` would not compile.
export function parseHistory(text: string, options?: ParseHistoryOptions): History {
  const lines = linesOf(text)
  const [first] = lines
  if (first === undefined || !('type' in first.fields) || 'outcome' in first.fields) return lines.map(operationOf)
  const events = lines.filter(({ fields }) => wordOf(fields.process) !== 'nemesis')
  return pairEvents(events, options?.strictCas === true)
}

function linesOf(text: string): readonly Line[] {
  const lines: JsonItem[] = []
  // Skip a byte order mark.
  const raw = text.replace(/^\ufeff/, '').split(/\r\n?|\n/)
  for (const [at, each] of raw.entries()) {
    const content = each.trim()
    if (content === '' || content.startsWith('#') || content.startsWith('//')) continue
    // The first line shows that records span several lines.
    if (lines.length === 0 && (content === '{' || content.startsWith('[')))
      return jsonItems(raw.slice(at).join('\n')).map(item => lineOf(item.content, item.number + at))
    // Lines copied from an array end with a comma.
    lines.push({ content: content.replace(/\}\s*,$/, '}'), number: at + 1 })
  }
  return lines.map(({ content, number }) => lineOf(content, number))
}

/** Includes Jepsen's names, `fail` and `info`. */
const outcomes: ReadonlyMap<unknown, Operation['outcome']> = new Map([
  ['ok', 'ok'],
  ['failed', 'failed'],
  ['fail', 'failed'],
  ['unknown', 'unknown'],
  ['info', 'unknown'],
])

/** Finds the field that differs from `name` only in case or in the order of its characters. */
function meantBy(name: string): string | undefined {
  const sorted = (word: string): string => [...word.toLowerCase()].sort().join('')
  return operationFields.find(field => sorted(field) === sorted(name))
}

function operationOf(line: Line): Operation {
  const { process: client, key = '', name, outcome, call, return: end, input, output } = line.fields
  for (const other of extraFields(line.fields)) {
    const field = meantBy(other)
    if (field !== undefined) line.refuse(`the field ${field}`, other)
  }
  const parsedOutcome = outcomes.get(wordOf(outcome)) ?? line.refuse('the outcome ok, failed or unknown', outcome)
  return checkedFields(line, line.fields, {
    process: textOf(line, 'process', client),
    key: textOf(line, 'key', key),
    name: textOf(line, 'name', name),
    input,
    output,
    outcome: parsedOutcome,
    call: timeOf(line, 'call', call),
    return: end === undefined ? undefined : timeOf(line, 'return', end),
    ...whiteBoxOf(line),
  })
}

/** Returns the operation, unless one of the line's other fields seems to hold its input or output. */
function checkedFields(line: Line, others: object, fields: Parameters<typeof normalized>[0]): Operation {
  const operation = normalized(fields)
  const misnamed = misnamedField(operation, extraFields(others))
  return misnamed === undefined ? operation : line.refuse(`the field ${misnamed.meant}`, misnamed.got)
}

/** Pairs each invoke event with its outcome. A call without one stays unknown. */
function pairEvents(lines: readonly Line[], strictCas: boolean): History {
  const hasTimes = lines[0]?.fields.time !== undefined
  const operations: Operation[] = []
  // By process: the index of its open operation, and the line of the `info` after which it must not call again.
  const open = new Map<string, number>()
  const retired = new Map<string, number>()
  let time = 0
  for (const line of lines) {
    const { refuse, fields, number } = line
    const { key = '', name, f: given = name, value, ...others } = fields
    // A colon is part of the name, unless the type shows that keywords have kept theirs.
    const f = eventName(bare(fields.type) === fields.type ? given : bare(given), value)
    const type = wordOf(fields.type)
    if (!eventTypes.includes(type)) refuse('the type invoke, ok, fail or info', fields.type)
    const client = idOf(line, 'process', fields.process)
    if (!hasTimes && fields.time !== undefined) refuse('no time, as on the first line', fields.time)
    // Without times, the line number is the time. It must still increase if one line holds several events.
    time = hasTimes ? timeOf(line, 'time', fields.time) : Math.max(time + 1, number)
    const at = open.get(client)
    if (type === 'invoke') {
      if (at !== undefined) refuse('the outcome of the previous call of this process', fields)
      if (retired.has(client)) refuse(`another process, as this one had an info on line ${retired.get(client)}`, client)
      open.set(client, operations.length)
      const { input = isWriteName(f) ? value : (eventValue(f, value) ?? undefined) } = fields
      const request = { process: client, key: idOf(line, 'key', key), name: textOf(line, 'name or f', f), input }
      operations.push(checkedFields(line, others, { ...request, outcome: 'unknown', call: time }))
    } else if (at !== undefined) {
      const called = operations[at] as Operation
      if (time < called.call) refuse(`a time of ${called.call} or later, when it was called`, time)
      open.delete(client)
      const result = { outcome: outcomes.get(type), return: time, ...(type === 'ok' && answerOf(line, called)) }
      const error = fields.error ?? fields.exception
      const isFalse = strictCas && type === 'fail' && isMismatch(called.name, value ?? fields.input, error)
      if (type === 'info') retired.set(client, number)
      else operations[at] = checkedFields(line, others, { ...called, ...result, ...(isFalse && mismatch) })
    } else if (type !== 'info') refuse('an earlier invoke by this process', fields)
  }
  return operations
}

function idOf(line: Line, field: string, value: unknown): string {
  if (Number.isSafeInteger(value)) return String(value)
  return typeof value === 'string' ? value : line.refuse(`a string or an integer as ${field}`, value)
}

/** Reads the result of an `ok` event. Jepsen repeats the input of a write, and of a `cas` that swapped. */
function answerOf(line: Line, { input, name }: Operation): Partial<Operation> {
  const value = eventValue(name, line.fields.value)
  const isRepeated = name !== 'txn' && !isReadName(name) && input !== undefined && valuesEqual(input, value)
  const { output = !isRepeated ? value : name === 'cas' ? true : undefined } = line.fields
  return { output, ...whiteBoxOf(line) }
}

/** One record as text; `number` is its line, counted from 1. */
export interface JsonItem {
  readonly content: string
  readonly number: number
}

/**
 * Splits an array, or consecutive objects as `jq` writes them, into unparsed records, so that errors can name a line.
 * An unterminated array yields an empty last record.
 */
function jsonItems(text: string): readonly JsonItem[] {
  const isArray = /^\s*\[/.test(text)
  const items: JsonItem[] = []
  let depth = 0
  let line = 1
  let from = 0
  let fromLine = 1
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

/** Parses JSON. Consecutive objects are returned as an array. */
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

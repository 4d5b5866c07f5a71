/**
 * Parses the history files of Jepsen and Porcupine:
 *
 * - Jepsen's log, with lines such as `… jepsen.util - 0 :invoke :read nil`. Other lines are skipped.
 * - EDN maps such as `{:process 0, :type :invoke, :f :get, :key "k", :value nil}`, as in Porcupine's test data and
 *   Jepsen's `history.edn`.
 */

import { isRecord } from '../check/collections'
import { isReadName, isWriteName } from '../check/completeness'
import type { History, Operation } from '../check/history'
import { eventTypes } from '../check/history-text'
import { type Edn, type EdnMap, endsAt, keyText, readEdn, skipBlank } from './edn'
import { usageError } from './usage-error'

const logLine = /\bjepsen\.util:?\s+(?:-\s+)?(\S+)\s+:(\S+)\s+:(\S+)\s*(.*)$/

export function isLogLine(line: string): boolean {
  return logLine.test(line)
}

export function parseJepsenLog(path: string, text: string): History {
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
export function parseEdnMaps(path: string, text: string): History {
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
          `${path}:${line}: process ${process} invokes ${event.name} while its ${opened.event.name} of line ${opened.event.line} is open. A process can have only one open operation.`,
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

/** Reads the events of Jepsen, Knossos, Elle, Maelstrom and Porcupine from EDN maps and from logs. */

import { stripVTControlCharacters } from 'node:util'
import { isRecord } from '../check/collections'
import { bare, eventName, eventTypes, eventValue } from '../check/jepsen-events'
import { type EdnMap, keyText, readEdn, skipBlank } from './edn'
import { usageError } from './shell'

export interface RecordedEvent {
  readonly line: number
  readonly process: string
  readonly type: 'invoke' | 'ok' | 'fail' | 'info'
  /** An outcome may omit it. */
  readonly name: string | undefined
  readonly key: string
  /** Undefined if the event has no `:value`, which differs from nil. */
  readonly value: unknown
  readonly error: unknown
}

/**
 * Each matches the text before an event such as `0 :invoke :read nil`. Other lines of a log can quote operations, so
 * the patterns get stricter as the prefix gets less familiar.
 */
const prefixes: readonly RegExp[] = [
  /\bjepsen\.(?:util|print)\]?:?\s+(?:[-:]\s+)?(?=[^\s{]+\s+:\S+\s+(?::|nil\b)|(?:#[\w.]+ ?)?\{.*:process\s)/,
  // history.txt has no prefix.
  /^\s*(?=\d+\s+:\w+\s+:|(?::nemesis|[\w"][^\s{]*)\s+:(?:invoke|ok|fail|info)\s+[^\s\d])/i,
  /^(?:[^{"]|\{(?!:)){0,400}?[\s\]:](?=(?:\d+|:nemesis)\s+:(?:invoke|ok|fail|info)\s+[:a-z])/i,
]

/** Returns the part of a log's line that is an event. */
export function loggedEvent(colored: string): string | undefined {
  const content = stripVTControlCharacters(colored)
  if (/^\s*(#|\/\/|;)/.test(content)) return undefined
  for (const prefix of prefixes) {
    const found = prefix.exec(content)
    if (found !== null) return content.slice(found.index + found[0].length)
  }
  return undefined
}

/** Skips the lines that are not events. */
export function logEvents(path: string, text: string): readonly RecordedEvent[] {
  return text.split('\n').flatMap((content, at) => {
    const event = loggedEvent(content)
    // The nemesis may log values that are not EDN.
    if (event === undefined || /^:?nemesis\s/.test(event)) return []
    const line = at + 1
    return (
      eventOf(path, line, /^[#{]/.test(event) ? mapAt(path, line, event, 0)[0] : columnsOf(path, line, event)) ?? []
    )
  })
}

function columnsOf(path: string, line: number, event: string): Partial<EdnMap> {
  const [, process, type, name, rest = ''] = /^(\S+)\s+(\S+)\s+(\S+)\s*(.*)$/s.exec(event) ?? []
  const read = rest === '' ? ([undefined, 0] as const) : readEdn(rest)
  if (read === undefined) usageError(`${path}:${line}: cannot read the value ${JSON.stringify(rest.slice(0, 80))}.`)
  const [value, end] = read
  // Any text after the value is an error message.
  const error = /^\s*(nil\s*)?(;|$)/.test(rest.slice(end)) ? null : rest.slice(end)
  return { ':process': process, ':type': type, ':f': name === 'nil' ? null : name, ':value': value, ':error': error }
}

/** Returns the offset of the first event, and the bracket that ends the list of events, if there is one. */
function ednStart(text: string): readonly [at: number, close: string | undefined] {
  // Files may start with the comments of other formats.
  const start = skipBlank(text, /^(?:\s+|(?:#(?![\w:])|\/\/|;).*)*/.exec(text)?.[0].length)
  const close = text[start] === '[' ? ']' : text[start] === '(' ? ')' : undefined
  return [close === undefined ? start : skipBlank(text, start + 1), close]
}

export function isEdn(text: string): boolean {
  const [at, close] = ednStart(text)
  return text[at] === '{' ? text[skipBlank(text, at + 1)] === ':' : text[at] === close
}

/** Accepts consecutive maps, or a vector or list of maps. */
export function ednEvents(path: string, text: string): readonly RecordedEvent[] {
  const events: RecordedEvent[] = []
  const [start, close] = ednStart(text)
  let at = start
  let line = 1
  let counted = 0
  while (at < text.length && !(text[at] === close && skipBlank(text, at + 1) === text.length)) {
    line += text.slice(counted, at).split('\n').length - 1
    counted = at
    const [map, end] = mapAt(path, line, text, at)
    const event = eventOf(path, line, map)
    if (event !== undefined) events.push(event)
    at = skipBlank(text, end)
  }
  if (close !== undefined && at >= text.length) {
    usageError(`${path}:${line}: the end of the ${close === ']' ? 'vector' : 'list'}, "${close}", is missing.`)
  }
  return events
}

function mapAt(path: string, line: number, text: string, at: number): readonly [map: EdnMap, end: number] {
  const read = readEdn(text, at)
  if (read !== undefined && isRecord(read[0])) return [read[0] as EdnMap, read[1]]
  const excerpt = JSON.stringify(text.slice(at, at + 80).split('\n')[0])
  usageError(
    `${path}:${line}: expected a map such as {:process 0, :type :invoke, :f :read, :value nil}, got ${excerpt}.`,
  )
}

/** Returns undefined for events that are not from a client, such as those of Jepsen's fault injector, the nemesis. */
function eventOf(path: string, line: number, map: Partial<EdnMap>): RecordedEvent | undefined {
  const { ':key': key = '', ':value': value, ':error': error, ':exception': exception } = map
  const name = eventName(bare(map[':f']), value)
  // Elle's examples of one client name no process.
  const process = map[':process'] ?? (name === 'txn' ? 0 : undefined)
  const type = bare(keyText(map[':type'] ?? null).toLowerCase())
  const isNamed = typeof process === 'string' && !/^\d+$/.test(process)
  if (isNamed && (/nemesis/i.test(process) || !eventTypes.includes(type))) return undefined
  if (process === undefined || !eventTypes.includes(type)) {
    usageError(`${path}:${line}: an event needs :process and a :type of :invoke, :ok, :fail or :info.`)
  }
  if (typeof name !== 'string' && type === 'invoke') {
    usageError(`${path}:${line}: an event needs :f, the name of the operation.`)
  }
  return {
    line,
    process: keyText(process),
    type: type as RecordedEvent['type'],
    name: typeof name === 'string' ? name : undefined,
    key: keyText(key),
    value: eventValue(name, value),
    error: error ?? exception,
  }
}

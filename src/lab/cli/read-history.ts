/** Reads a history in any of the known formats, and finds out which one it is. */
import type { History } from '../check/history'
import { parseHistory } from '../check/history-text'
import { isLogLine, parseEdnMaps, parseJepsenLog } from './event-file'
import { UsageError } from './usage-error'

/** `jsonl`: an operation a line. `jepsen`: its log, or its EDN. `porcupine`: EDN maps of events. */
export const historyFormats = ['jsonl', 'jepsen', 'porcupine'] as const

/** One of them. */
export type HistoryFormat = (typeof historyFormats)[number]

/** The history that a text holds. */
export function readHistory(path: string, text: string, format: HistoryFormat | 'auto'): History {
  const known = format === 'auto' ? formatOf(path, text) : format
  if (known === 'jsonl') return parseHistory(text)
  const history = known === 'jepsen' && !isEdn(text) ? parseJepsenLog(path, text) : parseEdnMaps(path, text)
  if (history.length === 0 && text.trim() !== '') {
    throw new UsageError(`${path} has no operations in the format ${known}. Choose another format with --format.`)
  }
  return history
}

/** The format, by the first line that holds something; a text without any is an empty history. */
function formatOf(path: string, text: string): HistoryFormat {
  const start = startOf(text)
  if (start === '' || /^(\[\s*)?\{\s*["}]|^\[\s*\]/.test(start)) return 'jsonl'
  if (isEdn(text)) return 'porcupine'
  if (text.split('\n').some(isLogLine)) return 'jepsen'
  throw new UsageError(
    `${path}: cannot detect the format. Expected JSON lines, EDN maps, or a Jepsen log; the file starts with ${JSON.stringify(start.slice(0, 40).split('\n')[0])}. Set it with --format.`,
  )
}

const isEdn = (text: string): boolean => /^(\[\s*)?\{\s*:/.test(startOf(text))

/** The text without the blanks and comments in front. */
function startOf(text: string): string {
  return text.replace(/^(\s+|(#|\/\/|;).*(\n|$))+/, '')
}

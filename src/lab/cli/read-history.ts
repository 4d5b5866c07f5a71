/** Detects the format of a history file, and parses it. */
import type { History } from '../check/history'
import { parseHistory } from '../check/history-text'
import { isLogLine, parseEdnMaps, parseJepsenLog } from './event-file'
import { usageError } from './usage-error'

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
    `${path}: cannot detect the format. Expected JSON lines, EDN maps, or a Jepsen log; the file starts with ${JSON.stringify(start.slice(0, 40).split('\n')[0])}. Set it with --format.`,
  )
}

const isEdn = (text: string): boolean => /^(\[\s*)?\{\s*:/.test(startOf(text))

/** Skips leading whitespace and comments. */
function startOf(text: string): string {
  return text.replace(/^(\s+|(#|\/\/|;).*(\n|$))+/, '')
}

/** Numbers, counts, tables and file names as the terminal shows them. */

import { escapeControls } from '../../core/base/escape'
import { times } from '../check/collections'
import { numberText } from '../check/report-text'

export function perSecond(count: number, ms: number): string {
  const rate = (count * 1000) / Math.max(ms, 1)
  return rate < 10 ? rate.toFixed(1) : numberText(Math.round(rate))
}

/** Formats a duration as `0:09` or `1:02:03`. */
export function clockText(ms: number): string {
  const seconds = Math.ceil(ms / 1000)
  const two = (part: number) => String(part).padStart(2, '0')
  const minutes = Math.floor(seconds / 60)
  if (minutes < 60) return `${minutes}:${two(seconds % 60)}`
  return `${Math.floor(minutes / 60)}:${two(minutes % 60)}:${two(seconds % 60)}`
}

/** The first and last columns are left-aligned. The rest hold numbers and are right-aligned. */
export function table(rows: readonly (readonly string[])[]): string {
  const columns = Math.max(...rows.map(row => row.length))
  const widths = times(columns, at => Math.max(...rows.map(row => (row[at] ?? '').length)))
  const cell = (text: string, at: number) => {
    return at === 0 || at === columns - 1 ? text.padEnd(widths[at]!) : text.padStart(widths[at]!)
  }
  return rows.map(row => `${row.map(cell).join('  ').trimEnd()}\n`).join('')
}

export function indented(text: string): string {
  return text.replace(/^(?=.)/gm, '  ')
}

export function fileName(name: string): string {
  return name.replace(/[^\p{L}\p{N}._-]+/gu, '-').replace(/^[-.]+|-+$/g, '') || 'unnamed'
}

/** Escapes all control characters except line breaks, so that untrusted text cannot control the terminal. */
export function shownLines(text: string): string {
  return text.replace(/[^\n]+/g, escapeControls)
}

/** Wraps at `width` columns, and indents each line with `by`. */
export function wrapped(text: string, width: number, by: string): string {
  const lines: string[] = []
  for (const word of text.split(' ')) {
    const line = lines.at(-1)
    if (line !== undefined && line.length + 1 + word.length <= width) lines[lines.length - 1] = `${line} ${word}`
    else lines.push(by + word)
  }
  return lines.join('\n')
}

export const prettyJson = (value: unknown): string => `${JSON.stringify(value, null, 2)}\n`

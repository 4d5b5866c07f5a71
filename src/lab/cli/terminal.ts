/** Terminal output: tables, durations, escaping and the progress bar. */

import { escapeControls } from '../../core/base/log-text'
import { times } from '../check/collections'
import { cutText, numberText } from '../check/report-text'
import type { Shell } from './shell'

export interface Progress {
  /** From 0 to 1; undefined when no end is known. */
  readonly part?: number | undefined
  /** The texts around the bar. */
  readonly before: string
  readonly after: string
}

/** `show` is throttled. Call `clear` before any other output. */
export interface ProgressBar {
  readonly show: (progress: Progress) => void
  readonly clear: () => void
}

const barWidth = 24
const terminalEveryMs = 100
const lineEveryMs = 5000

export function progressLine({ part, before, after }: Progress, columns: number): string {
  const done = Math.round(Math.min(Math.max(part ?? 0, 0), 1) * barWidth)
  const bar = part === undefined ? '' : `${'█'.repeat(done)}${'░'.repeat(barWidth - done)}  `
  return cutText(escapeControls(`${before}  ${bar}${after}`), columns - 1)
}

export function progressBar(shell: Shell): ProgressBar {
  const started = shell.now()
  let shown = -Infinity
  let drawn = false
  return {
    show(progress) {
      const columns = shell.columns()
      const now = shell.now()
      if (columns === undefined) {
        if (now - Math.max(shown, started) < lineEveryMs) return
        const { before, after } = progress
        shell.err(`${escapeControls(`${before}  ${after}`)}\n`)
      } else {
        if (now - shown < terminalEveryMs) return
        shell.err(`\r${progressLine(progress, columns)}\u001b[K`)
        drawn = true
      }
      shown = now
    },
    clear() {
      if (drawn) shell.err('\r\u001b[K')
      drawn = false
    },
  }
}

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

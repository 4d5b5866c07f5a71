/** Shows progress on standard error: a bar on a terminal, and otherwise one line every few seconds. */

import { escapeControls } from '../../core/base/escape'
import { cutText } from '../check/report-text'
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

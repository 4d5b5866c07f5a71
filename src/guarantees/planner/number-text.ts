/** Formats durations and percentages with about two significant digits. */

import type { QuantilesMs } from './trials'

/** Milliseconds with a unit: `0.4 ms`, `41 ms`, `1.2 s`, `5 min`. */
export function msText(ms: number): string {
  if (ms >= 100_000) return `${rounded(ms / 60_000)} min`
  return ms >= 1000 ? `${rounded(ms / 1000)} s` : `${rounded(ms)} ms`
}

export const rangeText = ({ p50, p99 }: QuantilesMs): string => `${msText(p50)} (p99 ${msText(p99)})`

export function rounded(value: number): string {
  if (value >= 10 || Number.isInteger(value)) return String(Math.round(value))
  if (value >= 0.95) return String(Math.round(value * 10) / 10)
  return value < 0.005 ? 'under 0.01' : String(Math.round(value * 100) / 100)
}

/** Adds digits as needed, so that only exact values appear as 0 % or 100 %. */
export function percentText(fraction: number): string {
  if (fraction <= 0) return '0 %'
  if (fraction >= 1) return '100 %'
  for (let scale = 1; scale <= 1e6; scale *= 10) {
    const shown = Math.round(fraction * 100 * scale)
    // The distance to the nearer of 0 % and 100 % must be visible.
    if (Math.min(shown, 100 * scale - shown) >= (scale === 1 ? 10 : 1)) return `${shown / scale} %`
  }
  return fraction > 0.5 ? 'nearly 100 %' : 'nearly 0 %'
}

/**
 * Times and parts as people read them: as exact as matters, and never 100 % of what is not all.
 */

/** Milliseconds with a unit: `0.4 ms`, `41 ms`, `1.2 s`, `5 min`. */
export function msText(ms: number): string {
  if (ms >= 100_000) return `${rounded(ms / 60_000)} min`
  return ms >= 1000 ? `${rounded(ms / 1000)} s` : `${rounded(ms)} ms`
}

/** At least two digits, and none that tell nothing. */
export function rounded(value: number): string {
  if (value >= 10 || Number.isInteger(value)) return String(Math.round(value))
  if (value >= 0.95) return String(Math.round(value * 10) / 10)
  return value < 0.005 ? 'under 0.01' : String(Math.round(value * 100) / 100)
}

/**
 * A part of all in percent, with so many digits that what is less than all does not look like all, nor a little like
 * nothing.
 */
export function percentText(part: number): string {
  if (part <= 0) return '0 %'
  if (part >= 1) return '100 %'
  for (let scale = 1; scale <= 1e6; scale *= 10) {
    const shown = Math.round(part * 100 * scale)
    // Two digits of what is missing or there, whichever is less.
    if (Math.min(shown, 100 * scale - shown) >= (scale === 1 ? 10 : 1)) return `${shown / scale} %`
  }
  return part > 0.5 ? 'nearly 100 %' : 'nearly 0 %'
}

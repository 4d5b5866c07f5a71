/** Formats numbers and values for reports. It avoids `Intl`, so the output is the same on every JavaScript engine. */
import { jsonText } from '../../codec/byte-values'

export function cutText(text: string, max: number): string {
  return text.length > max ? `${text.slice(0, max - 1)}…` : text
}

/** Formats microseconds: `870 µs`, `12.4 ms`, `3.2 s`, `2 days`. */
export function durationText(us: number): string {
  if (us < 1000) return `${us} µs`
  if (us < 1_000_000) return `${short(us / 1000)} ms`
  if (us < 86_400_000_000) return `${short(us / 1_000_000)} s`
  return countText(short(us / 86_400_000_000), 'day')
}

/** A number with its noun: `1 step`, `2,500 steps`. */
export function countText(count: number | string, one: string, many = `${one}s`): string {
  return `${typeof count === 'number' ? numberText(count) : count} ${Number(count) === 1 ? one : many}`
}

export function capitalized(text: string): string {
  return text.slice(0, 1).toUpperCase() + text.slice(1)
}

/** A whole number with commas between groups of three digits. */
export function numberText(value: number): string {
  return String(value).replace(/\B(?=(\d{3})+$)/g, ',')
}

/** Formats a value as JSON, but a single word without quotes. */
export function labelText(value: unknown): string {
  if (typeof value === 'string' && /^[\w-]+$/.test(value)) return value
  return jsonText(value) ?? String(value)
}

/** About three digits, without zeros at the end. */
function short(value: number): string {
  return String(Number(value.toFixed(value < 10 ? 2 : value < 100 ? 1 : 0)))
}

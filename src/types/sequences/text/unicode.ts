/** Helpers for UTF-16 surrogate pairs. */
import { isWellFormed } from '../../../clocks/replica-id'

/** Replaces lone surrogates with U+FFFD. */
export function wellFormed(text: string): string {
  if (text.length === 1) return isSurrogate(text.charCodeAt(0)) ? '\ufffd' : text
  // Without the flag u the class matches every half; a pair is matched first, and stays.
  return isWellFormed(text)
    ? text
    : text.replace(/[\ud800-\udbff][\udc00-\udfff]|[\ud800-\udfff]/g, unit => (unit.length === 2 ? unit : '\ufffd'))
}

/** Returns true for the first half of a surrogate pair. */
export function isHigh(unit: number): boolean {
  return (unit & 0xfc00) === 0xd800
}

/** Returns true for the second half of a surrogate pair. */
export function isLow(unit: number): boolean {
  return (unit & 0xfc00) === 0xdc00
}

export function isSurrogate(unit: number): boolean {
  return (unit & 0xf800) === 0xd800
}

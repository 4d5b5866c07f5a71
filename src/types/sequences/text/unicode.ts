/**
 * Well-formed text out of any: lone halves of surrogate pairs become the replacement character.
 */
import { isWellFormed } from '../../../clocks/replica-id'

/** The text itself when it is well-formed. */
export function wellFormed(text: string): string {
  if (text.length === 1) return isSurrogate(text.charCodeAt(0)) ? '\ufffd' : text
  // Without the flag u the class matches every half; a pair is matched first, and stays.
  return isWellFormed(text)
    ? text
    : text.replace(/[\ud800-\udbff][\udc00-\udfff]|[\ud800-\udfff]/g, unit => (unit.length === 2 ? unit : '\ufffd'))
}

/** Whether a UTF-16 unit is the first half of a surrogate pair. */
export function isHigh(unit: number): boolean {
  return (unit & 0xfc00) === 0xd800
}

/** Whether it is the second half. */
export function isLow(unit: number): boolean {
  return (unit & 0xfc00) === 0xdc00
}

/** Whether it is either half. */
export function isSurrogate(unit: number): boolean {
  return (unit & 0xf800) === 0xd800
}

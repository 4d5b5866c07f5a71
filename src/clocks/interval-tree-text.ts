/**
 * The text form of a stamp is `id;event`, as in the paper but without spaces. An id is `0`, `1` or `(left,right)`. An
 * event is a number or `(base,left,right)`. Each stamp has exactly one text. We omit the paper's bit encoding, because
 * the library never sends these stamps.
 */
import { invariant, show } from '../core/base/error'
import { readItc } from './input/interval-trees'
import { eventOf, type IntervalEvent, type IntervalId, idOf, itcDepthMax, maxOf } from './interval-tree'
import { type ItcStamp, stampOf } from './interval-tree-clock'

/** The longest text that is read, in UTF-16 code units. */
export const itcTextLengthMax = 65_536

/**
 * Formats an interval tree stamp as `id;event`. `parseItc` reads the result.
 *
 * @example
 * ```ts
 * import { itcFork, itcSeed, itcText } from 'meldkit/clocks'
 *
 * itcFork(itcSeed).map(itcText) // => ['(1,0);0', '(0,1);0']
 * ```
 */
export function itcText(stamp: ItcStamp): string {
  const { id, event } = readItc(stamp)
  return `${idText(id)};${eventText(event)}`
}

/**
 * Parses a string from `itcText`.
 *
 * @throws InvariantError `argument` if the string is malformed, not in normal form, longer than 65,536 UTF-16 code
 * units, deeper than 1,000 levels, or has a height above 2^53 - 1.
 *
 * @example
 * ```ts
 * import { itcEvent, itcText, parseItc } from 'meldkit/clocks'
 *
 * itcText(itcEvent(parseItc('(1,0);(0,1,0)'))) // => '(1,0);(0,2,0)'
 * ```
 */
export function parseItc(text: string): ItcStamp {
  const stamp = typeof text === 'string' && text.length <= itcTextLengthMax ? parseLoosely(text) : undefined
  // Only well-formed text in normal form survives the round trip.
  const isCanonical = stamp !== undefined && maxOf(stamp.event) <= Number.MAX_SAFE_INTEGER && itcText(stamp) === text
  invariant(isCanonical, 'argument', () => {
    return `Interval tree clock: expected "id;event" in normal form, as "(1,0);(0,1,0)", got ${show(text)}.`
  })
  return stamp
}

function idText(id: IntervalId): string {
  return typeof id === 'number' ? `${id}` : `(${idText(id.left)},${idText(id.right)})`
}

function eventText(event: IntervalEvent): string {
  return typeof event === 'number' ? `${event}` : `(${event.base},${eventText(event.left)},${eventText(event.right)})`
}

/** Parses valid text correctly, and returns some stamp for any other text. The recursion depth is bounded. */
function parseLoosely(text: string): ItcStamp {
  const tokens = text.matchAll(/\(|\d{1,16}/g)
  const next = (): string | undefined => tokens.next().value?.[0]
  const parseId = (depth: number): IntervalId => {
    const token = next()
    if (token === '(' && depth < itcDepthMax) return idOf(parseId(depth + 1), parseId(depth + 1))
    return token === '1' ? 1 : 0
  }
  const parseEvent = (depth: number): IntervalEvent => {
    const token = next()
    const isNode = token === '(' && depth < itcDepthMax
    return isNode ? eventOf(Number(next()), parseEvent(depth + 1), parseEvent(depth + 1)) : Number(token)
  }
  return stampOf(parseId(0), parseEvent(0))
}

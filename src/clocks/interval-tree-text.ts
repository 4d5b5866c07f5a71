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
  const stamp = typeof text === 'string' && text.length <= itcTextLengthMax ? read(text) : undefined
  // Parsing normalizes the trees, so only text in normal form survives the round trip.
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

/** A parsed id or event: a number, or a node with two or three parts. */
type Parsed = number | readonly Parsed[]

function read(text: string): ItcStamp | undefined {
  const semicolon = text.indexOf(';')
  const id = readId(readTree(text.slice(0, semicolon)))
  const event = readEvent(readTree(text.slice(semicolon + 1)))
  return id === undefined || event === undefined ? undefined : stampOf(id, event)
}

/** Uses a stack instead of recursion, so that deep input cannot overflow the call stack. */
function readTree(text: string): Parsed | undefined {
  const open: Parsed[][] = [[]]
  for (const [token] of text.matchAll(/[0-9]{1,16}|./gs)) {
    const top = open[open.length - 1]!
    if (token === '(') open.push([])
    else if (token === ')') {
      const parent = open[open.length - 2]
      if (parent === undefined) return undefined
      parent.push(top)
      open.pop()
    } else if (token >= '0' && token < ':') top.push(Number(token))
    else if (token !== ',') return undefined
    if (open.length > itcDepthMax + 1) return undefined
  }
  const [root] = open
  return open.length === 1 && root!.length === 1 ? root![0] : undefined
}

function readId(tree: Parsed | undefined): IntervalId | undefined {
  if (tree === 0 || tree === 1) return tree
  if (typeof tree !== 'object' || tree.length !== 2) return undefined
  const left = readId(tree[0])
  const right = readId(tree[1])
  return left === undefined || right === undefined ? undefined : idOf(left, right)
}

function readEvent(tree: Parsed | undefined): IntervalEvent | undefined {
  if (typeof tree === 'number' || tree === undefined) return tree
  const [base, left, right] = [tree[0], readEvent(tree[1]), readEvent(tree[2])]
  if (tree.length !== 3 || typeof base !== 'number' || left === undefined || right === undefined) return undefined
  return eventOf(base, left, right)
}

/**
 * Interval tree clocks track causality among unnamed replicas that join and leave.
 *
 * A stamp has an id, the part of the interval from 0 to 1 that it owns, and an event, a height over that interval. A
 * fork splits the id, a join reunites the parts, and an event raises the height over the owned part. A stamp's size
 * therefore depends only on the live replicas. These clocks are for timestamps: the data types need named replicas.
 *
 * Source: Almeida, Baquero & Fonte, "Interval Tree Clocks" (OPODIS 2008). Unlike the paper, we limit the depth of ids.
 */

import { invariant, show } from '../core/base/error'
import { readItc } from './input/clocks'
import {
  depthOf,
  eventLeq,
  eventOf,
  fill,
  grow,
  type IntervalEvent,
  type IntervalId,
  idOf,
  isLeaf,
  itcDepthMax,
  joinEvents,
  maxOf,
  split,
  unite,
} from './interval-tree'
import { type Order, orderOf } from './version-vector'

// Both trees are in normal form, so equal stamps have equal trees.
/** The stamp of an interval tree clock: the part of the id space that it owns, and the events that it has seen. */
export interface ItcStamp {
  readonly id: IntervalId
  readonly event: IntervalEvent
}

/**
 * The initial stamp of an interval tree clock. It owns the whole id space and has seen no events.
 *
 * @example
 * ```ts
 * import { itcSeed, itcText } from 'meldkit/clocks'
 *
 * itcText(itcSeed) // => '1;0'
 * ```
 */
export const itcSeed: ItcStamp = /* @__PURE__ */ Object.freeze({ id: 1, event: 0 })

// O(depth).
/**
 * Splits a stamp in two: one to keep and one for a new replica.
 *
 * @throws InvariantError `clock-exhausted` if the id is already 1,000 levels deep. Join retired replicas first.
 *
 * @example
 * ```ts
 * import { itcCompare, itcEvent, itcFork, itcSeed } from 'meldkit/clocks'
 *
 * const [alice, bob] = itcFork(itcSeed)
 * itcCompare(itcEvent(alice), itcEvent(bob)) // => 'concurrent'
 * ```
 */
export function itcFork(stamp: ItcStamp): readonly [ItcStamp, ItcStamp] {
  const { id, event } = readItc(stamp)
  invariant(depthOf(id) < itcDepthMax, 'clock-exhausted', () => {
    return (
      `Interval tree clock: expected an id of fewer than ${itcDepthMax} levels to fork. ` +
      'Join retired replicas first.'
    )
  })
  const [left, right] = split(id)
  return [stampOf(left, event), stampOf(right, event)]
}

/**
 * Combines the ids and events of two stamps, for example to retire a replica. Use only the result afterwards.
 *
 * @throws InvariantError `argument` if the ids overlap, as with a stamp and its copy.
 *
 * @example
 * ```ts
 * import { itcFork, itcJoin, itcSeed, itcText } from 'meldkit/clocks'
 *
 * const [left, right] = itcFork(itcSeed)
 * itcText(itcJoin(left, right)) // => '1;0'
 * ```
 */
export function itcJoin(a: ItcStamp, b: ItcStamp): ItcStamp {
  const first = readItc(a)
  const second = readItc(b)
  return stampOf(unite(first.id, second.id), joinEvents(first.event, second.event))
}

/**
 * Returns a stamp with the same events and no id, to attach to a message. It can be joined with any stamp.
 *
 * @example
 * ```ts
 * import { itcEvent, itcPeek, itcSeed, itcText } from 'meldkit/clocks'
 *
 * itcText(itcPeek(itcEvent(itcSeed))) // => '0;1'
 * ```
 */
export function itcPeek(stamp: ItcStamp): ItcStamp {
  return stampOf(0, readItc(stamp).event)
}

/**
 * Returns the stamp after one more local event.
 *
 * @throws InvariantError `argument` if the stamp has no id, like the stamp of a message.
 * @throws InvariantError `clock-exhausted` after a height of 2^53 - 1.
 *
 * @example
 * ```ts
 * import { itcEvent, itcSeed, itcText } from 'meldkit/clocks'
 *
 * itcText(itcEvent(itcSeed)) // => '1;1'
 * ```
 */
export function itcEvent(stamp: ItcStamp): ItcStamp {
  const { id, event } = readItc(stamp)
  invariant(
    id !== 0,
    'argument',
    () => 'Interval tree clock: expected a stamp that owns a part, got a message stamp. Get one from itcFork.',
  )
  invariant(maxOf(event) < Number.MAX_SAFE_INTEGER, 'clock-exhausted', () => {
    return `Interval tree clock: expected a height below 2^53 - 1, got ${show(maxOf(event))}.`
  })
  const filled = fill(id, event)
  // Filling only raises; when it raised nothing, the tree has to grow.
  return stampOf(id, eventLeq(filled, event) ? grow(id, event).event : filled)
}

/**
 * Records a send, and returns the sender's next stamp and the message's stamp. Throws like `itcEvent`.
 *
 * @example
 * ```ts
 * import { itcSeed, itcSend, itcText } from 'meldkit/clocks'
 *
 * itcSend(itcSeed).map(itcText) // => ['1;1', '0;1']
 * ```
 */
export function itcSend(stamp: ItcStamp): readonly [own: ItcStamp, message: ItcStamp] {
  const own = itcEvent(stamp)
  return [own, itcPeek(own)]
}

/**
 * Returns the receiver's stamp after a message arrives. Throws like `itcEvent`.
 *
 * @example
 * ```ts
 * import { itcFork, itcReceive, itcSeed, itcSend, itcText } from 'meldkit/clocks'
 *
 * const [alice, bob] = itcFork(itcSeed)
 * const [, message] = itcSend(alice)
 * itcText(itcReceive(bob, message)) // => '(0,1);1'
 * ```
 */
export function itcReceive(own: ItcStamp, message: ItcStamp): ItcStamp {
  return itcEvent(itcJoin(own, itcPeek(message)))
}

/**
 * Returns true if `b` has seen every event that `a` has seen.
 *
 * @example
 * ```ts
 * import { itcEvent, itcLeq, itcSeed } from 'meldkit/clocks'
 *
 * itcLeq(itcSeed, itcEvent(itcSeed)) // => true
 * ```
 */
export function itcLeq(a: ItcStamp, b: ItcStamp): boolean {
  return eventLeq(readItc(a).event, readItc(b).event)
}

/**
 * Returns the causal order of `a` relative to `b`. Only their events are compared, not their ids.
 *
 * @example
 * ```ts
 * import { itcCompare, itcEvent, itcSeed } from 'meldkit/clocks'
 *
 * itcCompare(itcEvent(itcSeed), itcSeed) // => 'after'
 * ```
 */
export function itcCompare(a: ItcStamp, b: ItcStamp): Order {
  return orderOf(itcLeq(a, b), itcLeq(b, a))
}

function stampOf(id: IntervalId, event: IntervalEvent): ItcStamp {
  return { id, event }
}

// The text form of a stamp is `id;event`, as in the paper but without spaces. An id is `0`, `1` or `(left,right)`. An
// event is a number or `(base,left,right)`. Each stamp has exactly one text. We omit the paper's bit encoding, because
// the library never sends these stamps.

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
  return isLeaf(id) ? `${id}` : `(${idText(id.left)},${idText(id.right)})`
}

function eventText(event: IntervalEvent): string {
  return isLeaf(event) ? `${event}` : `(${event.base},${eventText(event.left)},${eventText(event.right)})`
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

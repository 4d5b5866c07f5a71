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
import { readItc } from './input/interval-trees'
import {
  depthOf,
  eventLeq,
  fill,
  grow,
  type IntervalEvent,
  type IntervalId,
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
  const [first, second] = [readItc(a), readItc(b)]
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

export function stampOf(id: IntervalId, event: IntervalEvent): ItcStamp {
  return { id, event }
}

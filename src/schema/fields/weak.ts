/** Declares weak fields: presence, positions and signals, which may be lost and which expire. */

import { type Duration, duration } from '../../core/base/duration'
import { invariant, show } from '../../core/base/error'
import type { LwwRegister } from '../../types/lww-register'
import type { Presence } from '../../types/presence'
import type { Register } from '../../types/register'
import type { GuaranteeFacts } from '../facts'

/**
 * The data types of weak fields. Each write replaces the writer's previous one, so the next message makes up for a lost
 * one.
 */
export type WeakType = Presence<unknown> | LwwRegister<unknown> | Register<unknown>

/** The declaration of a weak field. */
export interface Weak<T extends WeakType> {
  readonly guarantee: 'weak'
  readonly type: T
  /** The time a value stays visible after its writer last sent it, in milliseconds. */
  readonly expireMs: number
  /** The minimum time between two messages to a peer, in milliseconds. */
  readonly gatherMs: number
  /** True if the writer resends its value while its store is open. */
  readonly isRepeated: boolean
  /** The maximum number of writers. Further writers are ignored. */
  readonly writersMax: number
}

/** Options of `weak`. */
export interface WeakOptions {
  /**
   * The time a value stays visible after its writer last sent it. Default: `'30s'`.
   *
   * @remarks
   * The reader's clock measures this time, and the transit time is added. Setting that clock forward expires values
   * early, until they are resent. A value is forgotten after twice this time.
   *
   * In each such period, 20 idle and fully connected stores send 1,140 messages of 60 bytes. With a server, 20 clients
   * cause 270 messages of 160 bytes, and 100 clients cause 1,600 of 600 bytes.
   */
  readonly expire?: Duration
  /**
   * The minimum time between two messages to a peer. Only the latest value is sent. Default: 0, which batches one event
   * loop tick.
   */
  readonly gather?: Duration
  /**
   * True to resend the value while the store is open, and remove it on `close()`. With false, a value simply expires.
   * Default: true.
   *
   * The value is resent three or four times per `expire`, which also replaces a lost message. With false, only
   * `leave()` removes an entry before it expires.
   */
  readonly repeat?: boolean
  /** The maximum number of writers that a replica keeps, which limits its memory. Default: 1,000. */
  readonly writersMax?: number
}

/**
 * Declares a field for short-lived values, such as online status or cursors. Values are not stored, and they expire.
 *
 * @throws InvariantError `argument` if the type is not `presence`, `lwwRegister` or `register`, if `expire` is not
 * longer than `gather`, or if `writersMax` is not a positive integer.
 * @throws InvariantError `duration` if a duration is invalid.
 *
 * @example
 * ```ts
 * import { presence, weak } from 'meldkit'
 *
 * const schema = { cursors: weak(presence<{ x: number; y: number }>(), { expire: '10s' }) }
 * ```
 *
 * @see docs/guarantees/weak.md
 */
export function weak<T extends WeakType>(type: T, options: WeakOptions = {}): Weak<T> {
  const { expire = '30s', gather = 0, repeat = true, writersMax = 1000 } = options
  invariant(
    ['presence', 'lwwRegister', 'register'].includes(type?.tag),
    'argument',
    () =>
      `Weak: expected presence(), lwwRegister() or register(), got ${show(type?.tag ?? type)}. ` +
      'Other types cannot recover from a lost message. Use eventual() for them.',
  )
  const expireMs = duration(expire)
  const gatherMs = duration(gather)
  invariant(expireMs > gatherMs, 'argument', () => {
    return `Weak: expire must be longer than gather, got expire ${expireMs} ms and gather ${gatherMs} ms.`
  })
  invariant(Number.isSafeInteger(writersMax) && writersMax > 0, 'argument', () => {
    return `Weak: expected writersMax to be a whole number of at least 1, got ${show(writersMax)}.`
  })
  return { guarantee: 'weak', type, expireMs, gatherMs, isRepeated: repeat, writersMax }
}

/** The description for the documentation and the planner. */
export const weakFacts = {
  read: 'value',
  write: 'applied',
  accepts: 'presence, lwwRegister, register',
  promise: 'You see the last value that each peer sent, until it expires.',
  mechanism: 'Sends the latest value of each writer periodically. Stores nothing.',
  partition: 'Works. Values of unreachable peers expire.',
  price: 'Any update may be lost.',
} as const satisfies GuaranteeFacts

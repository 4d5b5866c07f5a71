/**
 * Weak data: presence, positions, signals. What is lost is lost, what is old goes by itself.
 */

import { type Duration, duration } from '../../core/base/duration'
import { invariant, show } from '../../core/base/error'
import type { LwwRegister } from '../../types/lww-register'
import type { Presence } from '../../types/presence'
import type { Register } from '../../types/register'
import type { GuaranteeFacts } from '../facts'

/** The types that weak data may have: what a writer says replaces what it said before, so nothing is lost with a lost message. */
export type WeakType = Presence<unknown> | LwwRegister<unknown> | Register<unknown>

/** Best effort: shown here at once, and to others if it comes through. */
export interface Weak<T extends WeakType> {
  readonly guarantee: 'weak'
  readonly type: T
  /** How long it is shown after its writer was heard last. */
  readonly expireMs: number
  /** At most one message to each peer in this time; of what is said in between the last counts. */
  readonly gatherMs: number
  /** Whether the writer repeats it while it lives, so that it only expires when its writer is gone or out of reach. */
  readonly isRepeated: boolean
  /** Of how many writers something is kept at most; beyond, new ones are not shown. */
  readonly writersMax: number
}

/** How weak data go and come. */
export interface WeakOptions {
  /** How long what a writer said is shown after it was heard last. 30 s if left out. */
  readonly expire?: Duration
  /** How long what is said is gathered: at most one message to each peer in this time. 0 if left out: all of one turn of the event loop. */
  readonly gather?: Duration
  /**
   * Whether a writer repeats what it has said while its store is open. True if left out: then it goes when the store is closed, and
   * expires when the store is gone without a word. With false it expires by its age, as a position that nobody has measured since.
   */
  readonly repeat?: boolean
  /** How many writers are kept at most, so that nobody can fill the memory of others. 1,000 if left out. */
  readonly writersMax?: number
}

/**
 * Declares a datum of which nothing is promised, and which costs next to nothing: who is here, where a pointer is.
 *
 * Under concurrency: of each writer the latest counts. `presence` shows one slot for each store by its name; a register shows the
 * latest of all by stamp, and its initial value when nothing is left.
 *
 * It is not kept on disk, takes no dots, and wakes nobody who listens to other data. What a store says takes at most 4,096 bytes, and
 * costs a message to each peer; while it is repeated, three more in the time after which it expires.
 *
 * @throws InvariantError `argument` when the type is none of presence, lwwRegister and register.
 * @throws InvariantError `duration` when a length of time is none.
 * @throws InvariantError `argument` when it expires at once, or before it is sent; when it may have no writers.
 *
 * @example
 * ```ts
 * import { presence, weak } from 'meldkit'
 *
 * weak(presence<{ x: number; y: number }>(), { expire: '10s' }).expireMs // => 10000
 * ```
 */
export function weak<T extends WeakType>(type: T, options: WeakOptions = {}): Weak<T> {
  const { expire = '30s', gather = 0, repeat = true, writersMax = 1000 } = options
  invariant(['presence', 'lwwRegister', 'register'].includes(type?.tag), 'argument', () => {
    return `Weak: expected presence(), lwwRegister() or register(), got ${show(type?.tag ?? type)}. A message that is lost would be missing for ever; use eventual().`
  })
  const [expireMs, gatherMs] = [duration(expire), duration(gather)]
  invariant(expireMs > gatherMs, 'argument', () => {
    return `Weak: expected it to expire later than it is sent, got expire ${expireMs} ms and gather ${gatherMs} ms.`
  })
  invariant(Number.isSafeInteger(writersMax) && writersMax > 0, 'argument', () => {
    return `Weak: expected writersMax to be a whole number of at least 1, got ${show(writersMax)}.`
  })
  return { guarantee: 'weak', type, expireMs, gatherMs, isRepeated: repeat, writersMax }
}

/** What the documentation and the planner say about this guarantee. */
export const weakFacts = {
  read: 'value',
  write: 'applied',
  accepts: 'presence, lwwRegister, register',
  promise: 'You see the last value that each peer sent, until it expires.',
  mechanism: 'Sends the latest value of each writer periodically. Stores nothing.',
  partition: 'Works. Values of unreachable peers expire.',
  price: 'Any update may be lost.',
} as const satisfies GuaranteeFacts

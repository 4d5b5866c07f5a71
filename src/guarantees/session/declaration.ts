/**
 * Session data: whoever brings a token sees on any replica what it has written and read before.
 */

import type { AnyCrdt } from '../../types/contract'
import type { GuaranteeFacts } from '../facts'

/** Causal data that are read with a token. */
export interface Session<T extends AnyCrdt> {
  readonly guarantee: 'session'
  readonly type: T
}

/**
 * Declares a datum whose readers carry a token from replica to replica, and never see less than before.
 *
 * Under concurrency: by the rule of the type, as causal data. For the holder of a token: it reads its own writes, reads never go
 * back, and its writes are seen after each other and after what it had read, by everybody.
 *
 * @example
 * ```ts
 * import { lwwMap, session } from 'meldkit'
 *
 * session(lwwMap<string>()).guarantee // => 'session'
 * ```
 *
 * @see Terry, Demers, Petersen, Spreitzer, Theimer & Welch, "Session Guarantees for Weakly Consistent Replicated Data" (PDIS 1994).
 */
export function session<T extends AnyCrdt>(type: T): Session<T> {
  return { guarantee: 'session', type }
}

/** What the documentation and the planner say about this guarantee. */
export const sessionFacts = {
  read: 'token',
  write: 'receipt',
  accepts: 'every type',
  promise: 'With a session token, you always see your own writes and what you read before, on any replica.',
  mechanism: 'Causal data, plus a token that records what a client has seen.',
  partition: 'A read waits for missing changes, and fails at its deadline.',
  price: 'Reads may wait after switching replicas. Changes by other users may be out of date.',
} as const satisfies GuaranteeFacts

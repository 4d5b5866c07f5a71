/** Declares session fields: with a token, a client sees its earlier reads and writes on any replica. */

import type { AnyCrdt } from '../../types/contract'
import type { GuaranteeFacts } from '../facts'

/** The declaration of a session field: causal data that is read with a token. */
export interface Session<T extends AnyCrdt> {
  readonly guarantee: 'session'
  readonly type: T
}

// Terry, Demers, Petersen, Spreitzer, Theimer & Welch, "Session Guarantees for Weakly Consistent Replicated Data" (PDIS
// 1994).
/**
 * Declares a field where a client with a session token always sees its own writes, on any server.
 *
 * @example
 * ```ts
 * import { lwwMap, session } from 'meldkit'
 *
 * const schema = { profile: session(lwwMap<string>()) }
 * ```
 *
 * @see docs/guarantees/session.md
 */
export function session<T extends AnyCrdt>(type: T): Session<T> {
  return { guarantee: 'session', type }
}

/** The description for the documentation and the planner. */
export const sessionFacts = {
  read: 'token',
  write: 'receipt',
  accepts: 'every type',
  promise: 'With a session token, you always see your own writes and what you read before, on any replica.',
  mechanism: 'Causal data, plus a token that records what a client has seen.',
  partition: 'A read waits for missing changes, and fails at its deadline.',
  price: 'Reads may wait after switching replicas. Changes by other users may be out of date.',
} as const satisfies GuaranteeFacts

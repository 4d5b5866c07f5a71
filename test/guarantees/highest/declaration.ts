/**
 * A toy guarantee, made by the guide in CONTRIBUTING.md: a high score that never goes down.
 */

import type { GuaranteeFacts } from '../../../src/schema/facts'
import type { Register } from '../../../src/types/register'
import { register } from '../../../src/types/register'

export interface Highest {
  readonly guarantee: 'highest'
  readonly type: Register<number>
  /** Never set. It only declares the type of the field's handle. */
  readonly handle?: HighestHandle
}

export interface HighestHandle {
  readonly value: number
  readonly raise: (score: number) => void
}

export function highest(): Highest {
  return { guarantee: 'highest', type: register(0) }
}

export const highestFacts = {
  read: 'value',
  write: 'applied',
  accepts: 'whole numbers',
  promise: 'A score that a replica has shown never goes down there, and all replicas end up with the highest.',
  mechanism: 'A score is shown once it is on disk, and sent to all peers again and again.',
  partition: 'Works. Both sides merge after they reconnect.',
  price: 'A score is shown only after a write to disk.',
} as const satisfies GuaranteeFacts

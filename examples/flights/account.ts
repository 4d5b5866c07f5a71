// The coordinator's record of a replica: the batches that it was sent, has begun, and has acknowledged.

import type { Batch } from './messages'
import type { Written } from './oracle'

export interface Account {
  isUp: boolean
  instanceId: number
  /** Batches to be handed over. */
  queue: Batch[]
  /** Handed over, and not acknowledged before the replica died. */
  inDoubt: Batch[]
  /** The latest attempt at each batch that it has begun. */
  readonly begun: Map<number, Written>
  readonly acknowledged: Batch[]
  /** The operation ids of its acknowledged changes, and their number when the partition began. */
  readonly operations: string[]
  operationsAtCut: number
}

/** A replica that has just started, and has nothing to do yet. */
export function openAccount(): Account {
  return {
    isUp: true,
    instanceId: 1,
    queue: [],
    inDoubt: [],
    begun: new Map(),
    acknowledged: [],
    operations: [],
    operationsAtCut: 0,
  }
}

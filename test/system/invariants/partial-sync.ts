// What holds in the state of partial sync after each step.

import type { Area, Invariants } from './invariant'

export const invariants = {} satisfies Invariants

export const partialSync: Area = {
  invariants,
  reads: () => [],
  statedIn: ['protocol/partial-sync/state.ts', 'protocol/state/partial-state.ts'],
}

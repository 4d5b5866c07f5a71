// What holds in the state of the strong client after each step.

import type { Area, Invariants } from './invariant'

export const invariants = {} satisfies Invariants

export const strongClient: Area = { invariants, reads: () => [], statedIn: ['guarantees/strong/state/'] }

// A plausible mistake for each invariant of partial sync.

import type { invariants } from '../partial-sync'
import type { Mutants } from './mutant'

export const partialSyncMutants: Mutants<typeof invariants> = {}

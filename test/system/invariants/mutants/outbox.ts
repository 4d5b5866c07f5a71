// A plausible mistake for each invariant of the outbox.

import type { invariants } from '../outbox'
import type { Mutants } from './mutant'

export const outboxMutants: Partial<Mutants<typeof invariants>> = {}

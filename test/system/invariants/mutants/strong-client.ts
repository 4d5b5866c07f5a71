// A plausible mistake for each invariant of the strong client.

import type { invariants } from '../strong-client'
import type { Mutants } from './mutant'

export const strongClientMutants: Mutants<typeof invariants> = {}

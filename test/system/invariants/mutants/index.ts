import type { Mutant } from './mutant'
import { outboxMutants } from './outbox'
import { partialSyncMutants } from './partial-sync'
import { strongClientMutants } from './strong-client'

/** The mutants of all areas, by the sentence that each breaks. */
export const mutants: Readonly<Record<string, Mutant>> = {
  ...outboxMutants,
  ...partialSyncMutants,
  ...strongClientMutants,
}

/**
 * The code that a follower needs after a rejection, or after its authority lost data. A store loads it on first use.
 */

import { compareTakenOver, finishReset, repairOrReset, restartSync } from './reset'
import type { Settling } from './settings'
import { dropEntry, settleOutbox } from './settle'
import { settleAll } from './settle-step'

export const settling: Settling = {
  settleOutbox,
  settleAll,
  dropEntry,
  repairOrReset,
  finishReset,
  compareTakenOver,
  restartSync,
}

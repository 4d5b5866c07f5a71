/**
 * The lazy module that a client needs after a rejection, or after its server has lost data.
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

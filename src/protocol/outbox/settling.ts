/**
 * The lazy module that a client needs after a rejection, or after its server has lost data.
 */

import type { Settling } from './common/settings'
import { settleAll } from './rejections/rebase-entry'
import { dropEntry, settleOutbox } from './rejections/rebase-outbox'
import { repairOrReset } from './repair/client-repair'
import { finishReset } from './repair/client-reset'
import { restartSync } from './repair/client-restart-sync'
import { compareTakenOver } from './repair/tab-take-over'

export const settling: Settling = {
  settleOutbox,
  settleAll,
  dropEntry,
  repairOrReset,
  finishReset,
  compareTakenOver,
  restartSync,
}

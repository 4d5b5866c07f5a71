/** Defines "saved" for receipts, the status and `close`. */

import { type CausalContext, contextLeq, contextsDisjoint, subtractContexts } from '../../clocks/causal-context'
import type { DataClass } from '../../protocol/base/data-class'
import { hasDots } from '../../protocol/base/ledger'
import { confirmedOf, savedOf, shownOf } from '../../protocol/kernel/outbox-context'
import { holderOf, type WithTabs } from '../../protocol/state/tab-state'
import type { NodeInstance } from '../context'

/**
 * Returns the changes that are saved. In a store with a storage, only a finished write adds to them: its own, or one
 * that the tab with the lock has reported. Without a storage, memory counts.
 */
export function onDisk({ shell: { state }, lastSaved }: NodeInstance, of: DataClass): CausalContext {
  return ((state as Partial<WithTabs>).tabs?.saved ?? lastSaved)?.[of] ?? savedOf(state, of)
}

/**
 * Returns true if the only unsaved changes are remote ones that the server has just sent. A client saves those a little
 * later (`protocol/storage/delayed-writes.ts`), and the status must not flicker meanwhile.
 */
export function isOnlyDelayed(instance: NodeInstance, of: DataClass): boolean {
  const { shell, disk } = instance
  const { state } = shell
  const { follower, disk: outboxDisk } = state.outbox[of]
  if (follower === undefined) return false
  if (disk.found !== undefined)
    return disk.failure === undefined && !disk.isReleased && !outboxDisk.isDirty && outboxDisk.writing === undefined
  const { tabs } = state as Partial<WithTabs>
  const saved = onDisk(instance, of)
  if (!(tabs && hasDots(saved) && holderOf({ tabs }) !== undefined)) return false
  const unsaved = subtractContexts(shownOf(state, of).seen, saved)
  if (tabs.due && !contextsDisjoint(unsaved, tabs.due[of])) return false
  const isConfirmed = contextLeq(unsaved, confirmedOf(state, of).seen) && contextsDisjoint(unsaved, follower.unverified)
  return isConfirmed && !unsaved.ids.some(id => tabs.writers.includes(id))
}

/** Defines "saved" for receipts, the status and `close`. */

import type { CausalContext } from '../../clocks/causal-context'
import type { DataClass } from '../../protocol/base/data-class'
import { savedOf } from '../../protocol/kernel/outbox-context'
import type { WithTabs } from '../../protocol/state/tab-state'
import type { NodeInstance } from '../context'

/**
 * Returns the changes that are saved. In a store with a storage, only a finished write adds to them: its own, or one
 * that the tab with the lock has reported. Without a storage, memory counts.
 */
export function onDisk({ shell: { state }, lastSaved }: NodeInstance, of: DataClass): CausalContext {
  return ((state as Partial<WithTabs>).tabs?.saved ?? lastSaved)?.[of] ?? savedOf(state, of)
}

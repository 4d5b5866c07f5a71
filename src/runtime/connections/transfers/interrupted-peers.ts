/** The sender's memory of a break: the peers that may have kept bytes, so that the next link waits for their offer. */

import { memoByIdentity } from '../../../core/base/memo'
import type { Clock } from '../../platform'
import type { FramedLink, FramingSetup } from '../framed-link'
import { keepMs } from './kept-bytes'
import { budgetOf, type Holder, overheadBytes } from './resume-budget'

/** The records of a node, by the name of their peer. */
export const interruptedPeers: (setup: FramingSetup) => Map<string, Holder> = /* @__PURE__ */ memoByIdentity(
  () => new Map(),
)

/** Remembers a link's peer until it answers on another, its bytes expire, or the budget needs the room. */
export function markInterrupted({ setup, name }: FramedLink, clock: Clock): void {
  const peers = interruptedPeers(setup)
  const budget = budgetOf(clock)
  const record: Holder = {
    drop() {
      cancelExpiry()
      peers.delete(name)
      budget.release(record)
    },
  }
  const cancelExpiry = clock.after(keepMs, record.drop, false)
  peers.get(name)?.drop()
  peers.set(name, record)
  budget.add(record, overheadBytes)
}

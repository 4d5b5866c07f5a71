/**
 * Decides when to compact. A change is *stable* once all members have saved it, and then needs no tombstones.
 *
 * Only one member compacts, because each would make the same change. `replica/compact.ts` drops the metadata, and
 * `clocks/matrix-clock.ts` finds the stable changes.
 */

import { contextOf, countDots } from '../../clocks/causal-context'
import { hlcTick, type Stamp } from '../../clocks/hlc'
import { stableVector } from '../../clocks/matrix-clock'
import type { ReplicaId } from '../../clocks/replica-id'
import { copyReplicaMap } from '../../clocks/replica-map'
import { compact } from '../../replica/compact'
import type { AnyCrdt, Horizon } from '../../types/contract'
import type { ClassSettings } from '../kernel/class-settings'
import { note } from '../kernel/effects'
import type { StepContext } from '../kernel/part'
import { isReachable } from '../sync/core/queries'
import type { SyncView } from '../sync/core/sync'
import { keepOwn } from './class-data'
import type { ReplicatedSettings } from './settings'

/** After this much silence from the compacting member, the next one takes over. */
const activeWithinMs = 10_000

/** How long deletions and losing writes wait for the changes of offline clients: 30 days. */
const keptMs = 2_592_000_000

/** Compacts if this node is the compacting member, and enough changes have become stable since the last time. */
export function compactClass(
  context: StepContext,
  settings: ClassSettings,
  { compactDots: dotsMin, isReliable }: Pick<ReplicatedSettings, 'compactDots' | 'isReliable'>,
): void {
  const { of, type } = settings
  const { members } = context
  const { sync, compactedDots } = context[of]
  // During a membership change, a new member may have no data yet.
  if (members.next !== undefined || !isCompactor(context, sync, isReliable)) return
  const stable = stableVector(sync.matrix, { epoch: members.epoch, members: members.members as readonly ReplicaId[] })
  const stableDots = countDots(contextOf(stable))
  if (stableDots < compactedDots + dotsMin) return
  context[of] = { ...context[of], compactedDots: stableDots }
  const [next, delta] = compact(keepingTombstones(type, context.moment.wallMs), sync.replica, stable)
  if (next === sync.replica) return
  note(context, 'compacted')
  keepOwn(context, settings, next, delta)
}

/**
 * Returns a type whose compaction keeps the tombstones that clients need. Stability counts only members, and an offline
 * client may have typed into a range that they deleted.
 */
export function keepingTombstones(type: AnyCrdt, nowMs: number): AnyCrdt {
  const keepsAfter = hlcTick(0 as Stamp, Math.max(0, Math.floor(nowMs) - keptMs))
  const open = (horizon: Horizon): Horizon => Object.assign(copyReplicaMap(horizon), { isOpen: true, keepsAfter })
  return { ...type, compact: (state, horizon) => type.compact(state, open(horizon)) }
}

/** Returns true if this node has the smallest name among the reachable members. */
function isCompactor(
  { self, members: { members }, moment }: StepContext,
  sync: SyncView<AnyCrdt>,
  isReliable: boolean,
): boolean {
  const isActive = (name: string): boolean =>
    isReliable
      ? isReachable(sync, name)
      : (sync.peers.get(name)?.heardMs ?? -Infinity) >= moment.monotonicMs - activeWithinMs
  return members.includes(self) && !members.some(name => name < self && isActive(name))
}

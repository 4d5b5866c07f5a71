/**
 * When a node compacts a class of data: what all members have on disk needs no marks any more.
 *
 * One member does it, since others would only make the same change again. Left out: what goes (`replica/compact.ts`),
 * and what is stable (`clocks/matrix-clock.ts`).
 */

import { contextOf, countDots } from '../../clocks/causal-context'
import { hlcTick, type Stamp } from '../../clocks/hlc'
import { stableVector } from '../../clocks/matrix-clock'
import type { ReplicaId } from '../../clocks/replica-id'
import { copyReplicaMap } from '../../clocks/replica-map'
import { compact } from '../../replica/compact'
import type { AnyCrdt, Horizon } from '../../types/contract'
import { note } from '../effects'
import type { StepContext } from '../part'
import { isReachable } from '../sync/queries'
import { keepOwn } from './class-data'
import type { ClassSettings } from './class-settings'
import type { ReplicatedSettings } from './settings'

/** A member that was not heard for so long does not count as the one that compacts. */
const heardWithinMs = 10_000

/** How long deletions and losing writes wait for the changes of offline clients: 30 days. */
const keptMs = 2_592_000_000

/** Compacts, if this node is to do it and enough has become stable since the last time. */
export function compactClass(
  context: StepContext,
  settings: ClassSettings,
  { compactDots: dotsMin, isReliable }: Pick<ReplicatedSettings, 'compactDots' | 'isReliable'>,
): void {
  const { of, type } = settings
  const { members } = context
  const { sync, compactedDots } = context[of]
  // In a joint epoch a member may be on its way that has nothing yet.
  if (members.next !== undefined || !isFirst(context, settings, isReliable)) return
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
 * Only members count for what is stable. A client may have been offline, and have typed into a range that they have
 * deleted.
 */
export function keepingTombstones(type: AnyCrdt, nowMs: number): AnyCrdt {
  const keepsAfter = hlcTick(0 as Stamp, Math.max(0, Math.floor(nowMs) - keptMs))
  const open = (horizon: Horizon): Horizon => Object.assign(copyReplicaMap(horizon), { isOpen: true, keepsAfter })
  return { ...type, compact: (state, horizon) => type.compact(state, open(horizon)) }
}

/** Whether no member of a smaller name is there. */
function isFirst(
  { self, members, moment, ...context }: StepContext,
  { of }: ClassSettings,
  isReliable: boolean,
): boolean {
  if (!members.members.includes(self)) return false
  return members.members.every(name => {
    if (isReliable) return name >= self || !isReachable(context[of].sync, name)
    const heardMs = context[of].sync.peers.get(name)?.heardMs
    return name >= self || heardMs === undefined || heardMs < moment.monotonicMs - heardWithinMs
  })
}

/**
 * The settings of replicated data, made once from the options of a node.
 */

import type { AnyCrdt } from '../../types/contract'
import { incomingOf, onlyOf } from '../change-filter'
import type { DataClass } from '../node-message'
import type { NodeOptions } from '../node-state'
import { type HeldLimits, heldLimits } from '../node-state'
import type { SyncExtensions } from '../sync/extensions'
import type { SyncOptions } from '../sync/sync'
import { syncMachine } from '../sync/sync-machine'
import type { ClassSettings } from './class-data'
import { sizeProblem } from './memory-limits'
import type { Groups } from './partial-state'

/** The options with their defaults, and the sync machine of each class. */
export interface ReplicatedSettings {
  readonly eventual: ClassSettings
  readonly causal: ClassSettings
  readonly groups: Groups
  readonly compactMs: number
  readonly compactDots: number
  /** See `SyncOptions`. */
  readonly isReliable: boolean
  readonly messageBytes: number | undefined
  readonly limits: HeldLimits
  /** The same for changes that are made here: this node may always be one more writer. */
  readonly ownLimits: HeldLimits
}

export function settingsOf(options: NodeOptions, extensions: SyncExtensions): ReplicatedSettings {
  const { eventual, causal, groupMs = 0, isVolatile = false, compactMs = 60_000, compactDots = 1000 } = options
  const { sync: how = {}, changeFilter } = options
  const limits = heldLimits(options.limits)
  const classOf = (of: DataClass, type: AnyCrdt, delivery: 'arrival' | 'causal'): ClassSettings => {
    const machineOf: ClassSettings['machineOf'] = (type, canApply) => {
      const rule: SyncOptions<AnyCrdt>['judge'] = (from, { before, after }, delta) => {
        const change = incomingOf(of, from, type, before, after, delta)
        const reason = changeFilter?.(change)
        if (reason === undefined) return undefined
        // Changes of several writers that the sender could have made itself: no field is at fault.
        const { writers } = change
        if (writers.length > 1 && changeFilter?.({ ...change, writers: [from] }) === undefined)
          return { reason, data: [] }
        // Of several fields mostly one is the reason: the others are kept.
        const rejected = change.data.filter(name => changeFilter?.(onlyOf(change, name)) !== undefined)
        return { reason, data: rejected.length === 0 ? change.data : rejected }
      }
      const fits: SyncOptions<AnyCrdt>['fits'] = (delta, { before, after }, elsewhere) =>
        sizeProblem(limits, { type, before, after, delta, elsewhere })
      return syncMachine(
        { ...how, ...(canApply && { canApply }), ...(changeFilter && { judge: rule }), fits, type, delivery },
        extensions,
      )
    }
    const isReliable = how.isReliable === true
    return { of, type, machine: machineOf(type), machineOf, isFiltering: changeFilter !== undefined, groupMs, isVolatile, isReliable, isOrdered: delivery === 'causal' } // biome-ignore format: one line
  }
  return {
    eventual: classOf('eventual', eventual, options.isOrdered ? 'causal' : 'arrival'),
    causal: classOf('causal', causal, 'causal'),
    groups: options.groups ?? {},
    compactMs,
    compactDots,
    isReliable: how.isReliable === true,
    messageBytes: how.messageBytes,
    limits,
    ownLimits: { ...limits, writersMax: Number.POSITIVE_INFINITY },
  }
}

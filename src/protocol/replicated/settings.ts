/**
 * The settings of replicated data, made once from the options of a node.
 */

import type { Limits } from '../../codec/format'
import { weekMs } from '../../core/base/duration'
import type { AnyCrdt } from '../../types/contract'
import type { ChangeFilter } from '../base/change-filter'
import type { DataClass } from '../base/data-class'
import type { ClassSettings } from '../kernel/class-settings'
import { type HeldLimits, heldLimits, type NodeOptions } from '../state/node-state'
import type { Groups } from '../state/partial-state'
import type { SyncExtensions } from '../sync/core/extensions'
import type { SyncOptions } from '../sync/core/sync'
import { syncMachine } from '../sync/core/sync-machine'
import { sizeProblem } from './memory-limits'

/** The options with their defaults, and the sync machines of eventual and causal data. */
export interface ReplicatedSettings {
  readonly eventual: ClassSettings
  readonly causal: ClassSettings
  readonly groups: Groups
  readonly compactMs: number
  readonly compactDots: number
  readonly compactAgainMs: number
  readonly pastWritersMin: number
  readonly pastAfterMs: number
  /** See `SyncOptions`. */
  readonly isReliable: boolean
  readonly messageBytes: number | undefined
  readonly batchMs: number
  readonly clockAheadMs: number
  readonly decodeLimits: Limits
  readonly changeFilter: ChangeFilter | undefined
  readonly limits: HeldLimits
  /** The limits for local changes. This node may always add itself as a writer. */
  readonly ownLimits: HeldLimits
}

interface Code {
  readonly sync: SyncExtensions
  readonly peers: ClassSettings['peers']
}

export function settingsOf(options: NodeOptions, { sync: extensions, peers }: Code): ReplicatedSettings {
  const { eventual, causal, groupMs = 0, isVolatile = false, compactMs = 60_000, compactDots = 1000 } = options
  const { compactAgainMs = weekMs, snapshotBytes = 32_768, pastWritersMin = 256, pastAfterMs = weekMs } = options
  const { sync: syncOptions = {}, changeFilter } = options
  const isReliable = syncOptions.isReliable === true
  const limits = heldLimits(options.limits)
  const ruleFor = (of: DataClass, type: AnyCrdt): ClassSettings['judge'] =>
    changeFilter && ((from, versions, delta) => peers().filterDelta(changeFilter, of, type, from, versions, delta))
  const classOf = (of: DataClass, type: AnyCrdt, isOrdered = false): ClassSettings => {
    const machineOf: ClassSettings['machineOf'] = (type, canApply) => {
      const rule = ruleFor(of, type)
      const fits: SyncOptions<AnyCrdt>['fits'] = (delta, { before, after }, elsewhere) =>
        sizeProblem(limits, { type, before, after, delta, elsewhere })
      return syncMachine(
        {
          ...syncOptions,
          ...(canApply && { canApply }),
          ...(rule && { judge: rule }),
          fits,
          type,
          delivery: isOrdered ? 'causal' : 'arrival',
        },
        extensions,
      )
    }
    return {
      of,
      type,
      machine: machineOf(type),
      machineOf,
      judge: ruleFor(of, type),
      peers,
      groupMs,
      snapshotBytes,
      pastAfterMs,
      isVolatile,
      isReliable,
      isOrdered,
    }
  }
  return {
    eventual: classOf('eventual', eventual, options.isOrdered),
    causal: classOf('causal', causal, true),
    groups: options.groups ?? {},
    compactMs,
    compactDots,
    compactAgainMs,
    pastWritersMin,
    pastAfterMs,
    isReliable,
    messageBytes: syncOptions.messageBytes,
    batchMs: syncOptions.batchMs ?? 5,
    clockAheadMs: syncOptions.clockAheadMs ?? Infinity,
    decodeLimits: syncOptions.limits ?? {},
    changeFilter,
    limits,
    ownLimits: { ...limits, writersMax: Infinity },
  }
}

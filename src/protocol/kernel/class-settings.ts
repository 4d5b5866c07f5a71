/** The settings of one class of data (all eventual or all causal fields), and its use of the change filter. */

import { show } from '../../core/base/error'
import { heapSize } from '../../core/base/heap-size'
import { once } from '../../core/base/memo'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { type ChangeFilter, type Checking, incomingOf, onlyOf } from '../base/change-filter'
import type { DataClass } from '../base/data-class'
import { bytesOf } from '../sync/core/item-size'
import type { Rejected, Rejection, SyncMachine, SyncOptions, Versions } from '../sync/core/sync'
import type { StepContext } from './part'

const smallBytes = 1024

type CheckedVersions = Versions<AnyCrdt> & { readonly checking?: Checking }

/** Returns the reason and the fields at fault, or undefined if the change is allowed. */
export function filterDelta(
  filter: ChangeFilter,
  of: DataClass,
  type: AnyCrdt,
  from: string,
  { before, after, checking }: CheckedVersions,
  delta?: Delta<AnyCrdt>,
): Rejection | undefined {
  // Measuring memory takes longer than a keystroke, so small changes use a fixed estimate.
  const growth = (): number =>
    delta && bytesOf(type, delta.state) < smallBytes ? smallBytes : heapSize(after.state) - heapSize(before.state)
  const change = Object.assign(incomingOf(of, from, type, before, after, delta), { growth, checking })
  const reason = filter(change)
  if (reason === undefined) return undefined
  // Most callers only search for the first rejected change, and need no fields.
  const data = once(() => {
    // If the sender could have made these changes itself, a writer is at fault and not a field.
    if (change.writers.length > 1 && filter({ ...change, writers: [from] }) === undefined) return []
    // Usually one of several fields is the reason.
    const rejected = change.data.filter(name => change.data.length > 1 && filter(onlyOf(change, name)) !== undefined)
    return rejected.length === 0 ? change.data : rejected
  })
  return {
    reason,
    get data() {
      return data()
    },
  }
}

export function reportRejection(context: StepContext, of: DataClass, { from, reason }: Rejected): void {
  const text =
    `Store: ${show(from)} has rejected a change that is final here, so it receives no more ${of} data until it ` +
    `reconnects. ${reason} Give both stores the same rules, limits and time.`
  context.effects.push({ kind: 'error', text })
}

export interface ClassSettings {
  readonly of: DataClass
  readonly type: AnyCrdt
  // biome-ignore lint/suspicious/noExplicitAny: the state of the sync machine is its own.
  readonly machine: SyncMachine<AnyCrdt, any>
  /** Creates a sync machine for another type, such as one with fewer fields. */
  // biome-ignore lint/suspicious/noExplicitAny: the state of the sync machine is its own.
  readonly machineOf: (type: AnyCrdt, canApply?: SyncOptions<AnyCrdt>['canApply']) => SyncMachine<AnyCrdt, any>
  /** Applies the change filter. Without `delta`, only the fields that differ count as changed. */
  readonly judge:
    | ((from: string, versions: CheckedVersions, delta?: Delta<AnyCrdt>) => Rejection | undefined)
    | undefined
  /** Returns the code that checks the changes of peers. Throws while it is not loaded. */
  readonly peers: () => { readonly filterDelta: typeof filterDelta; readonly reportRejection: typeof reportRejection }
  readonly groupMs: number
  /** See `NodeOptions`. */
  readonly snapshotBytes: number
  readonly pastAfterMs: number
  /** True if there is no disk. */
  readonly isVolatile: boolean
  /** See `SyncOptions`. */
  readonly isReliable: boolean
  /** True with causal delivery. */
  readonly isOrdered: boolean
}

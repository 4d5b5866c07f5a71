/** The settings of one class of data: all eventual fields, or all causal fields. */

import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { DataClass } from '../node-message'
import type { Rejection } from '../sync/rejection'
import type { SyncMachine, SyncOptions, Versions } from '../sync/sync'
import type { judge, reportRejection } from './judge'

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
    | ((from: string, versions: Versions<AnyCrdt>, delta?: Delta<AnyCrdt>) => Rejection | undefined)
    | undefined
  /** Throws while that code is not loaded. */
  readonly peers: () => { readonly judge: typeof judge; readonly reportRejection: typeof reportRejection }
  readonly groupMs: number
  /** True if there is no disk. */
  readonly isVolatile: boolean
  /** See `SyncOptions`. */
  readonly isReliable: boolean
  /** True with causal delivery. */
  readonly isOrdered: boolean
}

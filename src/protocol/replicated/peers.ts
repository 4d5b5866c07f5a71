/**
 * The code for sending confirmed state, which only servers and equal peers load, and the types of all lazily loaded
 * replication code.
 */

import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { type ClassSettings, filterDelta, reportRejection } from '../kernel/class-settings'
import type { NodeStart } from '../kernel/node-event'
import type { StepContext } from '../kernel/part'
import type { SyncExtensions } from '../sync/core/extensions'
import { receiving } from '../sync/core/receiving'
import { compactClasses } from './compaction'
import type { offerAgain } from './offer'
import { growCopies, joinCopy, needsReset, notifyCopy } from './partial-copies'
import type { ReplicatedSettings } from './settings'

export const peers = {
  compactClasses,
  receiving,
  filterDelta,
  reportRejection,
  joinCopy,
  notifyCopy,
  growCopies,
  needsReset,
} as const

/** Opens the storages of release 0ea9a66 in which old writers were replaced by one summary writer. */
export interface OldStorage {
  restoreWriters(context: StepContext, settings: ClassSettings, start: NodeStart): void
  loadDeferred(context: StepContext, settings: ClassSettings, start: NodeStart): void
  deferMerge(context: StepContext, settings: ClassSettings, version: Delta<AnyCrdt>, lacks: readonly string[]): void
  mergeDeferred(context: StepContext, settings: ClassSettings): void
}

/**
 * The code of replicated data that is loaded on first use. A getter throws until then, and the caller repeats the step.
 */
export interface ReplicatedCode {
  readonly sync: SyncExtensions
  readonly peers: () => typeof peers
  readonly offer: () => typeof offerAgain
  readonly oldStorage: () => OldStorage
}

export type Replicated = ReplicatedSettings & ReplicatedCode

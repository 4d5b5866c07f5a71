/** The services that a store keeps across restarts of its node. `store/open-store.ts` implements them. */

import type { OperationId, Outcome } from '../core/base/outcome'
import type { NodeEffect, NodeReply, RejectedWrite } from '../protocol/kernel/node-event'
import type { NodeMessage } from '../protocol/wire/node-message'
import type { Rights } from './access/access'
import type { OwnerGuard } from './access/owner'
import type { Refusals } from './connections/refusals'
import type { StoreObserver } from './observer'
import type { StoreOptions } from './options'
import type { UndoCopy, UndoRecords } from './persistence/disk'
import type { Plan } from './plan'
import type { Clock, PageEvents } from './platform'
import type { Waiters } from './waiters'

export interface StoreHost {
  readonly plan: Plan
  readonly options: StoreOptions
  readonly clock: Clock
  readonly random: () => number
  readonly page: PageEvents
  readonly observer: OwnObserver | undefined
  readonly refusals: Refusals
  /** The permissions of this store at its servers. */
  readonly rights: Rights
  /** Undefined in a server. */
  readonly ownership: OwnerGuard | undefined
  readonly onError: (error: unknown) => void
  readonly waiters: Waiters
  /** Reports an unexpected exception, and limits the calls that may wait for the work that threw it. */
  readonly fault: (error: unknown) => void
  /** Set by the first request that is answered later (`ask-members.ts`). */
  questions: ReplyListener | undefined
  /** The undo records that the store found when it first got its storage or a spare. */
  undoRecords?: UndoRecords | undefined
  /** Those of the databases that it has taken over since, until a history loads them. */
  undoCopies?: readonly UndoCopy[] | undefined
  /** Called after a batch of events, once all their effects have started. */
  readonly settled: () => void
  /** Called when a peer has rejected a change that was made here. */
  readonly rejected: (rejection: Extract<NodeEffect, { kind: 'rejected' }>) => void
  /** Set by a room server. Called when this store has rejected a write of a peer. */
  onRejectedWrite?: (write: RejectedWrite) => void
}

/** The application's observer, as `observed.ts` wraps it. */
export interface OwnObserver extends StoreObserver {
  /** Called with each message to a single peer. */
  readonly sending?: ((message: NodeMessage) => void) | undefined
}

/** Receives the answers of the node. */
export interface ReplyListener {
  readonly replied: (operation: OperationId, outcome: Outcome<NodeReply>) => void
  /** Returns true while a strong or quorum change waits for its outcome. */
  readonly hasChanges: () => boolean
  /** The node was replaced: it answers nothing more. */
  readonly ended: (reason: string) => void
}

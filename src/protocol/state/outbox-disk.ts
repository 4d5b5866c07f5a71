/** The state of the records that hold an outbox and its ledger. `storage/outbox-records.ts` writes them. */

import type { CausalContext } from '../../clocks/causal-context'
import type { Page } from './pages'

export interface OutboxDisk {
  /**
   * True if the outbox or the ledger record has changed since the last write, or a follower has something else to
   * write that cannot wait (`storage/delayed-writes.ts`).
   *
   * Invariant: With a disk, a changed outbox is written or `isDirty`, or `isStale` if only `durable` entries have
   * left.
   */
  readonly isDirty: boolean
  /** True if some records hold only entries that have left the outbox. Their deletion can wait. */
  readonly isStale: boolean
  /** The monotonic time at which a follower's last write began. */
  readonly writtenMs: number
  /**
   * True if the next write includes the ledger record. It can be set alone, so that opening a storage writes nothing.
   */
  readonly isLedgerDirty: boolean
  readonly unsavedRowVersions?: Uint8Array | undefined
  /** The write in progress, with the shown dots, the voids and the holds that it saves. */
  readonly writing:
    | ({ readonly token: number } & Readonly<Record<'seen' | 'voids' | 'holds', CausalContext>>)
    | undefined
  /** The holds that would survive a crash. */
  readonly holds: CausalContext
  /**
   * The shown dots that would survive a crash. Undefined without a disk, where nothing gets safer.
   *
   * Invariant: A pending dot becomes `saved` only when a write with it has ended. A confirmed dot may need no write of
   * the outbox, since confirmed state has records of its own.
   */
  readonly saved: CausalContext | undefined
  /** The records of the outbox: a page, or recent entries up to a position. */
  readonly records: readonly { readonly number: number; readonly content: Page | number }[]
  readonly next: number
}

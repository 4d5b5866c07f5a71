/** A node's state for quorum fields: its copies, its caches and its operations. */

import type { Dot } from '../../clocks/dot'
import { once } from '../../core/base/memo'
import type { OperationId, Outcome } from '../../core/base/outcome'
import { type Champ, champGet, emptyChamp } from '../../core/collections/champ'
import type { StepContext } from '../../protocol/kernel/part'
import type { AskName } from '../../protocol/wire/node-message'
import { noHints } from '../../quorum/protocols/hints'
import type { QuorumReplicaState } from '../../quorum/protocols/quorum-replica'
import type { QuorumOperation } from '../../quorum/protocols/quorum-state'
import type { Quorum } from '../../schema/fields/quorum'
import type { AnyCrdt } from '../../types/contract'
import type { Pins } from '../membership/pins'
import type { Timed } from '../membership/round-trips'
import type { Copies, Copy, PreparedWrite, QuorumRecipe } from './copy'
import type { History, Version } from './history'

/** A quorum field of a node. */
export interface QuorumField {
  readonly declared: Quorum<AnyCrdt>
  readonly copies: Copies
}

/** Fields by key. */
export type QuorumFields = ReadonlyMap<string, QuorumField>

/** A map or set that a member keeps. */
export interface Kept {
  readonly history: History
  /** The length of its log. */
  readonly records: number
  /** The bytes that the log may still grow by. */
  readonly room: number
  /** The `contentSize` of the rows in its snapshot, or 0 if that is small. */
  readonly content: number
  /** The `FieldTerms` in its snapshot, as JSON. */
  readonly terms: string | undefined
}

/** The records of one field, by name. */
export type FieldRecords = ReadonlyMap<string, Uint8Array>

/** The last answer of a member. */
export interface Answered extends Version {
  /** True if the member runs an earlier release, or has since refused a request. */
  readonly needsWhole?: boolean
  /** The changes that a background repair sent to it, and the number of later reads that found them still missing. */
  readonly offered?: { readonly seen: Version['seen']; readonly reads: number } | undefined
}

/** The read cache of a map or set (`cache.ts`). */
export interface Cache {
  readonly history: History
  readonly members: ReadonlyMap<string, Answered>
  /**
   * A version of the cache that members probably have reached: the one that it started from, or the one after its last
   * own change.
   */
  readonly assumed: Version
  /** The member that sends the first copy, and when it was asked or last seen sending. */
  readonly source?: { readonly name: string; readonly aliveMs: number }
  /** This node's last change, and the members that have acknowledged it. */
  readonly written?: { readonly seen: Version['seen']; readonly by: readonly string[] }
}

export interface QuorumDataState {
  /** The copies that this node keeps, by key. */
  readonly replica: QuorumReplicaState<Copy>
  /** The recent changes and log sizes of the copies that are maps or sets. */
  readonly kept: Champ<string, Kept>
  readonly caches: Champ<string, Cache>
  /** By connected peer and key, the attempt that was last answered with a whole map or set, or a long value. */
  readonly wholes: Champ<string, ReadonlyMap<string, number>>
  /** The large maps and sets that were sent whole, with the hashes of their versions. */
  readonly pins: Pins<{ readonly hash: number; readonly encoded: Uint8Array }>
  /** Keys whose record is damaged, or of a newer schema: this node does not answer for them. */
  readonly lost: readonly string[]
  /** The fields that this node's schema lacks, and that it stores for members that declare them. */
  readonly hosted: QuorumFields
  /** The records of fields that are lost, or neither declared nor hosted. */
  readonly unread: ReadonlyMap<string, FieldRecords>
  /** At most one operation per key, apart from transfers and reads on behalf of clients. */
  readonly running: readonly QuorumRun[]
  readonly waiting: readonly QueuedOperation[]
  /** The latest writes since the node started, so that a retry stores the same value. */
  readonly made: ReadonlyMap<OperationId, Copy>
  /** The id of this node's last change, by key. */
  readonly last: ReadonlyMap<string, Dot>
  /** The number of rounds since the node started. */
  readonly rounds: number
}

/** A quorum read on behalf of a client (`proxy.ts`). */
export interface QuorumProxyWork {
  readonly kind: 'proxy'
  readonly from: string
  readonly name: AskName
  /** The hashes of the versions that the client already has. */
  readonly known: readonly number[] | undefined
  /**
   * The copies that the client sent without permission. They are denied with `reason` unless a quorum already holds
   * them.
   */
  readonly offered: { readonly copies: readonly Copy[]; readonly reason: string } | undefined
}

/** A `transfer` copies a field to the new members during a change of members. */
export type QuorumWork = QuorumRequest | { readonly kind: 'transfer' } | QuorumProxyWork

/** An operation that waits for its turn. */
export interface QueuedOperation {
  readonly id: OperationId
  readonly key: string
  readonly work: QuorumWork
  /** True if it may have begun before a restart, or on another node. */
  readonly isRetry: boolean
}

/** A running operation. */
export interface QuorumRun extends QueuedOperation {
  /** Identifies the current round. */
  readonly attempt: number
  /** The version of the member list that its requests were sent with. */
  readonly epoch: number
  /** The current round. In a read of a map or set, its values are `Finding`s (`cache.ts`) instead of copies. */
  readonly round: QuorumOperation<Copy, Copy | undefined>
  readonly state: QuorumOperation<Copy, Copy | undefined>['initial']
  /** The write to store, once the application's change callback has run. */
  readonly made: PreparedWrite | undefined
  /** True if an earlier round may have stored the write on a member. */
  readonly mayHold: boolean
  /** How many rounds in a row have found no quorum. */
  readonly misses: number
  /** The members that this round reads from once they have answered an earlier request. */
  readonly unasked: readonly string[]
  /** Set when a member has answered with a copy of another type. */
  readonly conflict?: string
}

export const emptyQuorumData: () => QuorumDataState = /* @__PURE__ */ once(() => {
  return {
    replica: { copies: emptyChamp(), hints: noHints() },
    kept: emptyChamp(),
    caches: emptyChamp(),
    wholes: emptyChamp(),
    pins: [],
    lost: [],
    hosted: new Map(),
    unread: new Map(),
    running: [],
    waiting: [],
    made: new Map(),
    last: new Map(),
    rounds: 0,
  }
})

/** Reads a quorum field, or changes it with a callback. */
export interface QuorumRequest extends Timed {
  readonly kind: 'quorum'
  readonly key: string
  readonly recipe?: QuorumRecipe
  /** Calls that share one read and one write, in place of `recipe`. The reply shows their `SharedOutcomes`. */
  readonly calls?: readonly SharedCall[]
  /** Makes a read answer with the copy (`Held`) in place of its value. */
  readonly wantsCopy?: true
}

export interface SharedCall {
  readonly id: OperationId
  /** Undefined for a read. */
  readonly recipe: QuorumRecipe | undefined
}

export interface SharedOutcomes {
  readonly outcomes: readonly Outcome<unknown>[]
  /** The size of their write. */
  readonly bytes: number
}

export interface WithQuorum {
  quorum: QuorumDataState
}

export type QuorumContext = StepContext & WithQuorum

export function setQuorum(context: QuorumContext, changes: Partial<QuorumDataState>): void {
  context.quorum = { ...context.quorum, ...changes }
}

export const cacheAt = (context: QuorumContext, key: string): Cache | undefined => champGet(context.quorum.caches, key)

export const copyAt = ({ quorum }: WithQuorum, key: string): Copy | undefined => champGet(quorum.replica.copies, key)

/**
 * What a node remembers of quorum data: its copies, and the operations that it runs for itself.
 */

import type { Dot } from '../../clocks/dot'
import { once } from '../../core/base/memo'
import type { OperationId } from '../../core/base/operation-id'
import { type Champ, emptyChamp } from '../../core/collections/champ'
import type { AskName } from '../../node/node-message'
import type { StepContext } from '../../node/part'
import { noHints } from '../../quorum/protocols/hints'
import type { QuorumReplicaState } from '../../quorum/protocols/quorum-replica'
import type { QuorumOperation } from '../../quorum/protocols/quorum-state'
import type { Quorum } from '../../schema/fields/quorum'
import type { AnyCrdt } from '../../types/contract'
import type { Timed } from '../membership/round-trips'
import type { Copies, Copy, Made, QuorumRecipe } from './copy'
import type { History, Version } from './history'

/** A quorum field of a node. */
export interface QuorumDatum {
  readonly declared: Quorum<AnyCrdt>
  readonly copies: Copies
}

/** Fields by key. */
export type QuorumData = ReadonlyMap<string, QuorumDatum>

/** A map or set that a member keeps. */
export interface Kept {
  readonly history: History
  /** The length of its log. */
  readonly records: number
  /** The bytes that the log may still grow by. */
  readonly room: number
  /** The terms in its snapshot, as JSON. */
  readonly terms: string | undefined
}

/** The records of one field, by name. */
export type FieldRecords = ReadonlyMap<string, Uint8Array>

/** The last answer of a member. */
export interface Answered extends Version {
  /** True if it is of an earlier release, or has refused something since. */
  readonly needsWhole?: boolean
  /** What a background repair has brought it, and how many reads have since found that it still lacks that. */
  readonly offered?: { readonly seen: Version['seen']; readonly reads: number } | undefined
}

/** What a node has read of a map or set (`cache.ts`). */
export interface Cache {
  readonly history: History
  readonly members: ReadonlyMap<string, Answered>
  /**
   * A version of the cache that members probably have reached: the one that it started from, or the one after its last
   * own change.
   */
  readonly assumed: Version
  /** That change, and the members that have acknowledged it. */
  readonly written?: { readonly seen: Version['seen']; readonly by: readonly string[] }
}

/** The quorum data of a node. */
export interface QuorumDataState {
  /** The copies that this node keeps, by key. */
  readonly replica: QuorumReplicaState<Copy>
  /** The histories and logs of those that are maps or sets. */
  readonly kept: Champ<string, Kept>
  /** What it has read of maps and sets. */
  readonly caches: Champ<string, Cache>
  /** By connected peer and key, the attempt that was last answered with a whole map or set. */
  readonly wholes: Champ<string, ReadonlyMap<string, number>>
  /** Keys whose record is damaged, or of a newer schema: this node does not answer for them. */
  readonly lost: readonly string[]
  /** The fields that it keeps for members with another schema. */
  readonly hosted: QuorumData
  /** The records of fields that are lost, or neither declared nor hosted. */
  readonly unread: ReadonlyMap<string, FieldRecords>
  /** At most one operation a key, but for those that carry it over to other members. */
  readonly running: readonly QuorumRun[]
  readonly waiting: readonly QuorumAsked[]
  /** What the latest changes of this life have written, so that one that is asked for again writes the same. */
  readonly made: ReadonlyMap<OperationId, Copy>
  /** The last dot that was made for a key. */
  readonly last: ReadonlyMap<string, Dot>
  /** Counts the rounds of this life. */
  readonly rounds: number
}

/** A read for a peer that has no vote, which is answered with what it finds. */
export interface QuorumProxyWork {
  readonly kind: 'proxy'
  readonly from: string
  readonly name: AskName
  /** The versions that its read names. */
  readonly known: readonly number[] | undefined
  /** What the peer wants to be stored, though it may not write, and why not: that is fine if others hold it already. */
  readonly offered: { readonly copies: readonly Copy[]; readonly reason: string } | undefined
}

/** What is done to a datum: for a client, or as a part of a change of members. */
export type QuorumWork = QuorumRequest | { readonly kind: 'transfer' } | QuorumProxyWork

/** An operation that waits for its turn. */
export interface QuorumAsked {
  readonly id: OperationId
  readonly key: string
  readonly work: QuorumWork
  /** Whether another life, or another node, may have begun it. */
  readonly isRetry: boolean
}

/** A running operation. */
export interface QuorumRun extends QuorumAsked {
  /** Tells its rounds apart. */
  readonly attempt: number
  /** The epoch in which it asks. */
  readonly epoch: number
  /** A read of a map or set counts `Finding`s in place of copies. */
  readonly round: QuorumOperation<Copy, Copy | undefined>
  readonly state: QuorumOperation<Copy, Copy | undefined>['initial']
  /** What it writes, once it has found what was there. */
  readonly made: Made | undefined
  /** Whether an earlier round may have left what it writes somewhere. */
  readonly mayHold: boolean
  /** How many rounds in a row have found no quorum. */
  readonly misses: number
  /** Set when a member has answered with a copy of another type. */
  readonly conflict?: string
}

/** Quorum data of which nobody has asked yet. */
export const emptyQuorumData: () => QuorumDataState = /* @__PURE__ */ once(() => {
  return {
    replica: { copies: emptyChamp(), hints: noHints() },
    kept: emptyChamp(),
    caches: emptyChamp(),
    wholes: emptyChamp(),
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

/** Reads a quorum field, or changes it by a recipe. */
export interface QuorumRequest extends Timed {
  readonly kind: 'quorum'
  readonly key: string
  readonly recipe?: QuorumRecipe
  /** Makes a read answer with the copy (`Held`) in place of its value. */
  readonly wantsCopy?: true
}

/** What the part adds to the state of a node. */
export interface WithQuorum {
  quorum: QuorumDataState
}

export type QuorumContext = StepContext & WithQuorum

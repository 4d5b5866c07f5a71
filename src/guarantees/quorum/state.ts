/**
 * What a node remembers of quorum data: its copies, and the operations that it runs for itself.
 */

import { once } from '../../core/base/memo'
import type { OperationId } from '../../core/base/operation-id'
import type { Dot } from '../../core/clock/dot'
import { emptyChamp } from '../../core/collections/champ'
import type { AskName } from '../../node/node-message'
import type { StepContext } from '../../node/part'
import { noHints } from '../../quorum/hints'
import type { QuorumReplicaState } from '../../quorum/quorum-replica'
import type { QuorumOperation } from '../../quorum/quorum-state'
import type { AnyCrdt } from '../../types/contract'
import type { Timed } from '../membership/round-trips'
import type { Copies, Copy, Made, QuorumRecipe } from './copy'
import type { Quorum } from './declaration'

/** A quorum field of a node. */
export interface QuorumDatum {
  readonly declared: Quorum<AnyCrdt>
  readonly copies: Copies
}

/** Fields by key. */
export type QuorumData = ReadonlyMap<string, QuorumDatum>

/** The quorum data of a node. */
export interface QuorumDataState {
  /** The copies that this node keeps, by key. */
  readonly replica: QuorumReplicaState<Copy>
  /** Keys whose record is damaged, or of a newer schema: this node does not answer for them. */
  readonly lost: readonly string[]
  /** The fields that it keeps for members with another schema. */
  readonly hosted: QuorumData
  /** The records of fields that are neither declared nor hosted. */
  readonly unread: ReadonlyMap<string, Uint8Array>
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
  /** What the peer wants to be stored, though it may not write, and why not: that is fine if others hold it already. */
  readonly offered: { readonly copy: Copy; readonly reason: string } | undefined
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
}

/** What the part adds to the state of a node. */
export interface WithQuorum {
  quorum: QuorumDataState
}

export type QuorumContext = StepContext & WithQuorum

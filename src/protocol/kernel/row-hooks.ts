/**
 * The interface through which the outbox and actions call the code for partly loaded maps, which most nodes never load.
 */

import type { CausalContext } from '../../clocks/causal-context'
import { hashKey } from '../../core/collections/key'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { DataClass } from '../base/data-class'
import type { FieldSet } from '../base/field-set'
import type { MessageOf } from '../sync/core/sync-message'
import type { Follow, Reason } from '../wire/outbox-messages'
import type { StaleRows } from '../wire/row-messages'
import type { StepContext } from './part'

/** Starts anti-entropy with a follower again, as its `follow` did. */
export type RestartSync = (context: StepContext, of: DataClass) => void

/** Some writers of a version, and the stamp up to which they are complete. */
export type SharedWriters = Pick<Delta<AnyCrdt>, 'seen' | 'chains' | 'stamp'> & {
  /** Their published voids, and the markers that name them. */
  readonly voids: CausalContext
  /** The fewest that are worth a hash, if that is not `pastWritersMin`. */
  readonly fewest?: number | undefined
}

export interface RowsHooks {
  /** Adds the dots that this store's upstream has, but does not list in its sync handshake. */
  completeHello(context: StepContext, from: string, of: DataClass, hello: MessageOf<'hello'>): MessageOf<'hello'>
  /** Returns the writers that a hash can stand for. Undefined if this store and the peer both have all. */
  sharedWriters(context: StepContext, peer: string, of: DataClass): SharedWriters | undefined
  /** Updates the lists of writers. With `canStart`, it also starts or reviews the one that a follower needs. */
  listWriters(context: StepContext, peer: string, of: DataClass, hidden: FieldSet, canStart: boolean): void
  /** May remove past writers from confirmed state. Call it before a handshake with the upstream. */
  forgetWriters(context: StepContext, of: DataClass): void
  /** Starts to send rows to a peer whose `follow` was accepted. */
  serve(context: StepContext, peer: string, follow: Follow, restartSync: RestartSync | undefined): void
  /** Stops sending rows to a peer that has sent `unfollow`, and loading them for it. */
  endServing(context: StepContext, peer: string): void
  /** Sends a client the ids of some changes, even if it may read none of their rows. */
  mention(context: StepContext, peer: string, of: DataClass, dots: CausalContext): void
  /** Sends a follower the withheld voids of some writers, before it gets their dots. */
  revealVoids(context: StepContext, peer: string, of: DataClass, writers: CausalContext): void
  /** Returns true if anti-entropy with a peer waits for its rows, also once the connection has room. */
  isHeld(context: StepContext, peer: string): boolean
  /** Returns true if a returning peer will get the rows that belong to an earlier version of the other fields. */
  canResume(context: StepContext, peer: string, of: DataClass, fields: CausalContext): boolean
  /** Brings the rows up to date, after a refetch of the server's whole state has replaced the version `old`. */
  afterReset(context: StepContext, of: DataClass, old: Delta<AnyCrdt>): void
  /** Sends what must precede a repair. Returns confirmed state with its rows, if the repair itself must have those. */
  beforeRepair(context: StepContext, to: string, of: DataClass): Delta<AnyCrdt> | undefined
  /** Returns the stale rows of a client's repair. Undefined stands for all. */
  staleRowsOf(context: StepContext, client: string, of: DataClass): StaleRows | undefined
  /** Passes the rows of a version that hold lost dots to the application. */
  reportLost(context: StepContext, of: DataClass, version: Delta<AnyCrdt>, losses: readonly Reason[]): void
  /** Adds the rows of another tab's repair, if that has changed confirmed state. */
  afterRepair(context: StepContext, from: string, of: DataClass, isMerged: boolean): void
  /** Returns true if this store has the rows that another tab's pending changes may build on. */
  hasRowsOf(context: StepContext, neighbor: string): boolean
  /** Returns true if this store has all rows of a partly loaded map that it may read. */
  hasAllRows(context: StepContext, of: DataClass, map: string): boolean
  /** Returns true if a patch of an upstream has taken effect since the start. */
  hasPatch(context: StepContext, of: DataClass): boolean
  /** Returns true if no patch waits, and this store has the rows of every tab that knows its filters. */
  isCaughtUp(context: StepContext): boolean
  /** Returns how many portions have arrived of each patch that has not taken effect yet. */
  receivedPortions(context: StepContext): readonly number[]
}

/** Returns undefined if the node has not added the plug-in for partly loaded maps. */
export const rowsHooks = ({ parts }: StepContext): RowsHooks | undefined =>
  parts.find(({ name }) => name === 'rows') as RowsHooks | undefined

/** Returns the number under which `StaleRows` lists a key. */
export const staleHashOf = (key: string): number => hashKey(key, 0) >>> 0

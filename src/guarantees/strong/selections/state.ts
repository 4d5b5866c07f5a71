/**
 * A node's state for filters and read rules on strong maps (`part.ts`). A member keeps each client's *selections*: the
 * rows of a map that the client has asked for and may read.
 */

import type { AnyChamp } from '../../../core/collections/champ'
import type { OrderedMap } from '../../../core/collections/ordered-map'
import type { StepContext } from '../../../protocol/kernel/part'
import type { Filter } from '../../../protocol/selection/filter'
import type { ReadRules } from '../../../protocol/selection/rights'
import type { Selection } from '../../../protocol/selection/selection'
import type { Selector } from '../../../protocol/selection/selector'
import type { Job } from '../../../protocol/selection/slices'
import type { NodeState } from '../../../protocol/state/node-state'
import type { WithLive } from '../../live/part'
import { connectionOf, isVoter } from '../../membership/operations'
import type { Pins } from '../../membership/pins'
import type { RegisterValue } from '../register/register-value'
import type { WithRowGuard } from '../rows/row-server'
import type { WithStrong } from '../state/strong-state'
import type { BucketHashes } from './compared-rows'
import type { SentAnswer } from './resumed-selection'
import type { SelectedRows } from './selected-rows'
import type { RegisterVersion } from './version'

/** The hashes of `rows`, which a client was asked to compare with its version `id`. */
interface Comparison extends BucketHashes {
  readonly id: number
  readonly rows: AnyChamp
  readonly untilMs: number
}

/** A selection, with the comparison that its client's read waits for. */
export interface ServedRows extends SelectedRows {
  readonly comparison?: Comparison
  /** The version that it still has, if an update would have taken long. The client's next read ends that. */
  readonly base?: RegisterVersion | undefined
  /** The first answer about many rows, encoded in advance. It ends when that is sent. */
  readonly encoded?: SentAnswer
}

/** The work on one selection that a read waits for (`updates.ts`). */
export interface Update extends Job<ServedRows> {
  readonly name: string
  /** The version that it leads to. */
  readonly to: RegisterVersion
}

/** One client's selections and subscriptions in a register. */
export interface Client {
  /** Its watched filters, by the names of their selections. A filter has no selection until the client reads it. */
  readonly filters: ReadonlyMap<string, Filter>
  /**
   * The selections that it has read from this member.
   *
   * Invariant: Each selection has exactly the rows and the cut that its filter selects in `version`. The member updates
   * them with each change, and notifies the client if they differ. `sent` stays behind until the client reads. One with
   * a `base` has that version instead, and its client has been notified.
   *
   * Invariant: Each selection has the name of a map, or of a filter in `filters`. So the limit on filters bounds the
   * selections too. The name of a map stands for all its readable rows.
   */
  readonly selections: ReadonlyMap<string, ServedRows>
  readonly update: Update | undefined
  /** True if it watches the whole register, and a read rule decides about its notices. */
  readonly isWatching: boolean
  /** True if it has read from this member, and so relies on its notices. */
  readonly hasRead: boolean
}

/** One selection of a client. Its cut may be outdated, which `isAffected` ignores. */
interface Interest {
  readonly peer: string
  readonly name: string
  readonly selection: Selection
  /** The number of that client's selections. */
  readonly count: number
}

/** An index of all clients' subscriptions in a register. */
export interface Interests {
  readonly selections: readonly Interest[]
  /** By field: the clients that watch the register, and have not selected all their rows of that field. */
  readonly watchers: ReadonlyMap<string, readonly string[]>
}

/** A register with selections. */
export interface SelectedRegister {
  /**
   * The register value from which all its selections were computed. It may be accepted and not yet agreed on, because a
   * notice only makes a client read again.
   */
  readonly version: RegisterVersion
  /** Its indexes, which outlast the clients. */
  readonly selector: Selector
  readonly isWorkTimed: boolean
  /** The clients with an `update`, in the order of their next turns. */
  readonly turns: readonly string[]
  /** The value of this member's acceptor when that was last looked at. */
  readonly stored: RegisterValue | undefined
  /**
   * The clients that watch or have read a selection, by name.
   *
   * Invariant: Each client is connected, or is in `renewing`. New permissions arrive as a disconnect and a connect. The
   * client does not repeat its filters then, so they stay in between.
   */
  readonly clients: OrderedMap<Client>
  /**
   * Derived from `clients` on demand, to find the selections that a change affects.
   *
   * Invariant: If `interests` is set, it lists each selection of each client, with its current rights. A missing one
   * would silently get no notice. Its cut may be outdated, so a window that moves does not cost a new index.
   */
  readonly interests?: Interests | undefined
}

export interface WithSelections extends WithRowGuard {
  /** On a member: the registers with selections or indexes, by key. */
  selected: OrderedMap<SelectedRegister>
  /** On a member: the last answers about large selections, which outlast their connections. */
  sentAnswers: Pins<SentAnswer>
  /** On a member: the clients whose permissions are being replaced. */
  renewing: readonly string[]
  /** On a client: the maps whose read rules apply to it. */
  ruledMaps: readonly string[]
  /** On a client: the maps that are a parent or have one. */
  relatedMaps: readonly string[]
  /** On a client: the last versions whose rows it has listed at length. */
  listedIds: readonly number[]
  isSweepTimed: boolean
}

export type SelectionContext = StepContext & WithStrong & WithLive & WithSelections

type PeerView = Pick<NodeState, 'members' | 'outbox'>

/** Returns the read rules of a peer. Members hold all rows. */
export function readersOf(node: PeerView, peer: string): ReadRules | undefined {
  return isVoter(node, peer) ? undefined : connectionOf(node, peer)?.readers
}

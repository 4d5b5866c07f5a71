/**
 * The messages and state of `selection-part.ts`. A selection is the part of a map that a filter or read rule lets
 * through.
 */

import type { OrderedMap } from '../../core/collections/ordered-map'
import { send } from '../../node/effects'
import type { NodeState } from '../../node/node-state'
import type { StepContext } from '../../node/part'
import type { Filter } from '../../node/selection/filter'
import type { ReadRules } from '../../node/selection/rights'
import type { WithLive } from '../live/part'
import { connectionOf, isVoter } from '../membership/operations'
import type { Pins } from '../membership/pins'
import type { SentAnswer } from '../rows/resumed-selection'
import type { Selection, Wanted } from '../rows/selection'
import { type RegisterValue, selectionsPart } from './register-value'
import type { WithRowGuard } from './row-server'
import type { WithStrong } from './state'

export const selectionKinds = ['watch', 'unwatch', 'changed', 'ruled', 'renewed'] as const

/**
 * `watch` and `unwatch` have ids of filters, and `changed` has names of selections. A member sends `ruled` with the
 * maps whose read rules apply to the receiver. It sends `renewed` instead if only the permissions are new, and not the
 * connection.
 */
export interface SelectionMessage {
  readonly to: typeof selectionsPart
  readonly kind: (typeof selectionKinds)[number]
  readonly names: readonly string[]
}

/** One client's selections and subscriptions in a register. */
export interface Selector {
  /** Its watched filters, by the names of their selections. */
  readonly filters: ReadonlyMap<string, Filter>
  /** The selections that it has read from this member. That of a whole map has the name of the map. */
  readonly selections: ReadonlyMap<string, Selection>
  /** True if it watches the whole register, and a read rule decides about its notices. */
  readonly isWatching: boolean
  /** True if it has read from this member, and so relies on its notices. */
  readonly hasRead: boolean
}

/** One selection of a client, without its rows. */
export interface Interest extends Wanted {
  readonly peer: string
}

/** An index of all clients' subscriptions in a register. */
export interface Interests {
  readonly selections: readonly Interest[]
  /** By field: the clients that watch the register, and have not selected all their rows of that field. */
  readonly watchers: ReadonlyMap<string, readonly string[]>
}

/** A register with selections. */
export interface SelectedRegister {
  /** The register value from which all its selections were computed. */
  readonly data: RegisterValue
  /** The value of this member's acceptor when that was last looked at. */
  readonly stored: RegisterValue | undefined
  readonly clients: OrderedMap<Selector>
  /** Derived from `clients` on demand. */
  readonly interests?: Interests | undefined
}

export interface WithSelections extends WithRowGuard {
  /** On a member: the registers in which clients have selections, by key. */
  selected: OrderedMap<SelectedRegister>
  /** On a member: the last answers about large selections, which outlast their connections. */
  sentAnswers: Pins<SentAnswer>
  /** On a member: the clients whose permissions are being replaced. */
  renewing: readonly string[]
  /** On a client: the maps whose read rules apply to it. */
  ruledMaps: readonly string[]
  isSweepTimed: boolean
}

export type SelectionContext = StepContext & WithStrong & WithLive & WithSelections

export function sendSelection(
  context: StepContext,
  peer: string,
  kind: SelectionMessage['kind'],
  names: readonly string[],
): void {
  send<SelectionMessage>(context, peer, { to: selectionsPart, kind, names })
}

type PeerView = Pick<NodeState, 'members' | 'outbox'>

/** Returns the read rules of a peer. Members hold all rows. */
export function readersOf(node: PeerView, peer: string): ReadRules | undefined {
  return isVoter(node, peer) ? undefined : connectionOf(node, peer)?.readers
}

/** The fields that this node may not read, and the partial copies that it sends to peers with a `read` list. */

import type { CausalContext } from '../../clocks/causal-context'
import type { ReplicaMap } from '../../clocks/replica-map'
import { once } from '../../core/base/memo'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { declaredField } from '../../types/struct'
import type { DataClass } from '../base/data-class'
import { type FieldSet, fieldSet, hasField, historyOf, isHidden, noFields, parseList, unite } from '../base/field-set'
import type { Ledger } from '../base/ledger'
import { membersKey } from '../base/members'
import { rowsPseudoField } from '../base/pseudo-fields'
import type { PeerKnowledge, SyncMachine, SyncView } from '../sync/core/sync'
import { none } from '../sync/core/sync-state'
import type { ClassState } from './class-state'
import type { OutboxState } from './outbox-state'

/** Lists of fields may hold rules (`base/field-set.ts`). */
export interface PartialState {
  /** The fields that confirmed state lacks, because the server does not let this node read them. Ascending. */
  readonly lacks: readonly string[]
  /** The fields that the last server to connect does not let this node read. */
  readonly denied: readonly string[]
  /** Keyed by `PartialCopy.number`. */
  readonly copies: ReadonlyMap<number, PartialCopy>
  /** Counts the copies since the start. */
  readonly count: number
  /** The classes that have had top-level fields of another schema version. */
  readonly withUnknown: readonly DataClass[]
  readonly lists: readonly WriterList[]
}

/**
 * The writers that have affected the fields which some followers hold whole. It ends if it cannot account for a change,
 * stays unused, or has a shorter successor (`partial-sync/writer-lists.ts`).
 */
export interface WriterList {
  /** Names its records. */
  readonly number: number
  /** The same object in all versions of this list. A cache with this key ends with the list. */
  readonly cacheKey: object
  readonly of: DataClass
  /** The fields that it is not about. */
  readonly omitted: FieldSet
  /**
   * Each writer, with the number of its record.
   *
   * Invariant: A list has each writer of the copies that it has started. The next copy could otherwise lack a removal,
   * or a dot that a resumed patch waits for.
   */
  readonly writers: ReplicaMap<number>
  /** Their dots and marks in `version`. */
  readonly dots: Pick<Delta<AnyCrdt>, 'seen' | 'chains' | 'stamp'>
  /** Empty if the list has all writers from before its start. */
  readonly cutoff: CausalContext
  /** The number of dots at its start. */
  readonly firstDots: number
  /** The number of all writers when a follower last used it, roughly. */
  readonly usedAt: number
  /** The time of its start or last review, and the most rows that a follower has held since, roughly. */
  readonly wallMs: number
  readonly rowsMax: number
  /** The confirmed state that it accounts for, with the session of its sync machine and its ledger. */
  readonly version: Delta<AnyCrdt>
  readonly session: number
  readonly ledger: Ledger
}

/**
 * Eventual or causal data without some fields or without history, and the machine that sends it to all peers with those
 * permissions.
 */
export interface PartialCopy {
  readonly number: number
  readonly of: DataClass
  readonly hidden: FieldSet
  /** The fields that it leaves out: the hidden ones, and the maps that travel row by row. */
  readonly omitted: FieldSet
  /** True if its peers do not learn of changes that have no content for them. */
  readonly isQuiet: boolean
  /** Set if it has started without the past writers. It is empty if its followers need no cutoff. */
  readonly cutoff: CausalContext | undefined
  /** The monotonic time of its start, and the number of all writers then. */
  readonly start: { readonly ms: number; readonly writers: number }
  /** True if it is a copy without history, in which a deletion was undone. */
  readonly hasRevivals: boolean
  readonly type: AnyCrdt
  // biome-ignore lint/suspicious/noExplicitAny: the state of the sync machine is its own.
  readonly machine: SyncMachine<AnyCrdt, any>
  /**
   * The state of its machine, which only sends.
   *
   * Invariant: A copy with peers has the dots of confirmed state, or some of them if it `isQuiet`. A change of a hidden
   * field stays as an empty change, so its peers have no gaps. A quiet copy adds the dots that it has skipped with
   * their writer's next change that has content.
   */
  readonly sync: SyncView<AnyCrdt>
  /**
   * A copy without peers is *parked*: it gains no changes, and only keeps the progress of those that may return.
   *
   * Invariant: Each peer of a copy syncs its class with no other machine. That one would send it hidden fields. So a
   * peer with new permissions leaves its copy before it joins another.
   */
  readonly peers: ReadonlySet<string>
  /** The `view` of each peer's last connection, also of those that may return. */
  readonly views: ReadonlyMap<string, string | undefined>
  /** The session of the main machine when the copy was made. A later one may have other data. */
  readonly origin: number
}

/** The state in which all peers share all fields. */
export const emptyPartial: () => PartialState = /* @__PURE__ */ once(() => {
  return { lacks: [], denied: [], copies: new Map(), count: 0, withUnknown: [], lists: [] }
})

/** A node, or one in the middle of a step. */
type OfNode = { readonly partial: PartialState } & { readonly [Of in DataClass]: ClassState<AnyCrdt> }

/** Returns the copy that a peer syncs with, or undefined if the peer receives everything. */
export function copyFor({ partial: { copies } }: OfNode, of: DataClass, peer: string): PartialCopy | undefined {
  if (copies.size > 0) for (const copy of copies.values()) if (copy.of === of && copy.peers.has(peer)) return copy
  return undefined
}

/** Returns the machine that syncs a class with a peer: the main one, or that of a copy. */
export function syncWith(node: OfNode, of: DataClass, peer: string): SyncView<AnyCrdt> {
  return (copyFor(node, of, peer) ?? node[of]).sync
}

/** Returns the peers of the main machine and of all copies. Without copies, this is the machine's own map. */
export function peersOf(node: OfNode, of: DataClass): ReadonlyMap<string, PeerKnowledge> {
  const { copies } = node.partial
  const { peers } = node[of].sync
  if (copies.size === 0) return peers
  const all = new Map(peers)
  for (const copy of copies.values())
    if (copy.of === of) for (const [name, peer] of copy.sync.peers) if (copy.peers.has(name)) all.set(name, peer)
  return all
}

/** Returns the fields that are not shared with a peer. The list may hold rules, so query it with `isHidden`. */
export function hiddenFor({ outbox }: { readonly outbox: OutboxState }, peer: string): readonly string[] {
  return (outbox.hidesFields && outbox.contacts.get(peer)?.event.hidden) || none
}

interface OfClass {
  readonly of: DataClass
  readonly type: AnyCrdt
}

/**
 * Returns the fields of a class that a list stands for.
 *
 * A `read` rule counts only once the class has a field that it may hide. Until then the peer has the whole class, and
 * can forward all of it.
 */
export function fieldsOf(node: Pick<OfNode, 'partial'>, { of, type }: OfClass, list: readonly string[]): FieldSet {
  if (list.length === 0) return noFields
  const { names, read, [of]: rule = noFields } = parseList(list)
  const fields = unite(
    rule,
    fieldSet(names.filter(name => declaredField(type, name) || name.startsWith(historyOf(of)))),
  )
  if (read === undefined) return fields
  const { withUnknown, lacks } = node.partial
  const counts =
    withUnknown.includes(of) || parseList(lacks)[of] || type.children.some(([name]) => hasField(read, name))
  return counts ? unite(fields, read) : fields
}

/** The fields of a class that this node lacks. */
export function lacksOf(node: Pick<OfNode, 'partial'>, settings: OfClass): FieldSet {
  return fieldsOf(node, settings, node.partial.lacks)
}

/** Returns true if this node holds only some rows of a map. */
export function hasSomeRows(node: Pick<OfNode, 'partial'>, of: DataClass, map: string): boolean {
  return node.partial.lacks.includes(rowsPseudoField(of, map))
}

/** The fields of registers whose name is not that of a field. */
export type Groups = { readonly [key: string]: readonly string[] }

/**
 * Returns true if a list hides every field of a register. If it hides only some, the content decides
 * (`guarantees/strong/clients/permissions.ts`).
 */
export function hidesAll(groups: Groups, key: string, hidden: readonly string[]): boolean {
  return hidden.length > 0 && key !== membersKey && fieldsIn(groups, key).every(name => isHidden(hidden, name))
}

export function partialWith(state: PartialState, changes: Partial<PartialState>): PartialState {
  return { ...state, ...changes }
}

/** The fields that are stored under a key. */
export function fieldsIn(groups: Groups, key: string): readonly string[] {
  return (Object.hasOwn(groups, key) ? groups[key] : undefined) ?? [key]
}

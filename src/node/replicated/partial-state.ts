/**
 * What a node remembers of peers with which it does not share all fields, and who of all machines synchronizes with a peer.
 */

import { once } from '../../core/base/memo'
import type { AnyCrdt } from '../../types/contract'
import { declaredField } from '../../types/struct'
import { type FieldSet, fieldSet, hasField, isHidden, noFields, parseList, unite } from '../field-set'
import { membersKey } from '../members'
import type { DataClass } from '../node-message'
import type { OutboxState } from '../outbox/state'
import type { PeerKnowledge, PeerRole, SyncMachine, SyncView } from '../sync/sync'
import type { ClassState, Retake } from './class-state'
import type { PartialType } from './partial-type'

/** What is known of peers that lack some fields, and of what this node lacks itself. Lists of fields may hold rules (`field-set.ts`). */
export interface PartialState {
  /** Fields that this node does not get: its server does not let it read them. Ascending. */
  readonly lacks: readonly string[]
  /** Writers, by replica id, that never change some fields, with these fields. Also ranges of changes (`whole-changes.ts`). */
  readonly writers: ReadonlyMap<string, readonly string[]>
  /** The peers with which some fields are not shared, or that have not said yet what they lack. */
  readonly peers: ReadonlyMap<string, PartialPeer>
  /** What the last peer said that decides which fields this node can read. */
  readonly rights: Rights | undefined
  /** By their numbers. */
  readonly copies: ReadonlyMap<number, PartialCopy>
  /** How many copies there were in this life. */
  readonly count: number
  /** The classes with top-level fields that this schema lacks: they were carried since the start, or a peer withholds them. */
  readonly withUnknown: readonly DataClass[]
}

/** Which fields a peer does not let this node read. */
export interface Rights {
  readonly peer: string
  readonly role: PeerRole | undefined
  readonly denied: readonly string[]
}

/** A peer with which not everything is shared. */
export interface PartialPeer {
  readonly role: PeerRole | undefined
  /** The fields that one of the two does not let the other read. */
  readonly denied: readonly string[]
  /** The fields that the peer lacks. */
  readonly lacks: readonly string[]
  /** All fields that one of the two does not get from the other. Ascending. */
  readonly hidden: readonly string[]
  /** Whether nothing is synchronized with it yet: it has not said whether it knows of partial copies. */
  readonly isSilent: boolean
}

/** A class of data without some fields, and its synchronization with all peers that share just this. */
export interface PartialCopy {
  readonly number: number
  readonly of: DataClass
  readonly type: PartialType
  // biome-ignore lint/suspicious/noExplicitAny: the state of the sync machine is its own.
  readonly machine: SyncMachine<AnyCrdt, any>
  readonly sync: SyncView<AnyCrdt>
  readonly peers: ReadonlySet<string>
}

/** Everything is shared with everybody. */
export const emptyPartial: () => PartialState = /* @__PURE__ */ once(() => {
  return {
    lacks: [],
    writers: new Map(),
    peers: new Map(),
    rights: undefined,
    copies: new Map(),
    count: 0,
    withUnknown: [],
  }
})

/** A node, or one in the middle of a step. */
type OfNode = { readonly partial: PartialState } & { readonly [Of in DataClass]: ClassState<AnyCrdt> }

/** The copy that is synchronized with a peer; undefined if that is the whole. */
export function copyFor({ partial: { copies } }: OfNode, of: DataClass, peer: string): PartialCopy | undefined {
  if (copies.size > 0) for (const copy of copies.values()) if (copy.of === of && copy.peers.has(peer)) return copy
  return undefined
}

/** The machine that synchronizes a class of data with a peer: that of the whole, of a copy, or that which fetches one. */
export function syncWith(node: OfNode, of: DataClass, peer: string): SyncView<AnyCrdt> {
  const { retake, sync } = node[of]
  return retake?.peer === peer ? retake.sync : (copyFor(node, of, peer)?.sync ?? sync)
}

/** The peers of a class of data, whatever is shared with them. The same map while there are no partial copies and nothing changes. */
export function peersOf(node: OfNode, of: DataClass): ReadonlyMap<string, PeerKnowledge> {
  const { copies } = node.partial
  const { peers } = node[of].sync
  if (copies.size === 0) return peers
  const all = new Map(peers)
  for (const copy of copies.values())
    if (copy.of === of) for (const [name, peer] of copy.sync.peers) if (copy.peers.has(name)) all.set(name, peer)
  return all
}

/** The fields that are not shared with a peer. Look into the list with `isHidden`. */
export function hiddenFor(
  { partial, outbox }: Pick<OfNode, 'partial'> & { readonly outbox: OutboxState },
  peer: string,
): readonly string[] {
  return (
    partial.peers.get(peer)?.hidden ?? (outbox.hidesFields ? outbox.contacts.get(peer)?.event.hidden : none) ?? none
  )
}

const none: readonly string[] = []

interface OfClass {
  readonly of: DataClass
  readonly type: AnyCrdt
}

/**
 * Returns the fields of a class that a list stands for.
 *
 * A `read` rule counts only once the class has a field that it may hide. Until then the peer has the whole class, and can forward all of it.
 */
export function fieldsOf(node: Pick<OfNode, 'partial'>, { of, type }: OfClass, list: readonly string[]): FieldSet {
  if (list.length === 0) return noFields
  const { names, read, [of]: rule = noFields } = parseList(list)
  const fields = unite(rule, fieldSet(names.filter(name => declaredField(type, name))))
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

/** The fields of registers whose name is not that of a field. */
export type Groups = { readonly [key: string]: readonly string[] }

/** Whether a register holds a field of a list. Its data are read and changed together. */
export function holdsHidden(groups: Groups, key: string, hidden: readonly string[]): boolean {
  return hidden.length > 0 && key !== membersKey && fieldsIn(groups, key).some(name => isHidden(hidden, name))
}

/** The state with some parts changed. */
export function partialWith(state: PartialState, parts: Partial<PartialState>): PartialState {
  return { ...state, ...parts }
}

/** Whether two ascending lists are equal. */
export function isSame(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((name, i) => name === b[i])
}

/** What the peer is to this node. */
export function roleOf({ peer, sync, edition }: Retake<AnyCrdt>): PeerRole | undefined {
  return edition === undefined ? sync.peers.get(peer)?.role : edition.role
}

export function roleAt(node: OfNode, of: DataClass, peer: string): PeerRole | undefined {
  const { retake } = node[of]
  return retake?.peer === peer ? roleOf(retake) : syncWith(node, of, peer).peers.get(peer)?.role
}

/** The fields that are stored under a key. */
export function fieldsIn(groups: Groups, key: string): readonly string[] {
  return (Object.hasOwn(groups, key) ? groups[key] : undefined) ?? [key]
}

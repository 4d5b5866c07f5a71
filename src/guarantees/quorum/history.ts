/**
 * A copy of a quorum map or set with its latest changes, so that a peer receives only those that it lacks.
 *
 * A state is determined by the dots that it has seen. So their hash names a version on every node, in 8 bytes for any
 * number of writers.
 */

import {
  type CausalContext,
  contextLeq,
  contextsDisjoint,
  emptyContext,
  joinContexts,
  type Runs,
  subtractContexts,
} from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import { countReplicas, eachReplica, getOf } from '../../clocks/replica-map'
import { hashWriter } from '../../codec/hash-writer'
import { heapSize } from '../../core/base/heap-size'
import { type AnyChamp, champEntries, champGet, champUpdate } from '../../core/collections/champ'
import { dotsIn } from '../../protocol/base/change-filter'
import { diff } from '../../replica/diff'
import { merge } from '../../replica/merge'
import { type Delta, type DeltaLink, emptyDelta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'

/** A whole copy, or some changes of it. */
export interface Rows extends Delta<AnyCrdt> {
  /** Set for changes with values that were replaced before they arrived. */
  readonly isOvertaken?: true
}

/** The changes that a copy contains. */
export interface Version {
  readonly seen: CausalContext
  /** The sum of the hashes of each writer's dots, in 52 bits. */
  readonly hash: number
}

interface Entry {
  /** The hash of the version before it. */
  readonly base: number
  readonly rows: Rows
}

/**
 * A copy with its recent changes, newest first. They are kept in two lists (generations), and the older list is dropped
 * when the newer one is full.
 */
export interface History extends Version {
  readonly copy: Rows
  readonly young: DeltaLink<Entry> | null
  readonly old: DeltaLink<Entry> | null
  /** The bytes that the newer generation may still grow by. */
  readonly room: number
}

const hashes = 0x10_0000_0000_0000
/**
 * A generation may use half as much memory as the copy, and at least 16 KB. For a peer that has missed more, the whole
 * copy is not much larger than the changes.
 */
const generationBytes = (copy: Rows): number => Math.max(heapSize(copy) / 2, 16_384)

/** The version of an empty copy. */
export const noVersion: Version = { seen: /* @__PURE__ */ emptyContext(), hash: 0 }

/** Stands for the versions of a reader that has none, and loads a large map from another member. */
export const shortOnly: readonly number[] = [0, 0]

export const isShortOnly = (known: readonly number[] = []): boolean => known[0] === 0 && known[1] === 0

function hashOf(id: ReplicaId, runs: Runs | undefined): number {
  if (runs === undefined) return 0
  const writer = hashWriter(0)
  writer.id(id)
  for (const end of runs) writer.uint(end)
  const { low, high } = writer.lanes()
  return (high >>> 12) * 0x1_0000_0000 + low
}

/** Returns a version with more dots. O(writers of these dots). */
export function versionWith(before: Version, dots: CausalContext, seen = joinContexts(before.seen, dots)): Version {
  let { hash } = before
  eachReplica(dots, (_, id) => {
    hash = (hash + hashOf(id, getOf(seen, id))) % hashes
    hash = (hash + hashes - hashOf(id, getOf(before.seen, id))) % hashes
  })
  return { seen, hash }
}

/** Returns a history without changes. */
export function historyOf(type: AnyCrdt, copy: Rows = { ...emptyDelta(type), names: false }): History {
  return { ...versionWith(noVersion, copy.seen, copy.seen), copy, young: null, old: null, room: generationBytes(copy) }
}

/**
 * Merges rows into a history. Returns the history itself if nothing is new.
 *
 * @throws ForkedReplicaError
 */
export function extended(type: AnyCrdt, before: History, given: Rows): History {
  const isNews = contextsDisjoint(before.seen, given.seen)
  const isOvertaken = isNews && !contextsDisjoint(before.copy.ahead, given.seen)
  const copy = isOvertaken ? mergeOvertaken(type, before.copy, given) : merge(type, before.copy, given)
  if (copy === before.copy) return before
  if (before.hash === noVersion.hash) return historyOf(type, copy)
  const rows = isOvertaken ? { ...given, isOvertaken } : isNews ? given : diff(type, copy, before.copy)
  const isFull = before.room < 0
  return {
    ...versionWith(before, rows.seen, copy.seen),
    copy,
    young: { delta: { base: before.hash, rows }, next: isFull ? null : before.young },
    old: isFull ? before.young : before.old,
    room: (isFull ? generationBytes(copy) : before.room) - heapSize(rows),
  }
}

/**
 * Merges changes that arrive after the changes that removed their values. `merge` would search all rows for those
 * removals. A dot belongs to one row, so merging only the changed rows is enough.
 */
function mergeOvertaken(type: AnyCrdt, held: Rows, given: Rows): Rows {
  const unnamed = subtractContexts(given.seen, dotsIn(type, given.state).dots)
  if (!contextsDisjoint(held.ahead, unnamed)) return merge(type, held, given)
  const keys = [...champEntries(given.state as AnyChamp)].map(([key]) => key)
  const withRows = (into: AnyChamp, from: AnyChamp): AnyChamp =>
    keys.reduce((map, key) => champUpdate(map, key, () => champGet(from, key)), into)
  const merged = merge(type, { ...held, state: withRows(type.bottom, held.state) }, given)
  return { ...merged, state: withRows(held.state, merged.state) }
}

function* entriesOf({ young, old }: History): Iterable<Entry> {
  for (const list of [young, old]) for (let item = list; item !== null; item = item.next) yield item.delta
}

/**
 * Returns the changes after the latest of some versions, oldest first; undefined unless the copy has recently been one.
 */
export function changesAfter(history: History, ...known: readonly number[]): readonly Rows[] | undefined {
  const changes: Rows[] = []
  if (known.includes(history.hash)) return changes
  for (const { base, rows } of entriesOf(history)) {
    changes.push(rows)
    if (known.includes(base)) return changes.reverse()
  }
  return undefined
}

/**
 * Returns the changes that another copy lacks, oldest first, or undefined if some were dropped. They are only valid
 * together.
 */
export function changesBeyond(history: History, seen: CausalContext): readonly Rows[] | undefined {
  const changes: Rows[] = []
  let missing = subtractContexts(history.seen, seen)
  for (const { rows } of entriesOf(history)) {
    if (countReplicas(missing) === 0) break
    if (!contextLeq(rows.seen, seen)) changes.push(rows)
    missing = subtractContexts(missing, rows.seen)
  }
  return countReplicas(missing) === 0 ? changes.reverse() : undefined
}

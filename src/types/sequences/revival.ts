/**
 * Revivals: the records with which an undo restores deleted elements under their original ids.
 *
 * A *revocation* cancels some deletions of one writer. A *revival* is a range of elements with the same revocations.
 * Revivals are joined element by element, and `revive.ts` applies them to the tree. The *floor* is the version up to
 * which delete logs were discarded. docs/internals/sequence.md explains the rules.
 */

import { type CausalContext, eachDotRange } from '../../clocks/causal-context'
import { compareDots, type Dot } from '../../clocks/dot'
import type { ReplicaId } from '../../clocks/replica-id'
import { getOf } from '../../clocks/replica-map'
import type { VersionVector } from '../../clocks/version-vector'
import { countLeading, findLast, spliced } from '../../core/collections/arrays'
import { sameItems } from './arrays'
import { type Content, concatenated } from './span'

/** The record of one undo for an element. Its dot (writer and counter) is the id of the undo. */
export interface Revocation<C> extends Dot {
  /**
   * The writer whose deletions `first … last` are revoked. Both counters are 0 for the removal of a key, which has no
   * dot.
   */
  readonly by: ReplicaId
  readonly first: number
  readonly last: number
  /** Other deletions that the author knew to be in effect, ascending. They still count after the logs drop them. */
  readonly awaited: readonly Dot[]
  /** True if the revocation still revokes, but no longer makes the element visible or keeps its content. */
  readonly isEnded: boolean
  /** In a list of children: the state of the child that this undo wrote, as the content of one element. */
  readonly child: C | null
}

/** The elements `counter … counter + length - 1` of a writer, which have the same revocations. */
export interface Revival<C> extends Dot {
  readonly length: number
  /** Ascending by dot. */
  readonly revocations: readonly Revocation<C>[]
  /** True if the elements have a deletion that no log records. */
  readonly isLost: boolean
  /** Their text or values, as long as a revocation is not ended. */
  readonly content: C | null
}

/** Revivals in ascending order, disjoint and of maximal length. */
export type Revivals<C> = readonly Revival<C>[]

/** Joins two states of one child. */
export type JoinChild<C> = (a: C, b: C) => C

/**
 * Returns true if a deletion is revoked. A writer deletes an element again only after its earlier deletion was revoked.
 */
export function isRevoked({ revocations }: Revival<unknown>, { id, counter }: Dot): boolean {
  return findLast(revocations, ({ by, last }) => by === id && counter <= last) !== undefined
}

/** Returns true if a revoked deletion is in no log. Such deletions are indistinguishable, so all count as revoked. */
export function revokesUnlogged(revocations: readonly Revocation<unknown>[], floor: VersionVector): boolean {
  return revocations.some(({ by, first }) => first <= (getOf(floor, by) ?? 0))
}

/** Returns the other deletions that were in effect at the time of an undo, and that have not been undone since. */
export function awaitedBy(revival: Revival<unknown>): Dot[] {
  return revival.revocations.flatMap(({ awaited }) => awaited).filter(dot => !isRevoked(revival, dot))
}

/** Returns the first revocation that is not ended. Its child is the visible one. */
export function openRevocation<C>(revival: Revival<C> | undefined): Revocation<C> | undefined {
  return revival?.revocations.find(({ isEnded }) => !isEnded)
}

/** Returns the restored content; null if all revocations are ended. */
export function contentOf<C>(revival: Revival<C>): C | null {
  return revival.content ?? openRevocation(revival)?.child ?? null
}

/** Returns a copy with `isEnded` set of each revocation that is not ended yet. */
export function endingsOf<C>({ revocations }: Revival<C>): Revocation<C>[] {
  return revocations.filter(({ isEnded }) => !isEnded).map(each => ({ ...each, isEnded: true, child: null }))
}

/** Returns the record that deletes the restored elements `from … to` again, without a log entry. */
export function ending<C>(revival: Revival<C>, from: number, to: number): Revival<C> {
  const revocations = endingsOf(revival)
  return { id: revival.id, counter: from, length: to - from + 1, revocations, isLost: true, content: null }
}

/** The counter of the last element. */
export function lastOf({ counter, length }: Revival<unknown>): number {
  return counter + length - 1
}

/** The elements `from … to` of a revival. */
export function partOfRevival<C extends Content>(revival: Revival<C>, from: number, to: number): Revival<C> {
  const { counter, length, content } = revival
  if (to - from + 1 === length) return revival
  const part = content && (content.slice(from - counter, to - counter + 1) as C)
  return { ...revival, counter: from, length: to - from + 1, content: part }
}

/** Returns the index of the first revival that contains or follows an element. */
function indexReaching(revivals: Revivals<unknown>, id: ReplicaId, counter: number): number {
  return countLeading(revivals, revival => (revival.id === id ? lastOf(revival) < counter : revival.id < id))
}

/** The revival of an element. O(log n). */
export function revivalAt<C>(revivals: Revivals<C>, { id, counter }: Dot): Revival<C> | undefined {
  const found = revivals[indexReaching(revivals, id, counter)]
  return found?.id === id && found.counter <= counter ? found : undefined
}

/** Divides the elements `from … to` of a writer where revivals begin or end, and visits each part. */
export function splitByRevivals<C>(
  revivals: Revivals<C>,
  id: ReplicaId,
  from: number,
  to: number,
  visit: (revival: Revival<C> | undefined, from: number, to: number) => void,
): void {
  for (let at = indexReaching(revivals, id, from), next = from; next <= to; ) {
    const found = revivals[at]
    const start = found?.id === id ? found.counter : Infinity
    const revival = start <= next ? revivals[at++] : undefined
    const end = Math.min(to, revival ? lastOf(revival) : start - 1)
    visit(revival, next, end)
    next = end + 1
  }
}

/** Visits the parts of revivals that lie within some elements. */
export function eachRevival<C>(
  revivals: Revivals<C>,
  elements: CausalContext,
  visit: (revival: Revival<C>, from: number, to: number) => void,
): void {
  eachDotRange(elements, (id, low, high) =>
    splitByRevivals(revivals, id, low, high, (revival, from, to) => revival && visit(revival, from, to)),
  )
}

/** Returns the revivals that another version does not share by reference. Each shared one costs one comparison. */
export function unsharedRevivals<C>(revivals: Revivals<C>, others: Revivals<C>): Revivals<C> {
  let at = 0
  return revivals === others
    ? []
    : revivals.filter(revival => {
        if (others[at] !== revival) at = indexReaching(others, revival.id, revival.counter)
        return others[at++] !== revival
      })
}

/**
 * Joins two lists into the canonical form for a floor. Returns `a` itself if `b` adds nothing. Reads only the part of
 * `a` that `b` spans.
 */
export function joinRevivals<C extends Content>(
  a: Revivals<C>,
  b: Revivals<C>,
  floor: VersionVector,
  joinChild: JoinChild<C> = ours => ours,
): Revivals<C> {
  const first = b[0]
  const last = b.at(-1)
  if (first === undefined || last === undefined) return a
  const start = indexReaching(a, first.id, first.counter - 1)
  const old = a.slice(start, indexReaching(a, last.id, lastOf(last) + 1) + 1)
  const parts: Revival<C>[] = []
  for (const ours of old)
    splitByRevivals(b, ours.id, ours.counter, lastOf(ours), (theirs, from, to) => {
      if (theirs === undefined) parts.push(partOfRevival(ours, from, to))
    })
  for (const theirs of b)
    splitByRevivals(old, theirs.id, theirs.counter, lastOf(theirs), (ours, from, to) => {
      const revocations = joinRevocations([...(ours?.revocations ?? []), ...theirs.revocations], floor, joinChild)
      const part = partOfRevival(ours?.content ? ours : theirs, from, to)
      const isLost = (theirs.isLost || ours?.isLost === true) && !revokesUnlogged(revocations, floor)
      const content = revocations.every(({ isEnded }) => isEnded) ? null : part.content
      parts.push({ ...part, revocations, isLost, content })
    })
  const next = merged(parts.sort(compareDots))
  return sameRevivals(next, old) ? a : spliced(a, start, start + old.length, next)
}

/** Merges revocations by dot. Drops those that a later one supersedes in every version above the floor. */
function joinRevocations<C>(all: Revocation<C>[], floor: VersionVector, joinChild: JoinChild<C>): Revocation<C>[] {
  const joined: Revocation<C>[] = []
  const settled = new Map<ReplicaId, number>()
  for (const next of all.sort(compareDots)) {
    const { by, last, child } = next
    if (last <= (getOf(floor, by) ?? 0)) settled.set(by, Math.max(last, settled.get(by) ?? 0))
    const same = joined.at(-1)
    if (same === undefined || compareDots(same, next) !== 0) joined.push(next)
    else if (next.isEnded) joined[joined.length - 1] = next
    else if (same.child && child) joined[joined.length - 1] = { ...same, child: joinChild(same.child, child) }
  }
  return joined.filter(({ by, last }) => last === 0 || last >= (settled.get(by) ?? 0))
}

/** Merges adjacent ranges with equal revocations. */
function merged<C extends Content>(parts: Revivals<C>): Revival<C>[] {
  const rows: [Revival<C>, ...Revival<C>[]][] = []
  for (const part of parts) {
    const before = rows.at(-1)?.at(-1)
    const touches = before?.id === part.id && lastOf(before) + 1 === part.counter
    if (touches && !openRevocation(part)?.child && sameRecords(before, part)) rows.at(-1)?.push(part)
    else rows.push([part])
  }
  return rows.map(row => {
    const [first] = row
    if (row.length === 1) return first
    const content = first.content && concatenated(row.map(part => part.content as C))
    return { ...first, length: row.reduce((sum, { length }) => sum + length, 0), content }
  })
}

/** Returns true if both have the same ranges, flags and revocations. */
export function sameRevivals<C>(a: Revivals<C>, b: Revivals<C>): boolean {
  return sameItems(a, b, (x, y) => compareDots(x, y) === 0 && x.length === y.length && sameRecords(x, y))
}

function sameRecords<C>(a: Revival<C>, b: Revival<C>): boolean {
  return (
    a.isLost === b.isLost &&
    sameItems(a.revocations, b.revocations, (x, y) => x.child === y.child && sameRevocation(x, y))
  )
}

/** Compares two revocations, ignoring their `child` states. */
export function sameRevocation<C>(a: Revocation<C>, b: Revocation<C>): boolean {
  const isSame = compareDots(a, b) === 0 && a.by === b.by && a.first === b.first && a.last === b.last
  return isSame && a.isEnded === b.isEnded && sameItems(a.awaited, b.awaited, (x, y) => compareDots(x, y) === 0)
}

/** Finds a revocation by its dot. */
export function revocationIn<C>(revival: Revival<C> | undefined, dot: Dot): Revocation<C> | undefined {
  return findLast(revival?.revocations ?? [], each => compareDots(each, dot) === 0)
}

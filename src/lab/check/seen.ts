/** Version vectors as plain objects, as histories record them. A dot is the id of a write: its replica and counter. */

import { countWhere, firstOf, groupBy } from './collections'
import type { Operation } from './history'

export type Seen = NonNullable<Operation['seen']>

export type SeenDot = NonNullable<Operation['dot']>

export function hasSeen(seen: Seen, [replica, counter]: SeenDot): boolean {
  return countOf(seen, replica) >= counter
}

/** Ignores inherited properties, so a replica may be named `constructor`. */
export function countOf(seen: Seen, replica: string): number {
  return Object.hasOwn(seen, replica) ? (seen[replica] as number) : 0
}

export function covers(seen: Seen, needed: ReadonlyMap<string, number>): boolean {
  for (const [replica, counter] of needed) if (countOf(seen, replica) < counter) return false
  return true
}

/** Returns the first entry of `needed` that `seen` does not cover. */
export function firstMissing(seen: Seen, needed: Seen = {}): SeenDot | undefined {
  return Object.entries(needed).find(([replica, counter]) => countOf(seen, replica) < counter)
}

export function dotText([replica, counter]: SeenDot): string {
  return `${counter}@${replica}`
}

/** Raises each counter of `vector` to at least that of `dots`. */
export function raiseTo(vector: Map<string, number>, dots: Iterable<SeenDot>): void {
  for (const [replica, counter] of dots) if (counter > (vector.get(replica) ?? 0)) vector.set(replica, counter)
}

/** True for a successful operation with a dot or a vector, and for an unknown write with a dot. */
export function hasDots({ outcome, dot, seen }: Operation): boolean {
  return outcome === 'ok' ? dot !== undefined || seen !== undefined : outcome === 'unknown' && dot !== undefined
}

/** A write with the version vector that must be visible wherever it is. */
export interface Dependent {
  readonly write: Operation
  readonly dot: SeenDot
  readonly needed: Map<string, number>
}

/**
 * Builds a lookup for a write that a vector includes without its dependencies.
 *
 * A vector includes a prefix of each replica's writes. So `needed` is accumulated along them, and only the last write
 * of a prefix has to be checked.
 */
export function gapFinder<Write extends Dependent>(writes: readonly Write[]): (seen: Seen) => Write | undefined {
  const byReplica = groupBy(writes, ({ dot }) => dot[0])
  for (const own of byReplica.values()) {
    own.sort((a, b) => a.dot[1] - b.dot[1])
    for (let i = 1; i < own.length; i++) raiseTo(own[i]!.needed, own[i - 1]!.needed)
  }
  return seen =>
    firstOf(Object.entries(seen), ([replica, counter]) => {
      const own = byReplica.get(replica) ?? []
      const last = own[countWhere(own, ({ dot }) => dot[1] <= counter) - 1]
      return last && !covers(seen, last.needed) ? own.find(({ needed }) => !covers(seen, needed)) : undefined
    })
}

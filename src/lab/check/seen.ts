/** Version vectors as plain objects, as histories record them. A dot is the id of a write: its replica and counter. */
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
export function firstMissing(seen: Seen, needed: Seen): SeenDot | undefined {
  for (const [replica, counter] of Object.entries(needed)) {
    if (countOf(seen, replica) < counter) return [replica, counter]
  }
  return
}

export function dotText([replica, counter]: SeenDot): string {
  return `${counter}@${replica}`
}

export function lastUpTo<Item extends { readonly counter: number }>(
  items: readonly Item[],
  counter: number,
): Item | undefined {
  let low = 0
  let high = items.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((items[middle] as Item).counter <= counter) low = middle + 1
    else high = middle
  }
  return items[low - 1]
}

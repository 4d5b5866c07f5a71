/**
 * The numbered writes of a member, and the test that shows whether its storage still has them all.
 *
 * A count alone is not enough: a restored member continues counting, and soon passes the number that its peers
 * remember. So each count is paired with the instance id, which is new at each start.
 */

/** Identifies a write of a member: the instance that made it, and its number among the writes of all instances. */
export interface Mark {
  readonly life: number
  readonly count: number
  /** Shows that the member has made this mark. Only a member with actions adds it, and only for clients. */
  readonly proof?: number
}

/** A part that makes the proofs of marks (`proofs.ts`). */
export interface Prover<State = unknown> {
  prove(state: State, mark: Mark): number
}

/** The writes that a storage holds. */
export interface WriteHistory {
  /** Every write up to this number counts as held, whichever start made it. */
  readonly floor: number
  /** The last write of each later start, oldest first. */
  readonly lives: readonly Mark[]
}

export const noWrites: WriteHistory = { floor: 0, lives: [] }

/** How many starts a history lists. */
export const livesMax = 8

/** Returns true if a history includes a write. */
export function includes({ floor, lives }: WriteHistory, { life, count }: Mark): boolean {
  return count <= floor || lives.some(last => last.life === life && count <= last.count)
}

/** Returns the number of the last write. */
export const countOf = (history: WriteHistory): number => lastMark(history)?.count ?? history.floor

export const lastMark = (history: WriteHistory): Mark | undefined => history.lives.at(-1)

export const isSameWrite = (a: Mark | undefined, b: Mark): boolean => a?.life === b.life && a.count === b.count

/** Returns a history with one more write. */
export function withWrite(history: WriteHistory, life: number): WriteHistory {
  const lives = [...history.lives.filter(last => last.life !== life), { life, count: countOf(history) + 1 }]
  const dropped = lives.length > livesMax ? lives.shift() : undefined
  return { floor: dropped?.count ?? history.floor, lives }
}

/** Returns a history in which every write up to a number counts as held. */
export function withFloor({ floor, lives }: WriteHistory, count: number): WriteHistory {
  return { floor: Math.max(floor, count), lives: lives.filter(last => last.count > count) }
}

/**
 * Returns a history that includes every write made before a time, even unknown ones.
 *
 * The count jumps to 100 for each millisecond of that time. No member writes that fast, so all earlier counts are
 * lower.
 */
export function withAllBefore(history: WriteHistory, wallMs: number): WriteHistory {
  return withFloor(history, Math.floor(wallMs * 100))
}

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
export const instancesMax = 8

/** Returns true if a history includes a write. */
export function includes({ floor, lives: instances }: WriteHistory, { life: instanceId, count }: Mark): boolean {
  return count <= floor || instances.some(last => last.life === instanceId && count <= last.count)
}

/** Returns the number of the last write. */
export const countOf = (history: WriteHistory): number => lastMark(history)?.count ?? history.floor

export const lastMark = (history: WriteHistory): Mark | undefined => history.lives.at(-1)

export const isSameWrite = (a: Mark | undefined, b: Mark): boolean => a?.life === b.life && a.count === b.count

/** Returns a history with one more write. */
export function withWrite(history: WriteHistory, instanceId: number): WriteHistory {
  const instances = [
    ...history.lives.filter(last => last.life !== instanceId),
    { life: instanceId, count: countOf(history) + 1 },
  ]
  const dropped = instances.length > instancesMax ? instances.shift() : undefined
  return { floor: dropped?.count ?? history.floor, lives: instances }
}

/** Returns a history in which every write up to a number counts as held. */
export function withFloor({ floor, lives: instances }: WriteHistory, count: number): WriteHistory {
  return { floor: Math.max(floor, count), lives: instances.filter(last => last.count > count) }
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

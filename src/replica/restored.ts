/**
 * Tracks the current dot (write id) of each write that an undo restored. The map is persistent and part of the undo
 * history.
 *
 * A restored write has two aliases: the dot known to the change that made it, and the dot known to the change that
 * removed it. When one of these changes is undone or redone again, the fresh dot replaces its alias. Repeated undo and
 * redo therefore keep two entries per write. A write with nested parts keeps all aliases, because changes to the parts
 * use them. The oldest entries are evicted first, and an undo skips a write whose entry was evicted.
 */
import { type Dot, dotText } from '../clocks/dot'
import { type Champ, champDelete, champGet, champSet, emptyChamp } from '../core/collections/champ'

/** The dots of a write that an undo restored. */
export interface RestoredDot {
  /** The dot known to the change that made the write. */
  readonly older: Dot
  /** The dot known to the change that removed the write. */
  readonly newer: Dot
  /** The dot under which the write was last restored. */
  readonly now: Dot
}

/** The restored writes, keyed by `dotText`. There are two generations, and the older one is evicted first. */
export interface RestoredDots {
  readonly young: Champ<string, RestoredDot>
  readonly old: Champ<string, RestoredDot>
}

export type Direction = 'undo' | 'redo'

/** How many dots a generation holds. */
const generation = 0x4000

export function noneRestored(): RestoredDots {
  return { young: emptyChamp(), old: emptyChamp() }
}

/** Returns the current dot of a write, or `dot` itself if the write was never restored. */
export function restoredAs(dots: RestoredDots, dot: Dot): Dot {
  // A kept alias may point to a dot that was restored again, so follow the chain.
  for (let at = dot; ; ) {
    const now = find(dots, at)?.now
    if (now === undefined || (now.id === at.id && now.counter === at.counter)) return at
    at = now
  }
}

/**
 * Records that an undo or redo restored the write `from` as `to`. With `keeps`, all earlier aliases stay valid. O(log
 * n).
 */
export function noteRestored(
  dots: RestoredDots,
  from: Dot,
  to: Dot,
  direction: Direction,
  keeps = false,
): RestoredDots {
  const known = find(dots, from) ?? { older: from, newer: from, now: from }
  const isUndo = direction === 'undo'
  const entry: RestoredDot = { older: isUndo ? known.older : to, newer: isUndo ? to : known.newer, now: to }
  const given = dotText(isUndo ? known.newer : known.older)
  const older = dotText(entry.older)
  const newer = dotText(entry.newer)
  const isFull = dots.young.size >= generation
  const young = isFull ? emptyChamp<string, RestoredDot>() : dots.young
  const left =
    given === older || given === newer ? young : keeps ? champSet(young, given, entry) : champDelete(young, given)
  return { young: champSet(champSet(left, older, entry), newer, entry), old: isFull ? dots.young : dots.old }
}

function find(dots: RestoredDots, dot: Dot): RestoredDot | undefined {
  const text = dotText(dot)
  return champGet(dots.young, text) ?? champGet(dots.old, text)
}

/**
 * Servers that announce holds for the same changes take turns to decide about them. They all read the same holds at
 * about the same time, so they compute the same schedule.
 */

import { type CausalContext, contextsDisjoint, joinContexts } from '../../clocks/causal-context'
import { classes, type DataClass } from '../../node/node-message'
import { byClass } from '../../schema/schema'

export type ClassDots = Readonly<Record<DataClass, CausalContext>>

interface Turn {
  readonly sender: string
  readonly dots: ClassDots
  /** When the sender decides. */
  readonly dueMs: number
}

export interface Turns {
  /** The holds that were read live, and are not due yet. */
  readonly open: readonly Turn[]
  /**
   * The union of the holds read while catching up. Their age is unknown, so they cannot be part of the shared schedule.
   */
  readonly old?: Omit<Turn, 'sender'> | undefined
}

/** The assumed time until all servers have read a hold or a decision. */
const readMs = 2000

const overlap = (a: ClassDots, b: ClassDots): boolean => classes.some(of => !contextsDisjoint(a[of], b[of]))

/**
 * Adds a hold, and returns when its sender may decide: after its earlier holds, and after overlapping holds of other
 * servers.
 */
export function withTurn(
  turns: Turns,
  sender: string,
  dots: ClassDots,
  nowMs: number,
): readonly [Turns, dueMs: number] {
  const open = turns.open.filter(({ dueMs }) => dueMs > nowMs)
  const after = (turn: Turn): number =>
    turn.sender === sender ? turn.dueMs : overlap(turn.dots, dots) ? turn.dueMs + readMs : 0
  const dueMs = open.reduce((latest, turn) => Math.max(latest, after(turn)), nowMs + readMs)
  return [{ ...turns, open: [...open, { sender, dots, dueMs }] }, dueMs]
}

/** Adds a hold of unknown age. */
export function withOldHold(turns: Turns, dots: ClassDots, nowMs: number): Turns {
  const before = turns.old !== undefined && turns.old.dueMs > nowMs ? turns.old.dots : dots
  return { ...turns, old: { dots: byClass(of => joinContexts(before[of], dots[of])), dueMs: nowMs + 2 * readMs } }
}

/** Returns true if a server must not announce a hold yet, because one of unknown age may still be open. */
export function mustWait({ old }: Turns, dots: ClassDots, nowMs: number): boolean {
  return old !== undefined && old.dueMs > nowMs && overlap(old.dots, dots)
}

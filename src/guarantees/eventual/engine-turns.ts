/**
 * Servers on one stream take turns to decide about the same changes. Each announces a *hold* for them first. All read
 * the same holds at about the same time, so they compute the same schedule.
 *
 * A server decides only while the changes' client is connected. So a turn that it could not use stays valid until
 * another server asks, and the changes of a client with short connections still get an answer.
 */

import { type CausalContext, contextLeq, contextsDisjoint, joinContexts } from '../../clocks/causal-context'
import { classes, type DataClass } from '../../protocol/base/data-class'
import { byClass } from '../../schema/schema'

export type ClassDots = Readonly<Record<DataClass, CausalContext>>

interface Turn {
  readonly dots: ClassDots
  /** When its server decides. */
  readonly dueMs: number
}

interface OwnTurn extends Turn {
  /** When the latest server decides that has asked for some of these dots since. */
  readonly rivalMs?: number
}

export interface Turns {
  /** The holds that were read live, and are not due yet. */
  readonly open: readonly (Turn & { readonly sender: string })[]
  /**
   * The union of the holds read while catching up. Their age is unknown, so the shared schedule cannot include them.
   */
  readonly old?: Turn | undefined
  /** This server's recent turns in which nothing was decided. */
  readonly unused: readonly OwnTurn[]
  /** When this server's latest turn is due. A turn includes the earlier ones, so they end in order. */
  readonly ownMs: number
}

export const noTurns: Turns = { open: [], unused: [], ownMs: 0 }

/** The assumed time until all servers have read a hold or a decision. */
const readMs = 2000
/** How long an unused turn is remembered. */
const unusedMs = 60_000
/** How long a server leaves a client to its rival. Otherwise each would keep ending the other's unused turn. */
const yieldMs = 8000

const overlap = (a: ClassDots, b: ClassDots): boolean => classes.some(of => !contextsDisjoint(a[of], b[of]))

const withRival = ({ unused }: Turns, dots: ClassDots, rivalMs: number): OwnTurn[] =>
  unused.map(turn => (overlap(turn.dots, dots) ? { ...turn, rivalMs } : turn))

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
  const after = (turn: Turns['open'][number]): number =>
    turn.sender === sender ? turn.dueMs : overlap(turn.dots, dots) ? turn.dueMs + readMs : 0
  const dueMs = open.reduce((latest, turn) => Math.max(latest, after(turn)), nowMs + readMs)
  return [{ ...turns, open: [...open, { sender, dots, dueMs }], unused: withRival(turns, dots, dueMs) }, dueMs]
}

/** Adds a hold of this server, which may then decide at `ownMs`. That is never later than the other servers assume. */
export function withOwnTurn(turns: Turns, self: string, dots: ClassDots, nowMs: number): Turns {
  const [{ open }, dueMs] = withTurn(turns, self, dots, nowMs)
  const valid = turns.unused.filter(({ rivalMs }) => rivalMs === undefined)
  const isCovered = classes.every(
    of => valid.length > 0 && contextLeq(dots[of], valid.map(turn => turn.dots[of]).reduce(joinContexts)),
  )
  if (isCovered) return { ...turns, open, ownMs: Math.max(nowMs, turns.ownMs) }
  return { ...turns, open, unused: [...turns.unused, { dots, dueMs }], ownMs: dueMs }
}

/** Adds a hold of unknown age. */
export function withOldHold(turns: Turns, dots: ClassDots, nowMs: number): Turns {
  const before = turns.old !== undefined && turns.old.dueMs > nowMs ? turns.old.dots : dots
  const old = { dots: byClass(of => joinContexts(before[of], dots[of])), dueMs: nowMs + 2 * readMs }
  return { ...turns, old, unused: withRival(turns, dots, old.dueMs) }
}

/** Forgets this server's turns that have expired, or of whose dots some are decided. */
export function withoutUsed(turns: Turns, decided: ClassDots, nowMs: number): Turns {
  const unused = turns.unused.filter(({ dots, dueMs }) => nowMs < dueMs + unusedMs && !overlap(dots, decided))
  return { ...turns, unused }
}

/** Returns true if a hold must not be announced yet: one of unknown age may still be open, or a rival goes first. */
export function mustWait({ old, unused }: Turns, dots: ClassDots, nowMs: number): boolean {
  if (old !== undefined && old.dueMs > nowMs && overlap(old.dots, dots)) return true
  return unused.some(turn => turn.rivalMs !== undefined && nowMs < turn.rivalMs + yieldMs && overlap(turn.dots, dots))
}

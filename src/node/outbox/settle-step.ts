/**
 * One step of settling: an entry becomes its blank, or the change that its author would have made without the voids before it.
 */

import {
  type CausalContext,
  contextsDisjoint,
  emptyContext,
  hasSeen,
  joinContexts,
} from '../../core/clock/causal-context'
import type { ReplicaId } from '../../core/clock/replica-id'
import { merge } from '../../replica/merge'
import type { Delta } from '../../replica/replica'
import { makeDelta } from '../../replica/replica'
import { blankDelta, rebaseDelta } from '../../replica/settle'
import { undoRevealsVoid } from '../../replica/undo-after-void'
import type { AnyCrdt } from '../../types/contract'
import { namedSeen } from '../../types/contract'
import { dotsOf, type Entry } from './entry'

/** Two versions that start from the same confirmed state. */
export interface Pass<Version extends Delta<AnyCrdt> = Delta<AnyCrdt>> {
  /** With each entry as it was made. */
  readonly was: Delta<AnyCrdt>
  /** With the blank or the rebased form of each entry. */
  readonly now: Version
  readonly voids: CausalContext
  /** The changes that an undo may revert. Undefined stands for all that are in an undo history. */
  readonly undone: CausalContext | undefined
  /** The changes of this pass whose undo would bring back a void change. */
  readonly irreversible: CausalContext
}

export function startPass<Version extends Delta<AnyCrdt>>(
  base: Version,
  voids: CausalContext,
  undone?: CausalContext,
): Pass<Version> {
  return { was: base, now: base, voids, undone, irreversible: emptyContext() }
}

const undoesVoid = 'It reverts a change that was rejected.'
const restoresVoid = 'It restores what a rejected change had written.'
export const needsVoid = 'It depends on a change that was rejected.'

/** Returns an entry that is not void itself in its rebased form, or the reason why it becomes void. */
export function rebased(type: AnyCrdt, { was, now, voids, irreversible }: Pass, entry: Entry): Entry | string {
  if (entry.undoes !== undefined && !contextsDisjoint(entry.undoes, voids)) return undoesVoid
  if (entry.undoes !== undefined && !contextsDisjoint(entry.undoes, irreversible)) return restoresVoid
  const delta = was === now ? entry.delta : rebaseDelta(type, entry.delta, was, now)
  if (delta === undefined) return needsVoid
  return delta === entry.delta ? entry : { ...entry, delta }
}

/**
 * Rebases as much as possible of an entry that another store keeps, although it fails here. That store has a newer version, such as one
 * in which another user has created the same row. The pass must skip the entry, so that later ones keep building on all of it.
 */
export function forced(type: AnyCrdt, { was, now }: Pass, entry: Entry): Entry {
  return { ...entry, delta: rebaseDelta(type, entry.delta, was, now, true) ?? entry.delta }
}

/** Returns true if the dots of an entry are among those of some whole changes, such as the voids. O(log n). */
export function isIn(changes: CausalContext, { delta }: Entry): boolean {
  const { ids, values } = dotsOf(delta)
  return hasSeen(changes, ids[0] as ReplicaId, values[0]?.[0] as number)
}

export function blanked(type: AnyCrdt, { delta }: Entry): Entry {
  return { delta: blankDelta(type, delta), undoes: undefined, isVoid: true }
}

/**
 * @param settled undefined for an entry that is dropped.
 * @param next `now` with the settled entry, if the caller has merged them already.
 */
export function advanced<Version extends Delta<AnyCrdt>>(
  type: AnyCrdt,
  { was, now, voids, undone, irreversible }: Pass<Version>,
  made: Entry,
  settled: Entry | undefined,
  next = settled === undefined ? now : (merge(type, now, settled.delta) as Version),
): Pass<Version> {
  const isSame = was === now && (made === settled || made.isVoid)
  const after = isSame
    ? next
    : ((settled && sharing(type, { was, now, next }, made.delta, settled.delta)) ?? merge(type, was, made.delta))
  const isKept = settled?.isVoid === false
  const mayUndo = made.undoes !== undefined && (undone === undefined || isIn(undone, made))
  const reveals = mayUndo && isKept && was !== now && undoRevealsVoid(type, made.delta, [was, after], [now, next])
  return {
    was: after,
    now: next,
    voids: isKept || isIn(voids, made) ? voids : joinContexts(voids, dotsOf(made.delta)),
    undone,
    irreversible: reveals ? joinContexts(irreversible, dotsOf(made.delta)) : irreversible,
  }
}

/**
 * Merges a change into `was` by joining only the fields that differ from `now`. So the other fields need no rebase either.
 * Returns undefined if the two differ in their dots too, or carry unknown fields.
 */
function sharing(
  type: AnyCrdt,
  { was, now, next }: Readonly<Record<'was' | 'now' | 'next', Delta<AnyCrdt>>>,
  made: Delta<AnyCrdt>,
  settled: Delta<AnyCrdt>,
): Delta<AnyCrdt> | undefined {
  const isPlain = [was, made, next].every(({ state }) => state.length === type.children.length)
  if (!isPlain || !made.names || next === now || was.seen !== now.seen || made.seen !== settled.seen) return undefined
  const state = type.children.map(([, child], at): unknown => {
    const [old, part] = [was.state[at], made.state[at]]
    if (old === now.state[at] && part === settled.state[at]) return next.state[at]
    return part === child.bottom ? old : child.join(old, part, was.seen, namedSeen(made.seen), null)
  })
  return makeDelta<AnyCrdt>(false, next.seen, next.ahead, next.chains, next.stamp, state)
}

/** Settles entries that were made on `base` against some voids. Those among `kept` get no veto. */
export function settleAll(
  type: AnyCrdt,
  base: Delta<AnyCrdt>,
  voids: CausalContext,
  kept: CausalContext,
  entries: readonly Entry[],
): readonly Entry[] {
  let pass = startPass(base, voids)
  return entries.map(entry => {
    const isVoided = isIn(voids, entry)
    const form = entry.isVoid ? entry : isVoided ? needsVoid : rebased(type, pass, entry)
    if (typeof form === 'string' && !isVoided && isIn(kept, entry)) return forced(type, pass, entry)
    const settled = typeof form === 'string' ? blanked(type, entry) : form
    pass = advanced(type, pass, entry, settled)
    return settled
  })
}

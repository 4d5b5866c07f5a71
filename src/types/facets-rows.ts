/** Undo helpers for maps, lists and trees, which restore and remove whole rows. See docs/internals/rows.md. */

import { emptyContext } from '../clocks/causal-context'
import { compareDots, counterMax, type Dot, dotText } from '../clocks/dot'
import type { ReplicaId } from '../clocks/replica-id'
import type { AnyCrdt, FacetsOf, Restored, Scope } from './contract'
import { removeLive } from './dot-fun'
import { holds } from './facets-shared'
import { allReasonsOf, hasRemovable } from './record-fields'
import { isCreated, type Mark, marksOf, type Row } from './row-marks'

/** One undo of a container's rows. */
export interface RowUndo {
  readonly child: AnyCrdt
  readonly facetsOf: FacetsOf
  readonly restored: Restored
}

/**
 * Returns a `Restored` that keeps all earlier ids of a write. Several undo steps may refer to one write in a hidden
 * row, or to one combined count.
 */
export function keepingNames(restored: Restored): Restored {
  return {
    ...restored,
    note(from, to) {
      const last = restored.find(from)
      if (compareDots(last, to) !== 0) restored.note(last, to, true)
    },
  }
}

/**
 * Returns true if the content in `scope` has writes besides those of `made`. It tries the undo on a copy and looks at
 * what is left.
 */
export function isBuiltOn({ child, facetsOf, restored }: RowUndo, scope: Scope<unknown>, made: unknown): boolean {
  if (scope.peek() === made) return false
  const now = scope.read()
  let left = now
  // Higher than any real counter, so the trial's writes cannot collide.
  let counter = (counterMax + 1) / 2
  const copy: Scope<unknown> = {
    writer: scope.writer,
    stamp: scope.stamp,
    read: () => left,
    peek: () => left,
    take(count = 1) {
      counter += count
      return counter - count
    },
    emit(delta, next) {
      left = next ?? child.join(left, delta, emptyContext(), emptyContext(), null)
    },
    owner: () => null,
    needsDelta: () => true,
  }
  facetsOf(child).inverse(copy, child.bottom, made, { ...restored, note: () => undefined })
  if (!hasRemovable(child, left)) return false
  // A grow-only counter survives every undo, so compare the write ids too.
  const dotsIn = (state: unknown): readonly string[] => {
    const { winners, losers } = allReasonsOf(child).why(state)
    return [...winners, ...losers].map(write => write.dot)
  }
  const known = new Set(dotsIn(made).flatMap(dot => [dot, dotText(restored.find(parsed(dot)))]))
  return dotsIn(now).some(dot => !known.has(dot))
}

function parsed(dot: string): Dot {
  const [counter, id] = dot.split('@')
  return { id: id as ReplicaId, counter: Number(counter) }
}

/** Returns the deletions that `next` has and `old` lacks. */
export function addedDeletions(old: Row, next: Row): readonly Mark[] {
  return marksOf(next, 'deleted').filter(mark => !holds(old[0] as readonly Mark[], mark))
}

/** Removes the deletion marks of a change. Returns false if it has none, or if the hidden content has been cleared. */
export function revokeDeletion(scope: Scope<Row>, bottom: Row, old: Row, next: Row): boolean {
  const now = scope.peek()
  const remaining = addedDeletions(old, next).filter(mark => holds(marksOf(now, 'deleted'), mark))
  if (remaining.length === 0) return false
  if (isCreated(next) && !marksOf(now).some(mark => holds(marksOf(next), mark))) return false
  scope.emit(bottom.with(0, removeLive(remaining)))
  return true
}

/** Returns true if a change has revoked a deletion, even if another deletion still hides the row. */
export function isRevocation(old: Row, next: Row): boolean {
  return addedDeletions(next, old).length > 0 && marksOf(next).some(mark => holds(marksOf(old), mark))
}

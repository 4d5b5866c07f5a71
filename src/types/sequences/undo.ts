/**
 * Undoes a change of a sequence: deletes the elements that it inserted or restored, and revokes its deletions.
 *
 * Both are recorded even where another writer's deletion hides the effect, since that one may be undone later. The cost
 * is per range of elements.
 */

import {
  type CausalContext,
  type CollectedDots,
  collectDot,
  contextOfDots,
  eachDotRange,
  joinContexts,
  subtractContexts,
} from '../../clocks/causal-context'
import type { Dot } from '../../clocks/dot'
import { everyDifferentReplica } from '../../clocks/replica-map'
import type { Restored, Scope } from '../contract'
import { collectDeleted, type Deletion, deletionOf, lastDot, missingDeletions } from './delete-log'
import { collectSpan, dotIn } from './dots'
import { lastOf, revocationIn, splitByRevivals, unsharedRevivals } from './revival'
import { stillDeleted } from './revive'
import { revoke } from './revoke'
import { runLengthMax } from './run'
import type { Content } from './span'
import { deleteDelta, noWriterLog, type SequenceState } from './state'
import { visitPlaced } from './tombstones'
import { type ChildUndo, type Copy, copyAbsent, currentDot } from './undo-copies'
import { walkPair } from './walk'

/** The `inverse` of all sequences. Returns the ranges that were restored as copies. */
export function restoreSequence<C extends Content>(
  scope: Scope<SequenceState<C>>,
  before: SequenceState<C>,
  after: SequenceState<C>,
  restored: Restored,
  children?: ChildUndo<C>,
): Copy[] {
  let shown: CollectedDots
  let hidden: CollectedDots
  walkPair(after, before, {
    onlyA(span, from, to) {
      if (span.isLive) shown = collectSpan(shown, span, from, to)
    },
    both(a, from, b, bFrom, length) {
      if (b.isLive && !a.isLive) hidden = collectSpan(hidden, a, from, from + length)
      for (let i = 0; children !== undefined && a.isLive && b.isLive && i < length; i++) {
        const dot = dotIn(a, from + i)
        if (b.content?.[bFrom + i] !== a.content?.[from + i])
          children.edited(dot, currentDot(scope.peek(), dot, restored))
      }
    },
  })
  const vanished = contextOfDots(hidden)
  // Elements that the change both restored and deleted need no undo.
  const revived = revivedBetween(before, after)
  let added = joinContexts(contextOfDots(shown), revived)
  let cleared = vanished
  everyDifferentReplica(after.writerLogs, before.writerLogs, ({ deletes }, old = noWriterLog(), by) => {
    const deletions = missingDeletions(old.deletes, deletes)
    if (deletions[0] === undefined) return true
    const elements = contextOfDots(collectDeleted(deletions))
    added = subtractContexts(added, elements)
    cleared = subtractContexts(cleared, elements)
    const dots = { by, first: deletions[0].counter, last: lastDot(deletes) }
    revoke(scope, before, subtractContexts(elements, revived), dots, children)
    return true
  })
  revoke(scope, before, cleared, { by: scope.writer, first: 0, last: 0 }, children)
  deleteElements(scope, added, restored, children)
  return copyAbsent(scope, before, vanished, restored, children)
}

/** The elements that have gained a revocation. */
function revivedBetween<C extends Content>(before: SequenceState<C>, after: SequenceState<C>): CausalContext {
  let found: CollectedDots
  for (const revival of unsharedRevivals(after.revivals, before.revivals))
    splitByRevivals(before.revivals, revival.id, revival.counter, lastOf(revival), (old, from, to) => {
      if (revival.revocations.findLast(dot => !revocationIn(old, dot))) found = collectDot(found, revival.id, from, to)
    })
  return contextOfDots(found)
}

/** Deletes elements, or their copies, unless this writer's own deletion is already in effect. */
function deleteElements<C extends Content>(
  scope: Scope<SequenceState<C>>,
  elements: CausalContext,
  restored: Restored,
  children: ChildUndo<C> | undefined,
): void {
  let found: CollectedDots
  // Children and copies need a look at each element. The rest is deleted by range.
  const singles = children ? elements : visitPlaced(scope.peek(), elements)
  eachDotRange(singles, (id, from, to) => {
    for (let counter = from; counter <= to; counter++) {
      const dot: Dot = { id, counter }
      const now = currentDot(scope.peek(), dot, restored)
      if (now && !children?.inserted(dot, now)) found = collectDot(found, now.id, now.counter)
    }
  })
  const present = joinContexts(subtractContexts(elements, singles), contextOfDots(found))
  const own = stillDeleted(scope.peek(), present, undefined, ({ id }) => id === scope.writer)
  const deletions: Deletion[] = []
  eachDotRange(subtractContexts(present, own), (id, from, to) => {
    for (let next = from; next <= to; next += runLengthMax)
      deletions.push(deletionOf(scope.take(), id, next, Math.min(runLengthMax, to - next + 1)))
  })
  if (deletions.length > 0) scope.emit(deleteDelta(scope.writer, deletions))
}

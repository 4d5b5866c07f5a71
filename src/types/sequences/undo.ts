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
import type { ReplicaId } from '../../clocks/replica-id'
import { everyDifferentReplica } from '../../clocks/replica-map'
import type { Restored, Scope } from '../contract'
import { type Deletion, deletionOf, lastDot, missingDeletions } from './delete-log'
import { edit } from './editor'
import { eachStretchOf, lastOf, revocationIn, unsharedRevivals } from './revival'
import { eachStanding } from './revive'
import { revoke } from './revoke'
import { runLengthMax } from './run'
import type { Content } from './span'
import { deleteDelta, noWriterLog, type SequenceState } from './state'
import { collectSpan, dotsOfPieces, eachPart } from './tombstones'
import { type ChildUndo, type Copy, copyAbsent, presentName } from './undo-copies'
import { adopter, walkPair } from './walk'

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
  walkPair(after, before, adopter(after.writerLogs), {
    onlyA(span, from, to) {
      if (span.isLive) shown = collectSpan(shown, span, from, to)
    },
    onlyB: () => undefined,
    both(a, from, b, bFrom, length) {
      if (b.isLive && !a.isLive) hidden = collectSpan(hidden, a, from, from + length)
      for (let i = 0; children !== undefined && a.isLive && b.isLive && i < length; i++) {
        const dot = { id: a.run.id, counter: a.run.start + a.offset + from + i }
        if (b.content?.[bFrom + i] !== a.content?.[from + i])
          children.edited(dot, presentName(scope.peek(), dot, restored))
      }
    },
  })
  const vanished = contextOfDots(hidden)
  // Elements that the change both restored and deleted need no undo.
  const revived = revivedBetween(before, after)
  let added = joinContexts(contextOfDots(shown), revived)
  let cleared = vanished
  everyDifferentReplica(after.writerLogs, before.writerLogs, ({ deletes }, old = noWriterLog(), by) => {
    const deletions = deletes.last === null ? [] : missingDeletions(old.deletes, deletes)
    if (deletions[0] === undefined) return true
    const elements = dotsOfPieces(deletions.map(({ id, from, length }) => ({ id, counter: from, length })))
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
    eachStretchOf(before.revivals, revival.id, revival.counter, lastOf(revival), (old, from, to) => {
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
  const oneByOne = (id: ReplicaId, from: number, to: number): void => {
    for (let counter = from; counter <= to; counter++) {
      const dot: Dot = { id, counter }
      const now = presentName(scope.peek(), dot, restored)
      if (now && !children?.inserted(dot, now)) found = collectDot(found, now.id, now.counter)
    }
  }
  eachDotRange(elements, (id, from, to) => {
    if (children !== undefined) return oneByOne(id, from, to)
    const placed = (length: number, counter: number): void => {
      found = collectDot(found, id, counter, counter + length - 1)
    }
    eachPart(edit(scope.peek(), null), id, from, to, placed, (low, high) => oneByOne(id, low, high))
  })
  const present = contextOfDots(found)
  let own: CollectedDots
  eachStanding(scope.peek(), present, (deletion, id, from, to) => {
    if (deletion.id === scope.writer) own = collectDot(own, id, from, to)
  })
  const deletions: Deletion[] = []
  eachDotRange(subtractContexts(present, contextOfDots(own)), (id, from, to) => {
    for (let next = from; next <= to; next += runLengthMax)
      deletions.push(deletionOf(scope.take(), id, next, Math.min(runLengthMax, to - next + 1)))
  })
  if (deletions.length > 0) scope.emit(deleteDelta(scope.writer, deletions))
}

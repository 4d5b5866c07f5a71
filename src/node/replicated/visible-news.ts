/**
 * Chooses the delta to send to peers that may not read deleted text. A *revocation* is the undo of a deletion.
 * docs/internals/outbox.md#clients-without-history explains the cases.
 */

import { type CausalContext, contextLeq, contextsDisjoint, hasSeen } from '../../clocks/causal-context'
import { type Dot, dotText } from '../../clocks/dot'
import { isPlainObject } from '../../codec/value'
import { memoByIdentity } from '../../core/base/memo'
import { diff } from '../../replica/diff'
import { merge } from '../../replica/merge'
import { type Delta, withoutHistory } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { Revival, Revocation } from '../../types/sequences/revival'
import { eachSpan } from '../../types/sequences/span-tree'
import { goneOf, type SequenceState } from '../../types/sequences/state'
import type { PartialCopy } from './partial-state'

/**
 * Returns a delta that has the effect of `gained` on the copy and its peers, and no hidden text. Most changes are
 * returned as they are.
 *
 * @param whole Returns the fields of the copy with their history.
 */
export function visibleNews(copy: PartialCopy, gained: Delta<AnyCrdt>, whole: () => Delta<AnyCrdt>): Delta<AnyCrdt> {
  const { type, sync } = copy
  const sequences = sequencesIn(gained.state)
  const newsIn = (version: Delta<AnyCrdt>): Delta<AnyCrdt> => diff(type, version, sync.replica)
  if (sequences.some(each => needsDeleteLogs(each, copy.hasRevivals))) return newsIn(withoutHistory(type, whole()))
  if (sequences.some(each => deletesOwn(each, gained.seen)) || !contextsDisjoint(sync.replica.ahead, gained.seen))
    return newsIn(withoutHistory(type, merge(type, sync.replica, gained)))
  // The join drops an edit of a deleted list item.
  return sequences.some(({ pending }) => pending.patches.length > 0)
    ? newsIn(merge(type, sync.replica, gained))
    : gained
}

const needsDeleteLogs = ({ revivals, floor, pending }: SequenceState, hasRevivals: boolean): boolean =>
  revivals.length > 0 || floor.ids.length > 0 || (hasRevivals && pending.lost.ids.length > 0)

const deletesOwn = ({ writerLogs, pending }: SequenceState, dots: CausalContext): boolean =>
  !contextsDisjoint(goneOf({ writerLogs, pending: { ...pending, gone: null } }), dots)

/**
 * Returns true if an edit with these dots contains no deleted text, and applies correctly to a state without history.
 */
export function isPlainEdit(edit: unknown, dots: CausalContext): boolean {
  return sequencesIn(edit).every(
    each => !needsDeleteLogs(each, true) && !deletesOwn(each, dots) && each.pending.patches.length === 0,
  )
}

export const hasRevivals = ({ state }: Delta<AnyCrdt>): boolean => revivalsIn(state).length > 0

/**
 * Returns true if a peer without history may be unable to reach a version by a merge.
 *
 * If an undo leaves an element deleted, such a peer marks its revocation as ended, permanently. A later undo normally
 * restores the element with its own content. That fails if the later undo has no content, has ended too, or has a
 * different child value than the visible one.
 *
 * @param gained All that the peer lacks, if that is known. An ending has no dot, so otherwise each one counts as new.
 */
export function needsReset(version: Delta<AnyCrdt>, seen: CausalContext, gained = version): boolean {
  if (contextLeq(version.seen, seen)) return false
  const news = revivalsIn(gained.state).flatMap(({ revocations }) => revocations)
  const endings = new Set(news.filter(({ isEnded }) => isEnded).map(dotText))
  const isSeen = ({ id, counter }: Dot): boolean => hasSeen(seen, id, counter)
  const isNewEnding = (each: Revocation<unknown>): boolean => each.isEnded && endings.has(dotText(each))
  return revivalsIn(version.state).some(({ revocations }) => {
    const mayLackHolder =
      revocations.some(each => !each.isEnded && isSeen(each)) &&
      revocations.some(each => isNewEnding(each) || (each.child !== null && !isSeen(each)))
    // A state without history drops an ended revocation that a later one replaces. The peer may still keep the
    // element's content in it.
    const isReplaced = ({ by, last }: Revocation<unknown>): boolean =>
      last > 0 && revocations.some(each => each.by === by && each.last > last)
    return mayLackHolder || revocations.some(each => isNewEnding(each) && isSeen(each) && isReplaced(each))
  })
}

const revivalsIn = /* @__PURE__ */ memoByIdentity((state: unknown): readonly Revival<unknown>[] =>
  sequencesIn(state).flatMap(({ revivals }) => revivals),
)

/** Returns the texts and lists in a state of any type, also in fields of other schema versions. O(n). */
function sequencesIn(state: unknown): SequenceState[] {
  const sequences: SequenceState[] = []
  const found = new Set([state])
  const add = (part: unknown): void => {
    if (typeof part === 'object' && part !== null && !ArrayBuffer.isView(part)) found.add(part)
  }
  for (const part of found as Set<object>)
    if ('writerLogs' in part && !isPlainObject(part)) {
      const sequence = part as SequenceState
      sequences.push(sequence)
      eachSpan(sequence.root, ({ content }) => add(content))
      for (const rest of [sequence.pending.pieces, sequence.pending.patches, sequence.revivals]) add(rest)
    } else Object.values(part).forEach(add)
  return sequences
}

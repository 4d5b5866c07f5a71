/** Time travel: reconstructs earlier versions of a sequence, or discards the history that this needs. */

import { type CausalContext, emptyContext, prefixOf, subtractContexts } from '../../clocks/causal-context'
import { countReplicas, eachReplica, getOf, mapReplicas } from '../../clocks/replica-map'
import { InvariantError } from '../../core/base/error'
import { deleteLogWithin, lastDot } from './delete-log'
import { dotIn, dotsOfPieces, dotsOfSpans, splitBy } from './dots'
import { dropElements, unseenPieces } from './drop'
import { edit, finish } from './editor'
import { raiseFloor } from './join'
import { piecesOf } from './pending'
import { awaitedBy, openRevocation, type Revival } from './revival'
import { revivalsAt, reviveAboveFloor, withRevivals } from './revive'
import { appendSpan, type Content, partOf, type Span, withContent } from './span'
import { eachSpan, treeOf } from './span-tree'
import { goneOf, makePending, makeState, noPending, noWriterLog, type SequenceState, stateWith } from './state'

/**
 * Returns the state of a replica that has seen exactly the writes in `seen`. O(n).
 *
 * @throws InvariantError `history` if the log entries that it needs were discarded.
 */
export function sequenceAt<C extends Content>(
  state: SequenceState<C>,
  seen: CausalContext,
  isExact: boolean,
): SequenceState<C> {
  const { floor } = state
  eachReplica(floor, (counter, id) => {
    if (isExact || prefixOf(seen, id) < counter)
      throw new InvariantError(
        'history',
        `This version has no history below dot ${counter}@${id}. Use a later version vector, or keep the old version.`,
      )
  })
  const writerLogs = mapReplicas(state.writerLogs, ({ runs, deletes }, by) => ({
    runs,
    deletes: deleteLogWithin(deletes, getOf(seen, by) ?? []),
  }))
  const dead = goneOf({ pending: noPending<C>(), writerLogs })
  const spans: Span<C>[] = []
  eachSpan(state.root, span =>
    splitBy(dead, dotIn(span, 0), span.length, (from, to, isDeleted) => {
      const part = partOf(span, from, to)
      appendSpan(spans, withContent(part, part.content, !isDeleted && part.content !== null))
    }),
  )
  // One pending insertion may combine several changes, of which only some were seen.
  const later = subtractContexts(dotsOfPieces(state.pending.pieces), seen)
  const pieces = piecesOf(state.pending).flatMap(piece => unseenPieces(piece, later))
  const placed = dotsOfSpans(spans)
  const gone = subtractContexts(dead, placed)
  const nothing = emptyContext()
  const pending = makePending<C>(null, pieces, gone, state.pending.lost, nothing, [])
  const editor = edit(makeState(treeOf(spans), writerLogs, pending, floor), null)
  const unseen = subtractContexts(placed, seen)
  if (countReplicas(unseen) > 0) dropElements(editor, unseen, unseen, nothing)
  const { root, writerLogs: left, pending: rest } = finish(editor)
  // Canonical states have no empty logs.
  const own = mapReplicas(left, writerLog =>
    writerLog.runs.length === 0 && writerLog.deletes === noWriterLog().deletes ? undefined : writerLog,
  )
  return withRevivals(makeState(root, own, rest, floor), revivalsAt(state, seen))
}

/** Returns true if no history has been discarded. */
export function remembersAll<C extends Content>({ floor }: SequenceState<C>): boolean {
  return floor.ids.length === 0
}

/** Discards the delete logs and the content of tombstones. O(n). */
export function sequenceWithoutHistory<C extends Content>(state: SequenceState<C>): SequenceState<C> {
  const deleted = mapReplicas(state.writerLogs, ({ deletes }) => lastDot(deletes) || undefined)
  // An element stays hidden until all its deletions are undone. If only some are, its content must be kept.
  const waiting = state.revivals.filter(revival => openRevocation(revival) && awaitedBy(revival).length > 0)
  if (countReplicas(deleted) + waiting.length === 0) return state
  const editor = edit(state, null)
  raiseFloor(editor, deleted)
  return reviveAboveFloor(stateWith(state, state.revivals.map(withLastingHolder)), finish(editor), waiting)
}

/**
 * Discarding history keeps only the latest revocation (the record of an undone deletion) for each deleting writer. If
 * that would change the visible content, the revocation that provides the content is extended, so that it survives.
 */
function withLastingHolder<C>(revival: Revival<C>): Revival<C> {
  const holder = openRevocation(revival)
  if (!holder?.last) return revival
  let { last } = holder
  for (const each of revival.revocations)
    if (each.by === holder.by && (each.isEnded || each.child)) last = Math.max(last, each.last)
  return { ...revival, revocations: revival.revocations.map(each => (each === holder ? { ...each, last } : each)) }
}

/**
 * Splits a long sequence into parts of bounded size, which can be joined in any order.
 *
 * Each part is an ordinary delta, so every release can read it. Elements are sent by writer and counter, not in
 * document order, so some stay pending at the receiver until their parent arrives. Lists of nested CRDTs are not split.
 */

import { addRange } from '../../clocks/causal-context'
import { compareDots } from '../../clocks/dot'
import type { ReplicaId } from '../../clocks/replica-id'
import { countReplicas } from '../../clocks/replica-map'
import type { Cutting } from '../contract'
import { deleteLogOf, deletionsWithin, lastDot } from './delete-log'
import { edit } from './editor'
import { partOfPiece } from './integrate'
import { normalized } from './join'
import { piecesOf } from './pending'
import { partOfRevival, type Revival } from './revival'
import { nextStart } from './run-index'
import type { Content } from './span'
import { emptyTree, partAtPath } from './span-tree'
import {
  emptyState,
  makePending,
  makeState,
  noWriterLog,
  type Piece,
  pieceOf,
  type SequenceState,
  type WriterLog,
} from './state'
import { eachPart } from './tombstones'

/**
 * The start of the next part. Writer logs are sent first, then pending insertions, then revivals (undone deletions).
 */
interface Progress {
  readonly writerLog: number
  readonly counter: number
  readonly piece: number
  readonly offset: number
}

const start: Progress = { writerLog: 0, counter: 1, piece: 0, offset: 0 }

/** A sequence is "tangled" (its writers' edits are finely interleaved) below this many visible elements per writer. */
const tangledMax = 64

/** Splits a text. A unit of text counts as a fraction of a map entry. */
export const textCutting: Cutting = /* @__PURE__ */ cutting(1 / 64)
/** Splits a list of plain values. */
export const listCutting: Cutting = /* @__PURE__ */ cutting(1)

function cutting(each: number): Cutting {
  return {
    size(state) {
      const { root, pending, revivals } = state as SequenceState
      return (
        each *
        [...piecesOf(pending), ...revivals.filter(({ content }) => content)].reduce(
          (sum, { length }) => sum + length,
          root.visible,
        )
      )
    },
    isTangled(state) {
      const { root, writerLogs } = state as SequenceState
      return countReplicas(writerLogs) * tangledMax > root.visible
    },
    next: (state, at, most) =>
      nextPart(state as SequenceState, (at as Progress | undefined) ?? start, Math.max(1, Math.floor(most / each))),
  }
}

/** Returns a part of about `most` elements and deletions, and the start of the next one. O(part · log n). */
function nextPart<C extends Content>(
  state: SequenceState<C>,
  from: Progress,
  most: number,
): readonly [part: SequenceState<C>, next: Progress | undefined] {
  const { writerLogs, pending, revivals } = state
  const pieces: Piece<C>[] = []
  const ids: ReplicaId[] = []
  const values: WriterLog[] = []
  // The remaining metadata is small, and goes with the first part.
  const metadata = from === start ? state : emptyState()
  let { lost, dropped } = metadata.pending
  const editor = edit(state, null)
  let { writerLog, counter, piece, offset } = from
  let left = most
  while (left > 0 && writerLog < writerLogs.ids.length) {
    const to = counter + left - 1
    const id = writerLogs.ids[writerLog] as ReplicaId
    const { runs, deletes } = writerLogs.values[writerLog] as WriterLog
    const deletions = deletionsWithin(deletes, counter, to)
    if (deletions.length > 0) {
      ids.push(id)
      values.push({ runs: noWriterLog().runs, deletes: deleteLogOf(deletions) })
    }
    // Counters that were used by other fields do not count towards the size.
    left -= deletions.length
    let isEnd = false
    const add = (length: number, first: number): void => {
      const span = partAtPath(editor.path, length)
      pieces.push(pieceOf(span))
      left -= length
      if (span.content === null) lost = addRange(lost, id, first, first + length - 1)
    }
    eachPart(editor, id, counter, to, add, (first, last) => {
      isEnd = last === to && nextStart(runs, first) === Infinity && lastDot(deletes) <= to
    })
    counter = isEnd ? 1 : to + 1
    if (isEnd) writerLog++
  }
  const unplaced = [...piecesOf(pending), ...revivals]
  const revived: Revival<C>[] = []
  while (left > 0 && piece < unplaced.length) {
    const of = unplaced[piece] as Piece<C> | Revival<C>
    const isEmpty = 'revocations' in of && of.content === null
    const end = isEmpty ? of.length : Math.min(of.length, offset + left)
    if ('revocations' in of) revived.push(partOfRevival(of, of.counter + offset, of.counter + end - 1))
    else pieces.push(partOfPiece(of, offset, end))
    left -= isEmpty ? 1 : end - offset
    offset = end === of.length ? 0 : end
    if (offset === 0) piece++
  }
  const parts = makePending<C>(null, pieces.sort(compareDots), null, lost, dropped, [])
  const isLast = writerLog === writerLogs.ids.length && piece === unplaced.length
  return [
    normalized(makeState(emptyTree<C>(), { ids, values }, parts, metadata.floor, revived), null),
    isLast ? undefined : { writerLog, counter, piece, offset },
  ]
}

/**
 * A long sequence in parts, each of a bounded number of elements: joined in any order they are the sequence again.
 *
 * A part is a delta like that of an edit, so every release can read it. Elements come by writer and counter, not in
 * document order: what hangs on an element of another writer waits for it. Left out: elements that hold replicated
 * data.
 */

import { addRange, type CausalContext, emptyContext, joinContexts } from '../../clocks/causal-context'
import { compareDots } from '../../clocks/dot'
import type { ReplicaId } from '../../clocks/replica-id'
import { countReplicas, emptyReplicaMap } from '../../clocks/replica-map'
import type { Cutting } from '../contract'
import { deleteLogOf, deletionsWithin, lastDot } from './delete-log'
import { type Editor, edit } from './editor'
import { partOfPiece } from './integrate'
import { settled } from './join'
import { piecesOf } from './pending'
import { partOfRevival, type Revival } from './revival'
import { nextStart } from './run-index'
import { type Content, partOf } from './span'
import { emptyTree, spanAt } from './span-tree'
import { makePending, makeState, noWriterLog, type Piece, pieceOf, type SequenceState, type WriterLog } from './state'
import { eachPart } from './tombstones'

/** Where the next part begins: in the log of a writer, and behind all of them in a pending piece, then in a revival. */
interface Place {
  readonly writerLog: number
  readonly counter: number
  readonly piece: number
  readonly offset: number
}

const start: Place = { writerLog: 0, counter: 1, piece: 0, offset: 0 }

/** So few elements of each writer are little. */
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
      nextPart(state as SequenceState, (at as Place | undefined) ?? start, Math.max(1, Math.floor(most / each))),
  }
}

/**
 * The part that begins at a place, of about `most` elements and deletions, and the place behind it. O(part · log n).
 */
function nextPart<C extends Content>(
  state: SequenceState<C>,
  from: Place,
  most: number,
): readonly [part: SequenceState<C>, next: Place | undefined] {
  const { writerLogs, pending, floor, revivals } = state
  const taken: Taken<C> = { pieces: [], ids: [], values: [], lost: emptyContext() }
  const editor = edit(state, null)
  let { writerLog, counter, piece, offset } = from
  let left = most
  while (left > 0 && writerLog < writerLogs.ids.length) {
    const to = counter + left - 1
    const [found, isEnd] = take(
      taken,
      editor,
      writerLogs.ids[writerLog] as ReplicaId,
      writerLogs.values[writerLog] as WriterLog,
      counter,
      to,
    )
    // Where counters went to other data, more of them are looked at.
    left -= found
    counter = isEnd ? 1 : to + 1
    if (isEnd) writerLog++
  }
  const loose = [...piecesOf(pending), ...revivals]
  const revived: Revival<C>[] = []
  while (left > 0 && piece < loose.length) {
    const of = loose[piece] as Piece<C> | Revival<C>
    const isEmpty = 'revocations' in of && of.content === null
    const end = isEmpty ? of.length : Math.min(of.length, offset + left)
    if ('revocations' in of) revived.push(partOfRevival(of, of.counter + offset, of.counter + end - 1))
    else taken.pieces.push(partOfPiece(of, offset, end))
    left -= isEmpty ? 1 : end - offset
    offset = end === of.length ? 0 : end
    if (offset === 0) piece++
  }
  const { pieces, ids, values, lost } = taken
  pieces.sort(compareDots)
  const nothing = emptyReplicaMap<never>()
  // What little else there is comes with the first part.
  const [gone, dropped, known] = from === start ? [pending.lost, pending.dropped, floor] : [nothing, nothing, nothing]
  const parts = makePending<C>(null, pieces, null, joinContexts(lost, gone), dropped, [])
  const isLast = writerLog === writerLogs.ids.length && piece === loose.length
  return [
    settled(makeState(emptyTree<C>(), { ids, values }, parts, known, revived), null),
    isLast ? undefined : { writerLog, counter, piece, offset },
  ]
}

/** What a part holds. */
interface Taken<C> {
  readonly pieces: Piece<C>[]
  /** Who deleted something, and what. */
  readonly ids: ReplicaId[]
  readonly values: WriterLog[]
  lost: CausalContext
}

/** Takes what the dots `from … to` of a writer placed and deleted: how much that is, and whether nothing follows. */
function take<C extends Content>(
  taken: Taken<C>,
  editor: Editor<C>,
  id: ReplicaId,
  { runs, deletes }: WriterLog,
  from: number,
  to: number,
): readonly [found: number, isEnd: boolean] {
  let found = 0
  let isEnd = false
  const placed = (length: number): void => {
    const { within } = editor.path
    const span = partOf(spanAt(editor.path), within, within + length)
    taken.pieces.push(pieceOf(span))
    found += length
    const first = span.run.start + span.offset
    if (span.content === null) taken.lost = addRange(taken.lost, id, first, first + length - 1)
  }
  eachPart(editor, id, from, to, placed, (first, last) => {
    isEnd = last === to && nextStart(runs, first) === Number.POSITIVE_INFINITY
  })
  const deletions = deletionsWithin(deletes, from, to)
  if (deletions.length > 0) {
    taken.ids.push(id)
    taken.values.push({ runs: noWriterLog().runs, deletes: deleteLogOf(deletions) })
  }
  return [found + deletions.length, isEnd && lastDot(deletes) <= to]
}

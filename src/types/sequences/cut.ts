/**
 * Splits a long sequence into parts of bounded size, which can be joined in any order.
 *
 * Each part is an ordinary delta, so every release can read it. Elements are sent by writer and counter, not in
 * document order, so some stay pending at the receiver until their parent arrives. Lists of nested CRDTs are not split.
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

/** The start of the next part. Writer logs are sent first, then pending pieces, then revivals (undone deletions). */
interface Place {
  readonly writerLog: number
  readonly counter: number
  readonly piece: number
  readonly offset: number
}

const start: Place = { writerLog: 0, counter: 1, piece: 0, offset: 0 }

/** A sequence counts as tangled if its writers have fewer visible elements than this on average. */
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

/** Returns a part of about `most` elements and deletions, and the start of the next one. O(part · log n). */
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
    // Counters that were used by other fields do not count towards the size.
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
  // The remaining metadata is small, and goes with the first part.
  const [gone, dropped, known] = from === start ? [pending.lost, pending.dropped, floor] : [nothing, nothing, nothing]
  const parts = makePending<C>(null, pieces, null, joinContexts(lost, gone), dropped, [])
  const isLast = writerLog === writerLogs.ids.length && piece === loose.length
  return [
    settled(makeState(emptyTree<C>(), { ids, values }, parts, known, revived), null),
    isLast ? undefined : { writerLog, counter, piece, offset },
  ]
}

/** The content collected for a part. */
interface Taken<C> {
  readonly pieces: Piece<C>[]
  /** The writers that have deletions in this part, and their logs. */
  readonly ids: ReplicaId[]
  readonly values: WriterLog[]
  lost: CausalContext
}

/** Collects the insertions and deletions of a writer's dots `from … to`. `isEnd` means that it has no later ones. */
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

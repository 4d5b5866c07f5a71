/**
 * The canonical encoding of a sequence: columns for the tree, and lists for deletions and pending parts.
 *
 * Flags mark the parts that are present, so the delta of a keystroke takes a few bytes. Derivable data is omitted: the
 * parents of most runs, and the dots of most deletions.
 */

import { eachDotRange, hasSeen, subtractContexts } from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import { mapReplicas } from '../../clocks/replica-map'
import { zigzag } from '../../codec/byte-format'
import type { Writer } from '../../codec/format'
import { packer } from '../../codec/pack'
import { writeContext, writeVector } from '../../codec/replica-map'
import { indicesOf } from './arrays'
import { impliedParents, insertedBy, orderedRuns, segmentsOf } from './columns'
import { type ContentKind, writeTuples } from './content'
import { deletionsOf } from './delete-log'
import { writeDeletions } from './deletion-columns'
import { dotsOfPieces } from './dots'
import { piecesOf } from './pending'
import { writeRevivals } from './revival-codec'
import { withoutRevivedContent } from './revive'
import { makeRun, type Run, right, rootRun } from './run'
import { eachRun, runIndexOf } from './run-index'
import type { Content, Span } from './span'
import { eachSpan, isEmptyTree, treeOf } from './span-tree'
import { goneOf, type Piece, type SequenceState, type WriterLog } from './state'

/**
 * Repairs a state that was copied by JSON or `structuredClone`. Runs (series of consecutive insertions) are compared by
 * identity, so each must be a single object again.
 */
export function relinked<C extends Content>(state: SequenceState<C>): SequenceState<C> {
  const made: Record<string, Run> = {}
  const own = ({ id, start, parent, parentOffset, side }: Run): Run => {
    if (parent === null) return rootRun
    const name = `${start}@${id}`
    made[name] ??= makeRun(id, start, own(parent), parentOffset, side)
    return made[name]
  }
  const spans: Span<C>[] = []
  eachSpan(state.root, span => spans.push({ ...span, run: own(span.run) }))
  const writerLogs = mapReplicas(state.writerLogs, log => {
    const runs: Run[] = []
    eachRun(log.runs, run => runs.push(own(run)))
    return { ...log, runs: runIndexOf(runs) }
  })
  return { ...state, root: treeOf(spans), writerLogs }
}

// The format, as JSON. Each element has a dot. A run is what one writer typed in one go. A span is a contiguous part of
// a run that is either visible or deleted. Columns keep similar numbers together, so that they compress well. Steps and
// distances are zigzag numbers: 0, 1, 2, 3 … stand for 0, -1, 1, -2 … The first number is the sum of the `parts` that
// follow.
//
// Alice types "tea", then " with milk", while Bob types "green " before it (examples/text.ts checks these values):
//
//   [2, ["alice", "bob"], [0, 1], [0, 0], [41, 97], [2, 1], [], 0, "green tea with milk"]
//
// floor       [[id, counter], …]. Deletions up to these dots are no longer recorded individually.
// tree        ["alice", "bob"]  The writers, by id.
//             [0, 1]            The writer of each run. Omitted if there is only one writer.
//             [0, 0]            The distance of each run's first dot from the expected one.
//             [41, 97]          The spans in document order: 8 × (length - 1), plus 4 if deleted, plus 1 where a run
//                               starts, or plus 0, 2 or 3 where an earlier run continues. "green " is 41 = 8 × 5 + 1.
//             [2, 1]            The run that starts at each such span, in steps.
//             []                Exceptions: runs whose parent differs from the one that the document order implies.
//             0                 Tombstones have their content (0), have none (1), or a column of flags follows (2).
//             "green tea …"     The visible content, then the deleted content if there is any.
// deletions   [[id, other writers, numbers], …], with three or four columns: dots skipped, length, position. [13, 27,
//             19] skips 13 dots, so it is dot 14. 27 = 3 × (10 - 1) is ten elements by one dot. 19 is -10: they start
//             at dot 4. A whole state skips no dots, because the dots that inserted nothing are the deletions.
// pieces      Elements outside the tree, as in a delta: [first dot, mode, parent's writer and distance for left and
//             right, length, content]. ["1@bob", 2, "alice", 0, 6, "green "] is six elements to the left of 1@alice.
// lost        [[id, [from, to, …]], …]. Elements deleted without a dot, by the removal of an enclosing key.
// dropped     The same form. Elements that a compaction removed.
// patches     [[id, counter, the child's delta], …].
// revivals    [writer, first element, length, flags, revocations] for each range, then all their content. The flags are
//             1 for lost, and 2 if the revocations equal those of the previous range and are omitted. A revocation is
//             [writer, counter, by, first, last, ended, awaited dots]. The tree has these elements as tombstones
//             without content, so that the content is stored once.

/** The flags for the parts that are present. */
export const parts = {
  floor: 1,
  tree: 2,
  deletions: 4,
  pieces: 8,
  lost: 16,
  dropped: 32,
  patches: 64,
  revivals: 128,
} as const
/**
 * How an insertion names its parent: the previous dot, the root, or explicitly. `bare` is added if it has no content.
 */
export const parentModes = { chain: 0, root: 1, left: 2, right: 3, bare: 4 } as const

export function writeSequence<C extends Content>(writer: Writer, given: SequenceState<C>, kind: ContentKind<C>): void {
  const state = writer.isCopy ? relinked(given) : given
  const { root, writerLogs, pending, floor, revivals } = state
  const { lost, dropped, patches } = pending
  const pieces = piecesOf(pending)
  // Encoding visits all writers anyway, so this scan adds little.
  const deleters =
    writerLogs.ids.length === 0
      ? writerLogs
      : mapReplicas(writerLogs, writerLog => (writerLog.deletes.last ? writerLog : undefined))
  const deletersCount = deleters.ids.length
  writer.beginTuple()
  writer.uint(
    (floor.ids.length > 0 ? parts.floor : 0) +
      (isEmptyTree(root) ? 0 : parts.tree) +
      (deletersCount > 0 ? parts.deletions : 0) +
      (pieces.length > 0 ? parts.pieces : 0) +
      (lost.ids.length > 0 ? parts.lost : 0) +
      (dropped.ids.length > 0 ? parts.dropped : 0) +
      (patches.length > 0 ? parts.patches : 0) +
      (revivals.length > 0 ? parts.revivals : 0),
  )
  if (floor.ids.length > 0) writeVector(writer, floor)
  const lengths = isEmptyTree(root) ? noLengths : writeTree(writer, withoutRevivedContent(state), kind)
  if (deletersCount > 0)
    writeTuples(writer, deleters.ids, (id, i) => {
      const { runs, deletes } = deleters.values[i] as WriterLog
      writer.id(id)
      writeDeletions(writer, id, deletionsOf(deletes), insertedBy(runs, lengths))
    })
  if (pieces.length > 0) writeTuples(writer, pieces, piece => writePiece(writer, piece, kind))
  if (lost.ids.length > 0) writeContext(writer, lost)
  if (dropped.ids.length > 0) writeContext(writer, dropped)
  if (patches.length > 0) kind.rules?.writePatches(writer, patches)
  if (revivals.length > 0) writeRevivals(writer, revivals, kind)
  writer.end()
  // The encoder must know the elements that this state refers to but lacks.
  const only =
    pending.gone === null && pieces.length === 0 && writerLogs.ids.length === 1 ? writerLogs.values[0] : undefined
  if (only !== undefined && lost.ids.length === 0 && dropped.ids.length === 0 && only.deletes.closed.length === 0) {
    // Most deltas of deletions name one range.
    const { last } = only.deletes
    if (last !== null) writer.gone(last.id, last.from, last.from + last.length - 1)
  } else if (deletersCount > 0 || pending.gone !== null || lost.ids.length > 0 || dropped.ids.length > 0)
    reportMissing(state, writer)
}

/**
 * Reports the elements that a state deletes, drops or patches without having them. The receiver may have dropped them.
 */
export function reportMissing<C extends Content>(state: SequenceState<C>, codec: Pick<Writer, 'gone'>): void {
  const note = (id: ReplicaId, from: number, to: number): void => codec.gone(id, from, to)
  const { dropped, pieces, patches } = state.pending
  if (patches.length > 0) {
    const own = dotsOfPieces(pieces)
    for (const { id, counter } of patches) if (!hasSeen(own, id, counter)) note(id, counter, counter)
  }
  eachDotRange(dropped, note)
  const gone = goneOf(state)
  if (gone.ids.length > 0) eachDotRange(pieces.length === 0 ? gone : subtractContexts(gone, dotsOfPieces(pieces)), note)
}

const noLengths: ReadonlyMap<Run, number> = new Map()

/** Writes the tree, and returns the length of each run. */
function writeTree<C extends Content>(
  writer: Writer,
  state: SequenceState<C>,
  kind: ContentKind<C>,
): ReadonlyMap<Run, number> {
  const segments = segmentsOf(state.root)
  const lengths = new Map<Run, number>()
  segments.runs.forEach((run, i) => lengths.set(run, (lengths.get(run) ?? 0) + (segments.lengths[i] as number)))
  const runs = orderedRuns(state.writerLogs, lengths)
  const writers = new Set(runs.map(run => run.id))
  const ids = state.writerLogs.ids.filter(id => writers.has(id))
  const writerIndices = indicesOf(ids)
  const ordinals = indicesOf(runs)
  const expected = new Map<ReplicaId, number>()
  const gaps = runs.map(run => {
    const gap = zigzag(run.start - (expected.get(run.id) ?? 1))
    const end = run.start + (lengths.get(run) as number)
    expected.set(run.id, end)
    writer.holds?.(run.id, run.start, end - 1)
    return gap
  })
  const order = segments.runs.map(run => ordinals.get(run) as number)
  const { tokens, starts } = tokensOf(order, segments.offsets, segments.lengths, segments.kinds)
  const parents = impliedParents(runs.length, order, segments.offsets, segments.lengths)
  writer.list(ids, id => writer.id(id))
  if (ids.length > 1)
    writer.numbers(
      runs.map(run => writerIndices.get(run.id) as number),
      packer,
    )
  writer.numbers(gaps, packer)
  writer.numbers(tokens, packer)
  writer.numbers(starts, packer)
  const exceptions: number[] = []
  let last = 0
  runs.forEach((run, i) => {
    const on = ordinals.get(run.parent as Run) ?? -1
    const isImplied =
      parents.runs[i] === on && parents.sides[i] === run.side && (on < 0 || parents.offsets[i] === run.parentOffset)
    if (isImplied) return
    exceptions.push(i - last, on + 1, on < 0 ? 0 : run.parentOffset, run.side)
    last = i
  })
  writer.numbers(exceptions, packer)
  const dead = segments.kinds.filter(kind => kind > 0)
  const isMixed = dead.includes(1) && dead.includes(2)
  writer.uint(isMixed ? 2 : dead.includes(2) ? 1 : 0)
  if (isMixed)
    writer.numbers(
      dead.map(kind => kind - 1),
      packer,
    )
  const contents = (of: number): C =>
    kind.join(segments.contents.filter((_, i) => segments.kinds[i] === of).flat(1) as C[])
  kind.write(writer, contents(0))
  if (kind.rules === null && dead.includes(1)) kind.write(writer, contents(1))
  return lengths
}

/**
 * Encodes each span as the token `8 × (length - 1) + (4 if deleted) + control`. Control 0 continues the current run, 1
 * starts a new one, and 2 resumes the last interrupted one. 3 resumes an earlier one, and the next token counts the
 * skipped runs. `starts` has the ordinals of the new runs, delta-encoded.
 */
function tokensOf(
  order: readonly number[],
  offsets: readonly number[],
  lengths: readonly number[],
  kinds: readonly number[],
): { readonly tokens: number[]; readonly starts: number[] } {
  const tokens: number[] = []
  const starts: number[] = []
  const left: number[] = []
  let current = -1
  let lastStart = 0
  order.forEach((ordinal, i) => {
    const head = 8 * ((lengths[i] as number) - 1) + (kinds[i] === 0 ? 0 : 4)
    if (ordinal === current) tokens.push(head)
    else if (offsets[i] === 0) {
      if (current >= 0) left.push(current)
      tokens.push(head + 1)
      starts.push(zigzag(ordinal - lastStart))
      lastStart = ordinal
    } else {
      let passed = 0
      while (left.pop() !== ordinal) passed++
      if (passed === 0) tokens.push(head + 2)
      else tokens.push(head + 3, passed)
    }
    current = ordinal
  })
  return { tokens, starts }
}

export function writePiece<C extends Content>(writer: Writer, piece: Piece<C>, kind: ContentKind<C>): void {
  const { id, counter, length, parentId, parentCounter, side, content } = piece
  const isChain = side === right && parentId === id && parentCounter === counter - 1
  const mode = isChain
    ? parentModes.chain
    : parentCounter === 0
      ? parentModes.root
      : side === right
        ? parentModes.right
        : parentModes.left
  writer.dot(id, counter, false)
  writer.uint(mode + (content === null ? parentModes.bare : 0))
  if (mode > parentModes.root) {
    writer.id(parentId)
    writer.uint(zigzag(counter - parentCounter))
  }
  writer.uint(length)
  if (content !== null && kind.rules === null) kind.write(writer, content)
}

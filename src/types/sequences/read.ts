/**
 * Decodes a sequence from untrusted bytes, and rejects non-canonical ones. `write.ts` describes the format.
 *
 * A *run* is a series of elements that one writer inserted one after another. A *span* is a stretch of consecutively
 * inserted elements, all visible or all deleted. An element's *parent* is the neighbour that it was inserted next to.
 */

import { type Runs, sameContexts } from '../../clocks/causal-context'
import { compareDots, counterMax } from '../../clocks/dot'
import type { ReplicaId } from '../../clocks/replica-id'
import {
  countReplicas,
  emptyReplicaMap,
  everyReplica,
  getOf,
  mapReplicas,
  type ReplicaMap,
  sortedReplicaMap,
} from '../../clocks/replica-map'
import { unzigzag } from '../../codec/byte-format'
import type { Reader } from '../../codec/format'
import { packer } from '../../codec/pack'
import { readContext, readReplicaMap, readVector } from '../../codec/replica-map'
import { impliedParents, insertedBy, orderedRuns, type Parents } from './columns'
import type { ContentKind } from './content'
import { type DeleteLog, firstDot } from './delete-log'
import { readDeletions } from './deletion-columns'
import { edit, finish } from './editor'
import { joinParts } from './join'
import { continuesPiece, piecesOf } from './pending'
import { readRevivals } from './revival-codec'
import { comparePositions, left, makeRun, type Run, right, rootRun, runLengthMax } from './run'
import { runIndexOf } from './run-index'
import { type Content, makeSpan, type Span, spanLengthMax } from './span'
import { emptyTree, type Node, treeOf } from './span-tree'
import {
  emptyState,
  makePending,
  makePiece,
  makeState,
  noPending,
  noPendingPlaced,
  noWriterLog,
  type Piece,
  pendingPieces,
  type SequenceState,
  type WriterLog,
  writerLogOf,
} from './state'
import { parentModes, parts, reportMissing } from './write'

export interface ReadTree<C> {
  readonly root: Node<C>
  readonly writerLogs: ReplicaMap<WriterLog>
  /** Returns the counters of a writer's elements in the tree. */
  readonly inserted: (by: ReplicaId) => Runs
}

interface Segments {
  /** By segment, in document order. */
  readonly ordinals: number[]
  readonly offsets: number[]
  readonly lengths: number[]
  readonly dead: boolean[]
  /** Indexed by run, unlike the other columns. */
  readonly runLengths: number[]
}

function readTree<C extends Content>(reader: Reader, kind: ContentKind<C>): ReadTree<C> {
  const ids = reader.list(() => reader.id())
  if (ids.length === 0) reader.refuse('the writers of a tree', 0)
  ids.forEach((id, i) => {
    if (i > 0 && (ids[i - 1] as ReplicaId) >= id) reader.refuse('replica ids in ascending order', id)
  })
  const writers = ids.length > 1 ? reader.numbers(packer) : null
  const gaps = reader.numbers(packer)
  const count = gaps.length
  if (count === 0 || (writers !== null && writers.length !== count)) reader.refuse('a writer for each run', count)
  const tokens = reader.numbers(packer)
  const starts = reader.numbers(packer)
  const segments = readSegments(reader, tokens, starts, count)
  const parents = impliedParents(count, segments.ordinals, segments.offsets, segments.lengths)
  const exceptions = readExceptions(reader, parents, segments.runLengths)
  const runs = makeRuns(reader, ids, writers, gaps, parents, segments.runLengths)
  let lengths: ReadonlyMap<Run, number> | undefined
  const lengthsOf = (): ReadonlyMap<Run, number> => {
    lengths ??= new Map(runs.map((run, i) => [run, segments.runLengths[i] as number]))
    return lengths
  }
  const writerLogs =
    ids.length === 1
      ? oneWriterLog(reader, ids, runs, segments.runLengths)
      : writerLogsOf(reader, ids, writers as readonly number[], runs, lengthsOf())
  const spans = readSpans(reader, kind, segments, runs)
  // Implied parents always match the document order, so only exceptions can violate it.
  if (exceptions > 0)
    for (let i = 1; i < spans.length; i++) {
      const a = spans[i - 1] as Span<C>
      const b = spans[i] as Span<C>
      if (comparePositions(a.run, a.offset + a.length - 1, b.run, b.offset) >= 0)
        reader.refuse('elements in their order', i)
    }
  const inserted = (by: ReplicaId): Runs => insertedBy(writerLogOf({ writerLogs }, by).runs, lengthsOf())
  return { root: treeOf(spans), writerLogs, inserted }
}

function readSegments(reader: Reader, tokens: readonly number[], starts: readonly number[], count: number): Segments {
  const ordinals: number[] = []
  const offsets: number[] = []
  const lengths: number[] = []
  const dead: boolean[] = []
  const runLengths: number[] = new Array<number>(count).fill(0)
  const leftRuns: number[] = []
  let current = -1
  let lastStart = 0
  let started = 0
  for (let i = 0; i < tokens.length; i++) {
    const token = tokens[i] as number
    const control = (token % 8) & 3
    const length = Math.floor(token / 8) + 1
    let ordinal = current
    if (control === 1) {
      if (current >= 0) leftRuns.push(current)
      lastStart += unzigzag(starts[started++] ?? reader.refuse('an ordinal for each run', started))
      ordinal = lastStart
      if (ordinal < 0 || ordinal >= count || runLengths[ordinal] !== 0) reader.refuse('each run once', ordinal)
    } else if (control > 1) {
      const passed = control === 2 ? 0 : (tokens[++i] ?? 0)
      if (control === 3 && passed === 0) reader.refuse('at least one skipped run', passed)
      if (passed >= leftRuns.length) reader.refuse(`at most ${leftRuns.length} runs to resume`, passed)
      // Runs between two elements of a run are its descendants, so they must be newer.
      let least = current
      for (let j = 0; j < passed; j++) least = Math.min(least, leftRuns.pop() as number)
      ordinal = leftRuns.pop() as number
      if (least < ordinal) reader.refuse('later runs within a run', ordinal)
    } else if (current < 0) reader.refuse('a span that starts a run', token)
    const offset = runLengths[ordinal] as number
    if (offset + length > runLengthMax) reader.refuse(`runs of at most ${runLengthMax} elements`, length)
    ordinals.push(ordinal)
    offsets.push(offset)
    lengths.push(length)
    dead.push((token & 4) !== 0)
    runLengths[ordinal] = offset + length
    current = ordinal
  }
  if (started !== count || starts.length !== count) reader.refuse(`${count} runs`, started)
  return { ordinals, offsets, lengths, dead, runLengths }
}

/** Overwrites implied parents with the stored exceptions. Returns their number. */
function readExceptions(reader: Reader, parents: Parents, runLengths: readonly number[]): number {
  const numbers = reader.numbers(packer)
  if (numbers.length % 4 !== 0) reader.refuse('exceptions of four parts', numbers.length)
  let at = 0
  for (let i = 0; i < numbers.length; i += 4) {
    const step = numbers[i] as number
    at += step
    const on = (numbers[i + 1] as number) - 1
    const offset = numbers[i + 2] as number
    const side = numbers[i + 3] as number
    const isValid =
      (i === 0 || step > 0) &&
      at < runLengths.length &&
      on < at &&
      side <= 1 &&
      (on < 0 ? offset === 0 && side === right : offset < (runLengths[on] as number))
    if (!isValid) reader.refuse('exceptions in ascending order, with existing parents', at)
    if (parents.runs[at] === on && parents.offsets[at] === offset && parents.sides[at] === side)
      reader.refuse('exceptions that differ from what is implied', at, 'non-canonical')
    parents.runs[at] = on
    parents.offsets[at] = offset
    parents.sides[at] = side
  }
  return numbers.length / 4
}

function makeRuns(
  reader: Reader,
  ids: readonly ReplicaId[],
  writers: readonly number[] | null,
  gaps: readonly number[],
  parents: Parents,
  runLengths: readonly number[],
): Run[] {
  const runs: Run[] = []
  const next = ids.map(() => 1)
  for (let i = 0; i < gaps.length; i++) {
    const writer = writers === null ? 0 : (writers[i] as number)
    const id = ids[writer]
    if (id === undefined) return reader.refuse(`one of ${ids.length} writers`, writer)
    const start = (next[writer] as number) + unzigzag(gaps[i] as number)
    const end = start + (runLengths[i] as number) - 1
    if (start < 1 || end > counterMax || !reader.hasSeenAll(id, start, end))
      reader.refuse('elements that were seen', start)
    next[writer] = end + 1
    const on = parents.runs[i] as number
    const parent = on < 0 ? rootRun : (runs[on] as Run)
    const offset = parents.offsets[i] as number
    const side = parents.sides[i] === 0 ? left : right
    const isChain = side === right && parent.id === id && parent.start + offset + 1 === start
    if (isChain || (parent.id === id && parent.start + offset >= start))
      reader.refuse('a run with an earlier parent that it does not continue', start)
    runs.push(makeRun(id, start, parent, offset, side))
  }
  return runs
}

/** The log of a single writer, whose runs are in the order of their counters. */
function oneWriterLog(
  reader: Reader,
  ids: readonly ReplicaId[],
  runs: readonly Run[],
  runLengths: readonly number[],
): ReplicaMap<WriterLog> {
  let end = 0
  for (let i = 0; i < runs.length; i++) {
    const { start } = runs[i] as Run
    if (start <= end) reader.refuse('runs in their order that do not overlap', start)
    end = start + (runLengths[i] as number) - 1
  }
  return { ids, values: [{ runs: runIndexOf(runs), deletes: noWriterLog().deletes }] }
}

function writerLogsOf(
  reader: Reader,
  ids: readonly ReplicaId[],
  writers: readonly number[],
  runs: readonly Run[],
  lengths: ReadonlyMap<Run, number>,
): ReplicaMap<WriterLog> {
  const byWriter = ids.map((): Run[] => [])
  runs.forEach((run, i) => byWriter[writers[i] as number]?.push(run))
  for (const own of byWriter) {
    if (own.length === 0) reader.refuse('at least one run for each writer', 0, 'non-canonical')
    own.sort((a, b) => a.start - b.start)
    for (let i = 1; i < own.length; i++) {
      const before = own[i - 1] as Run
      const run = own[i] as Run
      if (before.start + (lengths.get(before) as number) > run.start)
        reader.refuse('runs that do not overlap', run.start)
    }
  }
  const writerLogs = sortedReplicaMap(
    ids,
    byWriter.map(own => ({ runs: runIndexOf(own), deletes: noWriterLog().deletes })),
  )
  if (orderedRuns(writerLogs, lengths).some((run, i) => run !== runs[i]))
    reader.refuse('runs in their order', runs.length, 'non-canonical')
  return writerLogs
}

function readSpans<C extends Content>(
  reader: Reader,
  kind: ContentKind<C>,
  { ordinals, offsets, lengths, dead }: Segments,
  runs: readonly Run[],
): Span<C>[] {
  const mode = reader.uint()
  if (mode > 2) reader.refuse('a tombstone mode from 0 to 2', mode)
  const flags = mode === 2 ? reader.numbers(packer) : []
  let total = 0
  let totalDead = 0
  let deadCount = 0
  const kinds = dead.map((isDead, i) => {
    if (!isDead) {
      total += lengths[i] as number
      return 0
    }
    const isBare = mode === 1 || (mode === 2 && flags[deadCount] === 1)
    deadCount++
    if (!isBare) totalDead += lengths[i] as number
    return isBare ? 2 : 1
  })
  const isValid =
    mode === 0 ||
    (mode === 1
      ? deadCount > 0
      : flags.length === deadCount && flags.includes(0) && flags.includes(1) && flags.every(flag => flag < 2))
  if (!isValid) reader.refuse('a flag for each tombstone', flags.length)
  const live = kind.read(reader, total)
  if (kind.rules !== null) reader.unfold(totalDead)
  const old = kind.rules === null ? (totalDead > 0 ? kind.read(reader, totalDead) : null) : kind.rules.blank(totalDead)
  const spans: Span<C>[] = []
  const at = [0, 0, 0]
  for (let i = 0; i < ordinals.length; i++) {
    const run = runs[ordinals[i] as number] as Run
    const length = lengths[i] as number
    const offset = offsets[i] as number
    const of = kinds[i] as number
    if (i > 0 && ordinals[i - 1] === ordinals[i] && kinds[i - 1] === of)
      reader.refuse('spans of maximal length', i, 'non-canonical')
    const from = at[of] as number
    at[of] = from + length
    const source = of === 0 ? live : of === 1 ? old : null
    // Array spans are kept short, because changing one entry copies its whole span.
    const most = typeof live === 'string' || source === null ? length : spanLengthMax
    for (let part = 0; part < length; part += most) {
      const size = Math.min(most, length - part)
      const content = source === null ? null : (source.slice(from + part, from + part + size) as C)
      spans.push(makeSpan(run, offset + part, size, of === 0, content))
    }
  }
  return spans
}

export function readSequence<C extends Content>(reader: Reader, kind: ContentKind<C>): SequenceState<C> {
  const state = reader.tuple(() => {
    const flags = reader.uint()
    if (flags > 255) reader.refuse('flags of the parts of a sequence', flags)
    const rest = readParts(reader, flags % parts.revivals, kind)
    return flags < parts.revivals ? rest : readRevivals(reader, rest, kind)
  })
  reportMissing(state, reader)
  return state
}

function readParts<C extends Content>(reader: Reader, flags: number, kind: ContentKind<C>): SequenceState<C> {
  if (flags === 0) return emptyState()
  const has = (part: keyof typeof parts): boolean => (flags & parts[part]) !== 0
  const floor = has('floor') ? nonEmpty(reader, readVector(reader)) : emptyReplicaMap<number>()
  const tree = has('tree') ? readTree(reader, kind) : null
  const deletes = has('deletions')
    ? nonEmpty(
        reader,
        readReplicaMap(reader, by => readDeletions(reader, by, tree === null ? [] : tree.inserted(by))),
      )
    : emptyReplicaMap<DeleteLog>()
  const pieces = has('pieces') ? readPieces(reader, kind) : []
  const lost = has('lost') ? nonEmpty(reader, readContext(reader)) : emptyReplicaMap<readonly number[]>()
  const dropped = has('dropped') ? nonEmpty(reader, readContext(reader)) : emptyReplicaMap<readonly number[]>()
  const patches = has('patches')
    ? (kind.rules?.readPatches(reader) ?? reader.refuse('a sequence without patches', flags))
    : []
  const writerLogs = has('deletions')
    ? mapReplicas(deletes, log => ({ runs: noWriterLog().runs, deletes: log }))
    : emptyReplicaMap<WriterLog>()
  // Fast path for most deltas: they have no part that could be applied to another.
  if ((flags & ~(parts.deletions | parts.pieces)) === 0 && pieces.every(({ parentCounter }) => parentCounter > 0))
    return makeState(emptyTree<C>(), writerLogs, pieces.length === 0 ? noPending<C>() : pendingPieces(pieces), floor)
  const pending = makePending<C>(null, pieces, null, lost, dropped, patches)
  const start = tree === null ? emptyState<C>() : makeState(tree.root, tree.writerLogs, noPendingPlaced<C>(), floor)
  const editor = edit<C>(start, null)
  editor.floor = floor
  joinParts(
    editor,
    makeState(emptyTree<C>(), writerLogs, pending, floor),
    emptyReplicaMap(),
    emptyReplicaMap(),
    kind.rules,
  )
  const state = finish(editor)
  // In a canonical state, all that can be applied has been. So the join above must not have changed anything.
  const isCanonical =
    state.root === start.root &&
    piecesOf(state.pending).length === pieces.length &&
    state.pending.patches.length === patches.length &&
    sameContexts(state.pending.lost, lost) &&
    sameContexts(state.pending.dropped, dropped) &&
    everyReplica(deletes, (log, by) => firstDot(log) > (getOf(floor, by) ?? 0))
  if (!isCanonical) reader.refuse('a sequence without pending parts that could be applied', flags, 'non-canonical')
  return state
}

/** Rejects an empty part, which the canonical form omits. */
function nonEmpty<Value>(reader: Reader, map: ReplicaMap<Value>): ReplicaMap<Value> {
  return countReplicas(map) > 0 ? map : reader.refuse('at least one entry', 0, 'non-canonical')
}

function readPieces<C extends Content>(reader: Reader, kind: ContentKind<C>): Piece<C>[] {
  let last: Piece<C> | undefined
  const pieces = reader.list(() =>
    reader.tuple(() => {
      const { id, counter, gone } = reader.dot()
      if (gone) reader.refuse('a piece that was not removed', counter)
      const piece = readPiece(reader, id, counter, kind)
      if (
        last !== undefined &&
        (compareDots(last, piece) >= 0 || (last.id === id && last.counter + last.length > counter))
      )
        reader.refuse('pieces in ascending order', counter)
      if (last !== undefined && continuesPiece(last, piece))
        reader.refuse('pieces of maximal length', counter, 'non-canonical')
      last = piece
      return piece
    }),
  )
  if (pieces.length === 0) reader.refuse('at least one piece', 0, 'non-canonical')
  return pieces
}

function readPiece<C extends Content>(reader: Reader, id: ReplicaId, counter: number, kind: ContentKind<C>): Piece<C> {
  const mode = reader.uint()
  if (mode > parentModes.right + parentModes.bare) reader.refuse('a parent mode from 0 to 7', mode)
  const parentMode = mode % parentModes.bare
  let parentId = parentMode === parentModes.chain ? id : rootRun.id
  let parentCounter = parentMode === parentModes.chain ? counter - 1 : 0
  if (parentMode > parentModes.root) {
    parentId = reader.id()
    parentCounter = counter - unzigzag(reader.uint())
    const isChain = parentMode === parentModes.right && parentId === id && parentCounter === counter - 1
    if (parentCounter < 1 || parentCounter > counterMax || isChain || (parentId === id && parentCounter >= counter))
      reader.refuse('a parent that came before', parentCounter)
  } else if (parentMode === parentModes.chain && parentCounter === 0) reader.refuse('a parent that came before', 0)
  const length = reader.uint()
  if (length < 1 || length > runLengthMax || !reader.hasSeenAll(id, counter, counter + length - 1))
    reader.refuse('elements that were seen', length)
  const isBare = mode >= parentModes.bare
  if (!isBare && kind.rules !== null) reader.unfold(length)
  const content = isBare ? null : kind.rules === null ? kind.read(reader, length) : kind.rules.blank(length)
  return makePiece(
    id,
    counter,
    length,
    parentId,
    parentCounter,
    parentMode === parentModes.left ? left : right,
    content,
  )
}

/** Decodes a sequence from untrusted bytes, and rejects non-canonical ones. `write.ts` describes the format. */

import { sameContexts } from '../../clocks/causal-context'
import { compareDots, counterMax } from '../../clocks/dot'
import type { ReplicaId } from '../../clocks/replica-id'
import {
  countReplicas,
  emptyReplicaMap,
  everyReplica,
  getOf,
  mapReplicas,
  type ReplicaMap,
} from '../../clocks/replica-map'
import { unzigzag } from '../../codec/byte-format'
import type { Reader } from '../../codec/format'
import { readContext, readReplicaMap, readVector } from '../../codec/replica-map'
import type { ContentKind } from './content'
import { type DeleteLog, firstDot } from './delete-log'
import { readDeletions } from './deletion-columns'
import { edit, finish } from './editor'
import { joinParts } from './join'
import { continuesPiece, piecesOf } from './pending'
import { readTree } from './read-tree'
import { readRevivals } from './revival-codec'
import { left, right, rootRun, runLengthMax } from './run'
import type { Content } from './span'
import { emptyTree } from './span-tree'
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
} from './state'
import { parentModes, parts, reportMissing } from './write'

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

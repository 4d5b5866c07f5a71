/**
 * The moves of a tree, each stored under its dot (the id of the write). None is dropped before every replica has seen
 * it, because a late move can change which moves take effect.
 */

import { compareDots, counterMax, type Dot, dotText } from '../../../clocks/dot'
import { isReplicaId, type ReplicaId } from '../../../clocks/replica-id'
import { goneStamp, type Reader, type Writer } from '../../../codec/format'
import type { Scalar } from '../../../core/collections/key'
import { buildingBlock } from '../../block'
import type { Crdt } from '../../contract'
import {
  type DotEntry,
  type DotFun,
  dotEntry,
  dotFunSince,
  emptyDotFun,
  hasLive,
  isLive,
  joinLongDotFuns,
  removeLive,
} from '../../dot-fun'
import { makeStep, type Position, type Step } from './tree-position'

/** The id of a tree node, such as `3@alice`. */
export type NodeId = string

/** The parent of a node: another node, null for a root, or false for a deleted node (the "trash"). */
export type ParentRef = NodeId | null | false

/** The target of a move. A deletion has an empty position. */
export interface Move {
  readonly parent: ParentRef
  readonly position: Position
  /** Marks an edit under `onConflict: 'keep'` instead of a move. While it is live, the node's deletions are ignored. */
  readonly keeps?: true
}

/** The moves of one node. */
export type Moves = DotFun<Move>

/** A move with its node, dot and timestamp. */
export interface Op extends Dot, Move {
  readonly stamp: number
  readonly node: NodeId
}

export function makeMove(parent: ParentRef, position: Position): Move {
  return { parent, position }
}

/** The entry that an edit adds to protect its node from concurrent deletions. */
export const keepMark: Move = { parent: false, position: [], keeps: true }

/** Returns true for a `keepMark` entry. */
export function isKeepMark({ value }: DotEntry<Move>): boolean {
  return value?.keeps === true
}

/** Returns the moves to apply. A `keepMark` cancels all deletions of its node. */
export function countingMoves(moves: Moves): Moves {
  return moves.some(isKeepMark) ? moves.filter(move => move.value?.parent !== false) : moves
}

/** The total order in which moves are applied: by timestamp, then by dot. */
export function compareOps(a: Op, b: Op): number {
  return a.stamp - b.stamp || compareDots(a, b)
}

/** Diffs two versions of a node's moves, and appends the results to `removed` and `added`. */
export function compareMoves(node: NodeId, old: Moves, now: Moves, removed: Op[], added: Op[]): void {
  if (old === now) return
  let i = 0
  // Most versions only add a move at the end.
  while (i < old.length && old[i] === now[i]) i++
  let j = i
  while (i < old.length || j < now.length) {
    const a = old[i]
    const b = now[j]
    const order = a === undefined ? 1 : b === undefined ? -1 : compareDots(a, b)
    if (order <= 0) i++
    if (order >= 0) j++
    const before = order <= 0 && a !== undefined && isLive(a) ? a : undefined
    const after = order >= 0 && b !== undefined && isLive(b) ? b : undefined
    if (before !== undefined && after === undefined) removed.push(opOf(node, before))
    if (after !== undefined && before === undefined) added.push(opOf(node, after))
  }
}

/** Returns a cached lookup of a node's topmost ancestor: null if it is visible, else a deleted or unknown node. */
export function topFinder(parentOf: (node: NodeId) => ParentRef): (node: ParentRef) => ParentRef {
  const tops = new Map<ParentRef, ParentRef>()
  return node => {
    const path: NodeId[] = []
    let at = node
    // Each node is first recorded as its own top. That ends the loop at a deleted node, and in a cycle.
    while (typeof at === 'string' && !tops.has(at)) {
      tops.set(at, at)
      path.push(at)
      const parent = parentOf(at)
      if (parent !== false) at = parent
    }
    const top = tops.has(at) ? (tops.get(at) as ParentRef) : at
    for (const passed of path) tops.set(passed, top)
    return top
  }
}

function opOf(node: NodeId, { id, counter, stamp, value }: DotEntry<Move>): Op {
  const { parent, position } = value as Move
  return { id, counter, stamp, node, parent, position }
}

/** The CRDT of one node's moves. Compaction needs the whole tree, so it is in `tree.ts`. */
export const movesType: Crdt<Moves, null, null, 'causal'> = {
  tag: 'tree.moves',
  version: 1,
  kind: 'causal',
  children: [],
  ...buildingBlock<Moves>('moves', emptyDotFun()),
  join: joinLongDotFuns,
  view: () => null,
  edit: () => null,
  clear: removeLive,
  alive: hasLive,
  compact: state => state,
  since: dotFunSince,
  write: (writer, moves) => writer.dots(moves, true, writeMove),
  read(reader) {
    const moves = reader.dots(true, (id, counter, stamp) =>
      dotEntry(id, counter, stamp, stamp === goneStamp ? undefined : readMove(reader, id, counter)),
    )
    return moves.length === 0 ? emptyDotFun() : moves
  },
}

export function isNodeId(key: Scalar): key is NodeId {
  return typeof key === 'string' && dotOf(key) !== undefined
}

/** The dot of a node's id; undefined for other text. */
export function dotOf(node: NodeId): Dot | undefined {
  const at = node.indexOf('@')
  const counter = Number(node.slice(0, at))
  const id = node.slice(at + 1)
  const isDot = at > 0 && isReplicaId(id) && counter >= 1 && counter <= counterMax
  // Rejects other spellings of the number, such as `01` or `1e3`.
  return isDot && dotText({ id, counter }) === node ? { id, counter } : undefined
}

const rootKind = 0
const trashKind = 1
const nodeKind = 2
const keepKind = 3

/** Omits the id and counter of the position's last step, which equal the move's dot. */
function writeMove({ counter, value }: DotEntry<Move>, writer: Writer): void {
  const { parent, position, keeps } = value as Move
  writer.uint(keeps ? keepKind : parent === null ? rootKind : parent === false ? trashKind : nodeKind)
  if (keeps) writer.extension?.()
  if (parent === false) return
  if (parent !== null) {
    const { id, counter } = dotOf(parent) as Dot
    writer.id(id)
    writer.uint(counter)
  }
  writer.list(position.slice(0, -1), ({ id, start, isLeft, at }) => {
    writer.beginTuple()
    writer.id(id)
    writer.uint(start)
    writer.after(start, at)
    writer.uint(isLeft ? 1 : 0)
    writer.end()
  })
  const last = position[position.length - 1] as Step
  // Usually 0, because most moves start a new chain of sibling positions (see `tree-position.ts`).
  writer.uint(counter - last.start)
  writer.uint(last.isLeft ? 1 : 0)
}

function readMove(reader: Reader, id: ReplicaId, counter: number): Move {
  const kind = reader.uint()
  if (kind === keepKind && reader.extension?.()) return keepMark
  if (kind > nodeKind) reader.refuse('a parent kind of 0 (root), 1 (trash) or 2 (node)', kind)
  if (kind === trashKind) return makeMove(false, [])
  const parent = kind === rootKind ? null : dotText({ id: reader.id(), counter: readCounter(reader, reader.uint()) })
  const steps = reader.list(index =>
    reader.tuple(() => {
      const by = reader.id()
      const start = readCounter(reader, reader.uint())
      const at = readCounter(reader, reader.after(start))
      return makeStep(by, start, readSide(reader, index), at)
    }),
  )
  const start = readCounter(reader, counter - reader.uint())
  return makeMove(parent, [...steps, makeStep(id, start, readSide(reader, steps.length), counter)])
}

function readCounter(reader: Reader, counter: number): number {
  return counter >= 1 && counter <= counterMax ? counter : reader.refuse('the counter of a dot', counter)
}

/** The first step is always a right child of the root. */
function readSide(reader: Reader, index: number): boolean {
  const side = reader.uint()
  return side > (index === 0 ? 0 : 1) ? reader.refuse('1 for left or 0 for right', side) : side === 1
}

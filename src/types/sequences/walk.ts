/**
 * Diffs two span trees by walking both in document order.
 *
 * Shared nodes are skipped, so d differences cost O(d log n). Positions can only be compared between run objects of one
 * Fugue tree, so the runs of the second state are translated to those of the first.
 */
import { getOf, type ReplicaMap } from '../../clocks/replica-map'
import { cutOf } from './integrate'
import { comparePositions, makeRun, type Run, rootRun } from './run'
import { findRun } from './run-index'
import { type Content, makeSpan, type Span } from './span'
import { isEmptyTree, type Node } from './span-tree'
import type { SequenceState, WriterLog } from './state'

/** The callbacks of a diff. Ranges are offsets in the span. */
export interface PairVisitor<C> {
  /** A part that only the first has. */
  onlyA(span: Span<C>, from: number, to: number): void
  /** A part that only the second has. `run` is its run, translated to the first state. */
  onlyB(span: Span<C>, from: number, to: number, run: Run): void
  /** Elements that both have, in spans that are not the same object. */
  both(a: Span<C>, from: number, b: Span<C>, bFrom: number, length: number): void
  /** Reports the number of visible elements in a skipped, shared part. */
  same?(visible: number): void
}

interface Cursor<C> {
  readonly nodes: Node<C>[]
  readonly at: number[]
  level: number
  /** The node that the cursor is about to enter; null where it is in a span. */
  node: Node<C> | null
  span: Span<C> | null
  from: number
}

/** Translates a run of the second state to the first. */
export type Adopt = (run: Run) => Run

/** Returns a function that finds the equal run in `writerLogs`, or creates one with translated ancestors. */
export function adopter(writerLogs: ReplicaMap<WriterLog>): Adopt {
  const made = new Map<Run, Run>()
  const known = (run: Run): Run | undefined => {
    if (run === rootRun) return rootRun
    const writerLog = getOf(writerLogs, run.id)
    const found = writerLog === undefined ? undefined : findRun(writerLog.runs, run.start)
    return found !== undefined && found.start === run.start ? found : made.get(run)
  }
  let last: Run = rootRun
  let lastFound: Run = rootRun
  return run => {
    if (run === last) return lastFound
    let found = known(run)
    if (found === undefined) {
      // Ancestors first, without recursion: trees are as deep as histories are long.
      const missing: Run[] = []
      let ancestor: Run = run
      while (found === undefined) {
        missing.push(ancestor)
        ancestor = ancestor.parent as Run
        found = known(ancestor)
      }
      for (let i = missing.length - 1; i >= 0; i--) {
        const other = missing[i] as Run
        found = makeRun(other.id, other.start, found, other.parentOffset, other.side)
        made.set(other, found)
      }
    }
    last = run
    lastFound = found
    return found
  }
}

/** Walks the trees of two states. If `skips` is false, shared parts are visited too. */
export function walkPair<C extends Content>(
  a: SequenceState<C>,
  b: SequenceState<C>,
  adopt: Adopt,
  visit: PairVisitor<C>,
  skips = true,
): void {
  const x = cursorAt(a.root)
  const y = cursorAt(b.root)
  for (;;) {
    const isEndX = x.node === null && x.span === null
    const isEndY = y.node === null && y.span === null
    if (isEndX && isEndY) return
    if (isEndX || isEndY) {
      const rest = isEndX ? y : x
      if (rest.node !== null) enter(rest)
      else {
        const span = rest.span as Span<C>
        if (isEndX) visit.onlyB(span, rest.from, span.length, adopt(span.run))
        else visit.onlyA(span, rest.from, span.length)
        advance(rest, span.length - rest.from)
      }
      continue
    }
    if (x.node !== null && y.node !== null) {
      if (skips && x.node === y.node) {
        visit.same?.(x.node.visible)
        leave(x)
        leave(y)
        continue
      }
      const { height } = x.node
      if (height >= y.node.height) enter(x)
      if (height <= (y.node?.height ?? 0)) enter(y)
      continue
    }
    if (x.node !== null) {
      // Elements before the node are visited without entering it, because it may still turn out to be shared.
      const span = y.span as Span<C>
      const run = adopt(span.run)
      const cut = elementsBefore(run, span, y.from, x.node.run, x.node.offset)
      if (cut === 0) enter(x)
      else {
        visit.onlyB(span, y.from, y.from + cut, run)
        advance(y, cut)
      }
      continue
    }
    if (y.node !== null) {
      const span = x.span as Span<C>
      const cut = elementsBefore(span.run, span, x.from, adopt(y.node.run), y.node.offset)
      if (cut === 0) enter(y)
      else {
        visit.onlyA(span, x.from, x.from + cut)
        advance(x, cut)
      }
      continue
    }
    step(x, y, adopt, visit, skips)
  }
}

/** With both cursors in spans, visits the part that comes first or that both have. */
function step<C extends Content>(
  x: Cursor<C>,
  y: Cursor<C>,
  adopt: Adopt,
  visit: PairVisitor<C>,
  skips: boolean,
): void {
  const ours = x.span as Span<C>
  const theirs = y.span as Span<C>
  const run = theirs.run === ours.run ? ours.run : adopt(theirs.run)
  const i = ours.offset + x.from
  const j = theirs.offset + y.from
  if (ours.run === run && i === j) {
    const length = Math.min(ours.length - x.from, theirs.length - y.from)
    if (ours === theirs && skips) visit.same?.(ours.isLive ? length : 0)
    else visit.both(ours, x.from, theirs, y.from, length)
    advance(x, length)
    advance(y, length)
    return
  }
  if (comparePositions(ours.run, i, run, j) < 0) {
    const cut = elementsBefore(ours.run, ours, x.from, run, j)
    visit.onlyA(ours, x.from, x.from + cut)
    advance(x, cut)
  } else {
    const cut = elementsBefore(run, theirs, y.from, ours.run, i)
    visit.onlyB(theirs, y.from, y.from + cut, run)
    advance(y, cut)
  }
}

/** Counts the elements of a span, starting at `from`, that precede an element. `run` is the span's translated run. */
function elementsBefore<C>(run: Run, span: Span<C>, from: number, other: Run, offset: number): number {
  const start = span.offset + from
  if (comparePositions(run, start, other, offset) >= 0) return 0
  return cutOf(makeSpan(run, start, span.length - from, span.isLive, null), other, offset)
}

function cursorAt<C>(root: Node<C>): Cursor<C> {
  const isEmpty = isEmptyTree(root)
  return { nodes: [], at: [], level: -1, node: isEmpty ? null : root, span: null, from: 0 }
}

/** Goes from a node to its first slot. */
function enter<C>(cursor: Cursor<C>): void {
  const node = cursor.node as Node<C>
  cursor.level++
  cursor.nodes[cursor.level] = node
  cursor.at[cursor.level] = 0
  set(cursor, node, 0)
}

/** Moves past the current node or span. */
function leave<C>(cursor: Cursor<C>): void {
  cursor.node = null
  cursor.span = null
  cursor.from = 0
  while (cursor.level >= 0) {
    const node = cursor.nodes[cursor.level] as Node<C>
    const at = (cursor.at[cursor.level] as number) + 1
    if (at < (node.height === 0 ? node.spans.length : node.kids.length)) {
      cursor.at[cursor.level] = at
      set(cursor, node, at)
      return
    }
    cursor.level--
  }
}

function set<C>(cursor: Cursor<C>, node: Node<C>, at: number): void {
  cursor.node = node.height === 0 ? null : (node.kids[at] as Node<C>)
  cursor.span = node.height === 0 ? (node.spans[at] as Span<C>) : null
  cursor.from = 0
}

function advance<C>(cursor: Cursor<C>, elements: number): void {
  cursor.from += elements
  if (cursor.from === (cursor.span as Span<C>).length) leave(cursor)
}

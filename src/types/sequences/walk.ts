/**
 * Diffs two span trees by walking both in document order.
 *
 * Shared nodes are skipped, so d differences cost O(d log n). Positions can only be compared between run objects of one
 * Fugue tree, so the runs of the second state are translated to those of the first.
 *
 * A *run* is a series of elements that one writer inserted one after another. A *span* is a stretch of consecutively
 * inserted elements, all visible or all deleted.
 */

import { countPreceding } from './integrate'
import { comparePositions, makeRun, type Run, rootRun } from './run'
import { findRun } from './run-index'
import { type Content, makeSpan, type Span } from './span'
import { isEmptyTree, type Node } from './span-tree'
import { type SequenceState, writerLogOf } from './state'

/** The callbacks of a diff. Ranges are offsets in the span. */
export interface PairVisitor<C> {
  /** A part that only the first has. */
  onlyA(span: Span<C>, from: number, to: number): void
  /** A part that only the second has. `run` is its run, translated to the first state. */
  onlyB?(span: Span<C>, from: number, to: number, run: Run): void
  /** Elements that both have, in spans that are not the same object. */
  both?(a: Span<C>, from: number, b: Span<C>, bFrom: number, length: number): void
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

/** Returns a function that finds the equal run in a state, or creates one with translated ancestors. */
function adopter<C extends Content>(state: SequenceState<C>): (run: Run) => Run {
  const made = new Map<Run, Run>()
  const known = (run: Run): Run | undefined => {
    if (run === rootRun) return rootRun
    const found = findRun(writerLogOf(state, run.id).runs, run.start)
    return found?.start === run.start ? found : made.get(run)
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
      for (const other of missing.reverse()) {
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
  visit: PairVisitor<C>,
  skips = true,
): void {
  const adopt = adopter(a)
  const x = cursorAt(a.root)
  const y = cursorAt(b.root)

  /** Visits the elements of a cursor's span that precede the other cursor. Returns false if there are none. */
  function visitPreceding(cursor: Cursor<C>, other: Cursor<C>): boolean {
    const { span, from } = cursor
    if (span === null) return false
    const run = cursor === x ? span.run : adopt(span.run)
    const next = other.node ?? other.span
    let count = span.length - from
    if (next !== null) {
      const nextRun = other === x ? next.run : adopt(next.run)
      const nextOffset = next.offset + other.from
      if (comparePositions(run, span.offset + from, nextRun, nextOffset) >= 0) return false
      count = countPreceding(makeSpan(run, span.offset + from, count, false, null), nextRun, nextOffset)
    }
    if (cursor === x) visit.onlyA(span, from, from + count)
    else visit.onlyB?.(span, from, from + count, run)
    advance(cursor, count)
    return true
  }

  for (;;) {
    const ours = x.span
    const theirs = y.span
    if (x.node && y.node) {
      // Two nodes: skip a shared one, or else descend into the taller.
      const taller = x.node.height - y.node.height
      if (skips && x.node === y.node) {
        visit.same?.(x.node.visible)
        leave(x)
        leave(y)
      } else {
        if (taller >= 0) enter(x)
        if (taller <= 0) enter(y)
      }
    } else if (
      ours &&
      theirs &&
      ours.offset + x.from === theirs.offset + y.from &&
      (ours.run === theirs.run || ours.run === adopt(theirs.run))
    ) {
      // Both cursors are at the same element.
      const length = Math.min(ours.length - x.from, theirs.length - y.from)
      if (ours === theirs && skips) visit.same?.(ours.isLive ? length : 0)
      else visit.both?.(ours, x.from, theirs, y.from, length)
      advance(x, length)
      advance(y, length)
    } else if (!visitPreceding(x, y) && !visitPreceding(y, x)) {
      // A node is entered only once nothing precedes it, because it may still turn out to be shared.
      if (!x.node && !y.node) return
      enter(x.node ? x : y)
    }
  }
}

function cursorAt<C>(root: Node<C>): Cursor<C> {
  const isEmpty = isEmptyTree(root)
  return { nodes: [], at: [], level: -1, node: isEmpty ? null : root, span: null, from: 0 }
}

/** Goes from a node to its first slot. */
function enter<C>(cursor: Cursor<C>): void {
  cursor.nodes[++cursor.level] = cursor.node as Node<C>
  cursor.at[cursor.level] = -1
  leave(cursor)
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
      if (node.height === 0) cursor.span = node.spans[at] as Span<C>
      else cursor.node = node.kids[at] as Node<C>
      return
    }
    cursor.level--
  }
}

function advance<C>(cursor: Cursor<C>, elements: number): void {
  cursor.from += elements
  if (cursor.from === (cursor.span as Span<C>).length) leave(cursor)
}

/**
 * An element without a tombstone is restored as a copy with a new dot. That happens after compaction, and when the
 * whole sequence is being copied.
 */

import type { CausalContext } from '../../clocks/causal-context'
import type { Dot } from '../../clocks/dot'
import type { Restored, Scope } from '../contract'
import { dotIn, splitBy } from './dots'
import { emitInsertion } from './editor'
import { type Content, partOf, type Span } from './span'
import { eachSpan } from './span-tree'
import { pathTo, type SequenceState, visiblePathTo } from './state'
import { visitPlaced } from './tombstones'

/** The hooks for undoing nested CRDTs. `dot` is an element's id in the change, and `now` its current id. */
export interface ChildUndo<C> {
  /** Returns `length` empty children. */
  blank(length: number): C
  /** Undoes the change's edits of an element. */
  edited(dot: Dot, now: Dot | undefined): void
  /** Undoes the content of an element that the change inserted. Returns true if the element must stay. */
  inserted(dot: Dot, now: Dot): boolean
  /** Copies the child of a deleted element into an empty one. */
  restore(now: Dot, old: unknown): void
}

/** A range of elements and its copy, by their first dots. */
export type Copy = readonly [original: Dot, copy: Dot, length: number]

/** The dot under which a state has an element or its copy, tombstones included. */
export function currentDot<C extends Content>(state: SequenceState<C>, dot: Dot, restored: Restored): Dot | undefined {
  if (pathTo(state, dot)) return dot
  const copy = restored.find(dot)
  return pathTo(state, copy) ? copy : undefined
}

/** Copies the absent ones among `elements` from `before`, each after its nearest surviving predecessor. O(n) if any. */
export function copyAbsent<C extends Content>(
  scope: Scope<SequenceState<C>>,
  before: SequenceState<C>,
  elements: CausalContext,
  restored: Restored,
  children: ChildUndo<C> | undefined,
): Copy[] {
  const copies: Copy[] = []
  const absent = visitPlaced(scope.peek(), elements)
  if (absent.ids.length === 0) return copies
  let passed: Span<C>[] = []
  let left: Dot | undefined
  eachSpan(before.root, span =>
    splitBy(absent, dotIn(span, 0), span.length, (from, to, isAbsent) => {
      const part = partOf(span, from, to)
      if (!isAbsent) return void passed.push(part)
      left = lastPresent(scope.peek(), passed, restored) ?? left
      const earlierCopy = restored.find(dotIn(span, to - 1))
      if (visiblePathTo(scope.peek(), earlierCopy)) left = earlierCopy
      else {
        const made = copy(scope, part, left, restored, children)
        copies.push([dotIn(part, 0), made, part.length])
        left = { id: made.id, counter: made.counter + part.length - 1 }
      }
      passed = []
    }),
  )
  return copies
}

function lastPresent<C extends Content>(
  state: SequenceState<C>,
  spans: Span<C>[],
  restored: Restored,
): Dot | undefined {
  for (const span of spans.reverse())
    for (let i = span.length - 1; i >= 0; i--) {
      const found = currentDot(state, dotIn(span, i), restored)
      if (found !== undefined) return found
    }
  return undefined
}

/** An undo history remembers no more copies than this. */
const rememberedCopiesMax = 0x8000

/** Inserts a copy of a span behind an element. Returns the dot of its first element. */
function copy<C extends Content>(
  scope: Scope<SequenceState<C>>,
  span: Span<C>,
  left: Dot | undefined,
  restored: Restored,
  children: ChildUndo<C> | undefined,
): Dot {
  const { length, content } = span
  const { id, counter } = emitInsertion(scope, left, children?.blank(length) ?? (content as C))
  for (let i = children ? 0 : Math.max(0, length - rememberedCopiesMax); i < length; i++) {
    restored.note(dotIn(span, i), { id, counter: counter + i }, true)
    children?.restore({ id, counter: counter + i }, content?.[i])
  }
  return { id, counter }
}

/**
 * An element without a tombstone is restored as a copy with a new dot. That happens after compaction, and when the
 * whole sequence is being copied.
 */
import type { CausalContext } from '../../clocks/causal-context'
import type { Dot } from '../../clocks/dot'
import type { Restored, Scope } from '../contract'
import { edit, finish, insertAtStart, insertBehind, isFound } from './editor'
import { eachRange } from './pending'
import { type Content, partOf, type Span } from './span'
import { eachSpan, spanAt } from './span-tree'
import { insertDelta, type SequenceState } from './state'
import { visitPlaced, within } from './tombstones'

/** The hooks for undoing nested CRDTs. `dot` is an element's id in the change, and `now` its current id. */
export interface ChildUndo<C> {
  /** Returns `length` empty children. */
  blank(length: number): C
  /** Undoes the change's edits of an element. */
  edited(dot: Dot, now: Dot | undefined): void
  /** Undoes the content of an element that the change inserted. Returns true if the element must stay. */
  inserted(dot: Dot, now: Dot): boolean
  /** Copies the child of a deleted element into an empty one. */
  brought(now: Dot, old: unknown): void
}

/** A range of elements and its copy, by their first dots. */
export type Copy = readonly [original: Dot, copy: Dot, length: number]

/** The dot under which a state has an element or its copy, tombstones included. */
export function presentName<C extends Content>(state: SequenceState<C>, dot: Dot, restored: Restored): Dot | undefined {
  const editor = edit(state, null)
  if (isFound(editor, dot)) return dot
  const copy = restored.find(dot)
  return isFound(editor, copy) ? copy : undefined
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
  eachSpan(before.root, span => {
    const first = span.run.start + span.offset
    let next = 0
    eachRange(within(absent, span.run.id, first, first + span.length - 1), (from, to) => {
      passed.push(partOf(span, next, from - first))
      next = to - first + 1
      left = lastPresent(scope.peek(), passed, restored) ?? left
      const part = partOf(span, from - first, next)
      const back = restored.find(dotIn(span, next - 1))
      const now = edit(scope.peek(), null)
      if (isFound(now, back) && spanAt(now.path).isLive) left = back
      else {
        const made = copy(scope, part, left, restored, children)
        copies.push([dotIn(part, 0), made, part.length])
        left = { id: made.id, counter: made.counter + part.length - 1 }
      }
      passed = []
    })
    passed.push(partOf(span, next, span.length))
  })
  return copies
}

function dotIn({ run, offset }: Span<unknown>, i: number): Dot {
  return { id: run.id, counter: run.start + offset + i }
}

function lastPresent<C extends Content>(
  state: SequenceState<C>,
  spans: Span<C>[],
  restored: Restored,
): Dot | undefined {
  for (const span of spans.reverse())
    for (let i = span.length - 1; i >= 0; i--) {
      const found = presentName(state, dotIn(span, i), restored)
      if (found !== undefined) return found
    }
  return undefined
}

/** An undo history remembers no more copies than this. */
const namesMax = 0x8000

/** Inserts a copy of a span behind an element. Returns the dot of its first element. */
function copy<C extends Content>(
  scope: Scope<SequenceState<C>>,
  span: Span<C>,
  left: Dot | undefined,
  restored: Restored,
  children: ChildUndo<C> | undefined,
): Dot {
  const { length, content } = span
  const { writer: id } = scope
  const editor = edit(scope.peek(), scope.owner())
  const counter = scope.take(length)
  const insert = left && isFound(editor, left) ? insertBehind : insertAtStart
  const piece = insert(editor, id, counter, children?.blank(length) ?? (content as C))
  scope.emit(insertDelta(piece), finish(editor))
  for (let i = children ? 0 : Math.max(0, length - namesMax); i < length; i++) {
    restored.note(dotIn(span, i), { id, counter: counter + i }, true)
    children?.brought({ id, counter: counter + i }, content?.[i])
  }
  return { id, counter }
}

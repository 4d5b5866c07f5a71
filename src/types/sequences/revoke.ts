/** Creates the revocations with which an undo cancels deletions. See `revival.ts`. */

import { type CausalContext, eachDotRange } from '../../clocks/causal-context'
import { compareDots, type Dot, dotText } from '../../clocks/dot'
import type { ReplicaId } from '../../clocks/replica-id'
import type { Scope } from '../contract'
import { dotIn } from './dots'
import { edit } from './editor'
import {
  awaitedBy,
  contentOf,
  eachRevival,
  endingsOf,
  isRevoked,
  partOfRevival,
  type Revival,
  type Revocation,
  revokesUnlogged,
  splitByRevivals,
} from './revival'
import { eachEffectiveDeletion, revivalDelta } from './revive'
import { type Content, partOf, type Span } from './span'
import { partAtPath, spanAt } from './span-tree'
import type { SequenceState } from './state'
import { eachPart } from './tombstones'
import type { ChildUndo } from './undo-copies'

/** A deletion that is still in effect for the elements `counter … to` of a writer. */
interface EffectiveDeletion extends Dot {
  readonly to: number
  readonly deletion: Dot
}

/** Revokes deletions of those elements that `before` had and that are tombstones now. Takes one dot. */
export function revoke<C extends Content>(
  scope: Scope<SequenceState<C>>,
  before: SequenceState<C>,
  elements: CausalContext,
  deletions: Pick<Revocation<C>, 'by' | 'first' | 'last'>,
  children: ChildUndo<C> | undefined,
): void {
  if (elements.ids.length === 0) return
  const state = scope.peek()
  const deletionsAt = deletionSweep(
    [before, state],
    elements,
    ({ id, counter }) => id !== deletions.by || counter > deletions.last,
  )
  const revivals: Revival<C>[] = []
  const copies: (readonly [Dot, unknown])[] = []
  let counter = 0
  eachTombstone(before, state, elements, (old, isBare, known) => {
    const { id, counter: first } = dotIn(old, 0)
    counter ||= scope.take()
    for (let from = first; from < first + old.length; ) {
      const [effective, end] = deletionsAt(id, from)
      const to = children ? from : Math.min(end, first + old.length - 1)
      const element = { id, counter: from }
      const awaited = effective.filter(dot => !known || !isRevoked(known, dot))
      const made = { id: scope.writer, counter, ...deletions, awaited, isEnded: false, child: null }
      const isLost = (known?.isLost ?? isBare) && !revokesUnlogged([made], state.floor)
      const kept = known ? contentOf(partOfRevival(known, from, to)) : null
      // The child of a tombstone is not stored, so it cannot be relied on.
      const isStale = children && !old.isLive
      const content = isLost ? null : ((isStale ? null : partOf(old, from - first, to - first + 1).content) ?? kept)
      const child = children && content ? children.blank(1) : null
      const revocations = [...(child && known ? endingsOf(known) : []), { ...made, isEnded: content === null, child }]
      revivals.push({ ...element, length: to - from + 1, revocations, isLost: false, content: child ? null : content })
      if (child) copies.push([element, content?.[0]])
      from = to + 1
    }
  })
  if (revivals.length > 0) scope.emit(revivalDelta(revivals))
  for (const [element, held] of copies) children?.restore(element, held)
}

/**
 * Visits, ascending by dot, the parts of `before` that are tombstones of one kind in `state`, with one revival or none.
 */
function eachTombstone<C extends Content>(
  before: SequenceState<C>,
  state: SequenceState<C>,
  elements: CausalContext,
  visit: (old: Span<C>, isBare: boolean, known: Revival<C> | undefined) => void,
): void {
  const [then, now] = [edit(before, null), edit(state, null)]
  eachDotRange(elements, (id, low, high) =>
    splitByRevivals(state.revivals, id, low, high, (known, from, to) =>
      eachPart(now, id, from, to, (count, counter) => {
        const { isLive, content } = spanAt(now.path)
        if (isLive) return
        eachPart(then, id, counter, counter + count - 1, length =>
          visit(partAtPath(then.path, length), content === null, known),
        )
      }),
    ),
  )
}

/**
 * Returns a lookup of the deletions in effect for an element, and the last counter with the same result. It must be
 * called in ascending order.
 */
function deletionSweep<C extends Content>(
  states: readonly SequenceState<C>[],
  elements: CausalContext,
  counts: (deletion: Dot) => boolean,
): (id: ReplicaId, counter: number) => readonly [deletions: Dot[], to: number] {
  const all: EffectiveDeletion[] = []
  const add = (deletion: Dot, id: ReplicaId, counter: number, to: number): void => {
    if (counts(deletion)) all.push({ id, counter, to, deletion })
  }
  for (const state of states) {
    eachEffectiveDeletion(state, elements, add)
    eachRevival(state.revivals, elements, (revival, from, to) => {
      for (const deletion of awaitedBy(revival)) add(deletion, revival.id, from, to)
    })
  }
  all.sort(compareDots)
  let at = 0
  let active: EffectiveDeletion[] = []
  return (id, counter) => {
    while (at < all.length && compareDots(all[at] as EffectiveDeletion, { id, counter }) <= 0)
      active.push(all[at++] as EffectiveDeletion)
    active = active.filter(each => each.id === id && each.to >= counter)
    const next = all[at]
    const deletions = new Map(active.map(({ deletion }) => [dotText(deletion), deletion]))
    const to = active.reduce((least, each) => Math.min(least, each.to), next?.id === id ? next.counter - 1 : Infinity)
    return [[...deletions.values()].sort(compareDots), to]
  }
}

/**
 * Lists the dots (write ids) that a state still holds, so that `changes-since.ts` can infer which writes were removed.
 *
 * This is separate from the types so that stores do not bundle it. A type that is not listed here is opaque.
 */

import { type CollectedDots, collectDot } from '../clocks/causal-context'
import type { Dot } from '../clocks/dot'
import { countReplicas, eachReplica, type ReplicaMap } from '../clocks/replica-map'
import { type Champ, champEach } from '../core/collections/champ'
import type { AnyCrdt } from '../types/contract'
import { deletionsOf } from '../types/sequences/delete-log'
import type { Content } from '../types/sequences/span'
import { eachSpan } from '../types/sequences/span-tree'
import type { SequenceState } from '../types/sequences/state'
import { isStruct } from '../types/shape'

/** The dots of a state, grouped by what they reveal about past changes. */
export interface StateDots {
  /** The dots that occur in the state. */
  held: CollectedDots
  /** Dots that occur, but whose content was removed by a change that the state does not name. */
  cleared: CollectedDots
  /** The dots of each row that uses a dot more than once. One use can be removed while another stays. */
  readonly rows: CollectedDots[]
  /** True if the type removes dots without a trace, so that a dot that does not occur may have been removed. */
  forgets: boolean
  /** True if the state has content that cannot be traced to the change that wrote it. */
  isOpaque: boolean
}

/** Where trees and maps keep their `onConflict`. */
interface WithRule {
  readonly rule?: string
  readonly cell?: WithRule
}

type Parts = readonly unknown[]
type Store = readonly (Dot & { readonly value?: unknown })[]

const storeTags: readonly string[] = [
  'disableWinsFlag',
  'enableWinsFlag',
  'lwwRegister',
  'maxRegister',
  'minRegister',
  'mvRegister',
  'presence',
  'register',
]

/** Collects the dots of a state that has no pending removals. O(n). */
export function stateDots(type: AnyCrdt, state: unknown): StateDots {
  const dots: StateDots = { held: undefined, cleared: undefined, rows: [], forgets: false, isOpaque: false }
  addState(dots, type, state)
  return dots
}

function addState(dots: StateDots, shown: AnyCrdt, state: unknown): void {
  const type = shown.lens?.stored ?? shown
  const { tag, children, bottom } = type
  const child = children[0]?.[1]
  const parts = state as Parts
  if (isStruct(type)) {
    // Fields of other schema versions follow the declared ones.
    if (parts.length > children.length) dots.isOpaque = true
    children.forEach(([, field], i) => addState(dots, field, parts[i]))
  } else if (tag === 'gCounter' || tag === 'pnCounter' || tag === 'resettableCounter') addCounter(dots, state)
  else if (tag === 'text' || tag === 'list') addSequence(dots, state, child, child !== undefined)
  else if (storeTags.includes(tag)) addStore(dots, state)
  else if (tag === 'addWinsSet' || tag === 'removeWinsSet' || tag === 'lwwMap' || tag === 'mvMap')
    eachEntry(dots, state, store => addStore(dots, store))
  else if (tag.startsWith('richText[') || tag === 'richDocument') {
    addSequence(dots, parts[0], undefined, false)
    eachEntry(dots, parts[1], store => addStore(dots, store))
  } else if (tag === 'orMap' || tag === 'tree') {
    const { rule, cell } = type as WithRule
    const hasRule = (rule ?? cell?.rule) !== undefined
    eachEntry(dots, state, row => addRow(dots, row, child, hasRule || isMarked(row)))
  } else if (tag === 'movableList') {
    addSequence(dots, parts[0], undefined, true)
    eachEntry(dots, parts[1], row => addRow(dots, row, child, true))
  } else if (state !== bottom || shown.kind === 'causal') dots.isOpaque = true
}

function eachEntry(dots: StateDots, map: unknown, visit: (entry: Parts) => void): void {
  dots.forgets = true
  champEach(map as Champ<string, Parts>, visit)
}

function addStore(dots: StateDots, store: unknown): void {
  dots.forgets = true
  for (const { id, counter } of store as Store) dots.held = collectDot(dots.held, id, counter)
}

/**
 * With `onConflict`, an edit leaves a mark under the dot of the edit. Another version of the program may have that
 * option when this one does not. In a tree, marks and the deletions that replace them are moves without a parent.
 */
function isMarked(row: Parts): boolean {
  return (row[0] as Store).some(
    ({ value }) => typeof value === 'string' || (value as { parent?: unknown })?.parent === false,
  )
}

/** A row is a tuple of dot stores, followed by the state of its child if it has one. */
function addRow(dots: StateDots, row: Parts, child: AnyCrdt | undefined, sharesDots: boolean): void {
  const start = dots.held?.length ?? 0
  row.forEach((part, i) => (child && i === row.length - 1 ? addState(dots, child, part) : addStore(dots, part)))
  if (sharesDots) dots.rows.push(dots.held?.slice(start))
}

/** A row holds a writer's latest sum, which includes the earlier ones, and the sum that was cleared. */
function addCounter(dots: StateDots, state: unknown): void {
  eachReplica(state as ReplicaMap<{ readonly at: number; readonly baseAt: number }>, ({ at, baseAt }, id) => {
    if (at > 0) dots.held = collectDot(dots.held, id, at)
    if (baseAt > 0) dots.cleared = collectDot(dots.cleared, id, baseAt)
  })
}

/** @param losesContent True if deleting an element also discards data that it holds or refers to. */
function addSequence(dots: StateDots, state: unknown, child: AnyCrdt | undefined, losesContent: boolean): void {
  const { root, writerLogs, pending, floor, revivals } = state as SequenceState<Content>
  const waiting = pending.pieces.length + pending.patches.length + countReplicas(pending.lost)
  if (waiting + countReplicas(pending.dropped) + countReplicas(floor) + revivals.length > 0) dots.isOpaque = true
  if (losesContent) dots.forgets = true
  eachSpan(root, ({ run, offset, length, isLive, content }) => {
    const first = run.start + offset
    dots.held = collectDot(dots.held, run.id, first, first + length - 1)
    if (!isLive && (content === null || losesContent)) dots.cleared = collectDot(dots.cleared, run.id, first)
    else if (child) for (const item of content as Parts) addState(dots, child, item)
  })
  eachReplica(writerLogs, ({ deletes }, id) => {
    for (const deletion of deletionsOf(deletes))
      dots.held = collectDot(dots.held, id, deletion.counter, deletion.counter + deletion.dots - 1)
  })
}

/**
 * Reads the building block of a type, and walks through products (tuples of CRDTs) and dot maps (maps of CRDTs).
 *
 * Declarations survive spreading, so custom types are treated like built-in ones.
 *
 * A *dot store* keeps each value under its *dot*, the id of the write that made it.
 */

import { type CausalContext, emptyContext } from '../../clocks/causal-context'
import type { Dot } from '../../clocks/dot'
import { type AnyChamp, champEntries, champGet, champOf } from '../../core/collections/champ'
import type { Scalar } from '../../core/collections/key'
import type { BlockKind } from '../block'
import { type CarriedField, carriedIn, combineCarried, type FieldKey, withCarried } from '../carried'
import type { AnyCrdt, BlankOf, State } from '../contract'
import type { ProductState } from '../product'
import type { ListState } from '../sequences/list/list-edit'
import type { Content } from '../sequences/span'
import type { Piece, SequenceState } from '../sequences/state'
import type { TreeState } from '../sequences/tree/tree-shape'
import { inferredBlock } from './undeclared'

/** The change that is being rebased. */
export interface Rebasing {
  /** The dots of its delta. */
  readonly seen: CausalContext
  /** The last dot of its author. */
  readonly last: Dot
  /** True if an earlier change of its author was rejected. */
  readonly followsOwnVoid: boolean
  readonly sequences: Sequences
  /** Rebases one part of its delta. */
  rebase<T extends AnyCrdt>(type: T, delta: State<T>, was: State<T>, now: State<T>): State<T> | undefined
}

type Rebase<S> = (type: AnyCrdt, delta: S, was: S, now: S, change: Rebasing) => unknown

/** The rules for texts, lists and trees (`replica/sequence-rules.ts`). */
export interface SequenceRules {
  readonly rebaseSequence: Rebase<SequenceState>
  readonly rebaseMovableList: Rebase<ProductState>
  readonly rebaseTree: Rebase<TreeState>
  blankSequence(type: AnyCrdt, delta: SequenceState, blankOf: BlankOf): SequenceState
  /** Returns the delta that deletes the elements which `now` shows, and `was` does not. */
  returnedElements(type: AnyCrdt, was: SequenceState, now: SequenceState): SequenceState
  /** Returns a delta without the removals of other changes' elements. `own` has the dots of its change. */
  withoutLost(delta: SequenceState, own: CausalContext): SequenceState
  /** Returns true if an insertion of a delta waits in a state. */
  waitsIn(delta: SequenceState, state: SequenceState): boolean
  piecesOf(pending: SequenceState['pending']): readonly Piece<Content>[]
  childStateAt(state: ListState, at: Dot, item: AnyCrdt): unknown
}

/** Throws while those rules are not loaded. It is called only for a delta or a row with a sequence or a tree. */
export type Sequences = () => SequenceRules

/** Returns the building block of a type; undefined for a custom type with a state of its own. */
export function blockOf(type: AnyCrdt, state?: unknown): BlockKind | undefined {
  const { block, bottom } = type
  return block !== undefined && block.bottom === bottom ? block.kind : inferredBlock(type, state)
}

/** Returns the types of a product's parts; undefined for other types. */
export function partsOf(type: AnyCrdt): readonly AnyCrdt[] | undefined {
  const block = blockOf(type)
  return block === 'product' || block === 'row' || block === 'element' ? type.parts : undefined
}

/** Returns the type under each key of a dot map; undefined for other types. */
export function cellOf(type: AnyCrdt & { readonly cell?: AnyCrdt }): AnyCrdt | undefined {
  return blockOf(type) === 'dotMap' ? type.cell : undefined
}

/** Returns true for a text, a list, and the slots of a movable list. */
export function isSequence(type: AnyCrdt): boolean {
  return blockOf(type) === 'sequence'
}

/** Returns true for a tree: a map from nodes to their moves. */
export function isTree(type: AnyCrdt): boolean {
  const slot = cellOf(type)
  const moves = slot && partsOf(slot)?.[0]
  return moves !== undefined && blockOf(moves) === 'moves'
}

/** Returns true if a type or one of its parts needs `SequenceRules`. */
export function hasSequences(type: AnyCrdt): boolean {
  // The parts of a product need not be whole types.
  const { children = [] } = type as Partial<AnyCrdt>
  const inner = new Set([...children.map(([, child]) => child), ...(partsOf(type) ?? []), cellOf(type)])
  return isSequence(type) || isTree(type) || [...inner].some(each => each !== undefined && hasSequences(each))
}

/** Returns the type of a sequence's elements; undefined for text and plain values. */
export function itemTypeOf({ children }: Partial<AnyCrdt>): AnyCrdt | undefined {
  return children?.[0]?.[1]
}

/** Returns true if the state is one dot store whose entries can be removed. */
export function isDotStore(type: AnyCrdt): boolean {
  const block = blockOf(type)
  return block === 'dotStore' || block === 'moves'
}

/** Returns true if a state that is not empty consists of counter rows. */
export function isCounter(type: AnyCrdt, state: unknown): boolean {
  return blockOf(type, state) === 'counter'
}

/** Joins two deltas of one change. */
export function joinDeltas<S>(type: AnyCrdt, a: S, b: S): S {
  return b === type.bottom ? a : (type.join(a, b, emptyContext(), emptyContext(), null) as S)
}

/** Returns the new state of a part, given the same part of other states. Undefined aborts the walk. */
type ChangePart = (type: AnyCrdt, part: unknown, others: readonly unknown[], step: Scalar) => unknown

/**
 * Maps each non-empty part of a product or dot map, including the fields of other schema versions.
 *
 * Returns `state` itself if nothing changes or the type has no parts, and undefined if `change` does.
 */
export function mapParts(type: AnyCrdt, state: unknown, others: readonly unknown[], change: ChangePart): unknown {
  const parts = partsOf(type)
  if (parts) return mapProduct(type, parts, state as ProductState, others as readonly ProductState[], change)
  const cell = cellOf(type)
  return cell ? mapCells(cell, state as AnyChamp, others as readonly AnyChamp[], change) : state
}

/** Returns true if a test holds for one of the parts that `mapParts` visits. */
export function somePart(
  type: AnyCrdt,
  state: unknown,
  others: readonly unknown[],
  test: (type: AnyCrdt, part: unknown, others: readonly unknown[]) => boolean,
): boolean {
  return (
    mapParts(type, state, others, (child, part, rest) => (test(child, part, rest) ? undefined : part)) === undefined
  )
}

/** Returns true if `mapParts` can walk through a type. */
export function hasParts(type: AnyCrdt): boolean {
  return partsOf(type) !== undefined || cellOf(type) !== undefined
}

function mapProduct(
  type: AnyCrdt,
  parts: readonly AnyCrdt[],
  state: ProductState,
  others: readonly ProductState[],
  change: ChangePart,
): ProductState | undefined {
  let isAborted = false
  let isSame = true
  const changed: ChangePart = (child, part, rest, step) => {
    const next = change(child, part, rest, step)
    isAborted ||= next === undefined
    isSame &&= next === part
    return next
  }
  const declared = parts.map((child, i) => {
    if (state[i] === child.bottom) return state[i]
    const rest = others.map(other => other[i])
    return changed(child, state[i], rest, type.children?.[i]?.[0] ?? i)
  })
  const fields = carriedIn(type, state)
  const columns = fields.length === 0 ? [] : others.map(other => statesOf(fields, carriedIn(type, other)))
  const carried = fields.map(field => {
    const rest = columns.map(column => column.get(field))
    return field.withState(changed(field.type, field.state, rest, field.name))
  })
  if (isAborted) return undefined
  const held = carried.filter(field => field.state !== field.type.bottom)
  return isSame ? state : withCarried(type, declared, held)
}

/** Returns the state that another record holds for each of `fields`, which only other schema versions declare. */
function statesOf(fields: readonly CarriedField[], other: readonly CarriedField[]): ReadonlyMap<FieldKey, unknown> {
  const states = new Map<FieldKey, unknown>()
  combineCarried(fields, other, (field, _, state) => {
    states.set(field, state)
    return field.type.bottom
  })
  return states
}

function mapCells(cell: AnyCrdt, state: AnyChamp, others: readonly AnyChamp[], change: ChangePart): unknown {
  const entries: (readonly [Scalar, unknown])[] = []
  let isSame = true
  for (const [key, part] of champEntries(state)) {
    const rest = others.map(other => champGet(other, key) ?? cell.bottom)
    const next = change(cell, part, rest, key)
    if (next === undefined) return undefined
    isSame &&= next === part
    if (next !== cell.bottom) entries.push([key, next])
  }
  return isSame ? state : champOf(entries)
}

// Faults of trees: ignoring concurrent moves, or ordering siblings by fractional indices.

import {
  type AnyCausalCrdt,
  type Edit,
  hasSeen,
  type lwwRegister,
  type State,
  type Tree,
  type TreeState,
} from 'meldkit'
import { champEach, champGet, champSingle, champUpdate, emptyChamp } from '../../../src/core/collections/champ'
import { type TreeRules, treeWith } from '../../../src/types/sequences/tree/tree'
import { compareOps, type NodeId, type Op, type ParentRef } from '../../../src/types/sequences/tree/tree-moves'
import { makeStep, type Position, positionBetween } from '../../../src/types/sequences/tree/tree-position'
import {
  isWithin,
  type MoveLog,
  movesIn,
  opsOf,
  type Placed,
  placedBy,
  replay,
} from '../../../src/types/sequences/tree/tree-shape'
import { lwwFixture } from '../arbitraries/registers'
import { treeFixture } from '../arbitraries/tree'
import { broken, type Mutant, mutant } from './mutant'

const intact = treeFixture(lwwFixture)

/** A tree by other rules. */
function by(rules: Partial<TreeRules>) {
  const type = treeWith(lwwFixture.type as AnyCausalCrdt, { replay, between: positionBetween, ...rules })
  return treeFixture(lwwFixture, type as unknown as typeof intact.type)
}

/** The latest move of each node wins, so nodes in a cycle disappear. */
function withCircles(log: MoveLog | null, gone: readonly Op[], come: readonly Op[]): MoveLog | null {
  const ops = kept(log, gone, come)
  let last = emptyChamp<NodeId, Op>() as Placed
  for (const op of ops) last = champUpdate(last, op.node, () => op)
  let placed = last
  for (const { node } of ops) if (isInCircle(last, node)) placed = champUpdate(placed, node, () => undefined)
  return placing(ops, placed)
}

/** The log of some moves, with another result. */
function placing(ops: readonly Op[], placed: Placed): MoveLog | null {
  const log = replay(null, [], ops)
  return log && { ...log, placed }
}

function kept(log: MoveLog | null, gone: readonly Op[], come: readonly Op[]): readonly Op[] {
  const left = opsOf(log).filter(op => !gone.some(other => compareOps(op, other) === 0))
  return [...left, ...come].sort(compareOps)
}

function isInCircle(placed: Placed, node: NodeId): boolean {
  const passed = new Set<ParentRef>()
  for (let at: ParentRef = node; typeof at === 'string'; at = champGet(placed, at)?.parent ?? null) {
    if (passed.has(at)) return passed.has(node) && at === node
    passed.add(at)
  }
  return false
}

/** A move that arrives late is done as if it were the latest. */
function withoutRedo(log: MoveLog | null, gone: readonly Op[], come: readonly Op[]): MoveLog | null {
  if (gone.length > 0) return replay(null, [], kept(log, gone, come))
  let placed = placedBy(log)
  for (const op of [...come].sort(compareOps))
    if (!isWithin(placed, op.parent, op.node)) placed = champUpdate(placed, op.node, () => op)
  return come.length === 0 ? log : placing(kept(log, gone, come), placed)
}

/** A number between those of the neighbours; the writer decides where they are equal. */
function fraction(before: Position, after: Position | undefined, ...[id, counter]: [Op['id'], number]): Position {
  const most = 2 ** 40
  const middle = Math.floor(((before[0]?.start ?? 1) + (after?.[0]?.start ?? most)) / 2)
  return [makeStep('number' as Op['id'], middle, false, middle), makeStep(id, counter, false, counter)]
}

/** Keeps the latest stable move of each node, even if that move was skipped. */
function compactToLatest(type: Tree<ReturnType<typeof lwwRegister>>): Partial<typeof type> {
  return {
    compact(state, horizon) {
      let compacted: TreeState = type.compact(state, horizon)
      if (compacted === state) return state
      champEach(state, (slot, node) => {
        const moves = movesIn(slot)
        const stable = moves.filter(move => move.stamp >= 0 && hasSeen(horizon, move.id, move.counter))
        const latest = stable.reduce((a, b) => (b.stamp >= a.stamp ? b : a), stable[0] as (typeof stable)[number])
        const left = moves.filter(move => move === latest || !stable.includes(move))
        compacted = champUpdate(compacted, node, () => [left, slot[1]])
      })
      return compacted
    },
  }
}

export const treeMutants: readonly Mutant[] = [
  mutant(
    'tree that checks cycles only locally',
    'Two concurrent moves form a cycle, and its nodes disappear.',
    'oracle',
    by({ replay: withCircles }),
  ),
  mutant(
    'tree without redo',
    'A move that arrives late is done on top of later ones, so what a tree shows depends on what arrived when.',
    'fresh views',
    by({ replay: withoutRedo }),
  ),
  mutant(
    'siblings ordered by fractional indices',
    'A node gets a number between those of its neighbours, so two rows made at the same time are shuffled together.',
    'oracle',
    by({ between: fraction }),
  ),
  mutant(
    'tree that deletes by removing moves',
    'A deletion removes the moves that it has seen, so it loses to any concurrent move, even an earlier one.',
    'oracle',
    broken(intact, type => ({
      edit(scope: Parameters<typeof type.edit>[0]): Edit<typeof type> {
        const edit = type.edit(scope)
        const remove = (id: NodeId): void => {
          const slot = champGet(scope.read(), id)
          if (slot !== undefined) scope.emit(type.clear(champSingle(id, slot)) as State<typeof type>)
        }
        return { ...edit, delete: remove }
      },
    })),
  ),
  mutant(
    'tree that compacts to the latest moves',
    'Compaction keeps the latest move of each node, though it is another one that put the node where it is.',
    'compaction',
    broken(intact, compactToLatest as never),
  ),
]

// The values of long movable lists and wide trees are patched from earlier ones. They equal those computed from the
// state alone.

import {
  type AnyCrdt,
  branch,
  change,
  compact,
  type Delta,
  lwwRegister,
  type MovableListOfEdit,
  merge,
  movableList,
  record,
  replica,
  type TreeEdit,
  tree,
  undo,
  undoHistory,
  versionOf,
  view,
} from 'meldkit'
import { expect, test } from 'vitest'
import { byDepth, slow } from '../../../support/depth'

type Below = (n: number) => number
type Cell = { set(value: number): void }

function editList(list: MovableListOfEdit<Cell>, below: Below, kind: number): void {
  // Mostly near the start, so that edits conflict.
  const index = () => below(below(3) === 0 ? list.length - 2 : 6)
  if (kind === 0 || list.length < 20) list.insert(below(list.length + 1)).set(below(1000))
  else if (kind === 1) list.delete(index(), 1 + below(2))
  else if (kind === 2) list.at(index()).set(below(1000))
  else list.move(index(), index())
}

function editTree(tree: TreeEdit<Cell>, below: Below, kind: number): void {
  const roots = tree.children(null)
  const parent = below(2) === 0 ? null : (roots[below(2)] ?? null)
  const row = tree.children(parent)
  const node = row[below(row.length)]
  if (kind === 0 || node === undefined || roots.length < 10) tree.create(parent, below(row.length + 1))
  else if (kind === 1) tree.delete(node)
  else if (kind === 2) tree.at(node).set(below(1000))
  else tree.move(node, node === roots[0] || below(2) === 0 ? null : roots[0]!, 0)
}

test.each<[string, () => AnyCrdt, (edit: never, below: Below, kind: number) => void]>([
  ['a movable list', () => movableList(lwwRegister(0)), editList],
  ['a movable list that keeps edited rows', () => movableList(lwwRegister(0), { onConflict: 'keep' }), editList],
  ['a tree', () => tree(lwwRegister(0)), editTree],
])('%s, with deltas in any order, whole states, undo and compaction', slow, (_, make, edit) => {
  for (let seed = 1; seed <= byDepth(1, 10, 200); seed++) {
    let random = seed * 7919
    const below: Below = n => {
      random = (random * 48_271) % 2_147_483_647
      return random % n
    }
    const type = make()
    const [start] = change(type, replica(type, 'a'), of => {
      for (let i = 0; i < 60; i++) edit(of as never, below, 0)
    })
    const versions = [start, branch(type, start, 'b'), branch(type, start, 'c')]
    const deltas: Delta<AnyCrdt>[] = []
    for (let step = 1; step <= 200; step++) {
      const [who, action] = [below(3), below(20)]
      const before = versions[who]!
      if (step % 90 === 0) {
        const all = versions.reduce((a, b) => merge(type, a, b))
        for (const [i, version] of versions.entries()) versions[i] = merge(type, version, all)
        versions[who] = compact(type, versions[who]!, versionOf(all.seen))[0]
      } else if (action === 0) versions[who] = merge(type, before, versions[below(3)]!)
      else if (action < 11) versions[who] = merge(type, before, deltas.at(-1 - below(10)) ?? before)
      else {
        const [after, delta] = change(type, before, of => {
          for (let left = 1 + below(2); left > 0; left--) edit(of as never, below, below(5))
        })
        const undone = action === 11 ? undo(type, after, record(type, undoHistory(type), before, after)) : undefined
        versions[who] = undone?.replica ?? after
        deltas.push(delta, ...(undone ? [undone.delta] : []))
      }
      if (below(4) === 0) continue
      const version = versions[who]!
      expect(JSON.stringify(view(type, version)), `${seed}, ${step}`).toBe(JSON.stringify(make().view(version.state)))
    }
  }
})

test('the value of a movable list is a frozen array that can be cloned', () => {
  const Plan = movableList<number>()
  const [start] = change(Plan, replica(Plan, 'a'), plan => plan.push(1, 2, 3, 4, 5))
  expect(view(Plan, start)).toEqual([1, 2, 3, 4, 5])
  const moved = view(Plan, change(Plan, start, plan => plan.move(0, 2))[0])
  expect(Object.isFrozen(moved)).toBe(true)
  expect(structuredClone(moved)).toEqual([2, 3, 1, 4, 5])
})

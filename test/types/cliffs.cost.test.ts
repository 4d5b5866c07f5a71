// An operation that changes little takes about as many steps in a document of six times the size.
// @module-tag slow

import {
  type AnyCrdt,
  boundedCounter,
  branch,
  change,
  type Delta,
  diff,
  type Edit,
  emptyDelta,
  list,
  lwwRegister,
  merge,
  movableList,
  orMap,
  pnCounter,
  presence,
  type Replica,
  record,
  replica,
  struct,
  tree,
  undo,
  undoHistory,
  type Value,
  view,
} from 'meldkit'
import { expect, test } from 'vitest'
import { stepsOf } from '../support/steps'

/** Prepares an operation at a size. */
type Case = (size: number) => () => unknown
type Recipe<T extends AnyCrdt> = (edit: Edit<T>, i: number) => unknown

/** Applies a recipe `count` times in one change. */
function edited<T extends AnyCrdt>(type: T, start: Replica<T>, recipe: Recipe<T>, count = 1) {
  return change(type, start, edit => {
    for (let i = 0; i < count; i++) recipe(edit, i)
  })
}

/** Returns the cases of one type, whose documents `make` builds once for each size. */
function casesOf<T extends AnyCrdt>(type: T, make: (size: number) => Replica<T>) {
  const made = new Map<number, Replica<T>>()
  const start = (size: number): Replica<T> => {
    if (!made.has(size)) made.set(size, make(size))
    view(type, made.get(size)!)
    return made.get(size)!
  }
  return {
    start,
    editing:
      (recipe: Recipe<T>, read?: (value: Value<T>) => unknown): Case =>
      size => {
        const [warm] = edited(type, start(size), recipe)
        read?.(view(type, warm))
        return () => {
          const [next] = edited(type, warm, edit => recipe(edit, 1))
          read?.(view(type, next))
        }
      },
    /** The recipe runs on `from`, which by default is the receiver's own version. */
    receiving:
      (recipe: Recipe<T>, read?: (value: Value<T>) => unknown, count = 1, from = start): Case =>
      size => {
        const [, delta] = edited(type, branch(type, from(size), 'bob'), recipe, count)
        const target = start(size)
        return () => {
          const next = merge(type, target, delta)
          read?.(view(type, next))
        }
      },
    /** With an older step in the history, an undo checks whether it has changed the value. */
    undoing:
      (recipe: Recipe<T>): Case =>
      size => {
        const [first] = edited(type, start(size), recipe)
        const [second] = edited(type, first, edit => recipe(edit, 1))
        const history = record(type, record(type, undoHistory(type), start(size), first), first, second)
        return () => undo(type, second, history)
      },
  }
}

function filled<T extends AnyCrdt>(type: T, recipe: Recipe<T>) {
  return casesOf(type, size => edited(type, replica(type, 'alice'), recipe, size)[0])
}

function visited<T extends AnyCrdt>(type: T, recipe: Recipe<T>) {
  return casesOf(type, size => {
    let version = replica(type, 'first')
    for (let i = 0; i < size; i++) [version] = edited(type, branch(type, version, `visitor${i}`), recipe)
    return version
  })
}

const Row = struct({ votes: pnCounter() })
const Rows = list(Row)
const Tree = tree(lwwRegister(0))
const Seats = boundedCounter()
const rows = filled(Rows, rows => rows.push())
const nested = filled(orMap(Rows), map => map.at('k').push())
const emptied = filled(list<number>(), (values, i) => {
  values.insert(0, i)
  if (i > 2) values.delete(0)
})
const movable = filled(movableList<number>(), (values, i) => values.push(i))
const Queue = movableList(Row, { onConflict: 'keep' })
const queue = casesOf(Queue, size => {
  const [full] = edited(Queue, replica(Queue, 'alice'), rows => rows.push(), size)
  return edited(Queue, full, rows => rows.delete(2, size - 5))[0]
})
const node = (i: number) => `${i + 1}@alice`
const wide = filled(Tree, (tree, i) => tree.create(i < 3 ? null : node(0)))
const seats = visited(Seats, seats => seats.increment(5))
const peers = visited(presence<number>(), slot => slot.set(1))
const vote: Recipe<typeof Rows> = rows => rows.at(5).votes.increment()
const whole = (value: unknown) => value

test.each<[string, Case]>([
  ['list: a page', rows.editing(vote, value => value.slice(3, 13))],
  ['list: the last record', rows.editing(vote, value => value.at(-1))],
  ['list: a search that stops early', rows.editing(vote, value => value.find(row => row.votes > 0))],
  ['list: destructuring', rows.editing(vote, ([first, second]) => [first, second])],
  [
    'list: all values among many tombstones',
    emptied.editing(
      values => values.push(1),
      value => [...value],
    ),
  ],
  ['list: undo of an edit', rows.undoing(vote)],
  ['list in a map: undo of an edit', nested.undoing((map, i) => vote(map.at('k'), i))],
  [
    'list: an edit joined into a delta of many',
    size => {
      const [, many] = edited(Rows, rows.start(size), (rows, i) => rows.at(i).votes.increment(), size)
      const [, one] = edited(Rows, branch(Rows, rows.start(size), 'bob'), vote)
      const joined: Delta<typeof Rows> = merge(Rows, emptyDelta(Rows), many)
      return () => merge(Rows, joined, one)
    },
  ],
  ['movable list: a move', movable.editing(values => values.move(5, 50), whole)],
  ['movable list: deleting two', movable.editing(values => values.delete(5, 2), whole)],
  ['movable list: 70 moves received', movable.receiving((values, i) => values.move(i, 2 * i + 1), whole, 70)],
  ['movable list: an edit among many hidden rows', queue.editing(rows => rows.delete(1), whole)],
  ['tree: an edit among many siblings', wide.editing((tree, i) => tree.at(node(9)).set(i), whole)],
  ['tree: a move among many siblings', wide.editing((tree, i) => tree.move(node(9), node(0), 50 + i), whole)],
  [
    'tree: a late move',
    wide.receiving(
      tree => tree.move(node(9), node(1)),
      whole,
      1,
      () => wide.start(10),
    ),
  ],
  [
    'bounded counter: spending',
    seats.editing(
      seats => seats.decrement(),
      ({ value }) => value,
    ),
  ],
  [
    'bounded counter: a diff',
    size => {
      const [next] = edited(Seats, seats.start(size), seats => seats.decrement())
      return () => diff(Seats, next, seats.start(size))
    },
  ],
  ['presence: a write', peers.editing((slot, i) => slot.set(i))],
  ['presence: a write received', peers.receiving(slot => slot.set(2))],
])('%s', (_, prepare) => {
  const [small, large] = [300, 1800].map(size => stepsOf(prepare(size)))
  expect(large! / small!).toBeLessThan(2)
})

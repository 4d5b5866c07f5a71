// The code of docs/undo.md.

// #region replica
import { change, record, replica, text, undo, undoHistory, view } from 'meldkit'

const Note = text()
const before = replica(Note, 'alice')
const [after] = change(Note, before, note => note.insert(0, 'tea'))
const steps = record(Note, undoHistory(Note), before, after)
view(Note, undo(Note, after, steps).replica) // => ''

// #endregion

// Undo and redo of recorded changes.
import { addWinsSet, enableWinsFlag, lwwRegister, orMap, pnCounter, redo, struct } from 'meldkit'

const Board = struct({
  likes: pnCounter(),
  tags: addWinsSet<string>(),
  todos: orMap(struct({ done: enableWinsFlag(), title: lwwRegister('') })),
})

const start = replica(Board, 'alice')
const [one] = change(Board, start, board => board.todos.at('t1').title.set('tea'))
const [two] = change(Board, one, board => board.todos.at('t1').title.set('green tea'))

let history = undoHistory(Board)
history = record(Board, history, start, one)
history = record(Board, history, one, two)

const undone = undo(Board, two, history)
view(Board, undone.replica).todos.get('t1') // => { done: false, title: 'tea' }
const redone = redo(Board, undone.replica, undone.history)
view(Board, redone.replica).todos.get('t1') // => { done: false, title: 'green tea' }

// Without a step, nothing changes.
const nothing = redo(Board, redone.replica, redone.history)
nothing.changed // => false
nothing.replica === redone.replica // => true

// Groups.
import type { Edit, RecordOptions } from 'meldkit'

let alice = redone.replica
let edits = undoHistory(Board)

/** Applies and records one change of the user. */
function edit(recipe: (board: Edit<typeof Board>) => void, options: RecordOptions): void {
  const [next] = change(Board, alice, recipe)
  edits = record(Board, edits, alice, next, options)
  alice = next
}

edit(board => board.tags.add('drinks'), { now: 1000 })
edit(board => board.tags.add('hot'), { now: 1300 })
edit(board => board.tags.add('weekend'), { now: 9000 })
edits.undos.length // => 2

edit(board => board.likes.increment(), { group: 'party' })
edit(board => board.likes.increment(4), { group: 'party' })
edits.undos.length // => 3

const once = undo(Board, alice, edits)
const twice = undo(Board, once.replica, once.history)
view(Board, once.replica).likes // => 0
view(Board, twice.replica).tags // => ['drinks', 'hot']

// Undo keeps concurrent edits.
import { merge } from 'meldkit'

// Alice removes the todo while Bob ticks it off.
const bob = merge(Board, replica(Board, 'bob'), two)
const [removed] = change(Board, two, board => board.todos.remove('t1'))
const [ticked] = change(Board, bob, board => board.todos.at('t1').done.enable())
const merged = merge(Board, removed, ticked)
view(Board, merged).todos.get('t1') // => { done: true, title: '' }

// Alice undoes her removal. The title is restored, and Bob's tick is kept.
const back = undo(Board, merged, record(Board, history, two, removed))
view(Board, back.replica).todos.get('t1') // => { done: true, title: 'green tea' }

// She also undoes the creation of the todo. Bob has edited it, so it stays.
const back2 = undo(Board, back.replica, back.history)
view(Board, back2.replica).todos.get('t1') // => { done: true, title: 'tea' }
const back3 = undo(Board, back2.replica, back2.history)
view(Board, back3.replica).todos.get('t1') // => { done: true, title: 'tea' }

// Bob applies the deltas.
const bobSynced = [back.delta, back2.delta, back3.delta].reduce(
  (all, delta) => merge(Board, all, delta),
  merge(Board, ticked, removed),
)
view(Board, bobSynced).todos.get('t1') // => { done: true, title: 'tea' }

// Overwritten groups are skipped.
const [better] = change(Board, bob, board => board.todos.at('t1').title.set('white tea'))
const seen = merge(Board, two, better)
const left = undo(Board, seen, history)
left.changed // => false
view(Board, left.replica).todos.get('t1') // => { done: false, title: 'white tea' }

// Two undos of one removal restore a counter twice.
const Votes = orMap(pnCounter())
const [voted] = change(Votes, replica(Votes, 'alice'), votes => votes.at('tea').increment(5))
const other = merge(Votes, replica(Votes, 'bob'), voted)
const [aliceRemoved] = change(Votes, voted, votes => votes.remove('tea'))
const [bobRemoved] = change(Votes, other, votes => votes.remove('tea'))
const here = undo(Votes, aliceRemoved, record(Votes, undoHistory(Votes), voted, aliceRemoved))
const there = undo(Votes, bobRemoved, record(Votes, undoHistory(Votes), other, bobRemoved))
view(Votes, merge(Votes, here.replica, there.replica)).get('tea') // => 10

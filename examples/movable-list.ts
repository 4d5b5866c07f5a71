// The code of docs/types/list.md#reorder-items.

import { causal, movableList } from 'meldkit'
import { open } from 'meldkit/store'

// #region store
const store = await open({ plan: causal(movableList<string>()) })
store.plan.change(plan => plan.push('shop', 'cook', 'eat'))
store.plan.change(plan => plan.move(2, 0))
store.plan.value // => ['eat', 'shop', 'cook']
// #endregion
await store.close()

import type { InvariantError } from 'meldkit'

const codeOf = (run: () => unknown): string => {
  try {
    run()
  } catch (error) {
    return (error as InvariantError).code
  }
  return 'nothing was thrown'
}

// Of two concurrent moves one wins, and the element keeps its edit.
import { change, merge, replica, toJson, view } from 'meldkit'

const Plan = movableList<string>()
const [alice] = change(Plan, replica(Plan, 'alice'), plan => plan.push('shop', 'cook', 'eat'))
const bob = merge(Plan, replica(Plan, 'bob'), alice)
const [toFront] = change(Plan, alice, plan => plan.move(2, 0))
const [toMiddle] = change(Plan, bob, plan => {
  plan.set(2, 'dine')
  plan.move(2, 1)
})
view(Plan, toFront) // => ['eat', 'shop', 'cook']
view(Plan, toMiddle) // => ['shop', 'dine', 'cook']
view(Plan, merge(Plan, toFront, toMiddle)) // => ['shop', 'dine', 'cook']

// A deletion wins over a move.
const [deleted] = change(Plan, alice, plan => plan.delete(2))
view(Plan, merge(Plan, deleted, toMiddle)) // => ['shop', 'cook']

// The elements as JSON.
const elementsOf = (of: typeof alice) => (toJson(Plan, of).state as [unknown, unknown[]])[1]
const [one] = change(Plan, replica(Plan, 'carol'), plan => plan.push('tea', 'jam'))
elementsOf(one)[0] // => ["1@carol", [[["1@carol"]], [["1@carol", 1]], [["1@carol", 1, "tea"]]]]
elementsOf(one).slice(1) // => [["2@carol", [[["2@carol"]], [["2@carol", 1]], [["2@carol", 1, "jam"]]]]]
const [two] = change(Plan, one, plan => plan.delete(0))
const [three] = change(Plan, merge(Plan, replica(Plan, 'dave'), one), plan => plan.move(1, 0))
elementsOf(three)[0] // => ["1@carol", [[["1@carol"]], [["1@carol", 1]], [["1@carol", 1, "tea"]]]]
elementsOf(three).slice(1) // => [["2@carol", [[["2@carol"]], [["1@dave", 2]], [["2@carol", 1, "jam"]]]]]
elementsOf(two) // => [["2@carol", [[["2@carol"]], [["2@carol", 1]], [["2@carol", 1, "jam"]]]]]

// Bytes for each element.
import { encode } from 'meldkit'

let long = replica(Plan, 'w0')
for (let i = 0; i < 1000; i++) {
  const now = 1_760_000_000_000 + 1000 * i
  long = change(Plan, long, plan => plan.push(`item-${String(i).padStart(3, '0')}`), { now })[0]
}
encode(Plan, long).length / 1000 < 24 // => true

// A moved child keeps concurrent edits.
import { lwwRegister, pnCounter, struct } from 'meldkit'

const Cards = movableList(struct({ title: lwwRegister(''), votes: pnCounter() }), { onConflict: 'delete' })
const [board] = change(Cards, replica(Cards, 'alice'), cards => {
  cards.push().title.set('logo')
  cards.push().title.set('shop')
})
const [voted] = change(Cards, merge(Cards, replica(Cards, 'bob'), board), cards => cards.at(1).votes.increment())
const [first] = change(Cards, board, cards => cards.move(1, 0))
view(Cards, merge(Cards, first, voted)) // => [{ title: 'shop', votes: 1 }, { title: 'logo', votes: 0 }]

// Sorting moves as few elements as possible.
import { draft, reconcile } from 'meldkit'

const Rows = movableList(struct({ id: lwwRegister(''), rank: lwwRegister(0) }), { onConflict: 'delete' })
const rows = [3, 1, 2].map(rank => ({ id: `r${rank}`, rank }))
const [table] = reconcile(Rows, replica(Rows, 'alice'), rows)
const sorted = view(Rows, table).toSorted((a, b) => a.rank - b.rank)
const [next, sortDelta] = reconcile(Rows, table, sorted, { key: 'id' })
view(Rows, next).map(row => row.id) // => ['r1', 'r2', 'r3']
// One element was moved: one dot creates its new slot, and one deletes the old slot.
sortDelta.seen // => { ids: ['alice'], values: [[10, 11]] }
const [drafted] = draft(Rows, next, draftRows => void draftRows.reverse())
view(Rows, drafted)[2] === view(Rows, next)[0] // => true

// Undo restores a deleted element.
import { record, undo, undoHistory } from 'meldkit'

const [shorter] = change(Plan, alice, plan => plan.delete(1))
const history = record(Plan, undoHistory(Plan), alice, shorter)
view(Plan, undo(Plan, shorter, history).replica) // => ['shop', 'cook', 'eat']

// Errors.
codeOf(() => change(Plan, alice, plan => plan.move(0, 3))) // => 'argument'
codeOf(() => change(Plan, alice, plan => plan.insert(4, 'rest'))) // => 'argument'
change(Plan, alice, plan => plan.move(1, 1))[0] === alice // => true

const [tea] = change(Plan, replica(Plan, 'carol'), plan => plan.push('tea'))
const state = toJson(Plan, tea).state as unknown[]
// #region json
state[1] // => [['1@carol', [[['1@carol']], [['1@carol', 1]], [['1@carol', 1, 'tea']]]]]
// #endregion

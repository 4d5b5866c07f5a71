/**
 * Local undo and redo. Each produces one ordinary change that every replica merges as usual.
 *
 * The inverse is computed on demand from the states around the change and the current state, so it accounts for later
 * edits.
 */

import type { AnyCrdt, Restored, Scope, State } from '../types/contract'
import { shownState } from '../types/contract'
import { facetsOf } from '../types/facets'
import { showsSame } from '../types/shows-same'
import type { ChangeOptions } from './change'
import { usable } from './copies'
import { makeGroup, makeHistory, type UndoGroup, type UndoHistory, usableHistory } from './history'
import { type Delta, emptyDelta, type Replica } from './replica'
import { type Direction, noteRestored, restoredAs } from './restored'
import { changeInScope } from './verbs'

/** The result of `undo` or `redo`. */
export interface Undone<T extends AnyCrdt> {
  readonly replica: Replica<T>
  /** The delta to send to other replicas. */
  readonly delta: Delta<T>
  readonly history: UndoHistory<T>
  /** False if there was nothing to undo or redo. The replica is then unchanged and the delta is empty. */
  readonly changed: boolean
}

// Remote writes stay, even under a key that the group created, and a value that they overwrote is not reverted. Deleted
// text and list elements keep their identity, and return once every deletion of them is undone. Other removed or
// replaced content returns as a new write, so undoing one removal on two replicas restores a counter's amount twice.
// Lattices only grow and are skipped. O(d log n) for a group that touched d keys, plus O(w) for w writers. Source:
// Stewen & Kleppmann, "Undo and Redo Support for Replicated Registers" (PaPoC 2024). We cover all types, and a restored
// value keeps the rank of the write that it replaces, so it does not override a write that had won over that one.
/**
 * Reverts the newest group of recorded changes, and keeps the edits of other replicas.
 *
 * The undo is one new change. If the group has no visible effect, the next group is undone too.
 *
 * @throws InvariantError `value` if a restored counter would exceed 2^53 - 1. Nothing is undone.
 * @throws InvariantError `argument` if a custom type has no facets. Also throws like `change`.
 *
 * @example
 * ```ts
 * import { addWinsSet, change, record, replica, undo, undoHistory, view } from 'meldkit'
 *
 * const Cart = addWinsSet<string>()
 * const before = replica(Cart, 'alice')
 * const [after] = change(Cart, before, cart => cart.add('milk'))
 * const history = record(Cart, undoHistory(Cart), before, after)
 * view(Cart, undo(Cart, after, history).replica).size // => 0
 * ```
 *
 * @see docs/undo.md
 */
export function undo<T extends AnyCrdt>(
  type: T,
  replica: Replica<T>,
  history: UndoHistory<T>,
  options: ChangeOptions = {},
): Undone<T> {
  return revertGroups(type, replica, history, 'undo', options)
}

/**
 * Reapplies the most recently undone group as one new change. Follows the rules of {@link undo}.
 *
 * @example
 * ```ts
 * import { change, pnCounter, record, redo, replica, undo, undoHistory, view } from 'meldkit'
 *
 * const Stock = pnCounter()
 * const before = replica(Stock, 'alice')
 * const [after] = change(Stock, before, stock => stock.increment(3))
 * const undone = undo(Stock, after, record(Stock, undoHistory(Stock), before, after))
 * view(Stock, redo(Stock, undone.replica, undone.history).replica) // => 3
 * ```
 *
 * @see docs/undo.md
 */
export function redo<T extends AnyCrdt>(
  type: T,
  replica: Replica<T>,
  history: UndoHistory<T>,
  options: ChangeOptions = {},
): Undone<T> {
  return revertGroups(type, replica, history, 'redo', options)
}

/** Reverts groups from one stack until the view changes, and pushes the result onto the other stack as one group. */
function revertGroups<T extends AnyCrdt>(
  type: T,
  replica: Replica<T>,
  history: UndoHistory<T>,
  direction: Direction,
  options: ChangeOptions,
): Undone<T> {
  const isUndo = direction === 'undo'
  const { state } = usable(type, replica)
  const { undos, redos } = usableHistory(type, history)
  const groups = isUndo ? undos : redos
  const others = isUndo ? redos : undos
  const facets = facetsOf(type)
  let dots = history.restored
  const restored: Restored = {
    find: dot => restoredAs(dots, dot),
    note(from, to, keeps) {
      dots = noteRestored(dots, from, to, direction, keeps)
    },
  }
  if (groups.length === 0) return { replica, delta: emptyDelta(type), history, changed: false }
  const left = groups.slice()
  const revert = (scope: Scope<State<T>>): void => {
    const start = scope.read()
    do {
      for (const { before, after } of (left.pop() as UndoGroup<T>).steps.slice().reverse())
        facets.inverse(scope, shownState(type, before), shownState(type, after), restored)
    } while (left.length > 0 && showsSame(type, start, scope.read()))
  }
  const [next, delta] = changeInScope(type, replica, revert, options)
  const changed = next !== replica
  const step = { before: state, after: next.state }
  const more = changed ? [...others, makeGroup<T>([step], undefined, undefined)] : others
  const after = makeHistory(isUndo ? left : more, isUndo ? more : left, history.groupsMax, dots)
  return { replica: next, delta, history: after, changed }
}

/**
 * Local undo and redo, and their history. Each undo or redo is one ordinary change that every replica merges as usual.
 *
 * The inverse is computed on demand from the states around the change and the current state, so it accounts for later
 * edits.
 */

import { contextLeq, subtractContexts } from '../clocks/causal-context'
import { authoredDots } from '../clocks/initial-writer'
import { invariant, show } from '../core/base/error'
import { type AnyCrdt, type Restored, type Scope, type State, shownState } from '../types/contract'
import { facetsOf } from '../types/facets'
import { showsSame } from '../types/shows-same'
import type { ChangeOptions } from './change'
import { origin, rebuiltState, usable } from './copies'
import { type Delta, emptyDelta, type Replica } from './replica'
import { type Direction, noneRestored, noteRestored, type RestoredDots, restoredAs } from './restored'
import { changeInScope } from './verbs'

// The undo history of one replica: an immutable value that is kept next to the document and never sent.
//
// A change is recorded as the states before and after it, which share most of their memory. Consecutive changes form
// one pair, so a burst of typing keeps only its start and end. This history holds no remote changes and does not
// outlive its replica.

/** The states before and after one change, or a run of consecutive changes. */
export interface UndoStep<T extends AnyCrdt> {
  readonly before: State<T>
  readonly after: State<T>
}

/** The changes that one undo reverts or one redo reapplies. */
export interface UndoGroup<T extends AnyCrdt> {
  /** The steps, oldest first. There are several if remote changes were merged in between. */
  readonly steps: readonly UndoStep<T>[]
  /** The `group` name that was passed to `record`. */
  readonly group: string | undefined
  /** The time at which the newest change was recorded. If `undefined`, later changes do not join the group by time. */
  readonly now: number | undefined
}

/** The immutable undo and redo stacks of a replica. Create them with {@link undoHistory}. */
export interface UndoHistory<T extends AnyCrdt> {
  /** The groups that can be undone, oldest first. Enable an undo button if this is not empty. */
  readonly undos: readonly UndoGroup<T>[]
  /** The groups that can be redone. The last one is redone first. */
  readonly redos: readonly UndoGroup<T>[]
  readonly groupsMax: number
  readonly restored: RestoredDots
  /** Differs from the shared `origin` in a copy, see `copies.ts`. @internal */
  readonly origin?: object
}

/** Options for {@link undoHistory}. */
export interface UndoHistoryOptions {
  /** The maximum number of groups. The oldest is dropped first. Default: 100. */
  readonly groupsMax?: number
}

/** Options for {@link record}. */
export interface RecordOptions {
  /** The current time in milliseconds, for grouping by time. Use the same clock for every call. */
  readonly now?: number
  /** The longest pause, in milliseconds, after which a change still joins the newest group. Default: 500. */
  readonly groupMs?: number
  /** A group name. The change joins the newest group if that has the same name, regardless of time. */
  readonly group?: string
}

const groupsMaxDefault = 100
const groupMsDefault = 500
/** How many steps a group can have; the next change starts another group. */
const stepsMax = 256

/**
 * Creates an empty undo history for a replica. For a store, use `undoOf` from `meldkit/edit`.
 *
 * @throws InvariantError `argument` if `groupsMax` is not an integer of at least 1.
 *
 * @example
 * ```ts
 * import { lwwRegister, undoHistory } from 'meldkit'
 *
 * undoHistory(lwwRegister('')).undos.length // => 0
 * ```
 *
 * @see docs/undo.md
 */
export function undoHistory<T extends AnyCrdt>(
  _type: T,
  { groupsMax = groupsMaxDefault }: UndoHistoryOptions = {},
): UndoHistory<T> {
  invariant(
    Number.isSafeInteger(groupsMax) && groupsMax >= 1,
    'argument',
    () => `undoHistory: groupsMax must be an integer of at least 1, got ${show(groupsMax)}.`,
  )
  return makeHistory<T>([], [], groupsMax, noneRestored())
}

// O(w + groups) for w writers. Unrecorded changes are not undone, and stay unless they depend on an undone change.
/**
 * Adds a local change to an undo history, and clears the redo stack.
 *
 * Each change is one step. To combine changes, pass `record` the same `group` name, or `now` timestamps within
 * `groupMs` of each other. A change after an undo always starts a new step. Unrecorded changes are kept, even where
 * they overwrote recorded ones.
 *
 * @param before The replica before the change.
 * @param after The replica after the change, with nothing merged in between. If it equals `before`, the history is
 * unchanged.
 * @throws InvariantError `argument` if the two differ by more than the replica's own changes.
 *
 * @example
 * ```ts
 * import { change, lwwRegister, record, replica, undoHistory } from 'meldkit'
 *
 * const Title = lwwRegister('')
 * const before = replica(Title, 'alice')
 * const [after] = change(Title, before, title => title.set('tea'))
 * record(Title, undoHistory(Title), before, after).undos.length // => 1
 * ```
 *
 * @see docs/undo.md
 */
export function record<T extends AnyCrdt>(
  type: T,
  history: UndoHistory<T>,
  before: Replica<T>,
  after: Replica<T>,
  { now, groupMs = groupMsDefault, group }: RecordOptions = {},
): UndoHistory<T> {
  const { ids } = authoredDots(subtractContexts(after.seen, before.seen))
  invariant(
    before.id === after.id && contextLeq(before.seen, after.seen) && ids.every(id => id === after.id),
    'argument',
    () =>
      'record: expected one replica before and after a local change, ' +
      `got ${before.id} and ${after.id} with changes of ${show(ids)} between them. ` +
      'Record each change before you merge.',
  )
  if (ids.length === 0) return history
  const { undos, groupsMax, restored } = usableHistory(type, history)
  const newest = history.redos.length === 0 ? undos.at(-1) : undefined
  const step: UndoStep<T> = { before: usable(type, before).state, after: usable(type, after).state }
  const isRecent = now !== undefined && newest?.now !== undefined && now - newest.now <= groupMs
  const hasRoom = newest !== undefined && newest.steps.length < stepsMax
  const joinsNewest = hasRoom && newest.group === group && (group !== undefined || isRecent)
  const next = makeGroup(joinsNewest ? addStep(newest.steps, step) : [step], group, now)
  const kept = joinsNewest ? undos.slice(0, -1) : undos
  return makeHistory([...kept, next].slice(-groupsMax), [], groupsMax, restored)
}

/** All groups are created here, so that they share a hidden class. */
function makeGroup<T extends AnyCrdt>(
  steps: readonly UndoStep<T>[],
  group: string | undefined,
  now: number | undefined,
): UndoGroup<T> {
  return { steps, group, now }
}

function makeHistory<T extends AnyCrdt>(
  undos: readonly UndoGroup<T>[],
  redos: readonly UndoGroup<T>[],
  groupsMax: number,
  restored: RestoredDots,
): UndoHistory<T> {
  return { undos, redos, groupsMax, restored, origin }
}

/** Returns the history itself, or a working history if it is a copy. Throws like `usable`. */
function usableHistory<T extends AnyCrdt>(type: T, history: UndoHistory<T>): UndoHistory<T> {
  if (history.origin === origin) return history
  const rebuilt = (state: unknown): State<T> => rebuiltState(type, state, history)
  const rebuiltGroup = ({ steps, group, now }: UndoGroup<T>): UndoGroup<T> =>
    makeGroup(
      steps.map(({ before, after }) => ({ before: rebuilt(before), after: rebuilt(after) })),
      group,
      now,
    )
  const { undos, redos, groupsMax, restored } = history
  return makeHistory(undos.map(rebuiltGroup), redos.map(rebuiltGroup), groupsMax, restored)
}

/** Extends the last step if the new one starts at its end state, because undo never needs the state in between. */
function addStep<T extends AnyCrdt>(steps: readonly UndoStep<T>[], step: UndoStep<T>): readonly UndoStep<T>[] {
  const last = steps.at(-1)
  if (last === undefined || last.after !== step.before) return [...steps, step]
  return [...steps.slice(0, -1), { before: last.before as State<T>, after: step.after as State<T> }]
}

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
 * @remarks
 * A step keeps the states before and after it, which share unchanged data. An undo is O(d log n) for d keys, and O(w)
 * for w writers. Repeated undo and redo of a value do not grow the history. Undoing a mark visits the marks on its
 * range.
 *
 * Restoring 3,000,000 pasted characters takes about 20 ms, mostly to hash the delta, which contains them. Each restored
 * range permanently adds a few bytes.
 *
 * Each row costs O(log n), plus the content that it restores or removes. In a tree, multiply by the depth and
 * add a replay of later moves.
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

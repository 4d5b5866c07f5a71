/**
 * The undo history of one replica: an immutable value that is kept next to the document and never sent.
 *
 * A change is recorded as the states before and after it, which share most of their memory. Consecutive changes form
 * one pair, so a burst of typing keeps only its start and end. This history holds no remote changes and does not
 * outlive its replica.
 */

import { contextLeq, subtractContexts } from '../clocks/causal-context'
import { authoredDots } from '../clocks/initial-writer'
import { invariant, show } from '../core/base/error'
import type { AnyCrdt, State } from '../types/contract'
import { origin, rebuiltState, usable } from './copies'
import type { Replica } from './replica'
import { noneRestored, type RestoredDots } from './restored'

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
export function makeGroup<T extends AnyCrdt>(
  steps: readonly UndoStep<T>[],
  group: string | undefined,
  now: number | undefined,
): UndoGroup<T> {
  return { steps, group, now }
}

export function makeHistory<T extends AnyCrdt>(
  undos: readonly UndoGroup<T>[],
  redos: readonly UndoGroup<T>[],
  groupsMax: number,
  restored: RestoredDots,
): UndoHistory<T> {
  return { undos, redos, groupsMax, restored, origin }
}

/** Returns the history itself, or a working history if it is a copy. Throws like `usable`. */
export function usableHistory<T extends AnyCrdt>(type: T, history: UndoHistory<T>): UndoHistory<T> {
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

/**
 * The handle of an undo history over several fields of a store.
 */

import { valuesEqual } from '../codec/value'
import { invariant, named, show } from '../core/base/error'
import { inspectable } from '../core/base/inspect'
import { fieldBehind, type StoreField } from '../guarantees/eventual/handle'
import { type Direction, noneRestored } from '../replica/restored'
import { refusePromise } from '../runtime/context'
import type { Receipt } from '../runtime/receipt'
import { receiptFor } from '../runtime/receipts'
import type { Subscribe } from '../runtime/watchers'
import { facetsOf, showsSame } from '../types/facets'
import type { StableSelection } from './carets'
import { warnOfCopiedRows } from './list-warnings'
import { nextStep } from './undo-revert'
import { addTrack, recorderOf } from './undo-stack'
import { addSteps, type Recorder, type StepOptions, type Track, type UndoStack } from './undo-state'
import { saveUndo } from './undo-storage'

/** The options of {@link undoOf}. Only the first call for a set of fields applies them. */
export interface UndoOptions {
  /**
   * The longest pause, in milliseconds, between changes of one undo step. Use 0 for one step per change, or `Infinity`
   * to end steps yourself. Default: 500.
   */
  readonly groupMs?: number | undefined
  /** The size limit of the undo stack, in steps. Default: 100. */
  readonly groupsMax?: number | undefined
  /**
   * True to save the history in the store's storage. False also deletes a saved history. Default: true.
   *
   * The first step saves a copy of its field, and each keystroke adds about 110 bytes. The copy is renewed whenever the
   * history doubles. Pass `persist: false` for fields of many megabytes. Of a map with partial rows, only the changed
   * rows are saved.
   *
   * @remarks
   * Only the tab that holds the storage saves its history. A store that had to wait for the storage gets the saved
   * steps when it takes over, and undoes them after its own. So closing and reopening a store keeps them, as in React's
   * StrictMode. A tab that reloads beside another starts without steps.
   *
   * A field's saved steps are dropped if a record is damaged, its initial content changes, or read permission is lost.
   * The data still opens.
   *
   * A reload may change the writer id. Undo then cannot use the old `presence` slot or `boundedCounter` quota.
   */
  readonly persist?: boolean | undefined
}

/**
 * The fields that the next undo and the next redo would change. Undefined if there is no step, or if it has a read-only
 * field.
 */
export interface UndoValue<Name extends string = string> {
  readonly undo: { readonly fields: readonly Name[] } | undefined
  readonly redo: { readonly fields: readonly Name[] } | undefined
}

/**
 * The result of an undo or redo. `kind` is `nothing` if no step had an effect. There are two receipts if it changed
 * both eventual and causal fields.
 */
export interface UndoResult {
  readonly kind: 'undone' | 'redone' | 'nothing'
  readonly receipts: readonly Receipt[]
}

/** An undo history over fields of a store. */
export interface UndoHandle<Name extends string = string> {
  /**
   * The next undo and redo steps, for enabling buttons. It is the same object until they change.
   *
   * `history.value` can report a step that other users have overwritten. `undo()` may then return the kind `nothing`.
   */
  readonly value: UndoValue<Name>
  /**
   * Calls a listener when `value` changes. Returns an unsubscribe function.
   *
   * @example
   * ```ts
   * import type { UndoHandle } from 'meldkit/edit'
   *
   * function connect(button: HTMLButtonElement, history: UndoHandle) {
   *   return history.subscribe(({ undo }) => (button.disabled = undo === undefined))
   * }
   * ```
   */
  readonly subscribe: Subscribe<UndoValue<Name>>
  /**
   * Reverts the newest step that has a visible effect, but stops at a new row that another user has edited.
   *
   * @example
   * ```ts
   * import { causal, text } from 'meldkit'
   * import { undoOf } from 'meldkit/edit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ note: causal(text()) })
   * const history = undoOf(store, ['note'])
   * store.note.change(note => note.insert(0, 'tea'))
   * history.undo().kind // => 'undone'
   * ```
   *
   * @remarks
   * Undo passes over steps that have no visible effect. It reverts them together with the next step, and redo restores
   * them as one.
   *
   * A new row stays if another user or an action has edited it. If nothing else changed, the result has the kind
   * `nothing`. The next undo reverts the step before it.
   *
   * A step with eventual and causal fields is two changes, which peers may see separately.
   *
   * A step with a read-only field is unavailable until the permission returns.
   */
  readonly undo: () => UndoResult
  /**
   * Reapplies the last undone step. A new recorded change clears the steps that `undo` has left.
   *
   * @example
   * ```ts
   * import { causal, text } from 'meldkit'
   * import { undoOf } from 'meldkit/edit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ note: causal(text()) })
   * const history = undoOf(store, ['note'])
   * store.note.change(note => note.insert(0, 'tea'))
   * history.undo()
   * history.redo().kind // => 'redone'
   * ```
   */
  readonly redo: () => UndoResult
  /**
   * Runs a synchronous function and records its changes as one step. Returns the function's result.
   *
   * @example
   * ```ts
   * import { causal, text } from 'meldkit'
   * import { undoOf } from 'meldkit/edit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ note: causal(text()) })
   * const history = undoOf(store, ['note'])
   * history.group(() => {
   *   for (const word of ['tea', 'green ']) store.note.change(note => note.insert(0, word))
   * })
   * history.undo()
   * store.note.value // => ''
   * ```
   */
  readonly group: <Result>(changes: () => Result) => Result
  /**
   * Runs a synchronous function without recording its changes. Returns the function's result.
   *
   * @example
   * ```ts
   * import { causal, text } from 'meldkit'
   * import { undoOf } from 'meldkit/edit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ note: causal(text()) })
   * const history = undoOf(store, ['note'])
   * history.ignore(() => store.note.change(note => note.insert(0, 'tea')))
   * history.undo().kind // => 'nothing'
   * ```
   */
  readonly ignore: <Result>(changes: () => Result) => Result
  /**
   * Ends the current step, so that the next change starts a new one.
   *
   * @example
   * ```ts
   * import { causal, text } from 'meldkit'
   * import { undoOf } from 'meldkit/edit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ note: causal(text()) })
   * const history = undoOf(store, ['note'])
   * store.note.change(note => note.insert(0, 'tea'))
   * history.endStep()
   * store.note.change(note => note.insert(3, 'pot'))
   * history.undo()
   * store.note.value // => 'tea'
   * ```
   */
  readonly endStep: () => void
  /**
   * Deletes all undo and redo steps, including the saved ones.
   *
   * @example
   * ```ts
   * import { causal, text } from 'meldkit'
   * import { undoOf } from 'meldkit/edit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ note: causal(text()) })
   * const history = undoOf(store, ['note'])
   * store.note.change(note => note.insert(0, 'tea'))
   * history.clear()
   * history.undo().kind // => 'nothing'
   * ```
   */
  readonly clear: () => void
}

/**
 * Returns an undo history for some eventual and causal fields. It undoes this store's own changes and keeps those of
 * other users.
 *
 * Recording starts with the first call. The same fields, in any order, return the same history. It includes the steps
 * of bound editors.
 *
 * @throws InvariantError `argument` if a name is not an eventual or causal field, a custom type has no facets, or an
 * option is invalid.
 * @throws InvariantError `argument` if a field is already in a history with other fields.
 *
 * @example
 * ```ts
 * import { causal, text } from 'meldkit'
 * import { undoOf } from 'meldkit/edit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ note: causal(text()) })
 * const history = undoOf(store, ['note'])
 * store.note.change(note => note.insert(0, 'tea'))
 * history.undo()
 * store.note.value // => ''
 * ```
 *
 * @remarks
 * A step ends after remote changes have interrupted it 256 times in one field.
 *
 * A history tracks at least the newest 16,384 restored dots. Steps that depend on older ones are skipped, and a step
 * that an editor has partly reverted counts as whole again.
 *
 * @see docs/undo.md
 */
export function undoOf<Values, const Name extends keyof Values & string>(
  store: { readonly value: Values; readonly transaction: unknown },
  fields: readonly Name[],
  options: UndoOptions = {},
): UndoHandle<Name> {
  invariant(Array.isArray(fields) && fields.length > 0, 'argument', () => {
    return (
      `undoOf: expected a store and a list of its fields, such as undoOf(store, ['notes']), ` +
      `got the list ${show(fields)}.`
    )
  })
  checkOptions(options)
  const names = [...new Set<string>(fields)].sort()
  const found = names.map(name => fieldNamed(store, name))
  const recorder = recorderOf((found[0] as StoreField).context)
  for (const { place } of found) {
    const known = recorder.tracks.get(place)?.stack.owner
    if (known === undefined) continue
    invariant(valuesEqual(known.names, names), 'argument', () => {
      return (
        `undoOf: ${show(place.label)} is already in the history of ${known.names.join(', ')}. ` +
        'A field has one history: pass the same fields.'
      )
    })
    return known.handle as UndoHandle<Name>
  }
  const facets = found.map(({ place }) =>
    named(
      () => place.label,
      () => facetsOf(place.type),
    ),
  )
  warnOfCopiedRows(found)
  const tracks = found.map(({ place }) => recorder.tracks.get(place) ?? addTrack(recorder, place))
  const { stack } = tracks[0] as Track
  tracks.forEach((track, i) => {
    if (track.stack !== stack) addSteps(stack, track.stack)
    Object.assign(track, { stack, facets: facets[i], showsSame })
  })
  const { groupMs = stack.groupMs, groupsMax = stack.groupsMax, persist = true } = options
  Object.assign(stack, { groupMs, groupsMax, persist, lastMs: undefined })
  saveUndo(recorder)
  for (const steps of [stack.undo, stack.redo]) steps.splice(0, steps.length - groupsMax)
  const handle = newHandle(recorder, stack, tracks)
  stack.owner = { names, handle }
  return handle as UndoHandle<Name>
}

function fieldNamed(store: object, name: string): StoreField {
  invariant(typeof Object(store).transaction === 'function', 'argument', () => {
    return `undoOf: expected an open store, got ${show(store)}.`
  })
  const field = fieldBehind(Reflect.get(store, name))
  invariant(field !== undefined, 'argument', () => `undoOf: the store has no eventual or causal field ${show(name)}.`)
  return field
}

function checkOptions(options: UndoOptions): void {
  const check = (isValid: boolean, expected: string, got: unknown): void =>
    invariant(isValid, 'argument', () => `undoOf: expected ${expected}, got ${show(got)}.`)
  check(typeof options === 'object' && options !== null, 'options such as { groupMs: 500 }', options)
  const { groupMs = 0, groupsMax = 1, persist = true, ...rest } = options
  check(typeof groupMs === 'number' && groupMs >= 0, 'groupMs to be a number of at least 0', groupMs)
  check(Number.isSafeInteger(groupsMax) && groupsMax >= 1, 'groupsMax to be an integer of at least 1', groupsMax)
  check(typeof persist === 'boolean', 'persist to be true or false', persist)
  for (const name of Object.keys(rest)) check(false, 'the option groupMs, groupsMax or persist', name)
}

function newHandle(recorder: Recorder, stack: UndoStack, tracks: readonly Track[]): UndoHandle {
  const { context } = recorder
  let value: UndoValue | undefined
  function next(direction: Direction): UndoValue[Direction] {
    const step = nextStep(context, stack[direction])
    const fields = tracks.filter(track => step?.edits.has(track)).map(({ place }) => place.label)
    return step && Object.freeze({ fields: Object.freeze(fields) })
  }
  function read(): UndoValue {
    const now = Object.freeze({ undo: next('undo'), redo: next('redo') })
    if (value === undefined || !valuesEqual(value, now)) value = now
    return value
  }
  function cross(direction: Direction): UndoResult {
    context.assertOpen()
    const selection = nextStep(context, stack[direction])?.selection as StableSelection | undefined
    const crossed = (recorder.editors.get(selection?.text) ?? stack.cross)(direction)
    const receipts = Object.values(crossed?.operations ?? {}).map(operation => receiptFor(context, operation))
    // Steps without an effect may have been dropped. No data changed, so nothing else would save the history.
    if (!crossed) saveUndo(recorder)
    return { kind: crossed ? `${direction}ne` : 'nothing', receipts }
  }
  function endStep(): void {
    if (!stack.options.joins) stack.lastMs = undefined
  }
  return inspectable({
    get value() {
      return read()
    },
    subscribe: context.watchers.watch(read).subscribe,
    undo: () => cross('undo'),
    redo: () => cross('redo'),
    group(changes) {
      endStep()
      try {
        return run('group', stack, { joins: true }, changes)
      } finally {
        endStep()
      }
    },
    ignore: changes => run('ignore', stack, { isUndoable: false }, changes),
    endStep,
    clear() {
      context.assertOpen()
      Object.assign(stack, { undo: [], redo: [] })
      for (const track of tracks) Object.assign(track, { restored: noneRestored(), isCleared: true })
      saveUndo(recorder)
    },
  } satisfies UndoHandle)
}

function run<Result>(call: string, stack: UndoStack, options: StepOptions, changes: () => Result): Result {
  invariant(typeof changes === 'function', 'argument', () => `${call}: expected a function, got ${show(changes)}.`)
  const result = stack.record(options, changes)
  refusePromise(result, `${call}: the function must be synchronous. Await first, then call ${call}.`)
  return result
}

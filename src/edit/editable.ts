/**
 * The core of all editor bindings. It schedules updates and handles the selection, undo and permissions.
 */

import type { Json } from '../codec/value'
import { invariant, show } from '../core/base/error'
import type { NodeState } from '../protocol/state/node-state'
import { soon } from '../runtime/platform'
import { looksSame } from '../types/looks-same'
import { wellFormed } from '../types/sequences/text/unicode'
import type { EditorAdapter, EditorCore, EditorOptions, TextHandle } from './adapter'
import { caretReader, type StableSelection } from './carets'
import { newLength, total } from './changes'
import { fieldOf } from './field'
import { shownText } from './shown-text'
import { isHistoryOf, recorderOf, undoStackOf } from './undo-stack'
import type { Crossed, UndoText } from './undo-state'
import { undoTextAt } from './undo-text'

type Selected = StableSelection & { readonly detail?: Json }

/** A longer name is cut, since a weak field rejects large values. */
const labelMax = 200

/**
 * Connects any editor to a text field. Use it to write your own binding.
 *
 * @throws InvariantError `argument` if the handle has no text at the path, or `carets` is not a weak field.
 *
 * @example
 * ```ts
 * import { causal, text } from 'meldkit'
 * import { editable } from 'meldkit/edit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ note: causal(text()) })
 * const note = editable(store.note, { show: update => update.changes })
 * note.edit([{ insert: 'tea' }])
 * store.note.value // => 'tea'
 * note.destroy()
 * await store.close()
 * ```
 *
 * @remarks
 * It handles undo, carets, input methods and permissions. Your binding only translates:
 *
 * 1. Fill the editor from the result's `content`.
 * 2. Report edits with `edit`, the selection with `select`, and compositions with `compose`.
 * 3. Apply updates in `adapter.show`, without reporting them as edits.
 * 4. Route undo commands to `undo` and `redo`. If the editor has a read-only setting, report it in
 *    `adapter.isEditable`.
 *
 * For marks and blocks, set `adapter.model` to `richModel(…)`. Its first update may repair lines
 * (docs/editors/format.md#concurrent-edits) of `content`.
 *
 * @see docs/editors.md#write-a-binding
 */
export function editable(
  handle: TextHandle,
  adapter: EditorAdapter,
  { path = [], carets, undoHistory, ...options }: EditorOptions = {},
): EditorCore {
  const field = fieldOf('Editor', handle)
  const { context, place } = field
  context.assertOpen()
  invariant(!carets || (!!carets.value?.get && !('why' in carets)), 'argument', () => {
    return `Editor: expected carets to be a field declared as weak(carets()), got ${show(carets)}.`
  })
  const text = shownText(field, path, adapter.model)
  invariant(!undoHistory || isHistoryOf(field, undoHistory), 'argument', () => {
    return `Editor: expected undoHistory to come from undoOf for this store, with the field ${show(place.label)}.`
  })
  const readCarets = caretReader(carets, text.name, text.locate)
  const isReadOnly = (): boolean =>
    isDestroyed || !!options.readOnly || context.isClosed || !!context.rights.problemOf(place.label)
  const isWritable = (): boolean => !isReadOnly() && adapter.isEditable?.() !== false
  const { editors, listeners } = recorderOf(context)
  let selection: Selected | undefined
  /** Receives the selection after the last edit, which editors report later. */
  let after: (Selected | undefined)[] = []
  let published: unknown
  let lastShown: unknown
  /** The number of edits in the current composition; undefined outside of one. */
  let composed: number | undefined
  /** Asks the editor to end the current composition. Undefined outside of one, and if the editor cannot. */
  let interrupt: (() => void) | undefined
  /** True from a local change that the editor has not made until the end of the composition that delays it. */
  let isInterrupted = false
  /** True while the store applies an edit of this editor, and false again before its subscribers run. */
  let isWriting = false
  /** True from an undo or redo until the editor shows it. */
  let isUndo = false
  let hasFocus = false
  let isShowing = false
  let isScheduled = false
  let isDestroyed = false

  function pull(): void {
    if (isDestroyed || isShowing) return
    if (adapter.isBusy?.()) schedule()
    else if (composed === undefined) {
      showUpdates()
      adapter.afterShow?.()
    }
    publish()
  }

  function showUpdates(): void {
    adapter.flush?.()
    after[0] ??= selection
    const updates = [...text.pull()]
    const changes = updates.pop() ?? []
    const now = { carets: readCarets(context.self()), isReadOnly: isReadOnly() }
    const isChanged = changes.length > 0
    const wasUndo = isUndo && isChanged
    isUndo = false
    if (!isChanged && looksSame(now, lastShown)) return
    lastShown = now
    const end = total(changes, newLength)
    if (wasUndo && !text.locate(selection)) selection = text.pin({ anchor: end, head: end })
    isShowing = true
    try {
      for (const changes of updates) adapter.show({ ...now, changes, carets: [], selection: undefined, isUndo: false })
      adapter.show({
        ...now,
        changes,
        selection: isChanged ? text.locate(selection) : undefined,
        detail: selection?.detail,
        isUndo: wasUndo,
      })
    } finally {
      isShowing = false
    }
  }

  /** Only remote changes wait for the end of a word. Some keyboards keep the last word in composition indefinitely. */
  function onLocalChange(before: NodeState): void {
    if (interrupt && !isWriting && !isInterrupted && text.differsFrom(before)) {
      isInterrupted = true
      interrupt()
    }
    isWriting = false
  }

  function publish(): void {
    // The user may be a whole profile, with values that are private or not JSON.
    const label: Record<string, string> = {}
    for (const key of ['name', 'color'] as const) {
      const value = options.user?.[key]
      if (typeof value === 'string') label[key] = wellFormed(value.slice(0, labelMax))
    }
    const next = hasFocus && !isReadOnly() ? selection && { ...label, ...selection } : undefined
    if (!carets || context.isClosed || looksSame(next, published)) return
    published = next
    // A store has one caret: that of the editor which published last.
    if (next) editors.set(carets, cross)
    try {
      if (editors.get(carets) === cross) carets.change(caret => (next ? caret.set(next) : caret.leave()))
    } catch (error) {
      if (!/^(permission|rule)$/.test((error as { readonly code: string }).code)) throw error
    }
  }

  function schedule(): void {
    if (isScheduled) return
    isScheduled = true
    soon(() => {
      isScheduled = false
      pull()
    })
  }

  /**
   * Undoes or redoes one step. It does not update the editor, because the handle of `undoOf` may call it in the middle
   * of an editor update.
   */
  function cross(direction: 'undo' | 'redo', only?: UndoText): Crossed | undefined {
    const before = text.read()
    const step = undoStackOf(field).cross(direction, selection, only)
    if (text.read() !== before) {
      selection = step?.selection as Selected | undefined
      isUndo = true
    }
    return step
  }

  function can(direction: 'undo' | 'redo'): boolean {
    if (!isWritable()) return false
    return undoHistory ? undoStackOf(field).can(direction) : !!undoTextAt(field, path)?.nextStep(direction)
  }

  function run(direction: 'undo' | 'redo'): boolean {
    pull()
    const canShow = composed === undefined || !!interrupt
    const isDone = canShow && can(direction) && !!cross(direction, undoHistory ? undefined : undoTextAt(field, path))
    pull()
    return isDone
  }

  const stops = [context.watchers.watch(text.read), context.watchers.watch(isReadOnly), carets].map(source =>
    source?.subscribe(pull),
  )
  undoStackOf(field)
  editors.set(text.name, cross)
  listeners.add(onLocalChange)
  schedule()
  return {
    content: text.content,
    positions: () => [text],
    setOptions(next) {
      Object.assign(options, next)
      schedule()
    },
    edit(changes, stepOptions) {
      if (isDestroyed) return
      schedule()
      editors.set(text.name, cross)
      isUndo = false
      after = []
      const joins = composed !== undefined && composed++ > 0
      isWriting = true
      try {
        undoStackOf(field).record({ ...stepOptions, joins, selection, after }, () => text.write(changes, !isReadOnly()))
      } finally {
        isWriting = false
      }
    },
    select(range, isFocused, detail) {
      if (isShowing) return
      const pinned = !isUndo && text.pin(range)
      const next = pinned ? (detail ? { ...pinned, detail } : pinned) : selection
      if (isFocused !== hasFocus || !looksSame(next, selection)) schedule()
      selection = next
      hasFocus = isFocused
    },
    compose(isComposing, end) {
      composed = isComposing ? 0 : undefined
      interrupt = isComposing ? end : undefined
      isInterrupted &&= isComposing
      // The keyboard has started another word before the editor could show the change.
      if (isInterrupted) interrupt?.()
      schedule()
    },
    reset(length) {
      text.reset(length)
      schedule()
    },
    pull,
    can,
    undo: () => run('undo'),
    redo: () => run('redo'),
    destroy() {
      isDestroyed = true
      editors.delete(text.name)
      listeners.delete(onLocalChange)
      for (const stop of stops) stop?.()
      publish()
    },
  }
}

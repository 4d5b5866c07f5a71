/**
 * The core of all editor bindings. It schedules updates and handles the selection, undo and permissions.
 */

import { invariant, show } from '../core/base/error'
import { looksSame } from '../types/looks-same'
import type { BindingOptions, Editable, EditorAdapter, TextHandle } from './adapter'
import { type CaretsHandle, caretReader, type StableSelection } from './carets'
import { newLength, total } from './changes'
import { fieldOf } from './field'
import { shownText } from './shown-text'
import { undoStackOf } from './undo-stack'

/** A store has one caret: that of the editor which published last. */
const caretOwners = /* @__PURE__ */ new WeakMap<CaretsHandle, EditorAdapter>()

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
 * @see docs/editors.md#write-a-binding
 */
export function editable(
  handle: TextHandle,
  adapter: EditorAdapter,
  { path = [], carets, user, readOnly = false }: BindingOptions = {},
): Editable {
  const field = fieldOf('Editor', handle)
  const { context, place } = field
  context.assertOpen()
  invariant(!carets || (!!carets.value?.get && !('why' in carets)), 'argument', () => {
    return `Editor: expected carets to be a field declared as weak(carets()), got ${show(carets)}.`
  })
  const text = shownText(field, path, adapter.model)
  const readCarets = caretReader(carets, text.name, text.locate)
  const isReadOnly = (): boolean => readOnly || context.isClosed || !!context.rights.problemOf(place.label)
  let selection: StableSelection | undefined
  let published: StableSelection | undefined
  let lastShown: unknown
  /** The number of edits in the current composition; undefined outside of one. */
  let composed: number | undefined
  let [hasFocus, isShowing, isScheduled, isDestroyed] = [false, false, false, false]

  function pull(isUndo = false): void {
    if (isDestroyed || isShowing) return
    if (adapter.isBusy?.()) schedule()
    else if (composed === undefined) {
      showUpdates(isUndo)
      adapter.afterShow?.()
    }
    publish()
  }

  function showUpdates(isUndo: boolean): void {
    adapter.flush?.()
    const updates = [...text.pull()]
    const changes = updates.pop() ?? []
    const now = { carets: readCarets(context.self()), isReadOnly: isReadOnly() }
    const isChanged = changes.length > 0
    if (!isChanged && looksSame(now, lastShown)) return
    lastShown = now
    const end = total(changes, newLength)
    if (isUndo && !text.locate(selection)) selection = text.pin({ anchor: end, head: end })
    isShowing = true
    try {
      for (const changes of updates) adapter.show({ ...now, changes, carets: [], selection: undefined, isUndo: false })
      adapter.show({
        ...now,
        changes,
        selection: isChanged ? text.locate(selection) : undefined,
        isUndo: isUndo && isChanged,
      })
    } finally {
      isShowing = false
    }
  }

  function publish(): void {
    const next = hasFocus && !isDestroyed && !isReadOnly() ? selection : undefined
    if (!carets || context.isClosed || looksSame(next, published)) return
    published = next
    if (next) caretOwners.set(carets, adapter)
    try {
      if (caretOwners.get(carets) === adapter)
        carets.change(caret => (next ? caret.set({ ...user, ...next }) : caret.leave()))
    } catch (error) {
      if (!/^(permission|rule)$/.test((error as { readonly code: string }).code)) throw error
    }
  }

  function schedule(): void {
    if (isScheduled) return
    isScheduled = true
    queueMicrotask(() => {
      isScheduled = false
      pull()
    })
  }

  function cross(direction: 'undo' | 'redo'): boolean {
    if (isDestroyed || isReadOnly() || composed !== undefined) return false
    pull()
    const before = text.read()
    const step = undoStackOf(field).cross(direction, selection)
    if (text.read() !== before) {
      selection = step?.selection as StableSelection | undefined
      pull(true)
    }
    return step !== undefined
  }

  const watched = [text.read, isReadOnly].map(read => context.watchers.watch(read))
  const stops = [...watched, carets].map(source => source?.subscribe(() => pull()))
  undoStackOf(field)
  schedule()
  return {
    content: text.content,
    edit(changes, { isUndoable } = {}) {
      if (isDestroyed) return
      schedule()
      const joins = composed !== undefined && composed++ > 0
      undoStackOf(field).record({ isUndoable, joins, selection }, () => text.write(changes, !isReadOnly()))
    },
    select(range, isFocused) {
      if (isShowing) return
      const next = text.pin(range) ?? selection
      if (isFocused !== hasFocus || !looksSame(next, selection)) schedule()
      selection = next
      hasFocus = isFocused
    },
    compose(isComposing) {
      composed = isComposing ? 0 : undefined
      schedule()
    },
    reset(length) {
      text.reset(length)
      schedule()
    },
    pull: () => pull(),
    can: direction => !isReadOnly() && undoStackOf(field).can(direction),
    undo: () => cross('undo'),
    redo: () => cross('redo'),
    destroy() {
      isDestroyed = true
      for (const stop of stops) stop?.()
      publish()
    },
  }
}

/**
 * The editing features of a handle. They are added on request, so that other applications do not ship them.
 */

import { traced } from '../codec/caller-stack'
import { invariant, named, show } from '../core/base/error'
import { inspectable } from '../core/base/inspect'
import { memoByIdentity } from '../core/base/memo'
import type { LocalHandle } from '../guarantees/eventual/handle'
import { shownOf } from '../protocol/kernel/outbox-context'
import { type CursorOptions, checkedCursor, notThere, type Path } from '../replica/cursors'
import { type Draftable, type DraftResult, draftView } from '../replica/draft'
import { importHints, type ReconcileHints, type ReconcileOptions, reconcileIn } from '../replica/reconcile'
import { checkFunction } from '../runtime/context'
import type { Receipt } from '../runtime/receipt'
import { receiptFor } from '../runtime/receipts'
import type { AnyCrdt, Value } from '../types/contract'
import { partScope } from '../types/product'
import { type Cursor, indexOf } from '../types/sequences/cursor'
import type { RichTextEdit } from '../types/sequences/rich-text/rich-edit'
import type { TextState } from '../types/sequences/text/text'
import { type Changes, checkChanges, transformed } from './changes'
import { type Difference, differences } from './differences'
import { classScope, classState, editAt, fieldOf, partAt } from './field'
import { type FieldVersion, fieldVersion, loadVersion, stateOfVersion } from './field-version'
import { replaceMark, writeMarks } from './rich-model'
import { hasMarks, isText, marksOf, plainModel, textOf } from './text-model'

/** The options that select a text or list, and the version that indices refer to. */
export interface PositionOptions {
  /** The path to a text or list inside the field, such as `['todo-1', 'title']`. Default: the field itself. */
  readonly path?: Path
  /** The version that indices refer to, usually the one that the user sees. Default: the current version. */
  readonly version?: FieldVersion
}

/** A handle with versions, cursors and drafts. */
export interface EditingHandle<T extends AnyCrdt> extends LocalHandle<T> {
  /** The current version of the field. It is the same object until the field changes. */
  readonly version: FieldVersion<Value<T>>
  /**
   * Loads a version from the bytes that `version.save()` returned.
   *
   * @example
   * ```ts
   * import { causal, text } from 'meldkit'
   * import { editing } from 'meldkit/edit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ note: causal(text()) })
   * const note = editing(store.note)
   * const bytes = note.version.save()
   * const version = await note.loadVersion(bytes)
   * version.value // => ''
   * ```
   */
  readonly loadVersion: (bytes: Uint8Array) => Promise<FieldVersion<Value<T>>>
  /**
   * Returns the steps that turn an earlier version of a text or rich text into the current one.
   *
   * The steps of a rich text may have `marks`. The cost is the size of the changes.
   *
   * @example
   * ```ts
   * import { causal, text } from 'meldkit'
   * import { editing } from 'meldkit/edit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ note: causal(text()) })
   * const note = editing(store.note)
   * const before = note.version
   * note.reconcile('tea')
   * note.changesSince(before) // => [{ insert: 'tea' }]
   * ```
   */
  readonly changesSince: (version: FieldVersion, options?: Pick<PositionOptions, 'path'>) => Changes
  /**
   * Returns the fields, keys and list elements that changed since a version.
   *
   * The cost is the size of the changed maps and lists.
   *
   * @example
   * ```ts
   * import { causal, list } from 'meldkit'
   * import { editing } from 'meldkit/edit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ steps: causal(list<string>()) })
   * const steps = editing(store.steps)
   * const before = steps.version
   * steps.reconcile(['boil'])
   * steps.differencesSince(before) // => [{ kind: 'splice', path: [], index: 0, before: [], after: ['boil'] }]
   * ```
   */
  readonly differencesSince: (version: FieldVersion) => readonly Difference[]
  /**
   * Applies retain, insert and delete steps to a text or rich text. With `version`, the steps refer to that version,
   * and later changes are kept.
   *
   * The steps of a rich text may have `marks`. The cost is the size of the changes.
   *
   * @example
   * ```ts
   * import { causal, text } from 'meldkit'
   * import { editing } from 'meldkit/edit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ note: causal(text()) })
   * const note = editing(store.note)
   * note.edit([{ insert: 'tea' }])
   * note.edit([{ retain: 3 }, { insert: 'pot' }])
   * note.value // => 'teapot'
   * ```
   */
  readonly edit: (changes: Changes, options?: PositionOptions) => Receipt
  /**
   * Returns a stable position for an index in a text or list, as plain JSON.
   *
   * An invalid index or path throws an `InvariantError` with the code `argument`.
   *
   * @example
   * ```ts
   * import { causal, text } from 'meldkit'
   * import { editing } from 'meldkit/edit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ note: causal(text()) })
   * const note = editing(store.note)
   * note.reconcile('tea')
   * note.cursorAt(1, { side: 'before' }).side // => 'before'
   * ```
   *
   * @see docs/cursors.md
   */
  readonly cursorAt: (index: number, options?: PositionOptions & CursorOptions) => Cursor
  /**
   * Returns the current index of a cursor, or undefined if its element has not arrived or was dropped by `compact`.
   *
   * An invalid cursor or path throws an `InvariantError` with the code `argument`.
   *
   * @example
   * ```ts
   * import { causal, text } from 'meldkit'
   * import { editing } from 'meldkit/edit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ note: causal(text()) })
   * const note = editing(store.note)
   * note.reconcile('tea')
   * const cursor = note.cursorAt(3)
   * note.reconcile('green tea')
   * note.indexOfCursor(cursor) // => 9
   * ```
   */
  readonly indexOfCursor: (cursor: Cursor, options?: PositionOptions) => number | undefined
  /**
   * Changes the field by mutating a draft of its value.
   *
   * @example
   * ```ts
   * import { causal, list } from 'meldkit'
   * import { editing } from 'meldkit/edit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ steps: causal(list<string>()) })
   * const steps = editing(store.steps)
   * steps.draft(draft => void draft.push('boil'))
   * steps.value // => ['boil']
   * ```
   *
   * @see docs/drafts.md
   */
  readonly draft: (recipe: (draft: Draftable<Value<T>>) => DraftResult<Value<T>>) => Receipt
  /**
   * Sets the field to `next` by writing only the differences. `reconcile(version.value)` restores a version.
   *
   * @example
   * ```ts
   * import { causal, text } from 'meldkit'
   * import { editing } from 'meldkit/edit'
   * import { open } from 'meldkit/store'
   *
   * const store = await open({ note: causal(text()) })
   * const note = editing(store.note)
   * note.reconcile('green tea')
   * note.value // => 'green tea'
   * ```
   */
  readonly reconcile: (next: unknown, options?: Pick<ReconcileOptions, 'key'>) => Receipt
}

/**
 * Adds versions, cursors and drafts to the handle of an eventual or causal field.
 *
 * @example
 * ```ts
 * import { causal, text } from 'meldkit'
 * import { editing } from 'meldkit/edit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ note: causal(text()) })
 * const note = editing(store.note)
 * const empty = note.version
 * note.reconcile('tea')
 * note.changesSince(empty) // => [{ insert: 'tea' }]
 * await store.close()
 * ```
 *
 * @see docs/editing.md
 */
export function editing<T extends AnyCrdt>(handle: LocalHandle<T>): EditingHandle<T> {
  fieldOf('editing', handle)
  return editingOf(handle) as EditingHandle<T>
}

const editingOf = /* @__PURE__ */ memoByIdentity((handle: LocalHandle<AnyCrdt>): EditingHandle<AnyCrdt> => {
  const field = fieldOf('editing', handle)
  const { context, place } = field
  let last: FieldVersion | undefined
  const partIn = ({ path = [], version }: PositionOptions): readonly [AnyCrdt, unknown] =>
    partAt(field, version === undefined ? classState(field) : stateOfVersion(field, version), path)

  function sequenceIn(options: PositionOptions, isTextOnly = false): TextState {
    const [type, state] = partIn(options)
    if (isText(type) || (type.tag === 'list' && !isTextOnly)) return textOf(state)
    throw notThere(isTextOnly, options.path ?? [], `a ${type.tag}`)
  }

  function changesSince(options: PositionOptions): Changes {
    sequenceIn(options, true)
    const [type, older] = partIn(options)
    return (hasMarks(type) ? type : plainModel).changes(older, partIn({ path: options.path ?? [] })[1])
  }

  function change(recipe: (edit: object) => void): Receipt {
    context.rights.check([place.label])
    return receiptFor(context, context.change(place.of, recipe))
  }

  const reconcileField = (edit: object, next: unknown, hints: ReconcileHints): void => {
    const scope = classScope(edit)
    const [type] = partAt(field, scope.read(), [])
    named(
      () => place.label,
      () => reconcileIn(type, partScope(scope, context.plan[place.of].bottom, place.at), next, hints),
    )
  }

  return inspectable<EditingHandle<AnyCrdt>>({
    ...handle,
    get value() {
      return handle.value
    },
    get version() {
      if (last === undefined || partIn({ version: last })[1] !== partIn({})[1])
        last = fieldVersion(field, shownOf(context.state(), place.of))
      return last
    },
    loadVersion: traced(bytes => loadVersion(field, bytes)),
    changesSince(version, options) {
      stateOfVersion(field, version)
      return changesSince({ ...options, version })
    },
    differencesSince(version) {
      stateOfVersion(field, version)
      return differences(version.value, handle.value)
    },
    edit: traced((steps, options = {}) => {
      const { path = [] } = options
      checkChanges(place.label, steps, sequenceIn(options, true).root.visible)
      const changes = transformed(steps, changesSince(options), true)
      return change(edit => {
        const text = editAt(field, edit, path) as RichTextEdit
        plainModel.write(text, changes, () => partAt(field, classScope(edit).read(), path)[1])
        const names = changes.flatMap(step => Object.keys(marksOf(step)))
        const isMarked = hasMarks(partIn(options)[0])
          ? writeMarks(
              text,
              changes,
              name => names.includes(name),
              (from, to, name, value) => replaceMark(text, from, to, name, value),
            )
          : names.length === 0
        invariant(
          isMarked,
          'argument',
          () => `${place.label}: this text cannot hold the marks ${show(names)}. Check them, or use a richDocument.`,
        )
      })
    }),
    cursorAt: (index, options = {}) => checkedCursor(sequenceIn(options), index, options.side ?? 'after'),
    indexOfCursor: (cursor, options = {}) => indexOf(sequenceIn(options), cursor),
    draft: traced(recipe => {
      checkFunction(`${place.label}.draft`, recipe)
      const receipt = draftView(handle.value, recipe, (next, hints) =>
        change(edit => reconcileField(edit, next, hints)),
      )
      return receipt ?? change(() => {})
    }),
    reconcile: traced((next, options = {}) => change(edit => reconcileField(edit, next, importHints(options)))),
  })
})

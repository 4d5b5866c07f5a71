/**
 * Tracks how the content of an editor relates to a text in a store.
 *
 * The editor may lag behind, for instance during a composition. Its edits are then transformed over the changes that it
 * has not shown. A CRDT branch for each editor would do the same, but each branch adds a writer id that is stored
 * permanently.
 */

import type { Dot } from '../clocks/dot'
import { invariant, show } from '../core/base/error'
import { findLastIndex } from '../core/collections/arrays'
import type { StoreField } from '../guarantees/eventual/handle'
import type { NodeState } from '../protocol/state/node-state'
import type { Path } from '../replica/cursors'
import { type Cursor, cursorOf, indexBeside } from '../types/sequences/cursor'
import { isLineStart } from '../types/sequences/text/pairs'
import type { TextEdit } from '../types/sequences/text/text'
import type { StructState } from '../types/struct'
import type { EditorAdapter } from './adapter'
import type { StableSelection, TextSelection } from './carets'
import { type Changes, changedRange, checkChanges, moved, newLength, oldLength, total, transformed } from './changes'
import { classScope, classState, editAt, partAt } from './field'
import { hidingReturns, insertsReturn, withLineFeeds } from './line-endings'
import { isText, marksOf, plainModel, textOf } from './text-model'

/** A text as one editor shows it. */
export interface ShownText {
  /** Names the field and path. */
  readonly name: string
  readonly content: Changes
  readonly read: () => unknown
  /** Returns true if the editor would show the text differently than in an earlier state of the store. */
  readonly differsFrom: (before: NodeState) => boolean
  /** Writes an edit to the store. If it is not allowed, the next `pull` reverts it in the editor. */
  readonly write: (changes: Changes, isAllowed: boolean) => void
  /** Returns the changes that bring the editor up to date, to apply one after the other. */
  readonly pull: () => readonly Changes[]
  readonly reset: (length: number) => void
  readonly pin: (selection: TextSelection) => StableSelection | undefined
  /** Returns a selection in the content after `pull`. */
  readonly locate: (selection: StableSelection | undefined) => TextSelection | undefined
}

/** @throws InvariantError `argument` if there is no text at the path. */
export function shownText(field: StoreField, path: Path, modelOf: EditorAdapter['model']): ShownText {
  const { context, place } = field
  const [type] = partAt(field, classState(field), path)
  invariant(isText(type), 'argument', () => {
    return `${place.label}: an editor needs a text, got ${type.tag} at the path ${show(path)}.`
  })
  const name = JSON.stringify([place.name, ...path])
  const model = hidingReturns(modelOf?.(type) ?? plainModel)
  const read = (state: StructState = classState(field)): unknown => partAt(field, state, path)[1]
  /**
   * Applying `waiting` to the editor yields this state plus `repairs`, the corrections that are shown but not stored
   * yet.
   */
  let base = read()
  const content = trimmed(model.changes(undefined, base))
  let repairs = model.repairs(base, 0, Infinity)
  let waiting = [repairs]
  let length = model.length(base)
  /**
   * `inexact`: the editor has other characters or marks, at the right positions. `lost`: its positions mean nothing.
   */
  let drift: 'inexact' | 'lost' | undefined

  const shownLength = (): number => lengthAfter(model.length(base), repairs)

  function catchUp(): void {
    const now = read()
    if (now !== base) {
      const changes = model.changes(base, now)
      waiting.push(inverted(repairs), changes)
      moveTo(now, changes)
    }
    if (waiting.reduce(lengthAfter, length) !== shownLength()) drift = 'lost'
  }

  function moveTo(state: unknown, changes: Changes): void {
    repairs =
      repairs.length > 0 ? model.repairs(state, 0, Infinity) : model.repairs(state, ...changedRange(changes), base)
    waiting.push(repairs)
    base = state
  }

  return {
    name,
    content,
    read,
    differsFrom: before => trimmed(model.changes(read(classState(field, before)), read())).length > 0,
    write(typed, isAllowed) {
      checkChanges(place.label, typed, length)
      catchUp()
      length = lengthAfter(length, typed)
      if (!isAllowed) drift = 'lost'
      if (drift === 'lost') return
      let changes = trimmed(
        typed.map(step => ('insert' in step ? { ...step, insert: withLineFeeds(step.insert) } : step)),
      )
      waiting = waiting.map(other => {
        const later = transformed(other, changes, false)
        changes = transformed(changes, other, true)
        return later
      })
      waiting = [lineFeedsFor(typed), ...waiting].map(trimmed).filter(other => other.length > 0)
      try {
        context.change(place.of, (edit: object) => {
          const readEdited = (): unknown => read(classScope(edit).read())
          const text = editAt(field, edit, path) as TextEdit
          if (repairs.length > 0) model.write(text, repairs, readEdited)
          if (!model.write(text, trimmed(changes), readEdited)) drift = 'inexact'
          // Listeners may change the text again before `change` returns.
          moveTo(readEdited(), changes)
        })
      } catch (error) {
        drift = 'lost'
        if (!context.preview?.report(error)) throw error
      }
    },
    pull() {
      catchUp()
      const all = drift ? [[...model.changes(undefined, base), { delete: length }], repairs] : waiting
      waiting = []
      drift = undefined
      length = shownLength()
      return all.map(trimmed).filter(changes => changes.length > 0)
    },
    reset(units) {
      length = units
      drift = 'lost'
    },
    pin({ anchor, head }) {
      // A range is attached to its own characters, and a caret to the one before it. At the start of a block, a caret
      // is attached to the next character, or it would move into a block that is inserted there.
      const cursor = (at: number, other: number): Cursor => {
        const text = textOf(base)
        const end = plainModel.length(base)
        const shown = waiting.reduce(moved, at)
        const stored = Math.min(model.toStored(base, moved(shown, inverted(repairs))), end)
        const startsBlock =
          modelOf && stored < end && (isLineStart(text, stored) || moved(model.toShown(base, stored), repairs) < shown)
        return cursorOf(text, stored, at < other || (at === other && startsBlock) ? 'before' : 'after')
      }
      return drift === 'lost' ? undefined : { text: name, anchor: cursor(anchor, head), head: cursor(head, anchor) }
    },
    locate(selection) {
      if (selection?.text !== name) return undefined
      try {
        const [anchor, head] = [selection.anchor, selection.head].map(({ dot, side }) => {
          const text = textOf(base)
          const shift = Number(side !== 'after')
          const index =
            dot === null
              ? shift * text.root.visible
              : indexBeside(text, { id: dot.replace(/.*?@/, ''), counter: Number.parseInt(dot, 10) } as Dot, !shift)
          return index === undefined ? index : moved(model.toShown(base, index) + shift, repairs) - shift
        })
        return anchor === undefined || head === undefined ? undefined : { anchor, head }
      } catch {
        // Other clients can publish any value as their caret.
        return undefined
      }
    },
  }
}

function lengthAfter(length: number, changes: Changes): number {
  return length + total(changes, newLength) - total(changes, oldLength)
}

/** Returns the steps that take back repairs. Those insert or delete single line feeds. */
function inverted(repairs: Changes): Changes {
  return repairs.map(step =>
    'insert' in step ? { delete: 1 } : 'delete' in step ? { insert: '\n', marks: marksOf(step) } : step,
  )
}

/** Leaves out empty steps, and retains at the end that change nothing. */
export function trimmed(changes: Changes): Changes {
  const steps = changes.filter(step => oldLength(step) + newLength(step) > 0)
  return steps.slice(0, findLastIndex(steps, step => !('retain' in step) || step.marks) + 1)
}

/** Returns the changes that correct the line endings of an edit in the editor. */
function lineFeedsFor(typed: Changes): Changes {
  if (!typed.some(insertsReturn)) return []
  return typed.flatMap<Changes[number]>(step =>
    'insert' in step && step.insert.includes('\r')
      ? [{ ...step, insert: withLineFeeds(step.insert) }, { delete: newLength(step) }]
      : { retain: newLength(step) },
  )
}

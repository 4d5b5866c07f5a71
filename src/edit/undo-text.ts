/**
 * The undo of an editor: reverts the part of a step that changed one text, and leaves the rest in the history.
 *
 * It writes only through the mutators of that text, so it cannot change anything else.
 */

import { hasSeen } from '../clocks/causal-context'
import type { StoreField } from '../guarantees/eventual/handle'
import type { Path } from '../replica/cursors'
import { type Direction, restoredAs } from '../replica/restored'
import type { AnyCrdt, Facets, Restored, Scope } from '../types/contract'
import { looksSame, showsSameWhole } from '../types/looks-same'
import { reasonsOf } from '../types/reasons'
import { dotIn } from '../types/sequences/dots'
import { dotAtIndex, eachLiveSpan } from '../types/sequences/span-tree'
import { currentDot } from '../types/sequences/undo'
import { classState, editAt, fieldScope, partAt } from './field'
import { textOf } from './text-model'
import { addRevertedPath, revertedPaths, type StablePath, stablePathOf, stateAt, structOf } from './undo-parts'
import { isRevertible, revertEdit } from './undo-revert'
import { trackOf } from './undo-stack'
import type { FieldEdit, Step, Track, UndoText } from './undo-state'

/** The states of a text around an edit. */
interface TextChange {
  readonly edit: FieldEdit
  readonly before: unknown
  readonly after: unknown
}

/** Returns the text that is at a path now, or undefined if its row does not exist. */
export function undoTextAt(field: StoreField, path: Path): UndoText | undefined {
  const { context, place } = field
  const track = trackOf(field)
  const [type] = partAt(field, classState(field), path)
  const stablePath = stablePathOf(field, classState(field), path)
  if (!stablePath || !track.facets) return undefined

  const statesAround = ({ before, after }: FieldEdit): unknown[] =>
    [before, after].map(snapshot => stateAt(field, structOf(field, snapshot), stablePath))
  const isPending = (edit: FieldEdit): boolean =>
    !revertedPaths(edit, { find: dot => restoredAs(track.restored, dot) }).some(each => looksSame(each, stablePath))

  /**
   * Returns the changes of a step that are still to be reverted, newest first. `isLast` is true if the step created or
   * deleted the text's row. Older edits then belong to an earlier row with that key.
   */
  function changesIn(step: Step, direction: Direction): { changes: TextChange[]; isLast: boolean } {
    const changes: TextChange[] = []
    for (const edit of [...(step.edits.get(track) ?? [])].reverse()) {
      const [before, after] = statesAround(edit)
      if (before === after || !isRevertible(context, place.of, edit)) continue
      const isTextEdit = after && (before || (direction === 'undo' && isWrittenBy(edit, after)))
      if (isTextEdit && isPending(edit)) changes.push({ edit, before: before ?? type.bottom, after })
      if (!before || !after) return { changes, isLast: true }
    }
    return { changes, isLast: false }
  }

  return {
    track,
    isChangedBy(edit) {
      const [before, after] = statesAround(edit)
      return before !== after
    },
    nextStep(direction) {
      for (const step of [...track.stack[direction]].reverse()) {
        const { changes, isLast } = changesIn(step, direction)
        if (changes.length > 0) return step
        if (isLast) break
      }
      return undefined
    },
    revert(mutators, step, direction, restored) {
      const { changes } = changesIn(step, direction)
      const scope = path.length > 0 ? Reflect.get(editAt(field, mutators, path), 'scope') : fieldScope(field, mutators)
      for (const change of changes) revertText(type, scope, change, restored)
      const isUsedUp = (step.edits.get(track) ?? []).every(edit => {
        const isReverted = changes.some(change => change.edit === edit)
        return !changesMoreThan(field, track, edit, [
          ...revertedPaths(edit, restored),
          ...(isReverted ? [stablePath] : []),
        ])
      })
      if (!isUsedUp) for (const { edit } of changes) addRevertedPath(edit, restored, stablePath)
      return isUsedUp
    },
  }
}

/** Returns true if an edit wrote all characters of a text, and did not merely make its row visible again. */
function isWrittenBy({ before }: FieldEdit, state: unknown): boolean {
  const { root } = textOf(state)
  let isNew = root.visible > 0
  eachLiveSpan(root, span => {
    const { id, counter } = dotIn(span, 0)
    if (hasSeen(before.seen, id, counter)) isNew = false
  })
  return isNew
}

function revertText(type: AnyCrdt, scope: Scope<unknown>, { before, after }: TextChange, restored: Restored): void {
  const facets = reasonsOf(type) as Facets<unknown>
  const now = scope.read()
  // Another user's undo restores a deleted list element as a copy, whose characters have unknown ids.
  const isCopy = type.alive(after) && !currentDot(textOf(now), dotAtIndex(textOf(after), 0), restored)
  if (isCopy && showsSameWhole(type, now, after)) facets.reconcile(scope, type.view(before), () => undefined)
  else facets.inverse(scope, before, after, restored)
}

/** Returns true if an edit has something to revert besides these texts. It tries that, and stops at the first write. */
function changesMoreThan(field: StoreField, track: Track, edit: FieldEdit, texts: readonly StablePath[]): boolean {
  const state = structOf(field, edit.after)[field.place.at]
  const firstWrite = new Error('The edit has more to revert.')
  const stop = (): never => {
    throw firstWrite
  }
  const trial: Scope<unknown> = {
    writer: edit.writer,
    stamp: 0,
    read: () => state,
    peek: () => state,
    take: stop,
    emit: stop,
    owner: () => null,
    needsDelta: () => true,
  }
  try {
    revertEdit(field, track, trial, edit, { find: dot => dot, note: stop }, texts)
    return false
  } catch (error) {
    if (error !== firstWrite) throw error
    return true
  }
}

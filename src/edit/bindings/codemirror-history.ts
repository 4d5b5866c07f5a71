/** Redirects CodeMirror's history. */

import { historyField } from '@codemirror/commands'
import { Annotation, EditorState, type Extension, type StateField, type Transaction } from '@codemirror/state'

/** Marks an empty transaction that asks for an undo or a redo. */
export const historyRequest = /* @__PURE__ */ Annotation.define<'undo' | 'redo'>()

/**
 * Redirects CodeMirror's `undo` and `redo` to the store while the editor has the field `bound`.
 *
 * `basicSetup` always includes `history()`, whose transactions bypass filters. So its state is replaced by one that
 * records nothing. The methods of that state are not public; the replacement inherits from the real one, so a method
 * that it lacks still works.
 */
export function redirectedHistory(bound: StateField<unknown>, can: (direction: 'undo' | 'redo') => boolean): Extension {
  const empty = EditorState.create({ extensions: historyField }).field(historyField) as {
    addChanges(...args: unknown[]): object
  }
  const same = (): object => history
  // `undoDepth` and `redoDepth` count these.
  const steps = (direction: 'undo' | 'redo'): readonly object[] =>
    can(direction) ? [{ changes: true, toJSON: () => ({ selectionsAfter: [] }) }] : []
  const history: object = {
    __proto__: empty,
    get done() {
      return steps('undo')
    },
    get undone() {
      return steps('redo')
    },
    isolate: same,
    addMapping: same,
    addSelection: same,
    addChanges: (...args: unknown[]) =>
      (args.at(-1) as Transaction).startState?.field(bound, false) ? history : empty.addChanges(...args),
    pop(side: number, state: EditorState, isSelectionOnly: boolean) {
      const direction = side ? 'redo' : 'undo'
      return !isSelectionOnly && can(direction) && state.update({ annotations: historyRequest.of(direction) })
    },
  }
  return historyField.init(same)
}

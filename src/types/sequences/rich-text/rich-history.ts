/**
 * Time travel for rich documents.
 *
 * Mark operations are only added, so an earlier version is a subset of them, until compaction drops some. Compaction
 * therefore raises the text's `floor`, below which `at` throws. A `richText` has no such record, and no history.
 */

import { prefixOf } from '../../../clocks/causal-context'
import { dotText } from '../../../clocks/dot'
import { getOf, setOf } from '../../../clocks/replica-map'
import { InvariantError } from '../../../core/base/error'
import { champDelete } from '../../../core/collections/champ'
import type { Crdt } from '../../contract'
import { hasDot } from '../dots'
import { edit, finish } from '../editor'
import { sequenceAt } from '../history'
import { raiseFloor } from '../join'
import { opsOf } from './mark-op'
import type { RichTextState } from './rich-state'

type Rich = Crdt<RichTextState, unknown, unknown>

export function richHistory({ bottom, compact }: Rich): Pick<Rich, 'at' | 'compact'> {
  return {
    at(state, seen, isExact) {
      // A delta would have to name the operations that were removed since.
      if (isExact) throw new InvariantError('history', 'A rich document does not record its dropped marks.')
      const text = sequenceAt(state[0], seen, false)
      let marks = state[1]
      for (const op of opsOf(marks)) if (!hasDot(seen, op)) marks = champDelete(marks, dotText(op))
      return text === bottom[0] && marks === bottom[1] ? bottom : [text, marks]
    },
    compact(state, horizon) {
      const kept = compact(state, horizon)
      if (kept[1] === state[1]) return kept
      let { floor } = kept[0]
      for (const { id, counter } of opsOf(state[1]))
        if (counter <= prefixOf(horizon, id) && counter > (getOf(floor, id) ?? 0)) floor = setOf(floor, id, counter)
      const editor = edit(kept[0], null)
      raiseFloor(editor, floor)
      return [finish(editor), kept[1]]
    },
  }
}

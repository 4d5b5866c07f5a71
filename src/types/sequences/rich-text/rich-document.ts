/**
 * A rich text that accepts any mark name: the type that editor bindings share.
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
import { isMarkName, type MarkRules, type NameCodec, opsOf } from './mark-op'
import { lineFacets, tools } from './rich-lines'
import type { RichTextState } from './rich-state'
import { checkRules, type RichText, richType } from './rich-text'

// Time travel for rich documents.
//
// Mark operations are only added, so an earlier version is a subset of them, until compaction drops some. Compaction
// therefore raises the text's `floor`, below which `at` throws. A `richText` has no such record, and no history.

type Rich = Crdt<RichTextState, unknown, unknown>

function richHistory({ bottom, compact }: Rich): Pick<Rich, 'at' | 'compact'> {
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

/** Names with a one-byte code. The list is part of the format and never changes. */
const coded: readonly string[] = ['block', 'embed', 'link', 'bold', 'italic', 'underline', 'strike', 'code']

/** Twice the code, plus 1 if the mark overlaps. Code 0 is followed by the name. */
const anyNames: NameCodec = {
  write(writer, { name, overlaps }) {
    const code = coded.indexOf(name) + 1
    writer.uint(2 * code + Number(overlaps))
    if (code === 0) writer.value(name)
  },
  read(reader) {
    const head = reader.uint()
    const name = head < 2 ? reader.value() : coded[Math.floor(head / 2) - 1]
    if (!isMarkName(name) || (head < 2 && coded.includes(name)))
      return reader.refuse('the name of a mark', name ?? head)
    return [name, head % 2 === 1]
  },
}

// Names and rules are not part of the type's fingerprint, so peers may differ in them: each operation follows the rule
// of its author.
/**
 * Creates a rich text for editors such as Tiptap or Quill. It accepts any mark name, and supports blocks and embeds.
 *
 * @param rules Rules for marks that should overlap or should not grow. `link`, `block` and `embed` already do not grow.
 * @throws InvariantError `argument` if a rule is invalid, or is for `block` or `embed`.
 *
 * @example
 * ```ts
 * import { causal, richDocument } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ page: causal(richDocument()) })
 * store.page.change(page => page.insert(0, 'Hi', { color: 'red' }))
 * store.page.value.spans // => [{ text: 'Hi', marks: { color: 'red' } }]
 * ```
 *
 * @remarks
 * `block` and `embed` belong to one character. Neither they nor their removal spread to adjacent text, and their rules
 * are fixed.
 *
 * Replicas may have different rules, since each operation follows its author's rule. A replica without the `comment`
 * rule keeps and displays comments, but cannot add one. Overlapping marks hide plain marks of the same name.
 *
 * Paths, undo and costs are those of {@link richText}.
 *
 * @see docs/types/rich-text.md#richdocument
 */
export function richDocument(rules: MarkRules = {}): RichText<MarkRules> {
  const all = checkRules({ link: { grows: 'none' }, ...rules })
  for (const name of ['block', 'embed']) {
    if (name in all)
      throw new InvariantError('argument', `The rule for "${name}" is built into richDocument. Remove it.`)
    all[name] = { grows: 'none', isSingle: true }
  }
  const type = richType('richDocument', all, anyNames, true)
  return { ...type, ...richHistory(type), facets: lineFacets(type), tools } as RichText<MarkRules>
}

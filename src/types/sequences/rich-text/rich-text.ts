/** Collaborative rich text: a text with marks that stay attached to their characters. */

import { checkValue } from '../../../codec/check-value'
import { InvariantError, show } from '../../../core/base/error'
import { memoByIdentity } from '../../../core/base/memo'
import { champSlice } from '../../../core/collections/champ-join'
import type { Crdt, Cutting } from '../../contract'
import { productParts } from '../../product'
import { textCutting } from '../cut'
import { text } from '../text/text'
import { isMarkName, listedNames, type MarkRules, marksPart, type NameCodec, type Rule } from './mark-op'
import { type RichChange, richChanges } from './rich-changes'
import { compactRich } from './rich-compact'
import { type RichTextEdit, richEdit } from './rich-edit'
import { reconcileRich, whyRich } from './rich-facets'
import { type RichKind, type RichTextState, succeeding, withNamesOf } from './rich-state'
import { inverseRich } from './rich-undo'
import { type MarksOf, type RichValue, viewRich } from './rich-view'

/**
 * Splits a large rich text for transfer: first the text, then the mark operations, where `at` is their offset. An empty
 * part must be `bottom` itself, or decoders reject it.
 */
function richCutting(bottom: RichTextState): Cutting {
  const [noText, noMarks] = bottom
  return {
    size: ([text, marks]: RichTextState) => textCutting.size(text) + marks.size,
    isTangled: ([text]: RichTextState) => textCutting.isTangled(text),
    next([text, marks]: RichTextState, at, most) {
      if (typeof at === 'number')
        return [[noText, champSlice(marks, at, at + most)], at + most < marks.size ? at + most : undefined]
      const [part, next] = textCutting.next(text, at, most)
      return [part === noText ? bottom : [part, noMarks], next ?? (marks.size > 0 ? 0 : undefined)]
    },
  }
}

/** The type that {@link richText} and {@link richDocument} return. */
export interface RichText<Rules extends MarkRules>
  extends Crdt<RichTextState, RichValue<MarksOf<Rules>>, RichTextEdit<keyof Rules & string>, 'causal'> {
  /** @internal The steps that turn one state into another, in any relation. */
  changes(older: RichTextState, newer: RichTextState): readonly RichChange[]
}

/**
 * The default marks of {@link richText}: bold, code, italic, link, strike and underline. Spread them to add your own.
 *
 * @example
 * ```ts
 * import { causal, richText, usualMarks } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ note: causal(richText({ ...usualMarks, color: {} })) })
 * store.note.change(note => note.insert(0, 'Hi', { bold: true, color: 'red' }))
 * store.note.value.spans // => [{ text: 'Hi', marks: { bold: true, color: 'red' } }]
 * ```
 */
export const usualMarks = /* @__PURE__ */ checkValue({
  bold: {},
  code: {},
  italic: {},
  link: { grows: 'none' },
  strike: {},
  underline: {},
} as const satisfies MarkRules)

// Litt, Lim, Kleppmann & van Hardenberg, "Peritext: A CRDT for Collaborative Rich Text Editing" (CSCW 2022), sections 3
// and 4. We differ: the text is in Fugue order. An unmark of a mark that does not grow extends to its neighbours, so
// that no piece of a link grows either. Operations that later ones cover are dropped once they are stable.
/**
 * Creates a collaborative text with a fixed set of formats, such as bold, links and comments.
 *
 * For editors, prefer {@link richDocument}.
 *
 * @param marks The allowed marks by name. All replicas must declare the same ones. Default: {@link usualMarks}.
 * @throws InvariantError `argument` if a name or rule is invalid, or an edit has an undeclared mark or an index out of
 * range.
 * @throws InvariantError `value` if the value of a mark is not JSON.
 *
 * @example
 * ```ts
 * import { causal, richText } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ note: causal(richText()) })
 * store.note.change(note => note.insert(0, 'red fox'))
 * store.note.change(note => note.mark(0, 3, 'bold'))
 * store.note.value.spans // => [{ text: 'red', marks: { bold: true } }, { text: ' fox', marks: {} }]
 * ```
 *
 * @remarks
 * The value is frozen and computed lazily. Unchanged spans keep their identity, and `quillOf` converts them to a Quill
 * delta. With more than 10,000 spans, `spans` is a Proxy, so pass `toPlain(value)` to `structuredClone` or
 * `postMessage`.
 *
 * On a replica, `cursorAt` and `textDelta` need the path `['text']`.
 *
 * Undo of a mark restores the previous formatting, except where another user has changed it since. Restored text has
 * its old marks, or those applied there since.
 *
 * A mark operation is about 13 bytes. `insert` writes one for each mark that differs from the inherited ones.
 * Compaction drops operations that have no effect, and keeps the tombstones at a mark's ends. Large texts sync in
 * fragments.
 *
 * Edits are logarithmic, plus the mark boundaries that they touch. So are reading a span afterwards and `removeMark`;
 * up to 10,000 spans are also copied into a new array. The first read and compaction are about O(n + m log m) for n
 * runs and m operations.
 *
 * In 100 KB, a keystroke with its editor changes takes 0.03 ms, or 0.04 ms with 20,000 marks (`npm run bench -- marks`,
 * Node 20, AMD EPYC, no store).
 *
 * @see docs/types/rich-text.md
 */
export function richText<const Rules extends MarkRules = typeof usualMarks>(
  marks: Rules = usualMarks as MarkRules as Rules,
): RichText<Rules> {
  const rules = checkRules(marks)
  const names = Object.keys(rules).map(name => (rules[name]?.overlaps === true ? `${name}*` : name))
  return richType(`richText[${names.join(',')}]`, rules, listedNames(rules), false)
}

/** The descriptor of a rich text or a rich document. */
export function richType<Rules extends MarkRules>(
  tag: string,
  rules: RichKind['rules'],
  names: NameCodec,
  isOpen: boolean,
): RichText<Rules> {
  const kind: RichKind = {
    rules,
    isOpen,
    marks: marksPart(names),
  }
  const plain = text()
  const view = memoByIdentity(viewRich)
  const parts = productParts([plain, kind.marks]) as unknown as Pick<
    RichText<MarkRules>,
    'bottom' | 'join' | 'clear' | 'since' | 'write' | 'read' | 'withoutHistory'
  >
  return {
    ...parts,
    tag,
    version: 1,
    kind: 'causal',
    children: [],
    join(a, b, seenByA, seenByB, owner) {
      const joined = parts.join(a, b, seenByA, seenByB, owner)
      return joined === a || joined === b || joined === parts.bottom ? joined : succeeding(a, joined)
    },
    // Marks without text do not count as content.
    alive: state => plain.alive(state[0]),
    compact: compactRich,
    view: view as RichText<Rules>['view'],
    edit: scope => richEdit(scope, kind) as RichTextEdit<keyof Rules & string>,
    changes: richChanges,
    cutting: richCutting(parts.bottom),
    facets: {
      reconcile: (scope, next, keyOf) => reconcileRich(scope, next, keyOf, withNamesOf(kind, scope.read()), view),
      inverse: (scope, before, after, restored) => inverseRich(scope, before, after, restored, kind),
      why: whyRich,
      part: (state, step) => (step === 'text' ? [plain, state[0]] : undefined),
    },
  }
}

/** Checks rules and fills in their defaults. */
export function checkRules(marks: MarkRules): Record<string, Rule> {
  const names = Object.keys(marks).sort()
  const rules: Record<string, Rule> = Object.create(null)
  for (const name of names) {
    const { grows = 'end', overlaps = false } = marks[name] as MarkRules[string]
    if (!isMarkName(name) || (grows !== 'end' && grows !== 'none'))
      throw new InvariantError(
        'argument',
        `Mark rule: expected a well-formed name, and grows to be "end" or "none", got ${show([name, grows])}.`,
      )
    rules[name] = { grows: overlaps ? 'none' : grows, overlaps }
  }
  return rules
}

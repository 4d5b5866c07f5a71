/**
 * A rich text that accepts any mark name: the type that editor bindings share.
 */
import { InvariantError } from '../../../core/base/error'
import { isMarkName, type MarkRules, type NameCodec } from './mark-op'
import { richHistory } from './rich-history'
import { lineFacets, tools } from './rich-lines'
import { checkRules, type RichText, richType } from './rich-text'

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

// Names and rules are not part of the wire identity: each operation follows the rule of its author.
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

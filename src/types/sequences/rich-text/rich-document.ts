/**
 * A rich text that accepts any mark name: the type that editor bindings share.
 */
import { InvariantError } from '../../../core/base/error'
import { isMarkName, type MarkRules, type NameCodec } from './mark-op'
import { richHistory } from './rich-history'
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

/**
 * A {@link richText} that accepts any mark name, so editors with different schemas can share it. Names and rules are no part
 * of its wire identity: each operation follows the rule of its author. It keeps its history, for `at`.
 *
 * Marks grow at their end, except for three. `link` does not grow. `block` describes the block that a `"\n"` ends, and `embed`
 * the object that a U+FFFC stands for; these two belong to one character and never spread to other text.
 *
 * @param rules rules for further marks that should not grow, or that overlap.
 * @throws InvariantError `argument` when a rule is invalid, or is for `block` or `embed`.
 *
 * @example
 * ```ts
 * import { change, replica, richDocument, view } from 'meldkit'
 *
 * const Page = richDocument()
 * const [page] = change(Page, replica(Page, 'alice'), edit => edit.insert(0, 'Hi', { color: 'red' }))
 * view(Page, page).spans // => [{ text: 'Hi', marks: { color: 'red' } }]
 * ```
 */
export function richDocument(rules: MarkRules = {}): RichText<MarkRules> {
  const all = checkRules({ link: { grows: 'none' }, ...rules })
  for (const name of ['block', 'embed']) {
    if (name in all)
      throw new InvariantError('argument', `The rule for "${name}" is built into richDocument. Remove it.`)
    all[name] = { grows: 'none', isSingle: true }
  }
  const type = richType('richDocument', all, anyNames, true)
  return { ...type, ...richHistory(type) }
}

/**
 * A rich text that accepts any mark name: the type that editor bindings share.
 */
import { InvariantError } from '../../../core/base/error'
import type { Json } from '../../../core/codec/value'
import { dotAtIndex } from '../span-tree'
import { type Probe, winnersAt } from './boundary-tree'
import { originOf } from './mark-fields'
import { layoutOf, probeOf } from './mark-layout'
import { indexOfAnchor, winnersOf } from './mark-lookup'
import { lineId, mergeMark } from './mark-merge'
import {
  anchorAt,
  deletedName,
  isMarkName,
  type MarkOp,
  type MarkRules,
  markOp,
  type NameCodec,
  opNamed,
} from './mark-op'
import { rangeOf } from './mark-range'
import { insertAfter, type OpenRich, writeRange } from './rich-edit'
import { richHistory } from './rich-history'
import { formatsNear, repairsNear } from './rich-repairs'
import { type RichTextState, writeOp } from './rich-state'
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

const tools = {
  formatsNear,
  repairsNear,
  lineId,
  mergeMark,
  writeRange,
  originAt: (state: RichTextState, index: number) => originOf(winnersOf(state, index), 'block'),
  insertAfter,
  /** Marks a line as deleted, with all that others insert from its very start. Null removes that mark. */
  markDeleted({ scope }: OpenRich, state: RichTextState, from: number, to: number, value: Json): void {
    const [text] = state
    let { start, end } = rangeOf(text, from, to, { grows: 'none' }, false)
    if (value) start = from > 0 ? anchorAt(dotAtIndex(text, from - 1), true) : null
    // Lines that were deleted right before this one keep their own marks.
    for (let other: MarkOp | undefined; value; start = other.end) {
      other = opNamed(winnersAt(layoutOf(state).tree, probeOf(text, start) as Probe), deletedName)
      if (!other?.end || indexOfAnchor(text, other.end) !== from) break
    }
    writeOp(scope, markOp(deletedName, value, start, end, null))
  },
}

/** What editor bindings need of a document. They get it from the type, so a binding for a plain text does not include it. */
export type DocumentTools = typeof tools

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
  return { ...type, ...richHistory(type), tools } as RichText<MarkRules>
}

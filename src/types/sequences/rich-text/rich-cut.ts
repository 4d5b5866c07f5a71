/**
 * Splits a large rich text for transfer: first its text, then its operations.
 */
import { champSlice } from '../../../core/collections/champ-part'
import type { Cutting } from '../../contract'
import { textCutting } from '../cut'
import type { RichTextState } from './rich-state'

/**
 * Splits a large rich text for transfer: first the text, then the mark operations, where `at` is their offset. An empty
 * part must be `bottom` itself, or decoders reject it.
 */
export function richCutting(bottom: RichTextState): Cutting {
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

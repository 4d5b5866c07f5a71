/**
 * Splits a large rich text for transfer: first its text, then its operations.
 */
import { emptyChamp } from '../../../core/collections/champ'
import { champSlice } from '../../../core/collections/champ-part'
import type { Cutting } from '../../contract'
import { textCutting } from '../cut'
import { emptyState } from '../state'
import type { RichTextState } from './rich-state'

/** A position is one of the text, or the number of operations that were taken. */
export const richCutting: Cutting = {
  size: ([text, marks]: RichTextState) => textCutting.size(text) + marks.size,
  isTangled: ([text]: RichTextState) => textCutting.isTangled(text),
  next([text, marks]: RichTextState, at, most) {
    if (typeof at === 'number')
      return [[emptyState(), champSlice(marks, at, at + most)], at + most < marks.size ? at + most : undefined]
    const [part, next] = textCutting.next(text, at, most)
    return [[part, emptyChamp()], next ?? (marks.size > 0 ? 0 : undefined)]
  },
}

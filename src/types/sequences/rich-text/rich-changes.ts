/**
 * What an editor has to do to a rich text to get from one version to another.
 */
import { type Json, valuesEqual } from '../../../core/codec/value'
import { textChanges } from '../text/text-changes'
import type { RichTextState } from './rich-state'
import { type Marks, type RichSpan, type RichValue, valueIn } from './rich-view'

/** One step over the older text. An insert has all its marks; a retain has those that changed, with null for removed ones. */
export type RichChange =
  | { readonly retain: number; readonly marks?: Marks }
  | { readonly insert: string; readonly marks?: Marks }
  | { readonly delete: number }

/** The steps from `older` to `newer`, without a plain retain at the end. */
export function richChanges(
  older: RichTextState,
  newer: RichTextState,
  view: (state: RichTextState) => RichValue,
): readonly RichChange[] {
  const [before, after] = [reader(view(older)), reader(view(newer))]
  const out: RichChange[] = []
  let [from, to] = [0, 0]
  const retain = (end: number): void => {
    while (to < end) {
      const [[was, old], [is, now]] = [before(from), after(to)]
      const count = Math.min(old, now, end - to)
      const marks = difference(was, is)
      const last = out.at(-1)
      if (last && 'retain' in last && valuesEqual(last.marks ?? {}, marks))
        out[out.length - 1] = { ...last, retain: last.retain + count }
      else out.push(withMarks({ retain: count }, marks))
      from += count
      to += count
    }
  }
  for (const step of textChanges(older[0], newer[0])) {
    if ('retain' in step) retain(to + step.retain)
    else if ('delete' in step) {
      out.push(step)
      from += step.delete
    } else
      for (const start = to; to < start + step.insert.length; ) {
        const [marks, count] = after(to)
        const insert = step.insert.slice(to - start, to - start + count)
        out.push(withMarks({ insert }, marks))
        to += insert.length
      }
  }
  retain(newer[0].root.visible)
  const last = out.at(-1)
  if (last && 'retain' in last && last.marks === undefined) out.pop()
  return out
}

/** For ascending indices: the marks there, and for how many units they hold. */
function reader({ spans }: RichValue): (index: number) => readonly [Marks, number] {
  let [i, end] = [-1, 0]
  return index => {
    while (end <= index) end += (spans[++i] as RichSpan).text.length
    return [(spans[i] as RichSpan).marks, end - index]
  }
}

function difference(was: Marks, is: Marks): Marks {
  const changed: Record<string, Json> = {}
  for (const name of Object.keys({ ...was, ...is }).sort())
    if (!valuesEqual(valueIn(was, name), valueIn(is, name))) changed[name] = valueIn(is, name)
  return changed
}

function withMarks<Step>(step: Step, marks: Marks): Step {
  return Object.keys(marks).length === 0 ? step : { ...step, marks }
}

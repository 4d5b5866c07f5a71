/**
 * Finds the line feeds that concurrent edits have removed or doubled. Editors show the repaired text, and store it with their next edit.
 */

import { type Dot, dotText } from '../core/clock/dot'
import type { Json } from '../core/codec/value'
import type { Format } from '../types/sequences/rich-text/mark-lookup'
import { deletedName, opNamed } from '../types/sequences/rich-text/mark-op'
import type { RichChange } from '../types/sequences/rich-text/rich-changes'
import type { DocumentTools } from '../types/sequences/rich-text/rich-document'
import type { RichTextState } from '../types/sequences/rich-text/rich-state'
import { dotAtIndex } from '../types/sequences/span-tree'
import { isLineStart } from '../types/sequences/text/pairs'
import type { Changes } from './changes'

/** A step that may insert a line feed with a given id, right after a deleted one. */
export type Repair = RichChange & { readonly line?: string; readonly after?: Dot }

/** The name of the operation on a line feed that several users may store. Its value is the id of the line. */
export const standInName = '\x1fstandIn'

/** Returns the formats of a range, and of one more character on each side. */
export function formatsNear(tools: DocumentTools, state: RichTextState, from: number, to: number): readonly Format[] {
  return tools.formatsIn(state, Math.max(from - 1, 0), Math.min(to + 1, state[0].root.visible))
}

/** Returns the repairs near a range, as steps over the stored text. */
export function repairsNear(tools: DocumentTools, state: RichTextState, start: number, end: number): Changes {
  const [text] = state
  const repairs: Repair[] = []
  let at = 0
  for (const { to, winners } of formatsNear(tools, state, start, end)) {
    const deleted = opNamed(winners, deletedName)
    const line = opNamed(winners, standInName)?.value
    if (!isLineStart(text, to)) {
      // Text that was typed into a deleted line keeps that line.
      if (!deleted?.end || to === text.root.visible || tools.indexOfAnchor(text, deleted.end) !== to) continue
      const block: Json = Object(deleted.value)[0]
      repairs.push(
        { retain: to - at },
        { insert: '\n', marks: block ? { block } : {}, line: dotText(deleted.end), after: deleted.end },
      )
    } else if (
      // Several users have stored the same line feed, or an undo has restored the one that it replaces.
      line &&
      to > 1 &&
      isLineStart(text, to - 1) &&
      (line === dotText(dotAtIndex(text, to - 2)) ||
        tools.formatsIn(state, 0, to - 1).some(other => opNamed(other.winners, standInName)?.value === line))
    )
      repairs.push({ retain: to - 1 - at }, { delete: 1, marks: tools.marksFrom(winners) } as Repair)
    else continue
    at = to
  }
  return repairs
}

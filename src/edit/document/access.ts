/**
 * Reads the lines of a document in a store, and writes edits to it, through the same model as the editor bindings.
 */

import { isPlainObject } from '../../codec/value'
import { invariant, pathText, show } from '../../core/base/error'
import type { StoreField } from '../../guarantees/eventual/handle'
import type { Path } from '../../replica/cursors'
import type { Receipt } from '../../runtime/receipt'
import { receiptFor } from '../../runtime/receipts'
import type { TextEdit } from '../../types/sequences/text/text'
import type { StructState } from '../../types/struct'
import type { TextHandle } from '../adapter'
import { isScriptUrl } from '../blocks'
import type { Line } from '../blocks-lines'
import { type Changes, transformed } from '../changes'
import { classScope, classState, editAt, fieldOf, partAt } from '../field'
import { type FieldVersion, stateOfVersion } from '../field-version'
import { hidingReturns } from '../line-endings'
import { richModel } from '../rich-model'
import { trimmed } from '../shown-text'
import { hasMarks } from '../text-model'
import type { Difference } from './difference'
import { changed, rebased } from './rebase'

/**
 * The options that select a document and one of its versions.
 *
 * @remarks
 * Setting HTML, Markdown or ProseMirror JSON beyond one of these limits throws, and changes nothing:
 *
 * - Input: 64 million characters, a million lines, and a million elements.
 * - Lines and table cells: 500,000.
 * - One image, link or block's attributes: 16 million characters.
 * - Nesting: 100 levels; a list takes two, and a table three.
 * - Levels, summed over all lines: 250,000, plus 4 per input character.
 * - Links and attributes beyond their first 100 characters, counted for each line or span that has them: 4 million
 *   characters, plus 16 per input character; at most 68 million.
 * - Unclosed tags such as `<b>`, counted for each block that reopens them: 10,000, plus 1 per input character.
 * - Rows times columns, in all tables: 5 million.
 * - Gaps between the merged cells of a table: 1,000, plus 8 per cell and row.
 * - Cells that the rows of Markdown tables omit: 65,000.
 * - CSS variables that refer to the next: 100.
 * - Steps of matching style rules to elements: 5 million, plus 10 per input character.
 *
 * Large documents have these costs:
 *
 * - Each call reads the whole document, so its time grows with the size.
 * - A comparison looks for up to 1,500 differences in one list, table or run of rewritten blocks. With more, it
 *   replaces the text between the first and the last.
 * - Among many new blocks, an edited block may need a word of its own to be recognized.
 * - Each line stores all its containers, so changing them costs the lines times their depth.
 */
export interface DocumentOptions {
  /** The path to a document inside the field, such as `['page-1', 'body']`. Default: the field itself. */
  readonly path?: Path | undefined
  /**
   * The version to read, from `editing(handle).version`. When you write, pass the version that you read: all later
   * changes are then kept. Default: the current version.
   */
  readonly version?: FieldVersion | undefined
}

/** One version of a document. */
export interface StoredDocument {
  /** Names the field and path in errors. */
  readonly name: string
  readonly lines: Line[]
  /** Writes a difference from `lines` as one change. */
  readonly write: (difference: Difference) => Receipt
  /** Like `write`, but inside a running change. `edit` has the edit methods of all fields that sync with this one. */
  readonly writeIn: (edit: object, difference: Difference) => void
}

/**
 * Validates the arguments of the public function `call`, and reads their document. Marks for which `knows` returns
 * false are left out of the result, but stay stored.
 */
export function documentOf(
  call: string,
  handle: TextHandle,
  options: DocumentOptions = {},
  knows?: (mark: string) => boolean,
  canOverlap?: (mark: string) => boolean,
): StoredDocument {
  const field = fieldOf(call, handle)
  const { path = [], version } = Object(options) as DocumentOptions
  invariant(isPlainObject(options) && !('save' in options) && Array.isArray(path), 'argument', () => {
    return `${call}: expected options such as { path: ['body'], version }, got ${show(options)}.`
  })
  return documentIn(
    field,
    version === undefined ? classState(field) : stateOfVersion(field, version),
    path,
    knows,
    canOverlap,
  )
}

/** Reads the document at a path, from the combined state of all fields that sync with this one. */
export function documentIn(
  field: StoreField,
  state: StructState,
  path: Path,
  knows = (_: string): boolean => true,
  canOverlap = (_: string): boolean => false,
): StoredDocument {
  const { context, place } = field
  const name = pathText([place.label, ...path] as string[])
  const [type, base] = partAt(field, state, path)
  invariant(hasMarks(type), 'argument', () => `${name}: expected a richDocument, got ${type.tag}. Check the path.`)
  const model = hidingReturns(richModel(knows, canOverlap)(type))
  const repairsOf = (of: unknown): Changes => model.repairs(of, 0, Infinity)
  const repairs = repairsOf(base)
  const lines = changed(changed([], model.changes(undefined, base)), repairs)

  function writeIn(edit: object, { inline, structure }: Difference): void {
    const read = (): unknown => partAt(field, classScope(edit).read(), path)[1]
    const write = (changes: Changes): void => {
      const steps = trimmed(changes)
      const isExact = steps.length === 0 || model.write(editAt(field, edit, path) as TextEdit, steps, read)
      invariant(isExact, 'argument', () => {
        return `${name}: cannot store this content. Use a richDocument, well-formed text and JSON values.`
      })
    }
    if ([...inline, ...structure].every(step => 'retain' in step && !step.marks)) return
    const isCurrent = read() === base
    write(repairsOf(read()))
    // Reading `lines` restored line feeds that concurrent edits had removed, so they are written here too. If another
    // edit has stored them since, the last step removes the duplicates.
    const unrepaired = isCurrent ? [] : model.changes(base, read())
    const again = isCurrent ? [] : repairs.map(step => ({ ...step, after: undefined }))
    write(transformed(again, unrepaired, true))
    const since = transformed(unrepaired, again, false)
    for (const changes of isCurrent ? [inline, structure] : rebased(lines, inline, structure, since)) write(changes)
    if (again.length > 0) write(repairsOf(read()))
  }

  return {
    name,
    lines,
    writeIn,
    write(difference) {
      context.rights.check([place.label])
      return receiptFor(
        context,
        context.change(place.of, (edit: object) => writeIn(edit, difference)),
      )
    },
  }
}

/** Throws if new content has a script URL in an attribute or a link. */
export function checkUrls(name: string, content: unknown): void {
  JSON.stringify(content, (key, value) => {
    invariant(
      !/(href|src|url|link)$/i.test(key) || typeof value !== 'string' || !isScriptUrl(value),
      'argument',
      () => {
        return `${name}: cannot store the script URL ${show(value)}. Remove it.`
      },
    )
    // The result is not used, so large images are not copied into it.
    return typeof value === 'string' ? 0 : value
  })
}

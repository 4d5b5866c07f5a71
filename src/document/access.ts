/**
 * Reads the lines of a document in a store, and writes edits to it, through the same model as the editor bindings.
 */

import { invariant, pathText, show } from '../core/base/error'
import { isPlainObject, type Json, valuesEqual } from '../core/codec/value'
import type { TextHandle } from '../edit/adapter'
import { isScriptUrl, readBlock } from '../edit/blocks'
import { changedLines, type Line, lineAt } from '../edit/blocks-lines'
import { type Changes, newLength, oldLength, transformed } from '../edit/changes'
import { classScope, classState, editAt, fieldOf, partAt } from '../edit/field'
import { type FieldVersion, stateOfVersion } from '../edit/field-version'
import { hidingReturns } from '../edit/line-endings'
import { richModel } from '../edit/rich-model'
import { trimmed } from '../edit/shown-text'
import { hasMarks, marksOf } from '../edit/text-model'
import type { StoreField } from '../guarantees/eventual/handle'
import type { Path } from '../replica/places'
import type { Receipt } from '../store/receipt'
import { receiptFor } from '../store/receipts'
import type { TextEdit } from '../types/sequences/text/text'
import type { StructState } from '../types/struct'
import type { Difference } from './difference'

/** The options that select a document and one of its versions. */
export interface DocumentOptions {
  /** The path to a document inside the field, such as `['page-1', 'body']`. Default: the field itself. */
  readonly path?: Path | undefined
  /**
   * The version to read, from `editing(handle).version`. When you write, pass the version that you read: all later changes are
   * then kept. Default: the current version.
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
  /** Does the same within a change. `edit` has the mutators of the field's class. */
  readonly writeIn: (edit: object, difference: Difference) => void
}

/** Reads the document that the arguments of a public function name. Marks that `knows` rejects are hidden, and kept. */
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

/** Reads the document at a path, in a state of the field's class. */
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
    // The lines include the repairs of their version. If those are stored by now, the last step removes the second line feed.
    const unrepaired = isCurrent ? [] : model.changes(base, read())
    const again = isCurrent ? [] : repairs.map(step => ({ ...step, after: undefined }))
    write(transformed(again, unrepaired, true))
    const since = transformed(unrepaired, again, false)
    write(transformed(inline, since, false))
    const later = transformed(since, inline, true)
    write(afterLines(withMergedBlocks(structure, later, inline, lines), later))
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

function changed(lines: readonly Line[], changes: Changes): Line[] {
  const [from, to, replacement] = changedLines(lines, changes)
  return lines.slice(0, from).concat(replacement, lines.slice(to))
}

/** Transforms changes over later ones. At the same position, new lines go after the lines that users added, but before their typing. */
function afterLines(changes: Changes, later: Changes): Changes {
  const [first, typing]: [Changes[number][], Changes[number][]] = [[], []]
  let isInLine = false
  for (const step of later.toReversed()) {
    if ('insert' in step) {
      const end: number = isInLine ? step.insert.length : step.insert.lastIndexOf('\n') + 1
      isInLine ||= end > 0
      first.push({ insert: step.insert.slice(0, end) })
      typing.push({ insert: step.insert.slice(end) }, { retain: end })
    } else {
      isInLine = false
      first.push('retain' in step ? { retain: step.retain } : step)
      typing.push({ retain: newLength(step) })
    }
  }
  return transformed(transformed(changes, first.reverse(), false), typing.reverse(), true)
}

/** Adds to each changed block what others have changed in it since, such as a tick in a list whose type changes. */
function withMergedBlocks(structure: Changes, later: Changes, inline: Changes, lines: readonly Line[]): Changes {
  const blocksOf = (changes: Changes): [position: number, block: Json][] => {
    let at = 0
    return changes.flatMap(step => {
      at += oldLength(step)
      const { block } = marksOf(step)
      if (block === undefined) return []
      return Array.from({ length: oldLength(step) }, (_, i): [number, Json] => [at - 1 - i, readBlock(block)])
    })
  }
  const theirs = new Map(blocksOf(later))
  if (theirs.size === 0) return structure
  const edited = changed(lines, inline)
  let at = 0
  return structure.flatMap(step => {
    at += oldLength(step)
    if (!('retain' in step) || step.marks?.block === undefined) return step
    return Array.from({ length: step.retain }, (_, i) => {
      const position = at - step.retain + i
      const other = theirs.get(position)
      const was = other && edited[lineAt(edited, position)[0]]?.block
      const block = was && (mergedValue(was, readBlock(step.marks?.block), other) as Json)
      return { retain: 1, marks: { ...step.marks, ...(block && { block }) } }
    })
  })
}

/** Merges two edits of a JSON value. Where both changed the same part, ours wins. */
function mergedValue(base: unknown, ours: unknown, theirs: unknown): unknown {
  if (valuesEqual(base, ours)) return theirs
  const all = [base, ours, theirs]
  const partAtKey = (key: string | number): unknown =>
    mergedValue(Object(base)[key], Object(ours)[key], Object(theirs)[key])
  if (Array.isArray(ours))
    return all.every(list => Object(list).length === ours.length) ? ours.map((_, i) => partAtKey(i)) : ours
  if (!all.every(value => value === undefined || isPlainObject(value))) return ours
  const entries = Object.keys({ ...Object(ours), ...Object(theirs) }).flatMap(key => {
    const part = partAtKey(key)
    return part === undefined ? [] : [[key, part]]
  })
  return entries.length > 0 ? Object.fromEntries(entries) : undefined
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
    return value
  })
}

/** Throws if new content is nested more deeply than editors show it. */
export function checkDepth(name: string, depth: number, max = 100): void {
  invariant(depth <= max, 'argument', () => `${name}: the content is nested too deeply. Use at most 100 levels.`)
}

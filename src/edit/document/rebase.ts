/**
 * Moves an edit of an old version onto the current one, by the laws for concurrent edits in docs/editors/format.md.
 */

import { isPlainObject, valuesEqual } from '../../codec/value'
import { findLast } from '../../core/collections/arrays'
import { type Block, paragraph, readBlock, sharedDepth } from '../blocks'
import { changedLines, type Line } from '../blocks-lines'
import { type Changes, newLength, oldLength, resized, transformed } from '../changes'
import { marksOf } from '../text-model'

type Step = Changes[number]

/** The steps of an edit (ours or the concurrent one) that fall on one line. */
interface LineEdit {
  /** Each line feed is a step of its own. The last step covers the line's original line feed. */
  readonly steps: readonly Step[]
  readonly was: Block
  /** The step for the first line feed of the edited line. If the edit splits the line, that is an insertion. */
  readonly end: Step | undefined
  /** The block of that line feed. */
  readonly block: Block
  /** The line is deleted, and not joined with another. */
  readonly isDeleted: boolean
  /** True if the edit adds text that needs the original line feed, or it would join the next line. */
  readonly isTyped: boolean
}

const isNewLine = (step: Step): boolean => 'insert' in step && step.insert === '\n'

/** Returns lines after changes. */
export function changed(lines: readonly Line[], changes: Changes): Line[] {
  const [from, to, replacement] = changedLines(lines, changes)
  return lines.slice(0, from).concat(replacement, lines.slice(to))
}

/**
 * Returns the changes to write, in order, after the changes `since`. These and `inline` apply to `lines`, and
 * `structure` follows `inline`.
 */
export function rebased(lines: readonly Line[], inline: Changes, structure: Changes, since: Changes): Changes[] {
  const edited = changed(lines, inline)
  const later = transformed(since, inline, true)
  const typing = byLine(inline, lines)
  const before = byLine(since, lines)
  const ours = byLine(structure, edited)
  const theirs = byLine(later, edited)
  const own: Step[] = []
  const formats: Step[] = []
  ours.forEach((our, i) => {
    const their = theirs[i] as LineEdit
    const merged = mergedValue(our.was, our.block, their.block) as Block
    const blockFor = (step: Step, side: LineEdit, others: readonly LineEdit[]): Block =>
      step === side.end ? merged : inSameList(blockOf(step, side.was), others[i - 1], others[i] as LineEdit)
    for (const step of their.steps) {
      const retain = { retain: newLength(step) }
      formats.push(isNewLine(step) ? withBlock(retain, blockFor(step, their, ours), blockOf(step, paragraph)) : retain)
    }
    our.steps.forEach((step, k) => {
      const isOld = k === our.steps.length - 1 && i < edited.length
      const last = their.steps.at(-1) as Step
      if (isNewLine(step)) own.push(withBlock({ insert: '\n' }, blockFor(step, our, theirs), paragraph))
      else if (!isOld) own.push(step)
      // A deleted line stays for the text that the other side typed into it.
      else if ('delete' in step) own.push(our.isDeleted && their.isTyped ? { retain: 1 } : step)
      else if (before[i]?.isDeleted && (our.isTyped || typing[i]?.isTyped))
        own.push(withBlock({ insert: '\n' }, blockOf(step, our.was), paragraph), { retain: 1 })
      else {
        const isTheirSplit = step === our.end && their.end && their.end !== last
        const block = isTheirSplit ? blockFor(last, their, ours) : blockFor(step, our, theirs)
        own.push(withBlock({ retain: 1 }, block, blockOf(last, our.was)))
      }
    })
  })
  return [transformed(inline, since, false), formats, afterLines(own, later)]
}

function blockOf(step: Step, was: Block): Block {
  const { block } = marksOf(step)
  return block === undefined && !('insert' in step) ? was : readBlock(block)
}

function withBlock(step: Step, block: Block, was: Block): Step {
  if (valuesEqual(block, was)) return step
  return { ...step, marks: { block: valuesEqual(block, paragraph) ? null : block } }
}

/** Cuts changes into one edit for each line, and one for what they insert after the last. */
function byLine(changes: Changes, lines: readonly Line[]): LineEdit[] {
  const left = [...changes].reverse()
  let isLineStart = true
  return [...lines, undefined].map(line => {
    const steps: Step[] = []
    for (let count = line ? line.text.length + 1 : Infinity; count > 0 && (line || left.length > 0); ) {
      const step = left.pop() ?? { retain: Infinity }
      const length = Math.min(oldLength(step), Math.max(count - 1, 1))
      if ('insert' in step) for (const insert of step.insert.match(/\n|[^\n]+/g) ?? []) steps.push({ ...step, insert })
      else if (length > 0) steps.push(resized(step, length))
      if (!line && !('insert' in step)) continue
      if (length < oldLength(step)) left.push(resized(step, oldLength(step) - length))
      count -= length
    }
    const was = line?.block ?? paragraph
    const last = steps.at(-1)
    const kept = steps.findIndex(step => 'retain' in step)
    const end =
      kept < 0 ? undefined : steps.slice(kept).find(step => isNewLine(step) || (step === last && 'retain' in step))
    const inserted = findLast(steps, step => 'insert' in step)
    const isTyped = !!inserted && !isNewLine(inserted)
    const isDeleted = isLineStart && kept < 0 && !isTyped
    const written = findLast(steps, step => newLength(step) > 0)
    if (written) isLineStart = written === last || isNewLine(written)
    return { steps, was, end, block: end ? blockOf(end, was) : was, isDeleted, isTyped }
  })
}

/**
 * Gives a new line the type that the other side gave to its list. `previous` and `next` are their edits of the lines
 * around it.
 */
function inSameList(block: Block, previous: LineEdit | undefined, next: LineEdit): Block {
  const parents = [...(block.parents ?? [])]
  const neighbours = [
    [next, sharedDepth(parents, next.was)],
    [previous, sharedDepth(previous?.was.parents ?? [], block)],
  ] as const
  for (const [edit, depth] of neighbours)
    for (let d = 0; d < depth; d++) {
      const [list, item] = edit?.block.parents?.slice(d) ?? []
      if (!list?.type.endsWith('List') || !item || !parents[d + 1] || !parents[d]?.type.endsWith('List')) continue
      if (list.type === edit?.was.parents?.[d]?.type) continue
      parents[d] = list
      if (item.type !== parents[d + 1]?.type) parents[d + 1] = { type: item.type }
    }
  return block.parents ? { ...block, parents } : block
}

/**
 * Transforms changes over later ones. At the same position, new lines go after the lines that users added, but before
 * their typing.
 */
function afterLines(changes: Changes, later: Changes): Changes {
  const first: Changes[number][] = []
  const typing: Changes[number][] = []
  let isInLine = false
  for (const step of [...later].reverse()) {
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

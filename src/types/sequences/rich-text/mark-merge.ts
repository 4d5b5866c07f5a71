/**
 * Writes marks so that concurrent changes of different fields both survive. Each changed field gets an operation of its
 * own, a *patch*. `mark-lookup.ts` reads them.
 */
import { dotText } from '../../../clocks/dot'
import { checkValue } from '../../../codec/check-value'
import { frozenArray, isPlainObject, type Json, recordOf, valueDepthMax, valuesEqual } from '../../../codec/value'
import { hashKey } from '../../../core/collections/key'
import { dotAtIndex } from '../span-tree'
import { lineFeedFrom } from '../text/pairs'
import type { TextState } from '../text/text'
import {
  type Fields,
  fieldsByKey,
  fieldsOf,
  formatsIn,
  type Marks,
  marksAt,
  type Origin,
  originOf,
  type Patch,
  patched,
  valueIn,
  winnersOf,
} from './mark-lookup'
import { labelOf, type MarkEntry, type MarkRange, markOp, type Rule, rangeOf, separator } from './mark-op'
import type { OpenRich } from './rich-edit'
import { ruleFor, writeOp } from './rich-state'

/** The target of a mark: newly inserted text, a set of items, or a line that continues another one. */
export type Merging = 'new' | 'set' | Origin | undefined

const tight: Rule = { grows: 'none' }

/** Returns true for the paths that hold fields: the mark, the items of a set, parents, and any attributes. */
function isGroup(path: readonly string[]): boolean {
  const inner = path[0] === 'parents' && path[1] !== '' ? path.slice(2) : path
  return inner.length === 0 || (inner.length === 1 && (inner[0] === 'attrs' || path[0] === ''))
}

/** Returns the patches that lead from one value to another. */
function changedFields(was: Fields, now: Fields, path: readonly string[] = [], patches: Patch[] = []): Patch[] {
  // A concurrent change of the nesting may keep a parent that this one removes.
  const isRemovedParent = path[0] === 'parents' && path[1] && path.length === 2 && !now
  if (isRemovedParent || valuesEqual(was, now)) return patches
  if (isGroup(path)) {
    const older = fieldsByKey(was)
    const newer = fieldsByKey(now)
    for (const key of new Set([...older.keys(), ...newer.keys()]))
      changedFields(older.get(key), newer.get(key), [...path, key], patches)
  } else patches.push([path, now])
  return patches
}

/**
 * Returns a line's default id, which a split or join may replace with that of the original line. It only has to differ
 * from those of its neighbours.
 */
export function lineId(text: TextState, lineFeed: number): string {
  return hashKey(dotText(dotAtIndex(text, lineFeed)), 0).toString(36)
}

/**
 * A line in more containers than this is written as a whole. Patches repeat all its containers several times, so their
 * cost grows with the square of a document's depth. Nine levels of lists in a table still fit.
 */
const patchedDepthMax = 21

const isDeep = (block: Json): boolean => Object(block).parents?.length > patchedDepthMax

/** The containers of the last line that each change wrote. */
const lastParents = /* @__PURE__ */ new WeakMap<OpenRich, readonly Json[]>()

/**
 * Validates and copies the block of a line. It shares its containers with the line before. Otherwise memory would grow
 * with the square of the depth.
 */
function checkBlock(edit: OpenRich, block: Json): Json {
  const given = isPlainObject(block) && (block as Marks).parents
  if (!Array.isArray(given)) return checkValue(block)
  const last = lastParents.get(edit) ?? []
  const checkParent = (parent: Json, i: number): Json =>
    i < last.length && valuesEqual(parent, last[i]) ? (last[i] as Json) : checkValue(parent, valueDepthMax - 2)
  const parents = frozenArray([...given].map(checkParent))
  lastParents.set(edit, parents)
  const rest: Marks = checkValue({ ...(block as Marks), parents: null })
  const keys = Object.keys(rest).sort()
  return recordOf(
    keys,
    keys.map(key => (key === 'parents' ? parents : rest[key])),
  ) as Json
}

/** Sets a mark on newly inserted text as a whole, without reading the marks there. */
export function markNew(edit: OpenRich, from: number, to: number, name: string, value: Json): void {
  const { scope, kind } = edit
  const [text] = scope.peek()
  const rule = ruleFor(kind, name) as Rule
  const { start, end } = rangeOf(text, from, to, rule, value === null && !rule.isSingle)
  // The block of a new line loses against every change. It names its line feed, which an undo preserves.
  if (name === 'block') writeOp(scope, markOp(name, checkBlock(edit, value), start, end, dotAtIndex(text, from)), 0)
  else writeOp(scope, markOp(name, checkValue(value), start, end, null))
}

/** Gives a range the value of a mark, or null to remove it. For `block` and `embed`, the range is one character. */
export function mergeMark(
  edit: OpenRich,
  start: number,
  end: number,
  name: string,
  given: Json,
  merging: Merging,
): void {
  const { scope, kind } = edit
  const [text] = scope.peek()
  const rule = ruleFor(kind, name) as Rule
  const isBlock = name === 'block'
  const isSet = merging === 'set'
  const adopted = Array.isArray(merging) ? (merging as Origin) : undefined
  const value = isBlock ? checkBlock(edit, given) : (checkValue(given) as Json)
  const write = ({ start, end }: MarkRange, part: Json, path: string[]): MarkEntry =>
    writeOp(scope, markOp(path.join(separator), part === value ? part : (checkValue(part) as Json), start, end, null))
  const asFields = (whole: Fields): Fields =>
    isSet
      ? { '': Object.fromEntries([whole ?? []].flat().map(item => [JSON.stringify(item), item])) }
      : fieldsOf(name, whole)
  const winnersAt = (index: number): readonly MarkEntry[] => winnersOf(scope.read(), index)
  const shownAt = (index: number): Json => valueIn(marksAt(scope.read(), index), name)

  /**
   * The patch of a line also covers the line feed of a concurrent split, and that of the next line for a concurrent
   * join. The patch of a container instead covers lines that are concurrently inserted around this one.
   */
  function reach(line: string): MarkRange {
    const next = lineFeedFrom(text, end, 1)
    const reachesNext = line && next < text.root.visible && originOf(winnersAt(next), name)[0] !== line
    return rangeOf(text, lineFeedFrom(text, start - 1, -1) + 1, reachesNext ? next + 1 : end, tight, !line)
  }

  /** Returns false if patches cannot express the value. */
  function writePatches(range: MarkRange, at: number): boolean {
    const winners = winnersAt(at)
    const [known, base = fieldsOf(name, value), hasNote] = adopted ?? originOf(winners, name)
    const line = isBlock ? (known ?? lineId(text, at)) : ''
    const origin = [line, (isSet && !hasNote ? asFields(base) : base) as Json] as const
    // Reading after a write would update the layout, so all reads come first.
    const [ofLine, ofContainer] = isBlock ? [reach(line), reach('')] : [range, range]
    const shown = patched(winners, name, origin)
    write(range, [origin[1], labelOf(write(range, value, [name]))], [name, line])
    if (adopted) write(range, line, ['', name])
    for (const [path, now] of changedFields(shown, asFields(value))) {
      const parent = path[0] === 'parents' && path[1]
      // A patch of a new container or of a list item applies only to this line.
      const target = parent && !parent.includes('Item') && Object(shown).parents?.[parent] ? '' : line
      write(target ? ofLine : ofContainer, now === undefined ? [] : [now], [name, target, ...path])
    }
    return isSet || valuesEqual(shownAt(at), value)
  }

  const own = (ops: readonly MarkEntry[] = []): unknown => ops.filter(op => op.value?.name.startsWith(name))
  let from = start
  formatsIn(scope.read(), start, end).forEach(({ to, winners }, i, all) => {
    if (to < end && !rule.isSingle && valuesEqual(own(winners), own(all[i + 1]?.winners))) return
    const range = rangeOf(text, from, to, isSet ? tight : rule, value === null && !rule.isSingle)
    if (merging === 'new') markNew(edit, from, to, name, value)
    const shown = shownAt(from)
    const hasFields = isBlock
      ? adopted || !(isDeep(shown) || isDeep(value))
      : isSet || name === 'textStyle' || (shown && isPlainObject(asFields(value)))
    if ((adopted || !valuesEqual(shown, value)) && !(hasFields && writePatches(range, from)))
      write(range, value, [name])
    from = to
  })
}

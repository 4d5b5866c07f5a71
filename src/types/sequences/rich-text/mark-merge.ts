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
  fieldsOf,
  formatsIn,
  type Marks,
  marksAt,
  type Origin,
  originOf,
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

/** Matches the paths that hold fields: the mark, its attributes, its parents, and their attributes. */
const groups = /^(attrs|parents(\n.+(\nattrs)?)?)?$/

/**
 * Returns a line's default id, which a split or join may replace with that of the original line. It only has to differ
 * from those of its neighbours.
 */
export function lineId(text: TextState, lineFeed: number): string {
  return hashKey(dotText(dotAtIndex(text, lineFeed)), 0).toString(36)
}

/** The containers of the last new line in each change. */
const lastParents = /* @__PURE__ */ new WeakMap<OpenRich, readonly Json[]>()

/**
 * Validates and copies the block of a new line. It shares its containers with the line before. Otherwise memory would
 * grow with the square of the depth.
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
  value: Json,
  merging: Merging,
): void {
  const { scope, kind } = edit
  const [text] = scope.peek()
  const rule = ruleFor(kind, name) as Rule
  const [isBlock, isSet] = [name === 'block', merging === 'set']
  const adopted = Array.isArray(merging) ? (merging as Origin) : undefined
  const write = ({ start, end }: MarkRange, part: Json, path: string[]): MarkEntry =>
    writeOp(scope, markOp(path.join(separator), checkValue(part) as Json, start, end, null))
  const asFields = (whole: Fields): Fields =>
    isSet
      ? { '': Object.fromEntries([whole ?? []].flat().map(item => [JSON.stringify(item), item])) }
      : fieldsOf(name, whole)
  const wanted = asFields(checkValue(value) as Json)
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
    const patch = (was: Fields, now: Fields, ...path: string[]): void => {
      const parent = path[0] === 'parents' && path[1]
      // A patch of a new container or of a list item applies only to this line.
      const target = parent && !parent.includes('Item') && Object(shown).parents?.[parent] ? '' : line
      // A concurrent change of the nesting may keep a parent that this one removes.
      if (valuesEqual(was, now) || (parent && path.length === 2 && !now)) return
      // Spreading a string or bytes would make a property for each character of a photo.
      const [older, newer] = [was, now].map(part => ({
        __proto__: null,
        ...(isPlainObject(part) && (part as Marks)),
      })) as unknown as [Marks, Marks]
      if (groups.test(path.join('\n')))
        for (const key in { ...older, ...newer }) patch(older[key], newer[key], ...path, key)
      else write(target ? ofLine : ofContainer, now === undefined ? [] : [now], [name, target, ...path])
    }
    patch(shown, wanted)
    return isSet || valuesEqual(shownAt(at), value)
  }

  const own = (ops: readonly MarkEntry[] = []): unknown => ops.filter(op => op.value?.name.startsWith(name))
  let from = start
  formatsIn(scope.read(), start, end).forEach(({ to, winners }, i, all) => {
    if (to < end && !rule.isSingle && valuesEqual(own(winners), own(all[i + 1]?.winners))) return
    const range = rangeOf(text, from, to, isSet ? tight : rule, value === null && !rule.isSingle)
    if (merging === 'new') markNew(edit, from, to, name, value)
    const shown = shownAt(from)
    const hasFields = isBlock || isSet || name === 'textStyle' || (shown && isPlainObject(wanted))
    if ((adopted || !valuesEqual(shown, value)) && !(hasFields && writePatches(range, from)))
      write(range, value, [name])
    from = to
  })
}

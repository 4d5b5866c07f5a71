/**
 * Recognizes a changed row in plain data by its labels: the values that no other row of the list has.
 *
 * A row's label is its `id`. Without one, its labels are its strings, or else its numbers. Initial values do not count.
 */

import { once } from '../../../core/base/memo'
import { isPlainObject } from '../../../core/codec/value'
import type { AnyCrdt } from '../../contract'
import { sourceOf } from '../../view-source'

interface Row {
  readonly item: unknown
}

type Label = readonly [path: string, value: unknown]
type Fields = Readonly<Record<string, unknown>>

/** What the content of rows says about their identity. */
export interface Likeness<Entry> {
  /** Returns the pairs of an old row and the only item that has one of its labels. */
  pairs(old: readonly Entry[], wanted: readonly Entry[]): readonly (readonly [Entry, Entry])[]
  /** Returns true if an item that stands about where an old row stood is an edit of that row. */
  isEdit(old: Entry, wanted: Entry, isInPlace: boolean, isCopied: boolean): boolean
}

/** Returns true for all but scalars. */
export function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null
}

const isMap = (value: unknown): value is ReadonlyMap<string, unknown> =>
  isObject(value) && typeof value.get === 'function'

/** Returns the strings and numbers in a record by their paths, down to three levels. */
function leavesOf(value: unknown, path = '', depth = 3, leaves = new Map<string, unknown>()): Map<string, unknown> {
  const entries = isMap(value) ? value.entries() : isPlainObject(value) ? Object.entries(value as Fields) : []
  for (const [name, part] of entries)
    if (typeof part === 'string' || typeof part === 'number') leaves.set(path + name, part)
    else if (depth > 1 && isObject(part)) leavesOf(part, `${path}${name}.`, depth - 1, leaves)
  return leaves
}

/** Returns a function that finds the row with a value at a path: undefined if there is none, and null if there are several. */
function finder<Entry extends Row>(rows: readonly Entry[]): (path: string, value: unknown) => Entry | null | undefined {
  const found = new Map<string, Map<unknown, Entry | null>>()
  for (const row of rows)
    leavesOf(row.item).forEach((value, path) => {
      const values = found.get(path) ?? new Map<unknown, Entry | null>()
      found.set(path, values.set(value, values.has(value) ? null : row))
    })
  return (path, value) => found.get(path)?.get(value)
}

/** Returns the likeness among the `rows` of a list. */
export function likenessOf<Entry extends Row>(child: AnyCrdt, rows: readonly Entry[]): Likeness<Entry> {
  const initial = once(() => leavesOf(child.view(child.bottom)))
  const inRows = once(() => finder(rows))
  const idOf = ({ item }: Entry): unknown => {
    const id = leavesOf(item, '', 1).get('id')
    return id === initial().get('id') ? undefined : id
  }
  /** Without `isUnique`, a row that has no label falls back on the values that it shares with others. */
  function labelsOf(row: Entry, isUnique: boolean): readonly Label[] {
    const id = idOf(row)
    if (id !== undefined) return [['id', id]]
    const written = [...leavesOf(row.item)].filter(([path, value]) => value !== initial().get(path))
    const strings = written.filter(([, value]) => typeof value === 'string')
    const values = strings.length > 0 ? strings : written
    const own = values.filter(label => inRows()(...label))
    return isUnique || own.length > 0 ? own : values
  }
  return {
    pairs(old, wanted) {
      if (old.length === 0 || wanted.length === 0) return []
      const inWanted = finder(wanted)
      return old.flatMap(row =>
        labelsOf(row, true).flatMap(label => {
          const found = inWanted(...label)
          return found ? [[row, found] as const] : []
        }),
      )
    },
    isEdit(old, { item }, isInPlace, isCopied) {
      const isStruct = sourceOf(old.item) !== undefined
      const labels = labelsOf(old, false)
      const leaves = leavesOf(item)
      const changed = labels.filter(([path, value]) => (leaves.get(path) ?? value) !== value)
      if (changed.length > 0 && idOf(old) !== undefined) return false
      // Omitted fields keep their value, so an item that omits all labels can only be an edit.
      if (isStruct && labels.length > 0 && labels.every(([path]) => !leaves.has(path))) return true
      const isReplaced = labels.length > 0 && changed.length === labels.length && !isCopied
      if (!isReplaced) return isInPlace
      // An item that omits fields is a patch. A value in a register can only change as a whole.
      return (
        isInPlace &&
        (isStruct ? Object.keys(old.item as Fields).some(name => !Object.hasOwn(Object(item), name)) : !isMap(old.item))
      )
    },
  }
}

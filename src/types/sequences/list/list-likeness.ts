/**
 * Recognizes a changed row in plain data by its labels: the values that no other row of the list has.
 *
 * A row's label is its `id`. Without one, its labels are its strings, or else its numbers. Initial values do not count.
 */

import { isPlainObject } from '../../../codec/value'
import type { AnyCrdt } from '../../contract'
import { sourceOf } from '../../view-source'

interface Row {
  readonly item: unknown
}

type Label = readonly [path: string, value: unknown]
type Fields = Readonly<Record<string, unknown>>

/** Heuristics that identify rows by their content. */
export interface RowMatcher<Entry> {
  /** Visits each old row with the only item that has one of its labels. */
  eachPair(
    old: readonly Entry[],
    wanted: readonly Entry[],
    visit: (old: Entry, wanted: Entry | undefined) => void,
  ): void
  /** Returns true if an item that stands about where an old row stood is an edit of that row. */
  isEdit(old: Entry, wanted: Entry, isInPlace: boolean, isCopied: boolean): boolean
}

/** Returns true for all but scalars. */
export function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null
}

const isMap = (value: unknown): value is ReadonlyMap<string, unknown> =>
  isObject(value) && typeof value.get === 'function' && typeof value.entries === 'function'

/** Visits the strings and numbers in a record with their paths, down to three levels. */
function eachLeaf(value: unknown, visit: (path: string, leaf: unknown) => void, path = '', depth = 3): void {
  const visitPart = (part: unknown, name: string): void => {
    if (typeof part === 'string' || typeof part === 'number') visit(path + name, part)
    else if (depth > 1 && isObject(part)) eachLeaf(part, visit, `${path}${name}.`, depth - 1)
  }
  if (isMap(value)) for (const [name, part] of value.entries()) visitPart(part, name)
  else if (isPlainObject(value)) for (const name in value as Fields) visitPart((value as Fields)[name], name)
}

function leavesOf(value: unknown): ReadonlyMap<string, unknown> {
  const leaves = new Map<string, unknown>()
  eachLeaf(value, (path, leaf) => leaves.set(path, leaf))
  return leaves
}

/** Returns a function that finds the only row with a value at a path. It knows only the `sought` values. */
function finder<Of>(
  rows: readonly Of[],
  itemOf: (row: Of) => unknown,
  sought: ReadonlySet<unknown>,
): (label: Label) => Of | undefined {
  const found = new Map<string, Of | undefined>()
  for (const row of rows)
    eachLeaf(itemOf(row), (path, value) => {
      const name = sought.has(value) && JSON.stringify([path, value])
      if (name) found.set(name, found.has(name) ? undefined : row)
    })
  return label => found.get(JSON.stringify(label))
}

/** Returns the likeness of the `changed` ones among the `rows` of a list. */
export function rowMatcher<Entry extends Row>(
  child: AnyCrdt,
  rows: readonly unknown[],
  changed: readonly Entry[],
): RowMatcher<Entry> {
  const initial = leavesOf(child.view(child.bottom))
  const values = new Set(changed.flatMap(({ item }) => [...leavesOf(item).values()]))
  const inRows = finder(rows, item => item, values)
  const idOf = ({ item }: Entry): unknown => {
    const id = leavesOf(item).get('id')
    return id === initial.get('id') ? undefined : id
  }
  /** Without `isUnique`, a row that has no label falls back on the values that it shares with other rows. */
  function labelsOf(row: Entry, isUnique: boolean): readonly Label[] {
    const id = idOf(row)
    if (id !== undefined) return [['id', id]]
    const written = [...leavesOf(row.item)].filter(([path, value]) => value !== initial.get(path))
    const strings = written.filter(([, value]) => typeof value === 'string')
    const all = strings.length > 0 ? strings : written
    const own = all.filter(inRows)
    return isUnique || own.length > 0 ? own : all
  }
  return {
    eachPair(old, wanted, visit) {
      const inWanted = finder(wanted, ({ item }) => item, values)
      for (const row of old) for (const label of labelsOf(row, true)) visit(row, inWanted(label))
    },
    isEdit(old, { item }, isInPlace, isCopied) {
      const isStruct = sourceOf(old.item) !== undefined
      const labels = labelsOf(old, false)
      const leaves = leavesOf(item)
      const lost = labels.filter(([path, value]) => (leaves.get(path) ?? value) !== value)
      if (lost.length > 0 && idOf(old) !== undefined) return false
      // Omitted fields keep their value, so an item that omits all labels can only be an edit.
      if (isStruct && labels.length > 0 && labels.every(([path]) => !leaves.has(path))) return true
      const isReplaced = labels.length > 0 && lost.length === labels.length && !isCopied
      if (!isReplaced) return isInPlace
      // An item that omits fields is a patch. A value in a register can only change as a whole.
      return (
        isInPlace &&
        (isStruct ? Object.keys(old.item as Fields).some(name => !Object.hasOwn(Object(item), name)) : !isMap(old.item))
      )
    },
  }
}

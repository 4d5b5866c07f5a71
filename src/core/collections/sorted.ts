/**
 * A persistent sorted list: a B+tree of plain arrays.
 *
 * A short list is just the array of its items, so it costs what an array costs. Any sorted array is a valid list, and
 * its first edit splits it. No node but the root is empty, and an inner root has at least two children. So `length` is
 * 0 or 1 exactly if the list has that many items. Nodes split but never join. Items must not be arrays.
 */
import { countLeading, spliced, withItem } from './arrays'

/** The items of a leaf, or the children of an inner node. All leaves have the same depth. */
export type Sorted<Item> = readonly Item[] | readonly Sorted<Item>[]

/**
 * Selects adjacent items: returns a negative number for an item before them, 0 for one of them, and a positive one
 * after them.
 */
export type Selector<Item> = (item: Item) => number

const slotsMax = 64

/** Returns true if a node has children instead of items. */
export function isInner<Item>(node: Sorted<Item>): node is readonly Sorted<Item>[] {
  return Array.isArray(node[0])
}

/** Returns the first item. O(log n). */
export function firstOf<Item>(list: Sorted<Item> | Item): Item | undefined {
  let first = list
  while (Array.isArray(first)) first = first[0]
  return first as Item | undefined
}

/**
 * Counts the slots that begin before the selection, or before its end. The first child of an inner node always counts.
 */
function countSlots<Item>(node: Sorted<Item>, select: Selector<Item>, isEnd: boolean): number {
  const count = countLeading<unknown>(node, slot => {
    const order = select(firstOf(slot) as Item)
    return isEnd ? order <= 0 : order < 0
  })
  return count || Number(isInner(node))
}

/** Returns the selected items, or all of them. O(log n + found). */
export function itemsOf<Item>(list: Sorted<Item>, select: Selector<Item> = () => 0, found: Item[] = []): Item[] {
  const end = countSlots(list, select, true)
  let at = countSlots(list, select, false)
  if (isInner(list)) for (at--; at < end; at++) itemsOf(list[at] as Sorted<Item>, select, found)
  else for (; at < end; at++) found.push(list[at] as Item)
  return found
}

/** Returns the list with `items` in place of the selected ones. O(log n + removed + added). */
export function replaceItems<Item>(list: Sorted<Item>, select: Selector<Item>, items: readonly Item[]): Sorted<Item> {
  let root: Sorted<Item> = replaced(list, select, items)
  while (root.length > slotsMax) root = split(root, true)
  while (root.length === 1 && isInner(root)) root = root[0] as Sorted<Item>
  return root
}

/** Returns the list with an item appended, or undefined if its last leaf is full. Much quicker than `replaceItems`. */
export function pushItem<Item>(list: Sorted<Item>, item: Item): Sorted<Item> | undefined {
  const { length } = list
  if (!isInner(list)) return length < slotsMax ? spliced(list, length, length, [item]) : undefined
  const child = pushItem(list[length - 1] as Sorted<Item>, item)
  return child && withItem(list, length - 1, child)
}

/** Returns the nodes that replace one node. */
function replaced<Item>(node: Sorted<Item>, select: Selector<Item>, items: readonly Item[]): Sorted<Item>[] {
  const end = countSlots(node, select, true)
  let start = countSlots(node, select, false)
  let middle: readonly unknown[] = items
  if (isInner(node)) {
    middle = replaced(node[--start] as Sorted<Item>, select, items)
    if (end - start > 1) middle = middle.concat(replaced(node[end - 1] as Sorted<Item>, select, []))
  }
  const slots = spliced(node, start, end, middle)
  return split(slots as Sorted<Item>, end === node.length)
}

/** Growth at the end leaves nodes almost full. */
function split<Item>(slots: Sorted<Item>, isAtEnd: boolean): Sorted<Item>[] {
  const { length } = slots
  if (length <= slotsMax) return length === 0 ? [] : [slots]
  const size = isAtEnd ? 56 : 33
  return Array.from({ length: Math.ceil(length / size) }, (_, i) => slots.slice(i * size, (i + 1) * size))
}

/**
 * Returns the items of `b` without the prefix and suffix that it shares with `a`. Some shared items may remain. O(log
 * n) for versions that differ by one edit.
 */
export function unsharedItems<Item>(a: Sorted<Item>, b: Sorted<Item>): Item[] {
  let start = 0
  let endA = a.length
  let endB = b.length
  while (start < endA && a[start] === b[start]) start++
  for (; start < endA && start < endB && a[endA - 1] === b[endB - 1]; endB--) endA--
  const x = a.slice(start, endA)
  const y = b.slice(start, endB)
  const taller = heightOf(x) - heightOf(y)
  // If `a` has many more nodes left than `b`, descending into them would cost more than it can save.
  if (x.length > y.length + 2 || !(isInner(x) || isInner(y))) return itemsOf(y)
  return unsharedItems(taller < 0 ? x : (x.flat() as Sorted<Item>), taller > 0 ? y : (y.flat() as Sorted<Item>))
}

function heightOf<Item>(node: Sorted<Item>): number {
  return isInner(node) ? 1 + heightOf(node[0] as Sorted<Item>) : 0
}

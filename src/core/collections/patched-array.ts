/**
 * Derives the next version of a plain array from the last one, for views that must be real arrays.
 *
 * The engine copies the array in a few nanoseconds per item. Computing every item again takes some hundred times as
 * long.
 */

/**
 * One item that differs, with its index in the old array and in the new one. An index is -1 where the item is absent.
 */
export interface ItemChange<Item> {
  readonly from: number
  readonly to: number
  readonly item: Item
}

/**
 * Returns true if patching is cheaper than visiting `size` items to build the array again. Each change may shift all
 * items.
 */
export function isWorthPatching(size: number, changes: number): boolean {
  return changes <= Math.min(256, 8 + size / 4)
}

/**
 * Returns a copy with the changes, or `items` itself if they change nothing. All other items keep their order.
 */
export function patchedArray<Item>(items: readonly Item[], changes: readonly ItemChange<Item>[]): readonly Item[] {
  if (changes.every(({ from, to, item }) => from === to && (to < 0 || items[to] === item))) return items
  // In V8, `slice` is 30 times slower on a frozen array.
  const next = [...items]
  const entering = changes.filter(({ to }) => to >= 0)
  if (changes.every(({ from, to }) => from === to)) for (const { to, item } of entering) next[to] = item
  else {
    for (const from of changes.map(({ from }) => from).sort((a, b) => b - a)) if (from >= 0) next.splice(from, 1)
    for (const { to, item } of entering.sort((a, b) => a.to - b.to)) next.splice(to, 0, item)
  }
  return next
}

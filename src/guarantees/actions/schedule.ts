/** A persistent priority queue by time, as a leftist heap. Adding an item and removing the first cost O(log n). */

/** The root of the heap, which holds the earliest item. Undefined is the empty queue. */
export type Schedule<Item> = Scheduled<Item> | undefined

interface Scheduled<Item> {
  readonly atMs: number
  /** Orders the items with the same time. */
  readonly order: number
  readonly item: Item
  readonly rank: number
  readonly left: Schedule<Item>
  readonly right: Schedule<Item>
}

function merged<Item>(a: Schedule<Item>, b: Schedule<Item>): Schedule<Item> {
  if (a === undefined || b === undefined) return a ?? b
  if (b.atMs < a.atMs || (b.atMs === a.atMs && b.order < a.order)) return merged(b, a)
  const rest = merged(a.right, b)
  const [left, right] = (a.left?.rank ?? 0) < (rest?.rank ?? 0) ? [rest, a.left] : [a.left, rest]
  return { ...a, rank: (right?.rank ?? 0) + 1, left, right }
}

export const withItem = <Item>(schedule: Schedule<Item>, item: Item, atMs: number, order = 0): Schedule<Item> =>
  merged(schedule, { atMs, order, item, rank: 1, left: undefined, right: undefined })

export const withoutFirst = <Item>({ left, right }: Scheduled<Item>): Schedule<Item> => merged(left, right)

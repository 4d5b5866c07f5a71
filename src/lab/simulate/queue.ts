/** The event queue: a mutable binary heap, ordered by time and then by insertion. */

export const entryKind = { deliver: 0, timer: 1, persisted: 2, request: 3, members: 4, task: 5, served: 6 } as const

export type EntryKind = (typeof entryKind)[keyof typeof entryKind]

/** All kinds share one shape, which keeps access monomorphic over millions of entries. */
export interface Entry {
  at: number
  order: number
  readonly kind: EntryKind
  /** The node concerned, by index. */
  readonly node: number
  /** The sender of a message, or the client, by index. */
  readonly other: number
  /** The number of a message, or the node's `instance` counter, which reveals entries from before a restart. */
  readonly number: number
  readonly body: unknown
  /** The bit to flip in a message, or -1. */
  readonly flip: number
  /** True once a slow node has postponed it. */
  held: boolean
  /** False for a canceled timer. */
  live: boolean
}

class EntryCell implements Entry {
  constructor(
    public at: number,
    public order: number,
    readonly kind: EntryKind,
    readonly node: number,
    readonly other: number,
    readonly number: number,
    readonly body: unknown,
    readonly flip: number,
    public held: boolean,
    public live: boolean,
  ) {}
}

export interface Queue {
  readonly heap: Entry[]
  /** The number of insertions so far. */
  count: number
}

export function emptyQueue(): Queue {
  return { heap: [], count: 0 }
}

export function enqueue(
  queue: Queue,
  at: number,
  kind: EntryKind,
  node: number,
  other: number,
  number: number,
  body: unknown,
  flip = -1,
): Entry {
  const entry = new EntryCell(at, 0, kind, node, other, number, body, flip, false, true)
  insert(queue, entry)
  return entry
}

/** O(log n). */
export function insert(queue: Queue, entry: Entry): void {
  const { heap } = queue
  entry.order = queue.count++
  let index = heap.length
  heap.push(entry)
  while (index > 0) {
    const up = (index - 1) >> 1
    const parent = heap[up] as Entry
    if (!isBefore(entry, parent)) break
    heap[index] = parent
    index = up
  }
  heap[index] = entry
}

/** Removes the earliest entry. O(log n). */
export function dequeue({ heap }: Queue): Entry | undefined {
  const first = heap[0]
  const last = heap.pop()
  if (heap.length === 0 || last === undefined) return first
  let index = 0
  for (;;) {
    let down = index * 2 + 1
    if (down >= heap.length) break
    if (down + 1 < heap.length && isBefore(heap[down + 1] as Entry, heap[down] as Entry)) down++
    const child = heap[down] as Entry
    if (!isBefore(child, last)) break
    heap[index] = child
    index = down
  }
  heap[index] = last
  return first
}

function isBefore(a: Entry, b: Entry): boolean {
  return a.at < b.at || (a.at === b.at && a.order < b.order)
}

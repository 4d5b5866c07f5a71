// The oracle's storage: a list of all writes for each value on the board. A write counts for a replica that knows its
// batch, and knows no batch that removed it.

/** Which batches a replica knows of, by number. */
export type Knows = readonly boolean[]

/** One write. */
export interface Item {
  readonly batch: number
  /** One instance of a replica. Each restart is a new writer. */
  readonly writer: string
  readonly value: number | string | true
  readonly stamp: number
  /** The batches that saw this write and removed or replaced it. */
  readonly takenBy: number[]
}

/** One value: the rule that combines its writes, and those writes in order. */
export interface Cell {
  readonly rule: 'sum' | 'largest' | 'latest' | 'present'
  items: Item[]
}

/** The items that count for a replica. */
export function standing(cell: Cell, knows: Knows): readonly Item[] {
  if (cell.rule === 'sum') return counted(cell, knows).filter(item => !isTaken(item, knows))
  return cell.items.filter(item => knows[item.batch] && !isTaken(item, knows))
}

/** Returns the value that a replica should show, if any. */
export function cellValue(cell: Cell, knows: Knows, items = standing(cell, knows)): Item['value'] | undefined {
  if (items.length === 0) return undefined
  if (cell.rule === 'sum') return items.reduce((total, { value }) => total + (value as number), 0)
  const best = items.reduce<Item | undefined>(
    (winner, item) => (winner && !beats(cell, item, winner) ? winner : item),
    undefined,
  )
  return best?.value
}

/** Adds a write. It replaces those that its writer sees, except in a sum. */
export function write(cell: Cell, knows: Knows, item: Item): void {
  if (cell.rule !== 'sum') take(cell, knows, item.batch)
  cell.items.push(item)
}

/** Removes the writes that the writer sees. */
export function take(cell: Cell, knows: Knows, batch: number): void {
  const shown = standing(cell, knows)
  if (cell.rule !== 'sum') for (const { takenBy } of shown) takenBy.push(batch)
  else {
    // Resetting a sum removes each visible writer's whole running total.
    const writers = new Set(shown.map(({ writer }) => writer))
    for (const { writer, takenBy } of counted(cell, knows)) if (writers.has(writer)) takenBy.push(batch)
  }
}

/** Drops the writes that were removed by a batch that is on all disks. This only saves time. */
export function forget(cell: Cell, isSafe: (batch: number) => boolean): void {
  if (cell.rule === 'sum' || cell.items.length < 20) return
  cell.items = cell.items.filter(({ takenBy }) => !takenBy.some(isSafe))
}

/**
 * Returns the items of a sum that a replica has. Counters send running totals, so an item implies its writer's earlier
 * ones.
 */
function counted({ items }: Cell, knows: Knows): readonly Item[] {
  const newest = new Map<string, number>()
  items.forEach(({ batch, writer }, i) => {
    if (knows[batch]) newest.set(writer, i)
  })
  return items.filter(({ writer }, i) => i <= (newest.get(writer) ?? -1))
}

function isTaken({ takenBy }: Item, knows: Knows): boolean {
  for (const batch of takenBy) if (knows[batch]) return true
  return false
}

function beats({ rule }: Cell, item: Item, other: Item): boolean {
  if (rule === 'largest') return item.value > other.value
  return item.stamp > other.stamp || (item.stamp === other.stamp && item.writer > other.writer)
}

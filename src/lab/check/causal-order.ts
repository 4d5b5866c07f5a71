/**
 * Causal order (CO): the transitive closure of program order and reads-from.
 *
 * It is stored as one vector clock per operation, which takes n · p numbers for n operations of p processes.
 */
import type { RegisterNode, Registers } from './causal-registers'
import { countWhere, entryOf } from './collections'

/** A partial order as vector clocks: the first `row(at)[by]` operations of process `by` precede operation `at`. */
export interface Rows {
  readonly row: (at: number) => Int32Array
}

export interface CausalOrder extends Rows {
  /** The operations on or after a cycle. */
  readonly unsorted: readonly RegisterNode[]
}

/** An order between two writes that a read forces, in addition to causal order. */
export interface Edge {
  readonly from: RegisterNode
  readonly to: RegisterNode
  /** The read that forces it. */
  readonly because: RegisterNode
  /** The number of edges found before it. Only those may be used to explain it. */
  readonly rank: number
}

/** O(n · p). */
export function causalOrder(registers: Registers): CausalOrder {
  const width = registers.chains.length
  const cells = new Int32Array(registers.nodes.length * width)
  const row = (at: number) => cells.subarray(at * width, (at + 1) * width)
  const { sorted, unsorted } = sortedBy(registers, [])
  for (const node of sorted) {
    const own = row(node.at)
    for (const before of causesOf(registers, node)) raise(own, row(before.at), before)
  }
  return { row, unsorted }
}

/** Merges `node` and its clock `before` into `row`. Returns true if `row` changed. O(p). */
export function raise(row: Int32Array, before: Int32Array, node: RegisterNode): boolean {
  let grown = false
  for (let by = 0; by < row.length; by++) {
    const count = by === node.by ? Math.max(node.index + 1, before[by] as number) : (before[by] as number)
    if (count <= (row[by] as number)) continue
    row[by] = count
    grown = true
  }
  return grown
}

export function precedes(order: Rows, a: RegisterNode, b: RegisterNode): boolean {
  return (order.row(b.at)[a.by] as number) > a.index
}

/** Returns the last of one process's `writes` that precedes `node`. O(log n). */
export function lastBefore(order: Rows, writes: readonly RegisterNode[], node: RegisterNode): RegisterNode | undefined {
  const count = order.row(node.at)[(writes[0] as RegisterNode).by] as number
  return writes[countWhere(writes, write => write.index < count) - 1]
}

/** Sorts topologically by causal order and `edges`. Operations on or after a cycle stay `unsorted`. O(n + e). */
export function sortedBy(
  registers: Registers,
  edges: readonly Edge[],
): Record<'sorted' | 'unsorted', readonly RegisterNode[]> {
  const { nodes, chains } = registers
  const after = new Map<RegisterNode, RegisterNode[]>()
  const waits = new Int32Array(nodes.length)
  for (const node of nodes) waits[node.at] = causesOf(registers, node).length
  for (const { from, to } of edges) {
    entryOf(after, from).push(to)
    waits[to.at]!++
  }
  const sorted = nodes.filter(({ at }) => waits[at] === 0)
  const release = (node: RegisterNode) => {
    if (--waits[node.at]! === 0) sorted.push(node)
  }
  // The loop also visits the nodes that `release` appends.
  for (const node of sorted) {
    const next = (chains[node.by] as readonly RegisterNode[])[node.index + 1]
    if (next !== undefined) release(next)
    node.readers.forEach(release)
    after.get(node)?.forEach(release)
  }
  return { sorted, unsorted: nodes.filter(({ at }) => waits[at] !== 0) }
}

/** Returns the direct predecessors: the previous operation of the process, and the write that was read. */
export function causesOf({ chains }: Registers, node: RegisterNode): readonly RegisterNode[] {
  const last = (chains[node.by] as readonly RegisterNode[])[node.index - 1]
  const causes = last === undefined ? [] : [last]
  if (typeof node.from === 'object') causes.push(node.from)
  return causes
}

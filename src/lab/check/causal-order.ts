/**
 * Builds the graph of a register history and its causal order (CO): the transitive closure of program order and
 * reads-from.
 *
 * The order is stored as one vector clock per operation, which takes n · p numbers for n operations of p processes.
 *
 * An *unknown* operation may or may not have taken effect, as after a timeout.
 */

import { jsonText } from '../../codec/byte-values'
import { show } from '../../core/base/error'
import { entryOf, groupBy, groupsOf } from './collections'
import { type History, isOk, isRead, isWrite, type Operation, operationText, refuse } from './history'
import { requireValue, wellFormed } from './validation'

// The graph has the program order, and the write that each read returns.
//
// Times only order the operations within a process. Failed operations, unanswered reads and unknown writes that were
// never read are dropped.

export interface RegisterNode {
  readonly operation: Operation
  /** The index in `nodes`. */
  readonly at: number
  /** The index of its process in `chains`. The next property is its position in that chain. */
  readonly by: number
  readonly index: number
  readonly writes: boolean
  /** For a read, the write that it returned. `nowhere` means that the value was never written. */
  from: RegisterNode | 'initial' | 'nowhere'
  /** For a write, the reads that returned it. */
  readonly readers: RegisterNode[]
}

export interface Registers {
  readonly nodes: readonly RegisterNode[]
  /** The operations of each process in program order. */
  readonly chains: readonly (readonly RegisterNode[])[]
  /** For each key, the writes of each process that wrote it, in program order. */
  readonly writers: ReadonlyMap<string, readonly (readonly RegisterNode[])[]>
  /** The failed writes by key and value. */
  readonly failed: ReadonlyMap<string, Operation>
}

/** Identifies a value of a key. Values are compared as JSON. */
function valueName(key: string, value: unknown): string {
  return (typeof value === 'object' ? jsonText : JSON.stringify)([key, value ?? null]) as string
}

/**
 * `initial` is the value of a register before its first write. O(n log n).
 *
 * @throws InvariantError `argument` for a malformed history, operations other than `read` and `write`, or a write of
 * a duplicate or the initial value.
 */
export function registersOf(history: History, initial: unknown): Registers {
  const operations = wellFormed(history)
  for (const operation of operations) {
    if (!isRead(operation) && !isWrite(operation))
      refuse(
        `Causal check: operations must be "read" or "write", got "${operationText(operation)}". ` +
          'Use checkCausalDots for other objects.',
      )
    requireValue(operation)
  }
  const { written, failed } = indexWrites(operations.filter(isWrite), initial)
  const read = new Set(operations.filter(isRead).filter(isOk).map(valueId))
  const nodes: RegisterNode[] = []
  const chains = new Map<string, RegisterNode[]>()
  const writeNodes = new Map<Operation | undefined, RegisterNode>()
  for (const operation of operations) {
    const writes = isWrite(operation)
    const hadEffect = isOk(operation) || (writes && operation.outcome === 'unknown' && read.has(valueId(operation)))
    if (!hadEffect) continue
    const chain = entryOf(chains, operation.process)
    const by = chain[0]?.by ?? chains.size - 1
    const node: RegisterNode = {
      operation,
      at: nodes.length,
      by,
      index: chain.length,
      writes,
      from: 'nowhere',
      readers: [],
    }
    nodes.push(node)
    chain.push(node)
    if (writes) writeNodes.set(operation, node)
  }
  for (const node of nodes) {
    if (node.writes) continue
    const value = valueId(node.operation)
    const write = writeNodes.get(written.get(value))
    write?.readers.push(node)
    node.from = write ?? (value === valueName(node.operation.key, initial) ? 'initial' : 'nowhere')
  }
  const writesByKey = groupBy(writeNodes.values(), node => node.operation.key)
  const writers = new Map([...writesByKey].map(([key, writes]) => [key, groupsOf(writes, node => node.by)]))
  return { nodes, chains: [...chains.values()], writers, failed }
}

/** Indexes the failed writes and all other writes by `valueId`. Throws unless the latter are unique. */
function indexWrites(writes: History, initial: unknown) {
  const written = new Map<string, Operation>()
  const failed = new Map<string, Operation>()
  for (const write of writes) {
    const value = valueId(write)
    const other = written.get(value)
    if (write.outcome === 'failed') failed.set(value, write)
    else if (other || value === valueName(write.key, initial)) {
      const what = other ? `"${operationText(other)}"` : `the initial ${show(initial ?? null)}`
      refuse(
        'Causal check: the values written to a key must be unique and differ from the initial value, ' +
          `got "${operationText(write)}" and ${what}. Write unique values.`,
      )
    } else written.set(value, write)
  }
  return { written, failed }
}

/** Identifies the value that an operation reads or writes. */
export function valueId(operation: Operation): string {
  return valueName(operation.key, isRead(operation) ? operation.output : operation.input)
}

/** Returns the writes to the key of `read`, by process. */
export function writersOf({ writers }: Registers, read: RegisterNode): readonly (readonly RegisterNode[])[] {
  return writers.get(read.operation.key) ?? []
}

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
  // The innermost loop of all causal checks, where the callback of `countWhere` is too slow.
  let low = 0
  let high = writes.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((writes[middle] as RegisterNode).index < count) low = middle + 1
    else high = middle
  }
  return writes[low - 1]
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

/**
 * Turns a register history into the graph of the causal checkers: program order, and the write that each read returns.
 *
 * Times only order the operations within a process. Failed operations, unanswered reads and unknown writes that were
 * never read are dropped.
 */

import { jsonText } from '../../codec/byte-values'
import { show } from '../../core/base/error'
import { entryOf, groupBy, groupsOf } from './collections'
import { requireValue } from './completeness'
import { type History, isOk, isRead, isWrite, type Operation, operationText, refuse } from './history'
import { wellFormed } from './well-formed'

export interface RegisterNode {
  readonly operation: Operation
  /** The index in `nodes`. */
  readonly at: number
  /** The index of its process in `chains`, followed by its position in that chain. */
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
export function valueName(key: string, value: unknown): string {
  return (typeof value === 'object' ? jsonText : JSON.stringify)([key, value ?? null]) as string
}

/**
 * `initial` is the value of a register before its first write. O(n log n).
 *
 * @throws InvariantError `argument` when it is no history, has operations other than `read` and `write`, or a value is
 * written twice to one key or is the initial one.
 */
export function registersOf(history: History, initial: unknown): Registers {
  const operations = wellFormed(history)
  for (const operation of operations) {
    if (!isRead(operation) && !isWrite(operation))
      refuse(
        `Causal check: operations must be "read" or "write", got "${operationText(operation)}". Use checkCausalDots for other objects.`,
      )
    requireValue(operation)
  }
  const failed = checkWrites(operations.filter(isWrite), initial)
  const read = new Set(operations.filter(isRead).filter(isOk).map(valueId))
  const nodes: RegisterNode[] = []
  const chains = new Map<string, RegisterNode[]>()
  const written = new Map<string, RegisterNode>()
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
    if (writes) written.set(valueId(operation), node)
  }
  for (const node of nodes) {
    if (node.writes) continue
    const value = valueId(node.operation)
    const write = written.get(value)
    write?.readers.push(node)
    node.from = write ?? (value === valueName(node.operation.key, initial) ? 'initial' : 'nowhere')
  }
  const writesByKey = groupBy(written.values(), node => node.operation.key)
  const writers = new Map([...writesByKey].map(([key, writes]) => [key, groupsOf(writes, node => node.by)]))
  return { nodes, chains: [...chains.values()], writers, failed }
}

/** Throws unless the values are unique. Returns the failed writes by `valueId`. */
function checkWrites(writes: History, initial: unknown): ReadonlyMap<string, Operation> {
  const written = new Map<string, Operation>()
  const failed = new Map<string, Operation>()
  for (const write of writes) {
    const value = valueId(write)
    const other = written.get(value)
    if (write.outcome === 'failed') failed.set(value, write)
    else if (other || value === valueName(write.key, initial)) {
      const what = other ? `"${operationText(other)}"` : `the initial ${show(initial ?? null)}`
      refuse(
        `Causal check: the values written to a key must be unique and differ from the initial value, got "${operationText(write)}" and ${what}. Write unique values.`,
      )
    } else written.set(value, write)
  }
  return failed
}

/** Identifies the value that an operation reads or writes. */
export function valueId(operation: Operation): string {
  return valueName(operation.key, isRead(operation) ? operation.output : operation.input)
}

/** Returns the writes to the key of `read`, by process. */
export function writersOf({ writers }: Registers, read: RegisterNode): readonly (readonly RegisterNode[])[] {
  return writers.get(read.operation.key) ?? []
}

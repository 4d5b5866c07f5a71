/** Finds and explains the "bad patterns" of Bouajjani et al. Each function returns the first occurrence. */

import {
  type CausalOrder,
  causesOf,
  type Edge,
  lastBefore,
  precedes,
  type RegisterNode,
  type Registers,
  sortedBy,
  valueId,
  writersOf,
} from './causal-order'
import { groupBy } from './collections'
import { operationText } from './history'

export interface Occurrence {
  readonly nodes: Iterable<RegisterNode>
  readonly explanation: string
}

const nodeText = ({ operation }: RegisterNode): string => operationText(operation)

/** Finds a read of a value that was never written. O(n). */
export function thinAirRead({ nodes, failed }: Registers): Occurrence | undefined {
  const read = nodes.find(node => node.from === 'nowhere' && !node.writes)
  if (read === undefined) return
  const refused = failed.get(valueId(read.operation))
  const but = refused === undefined ? '' : `, except by ${operationText(refused)}, which had no effect`
  return {
    nodes: [read],
    explanation: `${nodeText(read)} returned a value that was never written${but}.`,
  }
}

/** Finds a cycle in causal order. O(n). */
export function cyclicCo(registers: Registers, order: CausalOrder): Occurrence | undefined {
  return cycleAmong(registers, order.unsorted, [], 'These operations form a causal cycle')
}

/** Finds a read of the initial value that causally follows a write. O(reads · p · log n). */
export function writeCoInitRead(registers: Registers, order: CausalOrder): Occurrence | undefined {
  for (const read of registers.nodes) {
    if (read.from !== 'initial') continue
    for (const writes of writersOf(registers, read)) {
      const write = writes[0] as RegisterNode
      if (precedes(order, write, read)) return initReadAfter(registers, write, read, [])
    }
  }
  return
}

/** Explains why `read` must not return the initial value after `write`. */
export function initReadAfter(
  registers: Registers,
  write: RegisterNode,
  read: RegisterNode,
  edges: readonly Edge[],
): Occurrence {
  const claim = `${nodeText(read)} returned the initial value, although ${nodeText(write)} comes before it`
  return explainPath(registers, write, read, edges, claim)
}

/** Finds a read of an overwritten value. O(reads · p · log n). */
export function writeCoRead(registers: Registers, order: CausalOrder): Occurrence | undefined {
  for (const { from: later, to: returned, because: read } of conflictsOf(registers, order)) {
    if (!precedes(order, returned, later)) continue
    const paths = [pathOf(registers, returned, later, []), pathOf(registers, later, read, [])]
    const explanation =
      `${nodeText(read)} returned a value that had been overwritten by ${nodeText(later)}: ` +
      `${paths.map(pathText).join('; ')}.`
    return { nodes: reasonsOf(registers, paths, []).nodes, explanation }
  }
  return
}

/** Finds a cycle in the order that resolves conflicts between writes. O(reads · p · log n). */
export function cyclicCf(registers: Registers, order: CausalOrder): Occurrence | undefined {
  const edges = conflictsOf(registers, order)
  const { unsorted } = sortedBy(registers, edges)
  return cycleAmong(registers, unsorted, edges, 'So no order of the writes is valid')
}

/** Every other write that a read had seen must be ordered before the write that it returned. */
function conflictsOf(registers: Registers, order: CausalOrder): readonly Edge[] {
  const edges: Edge[] = []
  for (const because of registers.nodes) {
    const to = because.from
    if (typeof to !== 'object') continue
    for (const writes of writersOf(registers, because)) {
      // The last write of each process is enough, because its earlier ones precede it.
      const from = lastBefore(order, writes, because)
      if (from !== undefined && from !== to) edges.push({ from, to, because, rank: 0 })
    }
  }
  return edges
}

/** Walks backwards through the operations that a topological sort left over, until one repeats. O(n + e). */
function cycleAmong(
  registers: Registers,
  unsorted: readonly RegisterNode[],
  edges: readonly Edge[],
  claim: string,
): Occurrence | undefined {
  if (unsorted.length === 0) return
  const left = new Set(unsorted)
  const before = new Map<RegisterNode, RegisterNode>()
  for (const { from, to } of edges) if (left.has(from)) before.set(to, from)
  const back = (node: RegisterNode) =>
    (causesOf(registers, node).find(cause => left.has(cause)) ?? before.get(node)) as RegisterNode
  const visited = new Set<RegisterNode>()
  let node = unsorted[0] as RegisterNode
  for (; !visited.has(node); node = back(node)) visited.add(node)
  // Every cycle goes through a write, since only writes lead from one process to another.
  while (!node.writes) node = back(node)
  return explainPath(registers, node, node, edges, claim)
}

/** Supports `claim` with the shortest path between two operations. O(n + e). */
export function explainPath(
  registers: Registers,
  start: RegisterNode,
  end: RegisterNode,
  edges: readonly Edge[],
  claim: string,
): Occurrence {
  const path = pathOf(registers, start, end, edges)
  const { nodes, sentences } = reasonsOf(registers, [path], edges)
  return { nodes, explanation: [...sentences, `${claim}: ${pathText(path)}.`].join(' ') }
}

/**
 * Collects the operations on `paths`, and explains each forced edge (an order of two writes that a read implies) on
 * them recursively.
 */
function reasonsOf(registers: Registers, paths: readonly (readonly PathStep[])[], edges: readonly Edge[]) {
  const nodes = new Set<RegisterNode>()
  const sentences: string[] = []
  const explained = new Set<Edge>()
  const take = (path: readonly PathStep[]) => {
    for (const { node, how } of path) {
      nodes.add(node)
      if (typeof node.from === 'object') nodes.add(node.from)
      if (typeof how === 'object' && !explained.has(how)) explain(how)
    }
  }
  const explain = (edge: Edge) => {
    explained.add(edge)
    const read = edge.because
    const path = pathOf(registers, edge.from, read, edges.slice(0, edge.rank))
    take(path)
    nodes.add(edge.to)
    sentences.push(
      `${nodeText(edge.from)} comes before ${nodeText(edge.to)}, ` +
        `since ${nodeText(read)} returned the latter and had seen the former: ${pathText(path)}.`,
    )
  }
  paths.forEach(take)
  return { nodes, sentences }
}

/** One step of a path. A step in program order may skip operations. */
export interface PathStep {
  readonly node: RegisterNode
  /** The relation that leads to this node. */
  readonly how: 'start' | 'program order' | 'reads' | Edge
}

/** Finds a shortest path by breadth-first search, or a cycle if `start` is `end`. It must exist. O(n + e). */
function pathOf(
  registers: Registers,
  start: RegisterNode,
  end: RegisterNode,
  edges: readonly Edge[],
): readonly PathStep[] {
  const reached = new Map<RegisterNode, readonly [from: RegisterNode, how: PathStep['how']]>()
  const outgoing = groupBy(edges, edge => edge.from)
  // For each process, the position from which all its operations have been reached.
  const seen = registers.chains.map(chain => chain.length)
  const queue = [start]
  const reach = (node: RegisterNode, from: RegisterNode, how: PathStep['how']) => {
    if (reached.has(node)) return
    reached.set(node, [from, how])
    queue.push(node)
  }
  for (let i = 0; i < queue.length && !reached.has(end); i++) {
    const node = queue[i] as RegisterNode
    for (const reader of node.readers) reach(reader, node, 'reads')
    for (const edge of outgoing.get(node) ?? []) reach(edge.to, node, edge)
    const chain = registers.chains[node.by] as readonly RegisterNode[]
    const until = seen[node.by] as number
    for (let index = node.index + 1; index < until; index++) {
      reach(chain[index] as RegisterNode, node, 'program order')
    }
    seen[node.by] = Math.min(until, node.index + 1)
  }
  const steps: PathStep[] = []
  let node = end
  do {
    const [from, how] = reached.get(node)!
    steps.push({ node, how })
    node = from
  } while (node !== start)
  return [{ node: start, how: 'start' }, ...steps.reverse()]
}

function pathText(path: readonly PathStep[]): string {
  return path
    .map(({ node, how }) => {
      const text = nodeText(node)
      if (how === 'start') return text
      if (how === 'program order') return `, then ${text}`
      return how === 'reads' ? `, seen by ${text}` : `, hence before ${text}`
    })
    .join('')
}

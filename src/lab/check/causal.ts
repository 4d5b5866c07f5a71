/**
 * Checks three levels of causal consistency for registers, by looking for forbidden patterns. Real time is ignored. For
 * other objects, see `causal-dots.ts`.
 */

import { getOrAdd } from '../../core/base/objects'
import {
  type CausalOrder,
  causalOrder,
  type Edge,
  lastBefore,
  precedes,
  type RegisterNode,
  type Registers,
  raise,
  registersOf,
  valueId,
  writersOf,
} from './causal-order'
import {
  cyclicCf,
  cyclicCo,
  explainPath,
  initReadAfter,
  type Occurrence,
  thinAirRead,
  writeCoInitRead,
  writeCoRead,
} from './causal-patterns'
import { defined, entryOf } from './collections'
import { byCall, type History, isRead, isWrite, type Operation } from './history'
import { smallestPart } from './shrink-history'
import { satisfied, type Verdict, violation } from './verdict'

/**
 * A level of causal consistency. `CM` and `CCv` each imply `CC`, but not each other.
 *
 * - `CC` (causal consistency): each read is consistent with its causal past.
 * - `CM` (causal memory): one order of writes explains all reads of a process.
 * - `CCv` (causal convergence): all processes order concurrent writes alike, as in a last-writer-wins store.
 */
export type CausalLevel = 'CC' | 'CM' | 'CCv'

/** An anomaly of causal consistency, named as in Bouajjani et al., "On Verifying Causal Consistency" (POPL 2017). */
export type CausalPattern =
  | 'ThinAirRead'
  | 'CyclicCO'
  | 'WriteCOInitRead'
  | 'WriteCORead'
  | 'WriteHBInitRead'
  | 'CyclicHB'
  | 'CyclicCF'

/** Options of {@link checkCausal} and {@link causalReport}. */
export interface CausalOptions {
  /** The value of a register before its first write. Default: null. */
  readonly initial?: unknown
}

/** The causal levels that a history satisfies, and the anomalies found. */
export interface CausalReport {
  readonly holds: readonly CausalLevel[]
  /**
   * The anomalies found. Implied ones are omitted: those of CM and CCv if CC fails, and all but `ThinAirRead` next to
   * `CyclicCO`.
   */
  readonly patterns: readonly CausalPattern[]
}

const guarantees = { CC: 'causal consistency', CM: 'causal memory', CCv: 'causal convergence' } as const

/** Larger violations are not shrunk, because that takes one check per operation. */
const shrinkMax = 300

// Bouajjani, Enea, Guerraoui, Hamza, "On Verifying Causal Consistency", POPL 2017, section 5. We keep causal order as
// vectors instead of matrices, and check causal memory only at the last operation of each process. Causal order is the
// transitive closure of program order (by call time) and reads-from. Reading a failed write is a `ThinAirRead`. An
// unknown write counts if it was read. Unanswered reads are ignored. Values are compared as JSON.
/**
 * Checks `read` and `write` operations on registers for causal consistency, causal memory or causal convergence.
 *
 * Each process is a session, and all keys are checked together. `anomaly` is a {@link CausalPattern}. For n operations
 * and p processes, `CC` and `CCv` take O(n · p) time and space. `CM` is usually close to that, and O(n² · p²) at worst.
 *
 * @throws InvariantError `argument` if the history is malformed, has other operations, or writes a repeated or initial
 * value to a key.
 *
 * @example
 * ```ts
 * import { checkCausal, type Operation } from 'meldkit/check'
 *
 * const done = { key: 'x', outcome: 'ok' } as const
 * const history: Operation[] = [
 *   { ...done, process: 'alice', name: 'write', input: 1, call: 0, return: 1 },
 *   { ...done, process: 'bob', name: 'write', input: 2, call: 0, return: 1 },
 *   { ...done, process: 'alice', name: 'read', output: 2, call: 2, return: 3 },
 *   { ...done, process: 'bob', name: 'read', output: 1, call: 2, return: 3 },
 * ]
 * checkCausal(history, 'CM').kind // => 'ok'
 * const verdict = checkCausal(history, 'CCv')
 * verdict.kind === 'violation' && verdict.anomaly // => 'CyclicCF'
 * ```
 *
 * @see docs/check.md
 */
export function checkCausal(history: History, level: CausalLevel, options: CausalOptions = {}): Verdict {
  const { initial } = options
  const guarantee = guarantees[level]
  const registers = registersOf(history, initial)
  const steps = registers.nodes.length * registers.chains.length
  const found = firstPattern(registers, level)
  if (found === undefined) return satisfied(history, guarantee, steps)
  const [anomaly, whole] = found
  const operations = byCall([...whole.nodes].map(node => node.operation))
  const again = (part: History) => {
    const [pattern, occurrence] = firstPattern(registersOf(part, initial), level) ?? []
    return pattern === anomaly ? occurrence : undefined
  }
  const fails = (rest: History) => again(rest) !== undefined
  const part = operations.length > shrinkMax ? operations : smallestPart(operations, fails, without)
  // The first explanation may mention operations that shrinking removed.
  const { explanation } = (part.length < operations.length && again(part)) || whole
  return violation(guarantee, steps, { anomaly, operations: part, explanation })
}

/**
 * Reports which of the three causal levels a history satisfies. Costs and throws like three calls of
 * {@link checkCausal}.
 *
 * @example
 * ```ts
 * import { causalReport } from 'meldkit/check'
 *
 * const thin = { process: 'alice', key: 'x', name: 'read', output: 7, outcome: 'ok', call: 0, return: 1 } as const
 * causalReport([thin]) // => { holds: [], patterns: ['ThinAirRead'] }
 * causalReport([]).holds // => ['CC', 'CM', 'CCv']
 * ```
 */
export function causalReport(history: History, { initial }: CausalOptions = {}): CausalReport {
  const registers = registersOf(history, initial)
  const order = causalOrder(registers)
  const basic = basicPatterns(registers, order)
  if (basic.length > 0) return { holds: [], patterns: basic.map(([pattern]) => pattern) }
  const memory = memoryPatterns(registers, order)
  const converges = cyclicCf(registers, order) === undefined
  const patterns = Object.keys(memory) as CausalPattern[]
  return {
    holds: ['CC', ...(patterns.length === 0 ? ['CM' as const] : []), ...(converges ? ['CCv' as const] : [])],
    patterns: converges ? patterns : [...patterns, 'CyclicCF'],
  }
}

type Found = readonly [pattern: CausalPattern, occurrence: Occurrence]

function firstPattern(registers: Registers, level: CausalLevel): Found | undefined {
  const order = causalOrder(registers)
  const [basic] = basicPatterns(registers, order)
  if (basic !== undefined || level === 'CC') return basic
  if (level === 'CCv') return occurring({ CyclicCF: cyclicCf(registers, order) })[0]
  // Listing `WriteHBInitRead` first makes it the reported pattern if several occur.
  return occurring({ WriteHBInitRead: undefined, ...memoryPatterns(registers, order) })[0]
}

function basicPatterns(registers: Registers, order: CausalOrder): readonly Found[] {
  const cycle = cyclicCo(registers, order)
  return occurring({
    ThinAirRead: thinAirRead(registers),
    CyclicCO: cycle,
    // These two need an acyclic order.
    ...(!cycle && { WriteCOInitRead: writeCoInitRead(registers, order), WriteCORead: writeCoRead(registers, order) }),
  })
}

function occurring(patterns: { readonly [Pattern in CausalPattern]?: Occurrence | undefined }): readonly Found[] {
  return Object.entries(defined(patterns)) as [CausalPattern, Occurrence][]
}

/** Removes a write together with its reads, so that a valid history stays valid. */
function without(part: History, operation: Operation): History {
  const readsIt = (other: Operation) => isWrite(operation) && isRead(other) && valueId(other) === valueId(operation)
  return part.filter(other => other !== operation && !readsIt(other))
}

// Causal memory also requires that each process sees all writes in one order (HB, for "happens before").
//
// That order contains causal order and the edges that the process's reads force: a write that a read had seen precedes
// the write that it returned. Each edge can force more, so we iterate to a fixed point. Only the last operation of a
// process is checked, because it has seen the most.

export interface MemoryPatterns {
  readonly WriteHBInitRead?: Occurrence
  readonly CyclicHB?: Occurrence
}

/** O(reads · p · log n), plus p each time that a forced edge raises the clock of an operation. */
function memoryPatterns(registers: Registers, order: CausalOrder): MemoryPatterns {
  let found: MemoryPatterns = {}
  for (const chain of registers.chains) found = { ...patternsFor(registers, order, chain), ...found }
  return found
}

function patternsFor(registers: Registers, order: CausalOrder, chain: readonly RegisterNode[]): MemoryPatterns {
  const { edges, cyclic, late } = forcedOrder(registers, order, chain)
  const claim = `No order of the writes explains the reads of ${chain[0]?.operation.process}`
  return {
    ...(late && { WriteHBInitRead: initReadAfter(registers, late[0], late[1], edges) }),
    ...(cyclic && { CyclicHB: explainPath(registers, cyclic, cyclic, edges, claim) }),
  }
}

/** Returns the forced `edges` of one process, a write on a cycle, and a `late` read of the initial value. */
function forcedOrder(registers: Registers, order: CausalOrder, chain: readonly RegisterNode[]) {
  const rows = rowsOver(order)
  const last = chain[chain.length - 1] as RegisterNode
  const known = order.row(last.at)
  const edges: Edge[] = []
  const successors = new Map<RegisterNode, RegisterNode[]>()
  const queue: RegisterNode[] = []
  let cyclic: RegisterNode | undefined
  let late: readonly [write: RegisterNode, read: RegisterNode] | undefined

  const put = (before: RegisterNode, node: RegisterNode) => {
    if (!rows.put(before, node)) return
    if (node.writes && precedes(rows, node, node)) cyclic ??= node
    queue.push(node)
  }
  const addForcedEdges = (read: RegisterNode) => {
    for (const writes of writersOf(registers, read)) {
      const from = lastBefore(rows, writes, read)
      if (from === undefined || from === read.from) continue
      if (read.from === 'initial') late ??= [from, read]
      if (typeof read.from !== 'object' || precedes(rows, from, read.from)) continue
      edges.push({ from, to: read.from, because: read, rank: edges.length })
      entryOf(successors, from).push(read.from)
      put(from, read.from)
    }
  }
  const propagate = () => {
    for (let node = queue.pop(); node !== undefined; node = queue.pop()) {
      if (node.by === last.by && !node.writes) addForcedEdges(node)
      const next = (registers.chains[node.by] as readonly RegisterNode[])[node.index + 1]
      const after = next === undefined ? node.readers : [next, ...node.readers]
      for (const to of after) if (to === last || to.index < (known[to.by] as number)) put(node, to)
      for (const to of successors.get(node) ?? []) put(node, to)
    }
  }
  for (const node of chain) {
    if (node.writes) continue
    addForcedEdges(node)
    propagate()
  }
  return { edges, cyclic, late }
}

/** A copy-on-write view of the clocks of `order`. */
function rowsOver(order: CausalOrder) {
  const own = new Map<number, Int32Array>()
  const row = (at: number) => own.get(at) ?? order.row(at)
  const put = (before: RegisterNode, node: RegisterNode): boolean => {
    if (includes(row(node.at), row(before.at), before)) return false
    const grown = getOrAdd(own, node.at, () => order.row(node.at).slice())
    return raise(grown, row(before.at), before)
  }
  return { row, put }
}

function includes(row: Int32Array, before: Int32Array, node: RegisterNode): boolean {
  if ((row[node.by] as number) <= node.index) return false
  for (let by = 0; by < row.length; by++) if ((row[by] as number) < (before[by] as number)) return false
  return true
}

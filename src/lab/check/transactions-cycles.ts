/**
 * Finds the weakest dependency cycle: the shortest of those that the most isolation levels forbid.
 *
 * Detection is exact and linear. Finding the shortest cycle takes one search per transaction, so that work is limited.
 *
 * A *hub* is an auxiliary node that replaces the many edges between two groups of transactions.
 */
import { type Dependencies, edgeKind, type KeptOrder } from './transactions-graph'

export interface CycleStep {
  readonly from: number
  readonly to: number
  readonly kind: number
  /** The index of the list that causes the dependency, or -1. */
  readonly list: number
}

/** `name` is the anomaly in Adya's and Elle's terms, such as `G1c`. */
export interface Cycle {
  readonly name: string
  readonly steps: readonly CycleStep[]
}

/**
 * The cycles that a level forbids: without anti-dependency (`rw`) edges (`values`), without adjacent ones (`apart`), or
 * `all`.
 */
export type Forbidden = 'values' | 'apart' | 'all'

const { ww, wr, rw, process: session, realtime, out } = edgeKind

/** The total step limit of the searches for short cycles. */
const workMax = 5_000_000

/** Returns the subgraph that must be acyclic. */
export function forbiddenWalks(graph: Dependencies, forbidden: Forbidden): Walks {
  const kinds = ww | wr | session | realtime | (forbidden === 'values' ? 0 : rw)
  return walksOf(graph, kinds, forbidden === 'apart')
}

export function hasCycle({ sizes }: Walks): boolean {
  return sizes.some(size => size > 1)
}

/** Prefers cycles of data dependencies to those that need process order or real time. */
export function weakestCycle(graph: Dependencies, forbidden: Forbidden, kept?: KeptOrder): Cycle | undefined {
  const work = { left: workMax }
  for (const order of kept === undefined ? [0] : [0, edgeKind[kept]]) {
    const steps =
      shortestCycle(walksOf(graph, order | ww), work) ??
      shortestCycle(walksOf(graph, order | ww | wr), work) ??
      (forbidden === 'values' ? undefined : apartCycle(graph, order | ww | wr, work)) ??
      (forbidden === 'all' ? shortestCycle(walksOf(graph, order | ww | wr | rw), work) : undefined)
    if (steps !== undefined) return { name: nameOf(steps), steps }
  }
  return
}

function nameOf(steps: readonly CycleStep[]): string {
  const count = (wanted: number) => steps.filter(({ kind }) => kind === wanted).length
  const isApart = steps.every(({ kind }, i) => kind !== rw || steps[(i + 1) % steps.length]?.kind !== rw)
  const ofRw = count(rw) === 1 ? 'G-single' : isApart ? 'G-nonadjacent' : 'G2'
  const name = count(rw) > 0 ? ofRw : count(wr) > 0 ? 'G1c' : 'G0'
  return `${name}${count(session) > 0 ? '-process' : ''}${count(realtime) > 0 ? '-realtime' : ''}`
}

/** Finds a cycle without adjacent `rw` edges, preferably with a single one. */
function apartCycle(graph: Dependencies, others: number, work: Work): readonly CycleStep[] | undefined {
  const walks = walksOf(graph, others | rw, true)
  if (!hasCycle(walks)) return
  const back = walksOf(graph, others)
  let best: readonly CycleStep[] | undefined
  for (let edge = 0; edge < graph.kind.length && work.left > 0 && best?.length !== 2; edge++) {
    const start = graph.from[edge] as number
    if (graph.kind[edge] !== rw || !isOnCycle(walks, 2 * start)) continue
    const path = shortestPath(back, 2 * (graph.to[edge] as number), 2 * start, roundsUnder(best), work)
    const found = path && cycleSteps(graph, [edge, ...path])
    if (found !== undefined && (best === undefined || found.length < best.length)) best = found
  }
  return best ?? shortestCycle(walks, work)
}

function shortestCycle(walks: Walks, work: Work): readonly CycleStep[] | undefined {
  let best: readonly CycleStep[] | undefined
  if (!hasCycle(walks)) return
  for (let at = 0; at < walks.graph.transactions && best?.length !== 2; at++) {
    if (best !== undefined && work.left <= 0) break
    if (!isOnCycle(walks, 2 * at)) continue
    const path = shortestPath(walks, 2 * at, 2 * at, roundsUnder(best), work)
    if (path !== undefined) best = cycleSteps(walks.graph, path)
  }
  return best
}

/** Limits the search depth to cycles shorter than `best`. */
function roundsUnder(best: readonly CycleStep[] | undefined): number {
  return best === undefined ? Infinity : best.length - 1
}

function isOnCycle({ component, sizes }: Walks, vertex: number): boolean {
  return (sizes[component[vertex] as number] as number) > 1
}

/** Skips the hubs of a cycle, so that each step connects two transactions. */
function cycleSteps({ from, kind, list }: Dependencies, edges: readonly number[]): readonly CycleStep[] {
  const real = edges.filter(edge => kind[edge] !== out)
  return real.map((edge, i) => ({
    from: from[edge] as number,
    to: from[real[(i + 1) % real.length] as number] as number,
    kind: kind[edge] as number,
    list: list[edge] as number,
  }))
}

interface Work {
  left: number
}

/**
 * Finds the path through the fewest transactions, by breadth-first search up to depth `roundsMax`. It has at least one
 * edge, so a path from a vertex to itself is a cycle.
 */
function shortestPath(
  walks: Walks,
  start: number,
  end: number,
  roundsMax: number,
  work: Work,
): readonly number[] | undefined {
  const { graph, first, target, edge, component } = walks
  const from = component[start] as number
  const to = component[end] as number
  /** By vertex: its predecessor, and the edge from there. */
  const reached = new Map<number, readonly [vertex: number, step: number]>()
  let level = [start]
  for (let round = 0; level.length > 0 && round < roundsMax; round++) {
    const next: number[] = []
    // Hubs do not count towards the depth, so they are expanded in the same round.
    for (const vertex of level) {
      for (let step = first[vertex] as number; step < (first[vertex + 1] as number); step++) {
        work.left--
        const here = target[step] as number
        // Components are in reverse topological order, so those outside this range cannot be on the path.
        if ((component[here] as number) < to || (component[here] as number) > from || reached.has(here)) continue
        reached.set(here, [vertex, edge[step] as number])
        if (here === end) return pathTo(reached, start, end)
        if (here >= 2 * graph.transactions) level.push(here)
        else next.push(here)
      }
    }
    level = next
  }
  return
}

function pathTo(
  reached: ReadonlyMap<number, readonly [vertex: number, step: number]>,
  start: number,
  end: number,
): readonly number[] {
  const edges: number[] = []
  let vertex = end
  do {
    const [before, edge] = reached.get(vertex) as readonly [number, number]
    edges.push(edge)
    vertex = before
  } while (vertex !== start)
  return edges.reverse()
}

// To forbid adjacent `rw` edges, each node becomes two vertices: `2 · node + 1` directly after such an edge, and
// `2 · node` otherwise. One pass over strongly connected components then also decides snapshot isolation.

/** A subgraph as compressed sparse rows: the steps out of vertex v are `first[v]` up to `first[v + 1]`. */
export interface Walks {
  readonly graph: Dependencies
  readonly first: Int32Array
  readonly target: Int32Array
  /** By step: the edge that it takes. */
  readonly edge: Int32Array
  /** By vertex: its component. A step never leads to a component with a higher number. */
  readonly component: Int32Array
  /** By component: the number of its vertices. More than one means a cycle. */
  readonly sizes: Int32Array
}

/**
 * Selects the edges in the bit mask `kinds`, and those out of hubs. `isApart` forbids adjacent `rw` edges. O(n + e).
 */
function walksOf(graph: Dependencies, kinds: number, isApart = false): Walks {
  const vertices = 2 * graph.nodes
  const first = new Int32Array(vertices + 1)
  forEachStep(graph, kinds, isApart, start => first[start + 1]!++)
  for (let vertex = 0; vertex < vertices; vertex++) first[vertex + 1]! += first[vertex] as number
  const steps = first[vertices] as number
  const target = new Int32Array(steps)
  const edge = new Int32Array(steps)
  const next = first.slice()
  forEachStep(graph, kinds, isApart, (start, end, by) => {
    const at = next[start]!++
    target[at] = end
    edge[at] = by
  })
  return { graph, first, target, edge, ...components(first, target) }
}

function forEachStep(
  { from, to, kind }: Dependencies,
  kinds: number,
  isApart: boolean,
  visit: (start: number, end: number, edge: number) => void,
): void {
  for (let edge = 0; edge < from.length; edge++) {
    const start = 2 * (from[edge] as number)
    const end = 2 * (to[edge] as number)
    const why = kind[edge] as number
    if ((why & (kinds | out)) === 0) continue
    const isRw = isApart && why === rw
    visit(start, isRw ? end + 1 : end, edge)
    // Steps that follow an rw edge. Leaving a hub still counts as part of that edge.
    if (isApart && !isRw) visit(start + 1, why === out ? end + 1 : end, edge)
  }
}

/**
 * Strongly connected components, without recursion.
 *
 * @see Tarjan, "Depth-first search and linear graph algorithms" (SIAM J. Comput. 1972), section 4.
 */
function components(first: Int32Array, target: Int32Array): Pick<Walks, 'component' | 'sizes'> {
  const vertices = first.length - 1
  const component = new Int32Array(vertices).fill(-1)
  /** Tarjan's index, from 1, and lowlink. */
  const reached = new Int32Array(vertices)
  const lowest = new Int32Array(vertices)
  const next = first.slice()
  const stack: number[] = []
  const path: number[] = []
  const sizes: number[] = []
  let time = 0
  const enter = (vertex: number) => {
    time++
    reached[vertex] = time
    lowest[vertex] = time
    stack.push(vertex)
    path.push(vertex)
  }
  const leave = (vertex: number) => {
    path.pop()
    const parent = path[path.length - 1]
    if (parent !== undefined) lowest[parent] = Math.min(lowest[parent] as number, lowest[vertex] as number)
    if (lowest[vertex] !== reached[vertex]) return
    let size = 0
    let member: number
    do {
      member = stack.pop() as number
      component[member] = sizes.length
      size++
    } while (member !== vertex)
    sizes.push(size)
  }
  for (let root = 0; root < vertices; root++) {
    if (reached[root] !== 0) continue
    enter(root)
    while (path.length > 0) {
      const vertex = path[path.length - 1] as number
      const step = next[vertex] as number
      if (step === first[vertex + 1]) {
        leave(vertex)
        continue
      }
      next[vertex] = step + 1
      const end = target[step] as number
      if (reached[end] === 0) enter(end)
      else if (component[end] === -1) lowest[vertex] = Math.min(lowest[vertex] as number, reached[end] as number)
    }
  }
  return { component, sizes: Int32Array.from(sizes) }
}

/**
 * Builds Adya's direct serialization graph of transactions.
 *
 * Where one whole group precedes another, as in real-time order, the edges go through auxiliary nodes called hubs. This
 * takes O(n) edges instead of O(n²).
 */

import { unique } from './collections'
import { endOf } from './history'
import type { ListOrder, Transaction } from './transactions-history'

/**
 * The kinds of dependency, as bits. `ww`: the target appended later. `wr`: the target read the source's append. `rw`:
 * the source missed the target's append. `out`: leaves a hub, and continues the edge that entered it.
 */
export const edgeKind = { ww: 1, wr: 2, rw: 4, process: 8, realtime: 16, out: 32 } as const

/** An order that transactions must also respect: that of each process, or real time. */
export type KeptOrder = 'process' | 'realtime'

/** Edges as parallel arrays. The first `transactions` nodes are transactions, and the rest are hubs. */
export interface Dependencies {
  readonly transactions: number
  readonly nodes: number
  readonly from: readonly number[]
  readonly to: readonly number[]
  readonly kind: readonly number[]
  /** By edge: the index of its list, or -1. */
  readonly list: readonly number[]
}

interface Builder {
  readonly edge: (from: number, to: number, kind: number, list?: number) => void
  readonly hub: () => number
}

/** Builds the graph of committed transactions. O(v + n log n) for v values in the longest reads. */
export function dependencies(
  all: readonly Transaction[],
  happened: readonly boolean[],
  orders: readonly ListOrder[],
  kept: KeptOrder | undefined,
): Dependencies {
  const from: number[] = []
  const to: number[] = []
  const kind: number[] = []
  const list: number[] = []
  let nodes = all.length
  const builder: Builder = {
    edge(start, end, why, about = -1) {
      if (start === end) return
      from.push(start)
      to.push(end)
      kind.push(why)
      list.push(about)
    },
    hub: () => nodes++,
  }
  orders.forEach((order, at) => listEdges(builder, order, at))
  const committed = all.filter(({ at }) => happened[at])
  if (kept === 'process') processEdges(builder, committed)
  if (kept === 'realtime') timeEdges(builder, committed)
  return { transactions: all.length, nodes, from, to, kind, list }
}

function listEdges({ edge, hub }: Builder, { part, versions, unseen }: ListOrder, list: number): void {
  const writers = versions.map(({ by }) => by.at)
  const beforeUnseen = unseenEdges({ edge, hub }, unique(unseen.map(({ by }) => by.at)), list)
  for (const [index, writer] of writers.entries()) {
    const next = writers[index + 1]
    if (next === undefined) beforeUnseen(writer, edgeKind.ww)
    else edge(writer, next, edgeKind.ww, list)
  }
  for (const { by, list: read } of part.reads) {
    const last = writers[read.length - 1]
    const next = writers[read.length]
    if (last !== undefined) edge(last, by.at, edgeKind.wr, list)
    if (next === undefined) beforeUnseen(by.at, edgeKind.rw)
    else edge(by.at, next, edgeKind.rw, list)
  }
}

/**
 * Returns a function that orders a transaction before all `writers` of unread values, except itself. One chain of hubs
 * reaches each prefix of `writers`, and another each suffix.
 */
function unseenEdges({ edge, hub }: Builder, writers: readonly number[], list: number) {
  const chain = (order: readonly number[]) => {
    const hubs: number[] = []
    for (const writer of order) {
      const here = hub()
      edge(here, writer, edgeKind.out, list)
      if (hubs.length > 0) edge(here, hubs[hubs.length - 1] as number, edgeKind.out, list)
      hubs.push(here)
    }
    return hubs
  }
  const upTo = chain(writers)
  const from = chain([...writers].reverse()).reverse()
  const indexOf = new Map(writers.map((writer, index) => [writer, index]))
  return (start: number, kind: number): void => {
    const index = indexOf.get(start) ?? writers.length
    const before = upTo[index - 1]
    const after = from[index + 1]
    if (before !== undefined) edge(start, before, kind, list)
    if (after !== undefined) edge(start, after, kind, list)
  }
}

/** Links the transactions of each process through a chain of hubs. */
function processEdges({ edge, hub }: Builder, committed: readonly Transaction[]): void {
  const lasts = new Map<string, number>()
  for (const { at, operation } of committed) {
    const last = lasts.get(operation.process)
    const here = hub()
    if (last !== undefined) {
      edge(last, at, edgeKind.out)
      edge(last, here, edgeKind.out)
    }
    edge(at, here, edgeKind.process)
    lasts.set(operation.process, here)
  }
}

/** Builds a chain with one hub per return. Each transaction follows the last hub before its call. */
function timeEdges({ edge, hub }: Builder, committed: readonly Transaction[]): void {
  const ended = committed.filter(({ operation }) => endOf(operation) !== Infinity)
  const ends = ended.sort((a, b) => endOf(a.operation) - endOf(b.operation))
  let done = 0
  let last: number | undefined
  // Transactions are in the order of their calls.
  for (const { at, operation } of committed) {
    for (; done < ends.length && endOf((ends[done] as Transaction).operation) < operation.call; done++) {
      const here = hub()
      edge((ends[done] as Transaction).at, here, edgeKind.realtime)
      if (last !== undefined) edge(last, here, edgeKind.out)
      last = here
    }
    if (last !== undefined) edge(last, at, edgeKind.out)
  }
}

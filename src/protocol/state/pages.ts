/**
 * The outbox: entries in order, grouped into pages. A full page also keeps the join of its entries, so a long outbox
 * opens and uploads in few merges.
 */

import {
  type CausalContext,
  contextLeq,
  emptyContext,
  joinContexts,
  subtractContexts,
} from '../../clocks/causal-context'
import type { ReplicaId } from '../../clocks/replica-id'
import { countReplicas, mapOfOne } from '../../clocks/replica-map'
import { emptyLog, type Log, logDropFirst, logItems, logPush } from '../../core/collections/log'
import { type Mark, retain } from '../../replica/chain'
import { merge } from '../../replica/merge'
import { type Delta, makeDelta } from '../../replica/replica'
import type { AnyCrdt, Schemas } from '../../types/contract'
import { commonDots } from '../base/ledger'
import { noLimits } from '../wire/blobs'
import { decodeEntries, dotsOf, type Entry, encodeEntries } from './entry'

export const pageEntries = 1000
/** A trade-off: all rejections in one submit share a round trip, but its entries block the authority for one step. */
export const entriesMax = 16_000
/**
 * While offline, a disk write already makes a page of this many entries, unless the outbox has `earlyPagesMax` pages.
 */
export const earlyPageEntries = 64
export const earlyPagesMax = 200

/** A *page* is a run of entries that is stored and kept in memory as one record. */
export interface Page {
  readonly count: number
  /** A *join* is several entries, merged into one delta. This is the join of all its entries. */
  readonly delta: Delta<AnyCrdt>
  /** The dots of its rejected entries. */
  readonly voids: CausalContext
  /** The entries, which take a fiftieth of the memory as bytes. */
  readonly bytes: Uint8Array
}

export interface Outbox {
  /**
   * The position of the first entry.
   *
   * Invariant: Neither `first` nor the end of the outbox ever decreases. Links and disk records refer to positions, so
   * a rebase gives its entries new ones after the old end.
   */
  readonly first: number
  readonly pages: readonly Page[]
  /** The entries after the last page. */
  readonly recent: Log<Entry>
  /**
   * The position of the first recent entry.
   *
   * Invariant: The pages fill the positions from `first` to `recentFirst`. So a page leaves only as a whole.
   */
  readonly recentFirst: number
  /**
   * The dots of all entries.
   *
   * Invariant: Each dot of `dots` belongs to exactly one entry. A placeholder keeps the dots of its change.
   */
  readonly dots: CausalContext
  /** The dots of the placeholders. Those that have left stay listed until the outbox is empty or rebased. */
  readonly voids: CausalContext
}

export function emptyOutbox(first = 0): Outbox {
  return { first, pages: [], recent: emptyLog(), recentFirst: first, dots: emptyContext(), voids: emptyContext() }
}

/** Returns the dots of the entries that are not rejected. */
export const standingDots = (outbox: Outbox): CausalContext => subtractContexts(outbox.dots, outbox.voids)

/** The position after the last entry. */
export const endOf = ({ recent, recentFirst }: Outbox): number => recentFirst + recent.length

/** @param recentMax the number of recent entries that become a page. Short-lived entries are rarely worth one. */
export function withEntry(type: AnyCrdt, outbox: Outbox, entry: Entry, recentMax = pageEntries): Outbox {
  const { first, pages, recentFirst } = outbox
  const recent = logPush(outbox.recent, entry)
  const dots = joinContexts(outbox.dots, dotsOf(entry.delta))
  const voids = entry.isVoid ? joinContexts(outbox.voids, dotsOf(entry.delta)) : outbox.voids
  const next = { first, pages, recent, recentFirst, dots, voids }
  return recent.length < recentMax ? next : paged(type, next)
}

/** Appends an entry, unless the outbox has it already. */
export const withNewEntry = (type: AnyCrdt, outbox: Outbox, entry: Entry): Outbox =>
  contextLeq(dotsOf(entry.delta), outbox.dots) ? outbox : withEntry(type, outbox, entry)

/** Makes a page of the recent entries. */
export function paged(type: AnyCrdt, outbox: Outbox): Outbox {
  const entries = [...logItems(outbox.recent)]
  const delta = joinOf(type, entries)
  const voids = commonDots(outbox.voids, delta.seen)
  return withPage(
    { ...outbox, recent: emptyLog() },
    { count: entries.length, delta, voids, bytes: encodeEntries(type, entries) },
  )
}

/** Appends a page to an outbox without recent entries. */
export function withPage(outbox: Outbox, page: Page): Outbox {
  return {
    ...outbox,
    pages: [...outbox.pages, page],
    recentFirst: outbox.recentFirst + page.count,
    dots: joinContexts(outbox.dots, dotsOf(page.delta)),
    voids: joinContexts(outbox.voids, page.voids),
  }
}

/**
 * Merges one or more entries into one delta. Consecutive changes of one writer take a fast path without intermediate
 * causal contexts.
 */
export function joinOf(type: AnyCrdt, entries: readonly Pick<Entry, 'delta'>[]): Delta<AnyCrdt> {
  const deltas = entries.map(({ delta }) => delta)
  const marks = marksInRow(deltas)
  if (marks === undefined) return joinAll(deltas, (a, b) => merge(type, a, b))
  const id = deltas[0]?.seen.ids[0] as ReplicaId
  const { counter, stamp } = marks.at(-1) as Mark
  const runs = [(marks[0] as Mark).counter + 1, counter]
  const seen = mapOfOne([id], runs)
  const none = emptyContext()
  const state = joinAll(
    deltas.map(({ state }) => state),
    (a, b) => type.join(a, b, none, none, null),
  )
  const ahead = subtractContexts(
    joinAll(
      deltas.map(({ ahead }) => ahead),
      joinContexts,
    ),
    seen,
  )
  return makeDelta<AnyCrdt>(true, seen, ahead, mapOfOne(seen.ids, retain(id, marks, runs)), stamp, state)
}

/** Returns the hash chain that spans several changes, or undefined unless each directly follows the previous one. */
function marksInRow(deltas: readonly Delta<AnyCrdt>[]): readonly Mark[] | undefined {
  const marks = deltas[0]?.chains.values[0]?.slice(0, 1) ?? []
  const isRow = deltas.every(({ names, seen, chains, stamp }, at) => {
    const own = countReplicas(seen) === 1 ? chains.values[0] : undefined
    const before = marks[at] as Mark
    if (!names || own?.length !== 2 || own[0] !== before || seen.values[0]?.[0] !== before.counter + 1) return false
    return stamp === own[1]?.stamp && stamp > before.stamp && marks.push(own[1])
  })
  return isRow && deltas.length > 1 ? marks : undefined
}

/**
 * Merges by divide and conquer, because each merge copies the insertions whose anchors are absent. For a few items,
 * appending is faster.
 */
function joinAll<Item>(items: readonly Item[], join: (a: Item, b: Item) => Item, from = 0, to = items.length): Item {
  const middle = to - from > 16 ? (from + to) >> 1 : to - 1
  return middle === from
    ? (items[from] as Item)
    : join(joinAll(items, join, from, middle), joinAll(items, join, middle, to))
}

/** @param schemas reads pages that another version of the schema has stored. */
export function entriesOf(type: AnyCrdt, { bytes }: Page, schemas: Schemas | undefined): readonly Entry[] {
  return decodeEntries(type, bytes, { ...noLimits, schemas })
}

const openPages = /* @__PURE__ */ new WeakMap<Page, readonly Entry[]>()

/** Like `entriesOf`, for a page that is partly sent or decided, and will be read again. It stays decoded. */
export function openPage(type: AnyCrdt, page: Page, schemas: Schemas | undefined): readonly Entry[] {
  const entries = openPages.get(page) ?? entriesOf(type, page, schemas)
  openPages.set(page, entries)
  return entries
}

export const closePage = (page: Page): void => void openPages.delete(page)

export function allEntries(type: AnyCrdt, { pages, recent }: Outbox, schemas: Schemas | undefined): readonly Entry[] {
  return [...pages.flatMap(page => entriesOf(type, page, schemas)), ...logItems(recent)]
}

/** Drops the first pages and entries, as long as all their dots are in `done`. */
export function withoutFirst(outbox: Outbox, done: CausalContext): Outbox {
  if (contextLeq(outbox.dots, done)) return emptyOutbox(endOf(outbox))
  let { first, pages, recent, recentFirst, dots } = outbox
  for (const { delta, count } of outbox.pages) {
    if (!contextLeq(dotsOf(delta), done)) break
    ;[first, pages, dots] = [first + count, pages.slice(1), subtractContexts(dots, delta.seen)]
  }
  if (pages.length === 0) {
    for (const { delta } of logItems(recent)) {
      if (!contextLeq(dotsOf(delta), done)) break
      ;[first, dots] = [first + 1, subtractContexts(dots, delta.seen)]
    }
    ;[recent, recentFirst] = [logDropFirst(recent, first - recentFirst), first]
  }
  return first === outbox.first ? outbox : { first, pages, recent, recentFirst, dots, voids: outbox.voids }
}

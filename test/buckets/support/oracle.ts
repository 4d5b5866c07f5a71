// Checks the history of an eventual or quorum bucket. It reads no record and merges nothing.
//
// An `ok` outcome is a receipt: some servers hold these items, and the removal of those. A later look at the key must
// respect the receipt if it asks one of these servers, unless that server has lost data since.

import type { History, Report, Sight, Write } from './history'

/** The settings that decide what a bucket promises. */
export interface Terms {
  readonly reads: number
  readonly writes: number
  readonly awaitsRepair: boolean
  readonly expireMs: number
  /** The largest difference between two clocks, apart from a wild one. */
  readonly skewMs: number
  /** True if the clock of one server is wrong by much more than `expireMs`. */
  readonly hasWildClock: boolean
  /** The longest time from the start of a call to the arrival of its last request. */
  readonly callMs: number
  /** Present if the type never shows a part of a row. An edit then ends with the row that it saw. */
  readonly rowOf: ((item: number) => number) | undefined
}

interface Receipt {
  readonly startMs: number
  readonly endMs: number
  /** The servers, or only their number. */
  readonly by: readonly string[] | number
  readonly has: readonly number[]
  readonly removed: readonly number[]
}

type Look = Pick<Sight, 'startMs' | 'endMs' | 'reads' | 'by'>

export function checkKey(history: History, key: string, terms: Terms, report: Report, count: (event: string) => void) {
  const { servers, runs, losses } = history
  const writes = history.writes.filter(write => write.key === key)
  const sights = history.sights.filter(sight => sight.key === key)
  const items = [...runs.keys()].filter(item => runs[item]!.write.key === key)
  const receipts: Receipt[] = []

  /** Returns true if a look must have asked a server that still held what the receipt names. */
  function binds({ startMs, endMs, by }: Omit<Receipt, 'has' | 'removed'>, look: Look): boolean {
    if (endMs >= look.startMs) return false
    const isIntact = (name: string): boolean =>
      !losses.some(it => it.server === name && it.sinceMs <= endMs && it.atMs >= startMs && it.atMs <= look.endMs)
    if (typeof by === 'number') return by - servers.filter(name => !isIntact(name)).length + look.reads > servers.length
    const holders = by.filter(isIntact)
    return look.by?.some(name => holders.includes(name)) ?? holders.length + look.reads > servers.length
  }

  function dueAt(look: Look): { has: Set<number>; removed: Set<number> } {
    const due = { has: new Set<number>(), removed: new Set<number>() }
    for (const receipt of receipts.filter(each => binds(each, look))) {
      for (const item of receipt.has) due.has.add(item)
      for (const item of receipt.removed) due.removed.add(item)
    }
    return due
  }

  /** A single server that loses a write has no trace of it, so a retry applies it again. */
  const mayRepeat = ({ startMs, lastMs }: Write): boolean =>
    servers.length === 1 && losses.some(({ atMs }) => atMs >= startMs && atMs <= lastMs)

  const rowMatesOf = (item: number): readonly number[] =>
    terms.rowOf ? runs[item]!.saw.filter(seen => terms.rowOf?.(seen) === terms.rowOf?.(item)) : []

  function mayBeDeleted(item: number, byMs: number): boolean {
    return writes.some(write => {
      if (write.kind !== 'delete' || write.outcome === 'failed' || write.startMs > byMs) return false
      return write.before && !mayRepeat(write) ? write.before.includes(item) : runs[item]!.atMs <= write.lastMs
    })
  }

  function mayHaveExpired(item: number, look: Look): boolean {
    if (terms.expireMs === Infinity) return false
    const reads = Math.min(terms.reads, look.reads)
    if (terms.hasWildClock && reads === 1) return true
    const lifetimeMs = terms.expireMs - terms.skewMs
    let touchedMs = runs[item]!.write.startMs
    // A later change delays the expiry if every call that could end it must see that change.
    for (const { kind, outcome, startMs, endMs, by } of writes) {
      const anyLook = { startMs: touchedMs + lifetimeMs - terms.callMs, endMs: look.endMs, reads }
      if (kind === 'add' && outcome === 'ok' && binds({ startMs, endMs, by }, anyLook))
        touchedMs = Math.max(touchedMs, startMs)
    }
    return look.endMs >= touchedMs + lifetimeMs
  }

  function addWrite(write: Write): void {
    const { startMs, endMs, by, kind, before = [], after, reads } = write
    // The value of an expired key is hidden, but stays until an edit or a repair deletes it.
    const isEdit = kind !== 'look' && write.before !== undefined
    const seen = isEdit || terms.expireMs === Infinity ? dueAt({ startMs, endMs, reads }).has : []
    // An edit of a deleted row is only hidden, and a recreated row receives it: see docs/whole-records.md.
    const unhidden = [...seen].filter(item => rowMatesOf(item).length === 0)
    const removed = [...before, ...unhidden].filter(item => !after.includes(item))
    // Without a result, the outcome does not show which run of the recipe took effect.
    const own = items.filter(item => runs[item]!.write === write)
    receipts.push({ startMs, endMs, by, has: own.length === 1 ? [...after, ...own] : after, removed })
  }

  function addRepair({ startMs, endMs }: History['repairs'][number]): void {
    const { has, removed } = dueAt({ startMs, endMs, reads: servers.length })
    receipts.push({ startMs, endMs, by: servers, has: [...has], removed: [...removed] })
  }

  function addRead({ startMs, endMs, items }: Sight): void {
    receipts.push({ startMs, endMs, by: terms.writes, has: items as number[], removed: [] })
  }

  function checkSight(sight: Sight): void {
    const due = dueAt(sight)
    const shown = sight.items
    if (shown === 'some') {
      const isPossible = (item: number): boolean =>
        runs[item]!.atMs <= sight.endMs && runs[item]!.write.outcome !== 'failed' && !due.removed.has(item)
      if (!items.some(isPossible)) report('a list has a deleted key', sight)
      return
    }
    const mayBeRemoved = (item: number): boolean => mayBeDeleted(item, sight.endMs) || mayHaveExpired(item, sight)
    const mayBeGone = (item: number): boolean => mayBeRemoved(item) || rowMatesOf(item).some(mayBeRemoved)
    for (const item of due.has) {
      if (shown.includes(item)) count('change that had to be visible')
      else if (!mayBeGone(item)) report('an acknowledged change is missing', { item, sight })
    }
    if (due.removed.size > 0) count('deletion that had to be visible')
    for (const item of shown) {
      const { write, saw } = runs[item]!
      if (write.outcome === 'failed') report('a failed change is visible', { item, sight })
      if (due.removed.has(item)) report('a deleted change is back', { item, sight })
      const cause = saw.find(earlier => !shown.includes(earlier) && !mayBeGone(earlier))
      if (cause !== undefined) report('a change is visible without one that it saw', { item, cause, sight })
    }
    if (terms.expireMs === Infinity || terms.hasWildClock) return
    const edits = writes.filter(({ kind, startMs }) => kind !== 'look' && startMs <= sight.endMs)
    const idleMs = sight.startMs - Math.max(...edits.map(({ lastMs }) => lastMs))
    if (idleMs <= terms.expireMs + terms.skewMs + terms.callMs) return
    if (shown.length > 0) report('an expired key is visible', sight)
    else if (due.has.size > 0) count('expiry that had to be visible')
  }

  const awaited = sights.filter(({ source, reads }) => terms.awaitsRepair && source === 'read' && reads >= terms.reads)
  const steps = [
    ...writes.filter(({ outcome }) => outcome === 'ok').map(it => [it.endMs, () => addWrite(it)] as const),
    ...history.repairs.map(it => [it.endMs, () => addRepair(it)] as const),
    ...awaited.map(it => [it.endMs, () => addRead(it)] as const),
  ]
  for (const [, addReceipt] of steps.sort(([a], [b]) => a - b)) addReceipt()
  for (const sight of sights) checkSight(sight)

  const everShown = new Set(sights.flatMap(sight => (sight.items === 'some' ? [] : sight.items)))
  for (const write of writes) {
    const applied = [...everShown].filter(item => runs[item]!.write === write)
    if (applied.length > 1 && !mayRepeat(write)) report('a change was applied twice', { applied, write })
  }
}

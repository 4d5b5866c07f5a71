/**
 * Tracks which of a client's rows may be behind its confirmed state. A server that takes rows back must know that, or
 * it would mistake the writes that they lack for removed ones.
 */

import { joinContexts, sameContexts, subtractContexts } from '../../clocks/causal-context'
import { eachDifference } from '../../core/collections/champ-diff'
import type { DataClass } from '../base/data-class'
import { partialMaps } from '../base/pseudo-fields'
import { confirmedOf, isServer, ledgerIn, upstreamOf } from '../kernel/outbox-context'
import { staleHashOf } from '../kernel/row-hooks'
import { lostAnywhere } from '../outbox/common/returned-dots'
import type { StaleRows } from '../wire/row-messages'
import { cellsIn, isSameCell, type RowMap } from './fields'
import { isCurrent } from './progress'
import type { Cache, RowsContext } from './state'

/** The rows of one class at the end of a step. */
interface Draft extends Pick<Cache, 'table' | 'kept'> {
  readonly context: RowsContext
  readonly of: DataClass
  readonly maps: readonly RowMap[]
}

/** With more, all rows count as stale. */
const staleRowsMax = 4096

/**
 * Returns the stale rows of a finished draft. Undefined stands for all.
 *
 * @param isLive true if all patches for confirmed state are applied.
 */
export function staleRowsAfter(draft: Draft, isLive: boolean): StaleRows | undefined {
  const { context, of, maps, kept, table } = draft
  const cache = context.rows[of]
  const before = cache.stale
  const isServed = followsWholeMaps(draft)
  const start = isServed && isLive ? { dots: lostAnywhere(ledgerIn(context, of)), keyHashes: [] } : before
  if (start === undefined || maps.length === 0) return undefined
  const hashes = new Set([...start.keyHashes, ...Array.from(kept.values(), ([, key]) => staleHashOf(key))])
  for (const map of isServed ? [] : maps)
    eachDifference(cellsIn(cache.table, map), cellsIn(table, map), (key, was, now) => {
      if (now !== undefined && !isSameCell(map, was, now)) hashes.add(staleHashOf(key))
    })
  if (hashes.size > staleRowsMax) return undefined
  const dots =
    start === before
      ? joinContexts(start.dots, subtractContexts(confirmedOf(context, of).seen, cache.seen))
      : start.dots
  const hasSameRows = before?.keyHashes.length === hashes.size && before.keyHashes.every(hash => hashes.has(hash))
  return hasSameRows && sameContexts(dots, before.dots) ? before : { dots, keyHashes: [...hashes] }
}

/** Returns true if the rows come from a server with all rows. Any other store may have stale ones itself. */
function followsWholeMaps({ context, of }: Draft): boolean {
  const contact = upstreamOf(context)
  if (!contact?.hello || !isCurrent(context, { from: contact.event.peer, round: context.rows[of].round })) return false
  return isServer(context.outbox, contact) && partialMaps(contact.hello.lacks[of], of).length === 0
}

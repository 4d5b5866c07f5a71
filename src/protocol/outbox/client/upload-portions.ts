/**
 * Cuts a long outbox into portions. Sizes are estimates of the bytes before compression.
 */

import { type CausalContext, contextLeq, contextsDisjoint, joinContexts } from '../../../clocks/causal-context'
import { logItems } from '../../../core/collections/log'
import { hasDots } from '../../base/ledger'
import { contactOf, followerOf, isAuthorityPeer, isServer } from '../../kernel/outbox-context'
import { dotsOf, type Entry } from '../../state/entry'
import { closePage, entriesMax, openPage, type Page } from '../../state/pages'
import { schemasOf } from '../../state/schema-state'
import { bytesOf } from '../../sync/core/item-size'
import type { Outbound } from '../common/settings'
import { type Batch, emptyBatch, mustWaitFor, needTest } from './batch'

/** A *portion* is a run of whole entries of a long upload, which the receiver can decide alone. */
export interface Portion extends Batch {
  bytes: number
  /** True if it ends because the next entry does not fit. */
  isFull: boolean
}

/** Lists the pages and entries from a position on. A page is replaced by its entries unless `staysWhole`. */
function* unsent(
  { context, settings, of }: Outbound,
  from: number,
  staysWhole: (page: Page) => boolean,
  afterEntries?: (page: Page) => void,
): Generator<Page | Entry> {
  const { first, pages, recent } = followerOf(context, of).outbox
  let skip = from - first
  for (const page of pages) {
    if (skip <= 0 && staysWhole(page)) yield page
    else if (skip < page.count) {
      yield* openPage(settings[of].type, page, schemasOf(context)).slice(Math.max(0, skip))
      afterEntries?.(page)
    }
    skip -= page.count
  }
  yield* logItems(recent, Math.max(0, skip))
}

/**
 * Returns the next portion. An entry above `bytesMax` is a portion of its own, so it has the same bytes on each
 * connection.
 *
 * @param known the dots that the peer has in its confirmed state.
 */
export function portionFrom(outbound: Outbound, from: number, bytesMax: number, known: CausalContext): Portion {
  const isJoined = sendsJoins(outbound)
  const needOf = needTest(outbound, known)
  const portion: Portion = { ...emptyBatch(from), bytes: 0, isFull: false }
  const sizeOf = (item: Page | Entry): number =>
    isPage(item) && !isJoined ? item.bytes.length : bytesOf(outbound.settings[outbound.of].type, item.delta.state)
  const staysWhole = (page: Page): boolean =>
    contextLeq(dotsOf(page.delta), known)
      ? needOf(page, portion.upTo) === 'skip'
      : maySendWhole(outbound, page, known) && sizeOf(page) <= bytesMax
  let count = 0
  for (const item of unsent(outbound, from, staysWhole, closePage)) {
    const need = !isPage(item) && isAtEdge(outbound, item) ? 'skip' : needOf(item, portion.upTo)
    if (need === 'wait') break
    if (need === 'skip') portion.skipped = joinContexts(portion.skipped, dotsOf(item.delta))
    else {
      const bytes = portion.bytes + sizeOf(item)
      const isTooMuch = bytes > bytesMax || (isJoined ? portion.entries.length : count) >= entriesMax
      portion.isFull = count > 0 && (isTooMuch || !mayFollow(portion, item, isJoined))
      if (portion.isFull) break
      if (isPage(item)) portion.pages.push(item)
      else portion.entries.push(item)
      portion.bytes = bytes
      count += countOf(item)
    }
    portion.upTo += countOf(item)
  }
  return portion
}

const isPage = (item: Page | Entry): item is Page => 'count' in item

const countOf = (item: Page | Entry): number => (isPage(item) ? item.count : 1)

function sendsJoins({ context, to, of }: Outbound): boolean {
  const contact = contactOf(context, to)
  return isAuthorityPeer(contact) && !contact[of].sending.isSplit
}

/** Returns true if a page can travel without being decoded: the peer takes pages, and needs all of its entries now. */
function maySendWhole(outbound: Outbound, page: Page, known: CausalContext): boolean {
  const { context, to } = outbound
  if (!isAuthorityPeer(contactOf(context, to))) return false
  // The bytes of a page may be of an earlier schema version, which the authority would not know.
  if (!sendsJoins(outbound) && context.schema?.stored.some(text => text !== context.schema?.own.text)) return false
  return !hasDots(page.voids) && contextsDisjoint(dotsOf(page.delta), known) && !mustWaitFor(outbound, page)
}

/** An edge has listed its entries in the same handshake in which the two compared their rejections. */
function isAtEdge({ context, to, of }: Outbound, { delta, isVoid }: Entry): boolean {
  const contact = contactOf(context, to)
  return !isVoid && isServer(context.outbox, contact) && contextLeq(dotsOf(delta), contact[of].received)
}

/** A submit has its pages first. A rejected entry after them would keep them from being joined. */
function mayFollow({ pages, entries }: Batch, item: Page | Entry, isJoined: boolean): boolean {
  return isPage(item) ? entries.length === 0 : !(isJoined && item.isVoid && pages.length > 0)
}

/** Returns the size of the entries from a position on, without those in `known`. */
export function bytesFrom(outbound: Outbound, from: number, known: CausalContext): number {
  const { type } = outbound.settings[outbound.of]
  let bytes = 0
  for (const { delta } of unsent(outbound, from, () => true))
    if (!contextLeq(dotsOf(delta), known)) bytes += bytesOf(type, delta.state)
  return bytes
}

/**
 * Cuts a long outbox into parts: runs of whole entries, each of which the receiver can take alone.
 *
 * Sizes are estimates of the bytes before compression.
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

export interface UploadPart extends Batch {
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
 * Returns the next part. An entry above `bytesMax` is a part of its own, so it has the same bytes on each connection.
 *
 * @param known the dots that the peer has in its confirmed state.
 */
export function partFrom(outbound: Outbound, from: number, bytesMax: number, known: CausalContext): UploadPart {
  const { context, settings, to, of } = outbound
  const contact = contactOf(context, to)
  const isAuthority = isAuthorityPeer(contact)
  const isJoined = isAuthority && !contact[of].sending.isSplit
  // The bytes of a page may be of an earlier schema version, which the authority would not know.
  const takesPages =
    isJoined || (isAuthority && !context.schema?.stored.some(text => text !== context.schema?.own.text))
  const needOf = needTest(outbound, known)
  const part: UploadPart = { ...emptyBatch(from), bytes: 0, isFull: false }
  const sizeOf = (item: Page | Entry): number =>
    'count' in item && !isJoined ? item.bytes.length : bytesOf(settings[of].type, item.delta.state)
  const staysWhole = (page: Page): boolean => {
    const dots = dotsOf(page.delta)
    if (contextLeq(dots, known)) return needOf(page, part.upTo) === 'skip'
    const isPlain = !hasDots(page.voids) && contextsDisjoint(dots, known) && !mustWaitFor(outbound, page)
    return takesPages && isPlain && sizeOf(page) <= bytesMax
  }
  // An edge has listed its entries in the same handshake in which the two compared their rejections.
  const isAtEdge = ({ delta, isVoid }: Entry): boolean =>
    !isVoid && isServer(context.outbox, contact) && contextLeq(dotsOf(delta), contact[of].received)
  let count = 0
  for (const item of unsent(outbound, from, staysWhole, closePage)) {
    const isPage = 'count' in item
    const need = !isPage && isAtEdge(item) ? 'skip' : needOf(item, part.upTo)
    if (need === 'wait') break
    if (need === 'skip') part.skipped = joinContexts(part.skipped, dotsOf(item.delta))
    else {
      const bytes = part.bytes + sizeOf(item)
      const isTooMuch = bytes > bytesMax || (isJoined ? part.entries.length : count) >= entriesMax
      // A submit has its pages first. A rejected entry would keep them from being joined.
      const isMisplaced = isPage ? part.entries.length > 0 : isJoined && item.isVoid && part.pages.length > 0
      part.isFull = count > 0 && (isTooMuch || isMisplaced)
      if (part.isFull) break
      if (isPage) part.pages.push(item)
      else part.entries.push(item)
      part.bytes = bytes
      count += isPage ? item.count : 1
    }
    part.upTo += isPage ? item.count : 1
  }
  return part
}

/** Returns the size of the entries from a position on, without those in `known`. */
export function bytesFrom(outbound: Outbound, from: number, known: CausalContext): number {
  const { type } = outbound.settings[outbound.of]
  let bytes = 0
  for (const { delta } of unsent(outbound, from, () => true))
    if (!contextLeq(dotsOf(delta), known)) bytes += bytesOf(type, delta.state)
  return bytes
}

/** Chooses the entries that a peer needs. A batch is the content of one submit. */

import { type CausalContext, contextLeq, emptyContext, joinContexts } from '../../../clocks/causal-context'
import { logItems } from '../../../core/collections/log'
import { hasField } from '../../base/field-set'
import { hasDots, missingAnywhere } from '../../base/ledger'
import { confirmedOf, contactOf, followerOf, isAuthorityPeer, ledgerIn } from '../../kernel/outbox-context'
import { dotsOf, type Entry } from '../../state/entry'
import type { Page } from '../../state/pages'
import { lacksOf } from '../../state/partial-state'
import { bytesOf } from '../../sync/core/item-size'
import { namesHeld } from '../../sync/core/leaf-fields'
import { isDecided } from '../common/seen-dots'
import type { Outbound } from '../common/settings'

/** Whole pages, followed by single entries. */
export interface Batch {
  /** The outbox position after it. */
  upTo: number
  readonly pages: Page[]
  readonly entries: Entry[]
  /** The entries that the peer needs no more. */
  skipped: CausalContext
}

export const emptyBatch = (upTo: number): Batch => ({ upTo, pages: [], entries: [], skipped: emptyContext() })

export function mustWaitFor({ context, settings, to, of }: Outbound, { delta }: Page | Entry): boolean {
  const { fence, isServing } = context.outbox
  const isFenced = fence && (fence.isForAll || isAuthorityPeer(contactOf(context, to)))
  if (isFenced && !contextLeq(dotsOf(delta), fence.dots[of])) return true
  return isServing && settings.serving().mustWait(context, to, of, delta.seen)
}

/** Returns a test of what to do with the entry or page at a position. The changes in `known` are decided. */
export function needTest(
  outbound: Outbound,
  known: CausalContext,
): (item: Page | Entry, position: number) => 'send' | 'skip' | 'wait' {
  const { context, settings, to, of } = outbound
  const { type } = settings[of]
  const { sending, received } = contactOf(context, to)[of]
  const ledger = ledgerIn(context, of)
  const isHidden = (field: string): boolean => hasField(lacksOf(context, settings[of]), field)
  // After a rejection, a restart must show the neighbor how each entry was rebased. After a data loss, the neighbor
  // may lack one that it had acknowledged.
  const trustsTaken = ![ledger.voids, followerOf(context, of).outbox.voids, missingAnywhere(ledger)].some(hasDots)
  return (item, position) => {
    const { delta } = item
    const isAfterRestart = sending.state === 'streaming' && position >= sending.restartEnd
    if ((isAfterRestart || trustsTaken) && contextLeq(dotsOf(delta), received)) return 'skip'
    if (!isDecided(type, known, ledger, delta)) return mustWaitFor(outbound, item) ? 'wait' : 'send'
    if (context.outbox.isServing && settings.serving().needsDecided(context, to, of, delta.seen)) return 'send'
    // Only the authority knows whether it still has a change in a field that this store may no longer read.
    return namesHeld(type, delta.state).some(isHidden) ? 'send' : 'skip'
  }
}

/** Returns the entries from a position on, or undefined if they exceed `bytesMax` or some are in pages. */
export function shortBatch(outbound: Outbound, from: number, bytesMax: number): Batch | undefined {
  const { context, settings, of } = outbound
  const { recent, recentFirst } = followerOf(context, of).outbox
  if (from < recentFirst) return undefined
  const needOf = needTest(outbound, confirmedOf(context, of).seen)
  const batch = emptyBatch(from)
  let bytes = 0
  for (const entry of logItems(recent, from - recentFirst)) {
    const need = needOf(entry, batch.upTo)
    if (need === 'wait') break
    if (need === 'skip') batch.skipped = joinContexts(batch.skipped, dotsOf(entry.delta))
    else {
      bytes += bytesOf(settings[of].type, entry.delta.state)
      if (bytes > bytesMax) return undefined
      batch.entries.push(entry)
    }
    batch.upTo++
  }
  return batch
}

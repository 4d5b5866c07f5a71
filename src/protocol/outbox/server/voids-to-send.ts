/** Chooses the voids in the answer to `follow`. `revealVoids` sends the rest when the follower needs them. */

import { type CausalContext, emptyContext, joinContexts } from '../../../clocks/causal-context'
import { entriesOnlyIn, entriesWithPrefix } from '../../../clocks/replica-map'
import { disputeVoids, filterWriters, hasDots, missingAnywhere, unionOf } from '../../base/ledger'
import { knowsPastWriters } from '../../base/traffic'
import { contactOf, isAuthority, ownerOf, publishedLedger } from '../../kernel/outbox-context'
import { rowsHooks } from '../../kernel/row-hooks'
import type { Follow } from '../../wire/outbox-messages'
import { writersFor } from '../common/hidden-fields'
import { voidsOf } from '../common/markers'
import type { Inbound } from '../common/settings'
import { writersAndVoidsOf } from '../common/shared-past'

/**
 * Returns the published voids that a follower gets at once. If it gets only some past writers, it needs only their
 * voids, those of its own tabs, and the disputes. It walks only the writers that the follower's hash does not cover.
 */
export function voidsToSend({ context, settings, from, of }: Inbound, { claims, round }: Follow): CausalContext {
  const theirs = claims[of]
  const ledger = publishedLedger(context, of)
  const { voids } = ledger
  const { event, hello } = contactOf(context, from)
  const kept = writersFor(context, settings, of, from)
  if (!hasDots(voids) || !kept || !isAuthority(context) || !knowsPastWriters(event) || hello?.decides) return voids
  // A claim names neither the state before a reset, nor the rows of an interrupted patch.
  const mayReset = !hasDots(theirs.seen) && round > 1
  if (mayReset || rowsHooks(context)?.canResume(context, from, of, emptyContext())) return voids
  const shared = writersAndVoidsOf(context, from, of)
  const owner = ownerOf(from)
  const own = filterWriters(entriesWithPrefix(voids, owner), id => ownerOf(id) === owner)
  const needed = [theirs.seen, kept.dots.seen, missingAnywhere(ledger), missingAnywhere(theirs.ledger), own]
  const others = unionOf(needed, dots => entriesOnlyIn(dots, shared.seen))
  return joinContexts(shared.voids, joinContexts(voidsOf(voids, others), disputeVoids(voids)))
}

/**
 * Separates the two kinds of missing dots. Joins count returned dots as seen, and other changes can edit their content.
 * They stay missing until the server has all of their change again.
 *
 * The ledger lists returned dots as markers (`agreement.ts`), so versions with and without them never merge.
 */

import { type CausalContext, joinContexts, subtractContexts } from '../../../clocks/causal-context'
import { entriesWithPrefix } from '../../../clocks/replica-map'
import { memoByIdentity } from '../../../core/base/memo'
import { hasDots, type Ledger, missingAnywhere, missingIn, rewriteName, withVoids } from '../../base/ledger'
import { markedDots, markersOf } from './agreement'

const returnMarkers = /* @__PURE__ */ memoByIdentity((voids: CausalContext) =>
  entriesWithPrefix(voids, `${rewriteName}0#`),
)

/** A missing dot is *returned* once a single row has brought its write back. */
export const returnedIn: (ledger: Ledger) => CausalContext = /* @__PURE__ */ memoByIdentity((ledger: Ledger) =>
  markedDots(returnMarkers(ledger.voids), missingAnywhere(ledger)),
)

export const withReturned = (ledger: Ledger, dots: CausalContext): Ledger =>
  hasDots(dots) ? withVoids(ledger, markersOf(undefined, dots)) : ledger

/** A missing dot is *lost* unless it is returned. */
export const lostIn = (ledger: Ledger, field: string): CausalContext =>
  subtractContexts(missingIn(ledger, field), returnedIn(ledger))

export const lostAnywhere: (ledger: Ledger) => CausalContext = /* @__PURE__ */ memoByIdentity((ledger: Ledger) =>
  subtractContexts(missingAnywhere(ledger), returnedIn(ledger)),
)

/**
 * Returns the context with which a field of a version is joined. It includes the markers, because a returned text also
 * has deletions without a dot. A join must not take it for an earlier version of the other side.
 */
export const knownIn = (seen: CausalContext, ledger: Ledger, field: string): CausalContext =>
  joinContexts(subtractContexts(seen, lostIn(ledger, field)), returnMarkers(ledger.voids))

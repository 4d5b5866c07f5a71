/**
 * Finds the rows of a repair that would change the server's. Nothing here has an effect.
 *
 * A *cell* is the CRDT state of one row.
 */

import { type CausalContext, emptyContext, joinContexts, subtractContexts } from '../../../clocks/causal-context'
import { type Champ, champEach, champGet, champOf } from '../../../core/collections/champ'
import { cellOf } from '../../../replica/settle'
import type { AnyCrdt } from '../../../types/contract'
import { showsSame } from '../../../types/shows-same'
import { heldDots } from '../../base/held-dots'
import { commonDots, hasDots, missingIn } from '../../base/ledger'
import { rowsHooks, staleHashOf } from '../../kernel/row-hooks'
import type { FieldStates } from '../../sync/core/leaf-fields'
import type { Confirmed, Offer } from '../common/field-join'
import { knownIn, lostIn } from '../common/returned-dots'
import type { Inbound } from '../common/settings'

export type Cells = Champ<string, unknown>

/** A row of the sender that would change the server's. */
export interface NewerRow {
  readonly key: string
  readonly offered: unknown
  readonly joined: unknown
  /** The lost dots that it holds. */
  readonly dots: CausalContext
}

export interface Comparison {
  readonly newer: readonly NewerRow[]
  /** The keys of the sender's rows that include all changes in `covered`. */
  readonly current: Set<string>
  readonly covered: CausalContext
}

/** A stale row may lack a write that nobody has removed. So it only adds content. */
export function compareRows(
  inbound: Inbound,
  { replica, ledger }: Confirmed,
  offer: Offer,
  map: FieldStates,
): Comparison {
  const { context, from, of } = inbound
  const { name, type } = map
  const cellType = cellOf(type) as AnyCrdt
  const [ours, theirs] = map.states as [Cells, Cells]
  const { seen } = offer.delta
  const stale = rowsHooks(context)?.staleRowsOf(context, from, of)
  const staleKeys = new Set(stale?.keyHashes)
  const covered = subtractContexts(subtractContexts(seen, missingIn(offer.ledger, name)), stale?.dots ?? seen)
  const known = knownIn(replica.seen, ledger, name)
  const lost = lostIn(ledger, name)
  const newer: NewerRow[] = []
  const current = new Set<string>()
  if (!hasDots(commonDots(missingIn(ledger, name), seen))) return { newer, current, covered }
  champEach(theirs, (offered, key) => {
    const own = champGet(ours, key) ?? cellType.bottom
    const held = heldDots(cellType, offered)
    const isStale = staleKeys.has(staleHashOf(key)) || !hasDots(covered)
    const joined: unknown = cellType.join(
      own,
      offered,
      known,
      isStale ? emptyContext() : joinContexts(covered, held),
      null,
    )
    const dots = commonDots(held, lost)
    const asMap = (cell: unknown): Cells => champOf(cell === cellType.bottom ? [] : [[key, cell]])
    // The join alone would also differ in the history that clients do not get.
    if (hasDots(dots) || !showsSame(type, asMap(own), asMap(joined))) newer.push({ key, offered, joined, dots })
    if (!isStale) current.add(key)
  })
  return { newer, current, covered }
}

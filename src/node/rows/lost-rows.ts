/** Hands rows to the application, before a client discards content that its server has lost and does not take back. */

import { contextsDisjoint } from '../../clocks/causal-context'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { heldDots } from '../held-dots'
import type { DataClass } from '../node-message'
import { upstreamOf } from '../outbox/context'
import { hasDots } from '../outbox/ledger'
import type { Reason } from '../outbox/messages'
import { eachCell, type RowsSettings } from './fields'
import { cachedMaps, type RowsContext } from './state'

/** Reports each row of a version under the first loss that names its map and one of its dots. */
export function reportLostRows(
  context: RowsContext,
  settings: RowsSettings,
  of: DataClass,
  version: Delta<AnyCrdt>,
  losses: readonly Reason[],
): void {
  const peer = upstreamOf(context)?.hello?.path[0] ?? context.outbox.upstream ?? 'the server'
  for (const map of cachedMaps(context, settings, of)) {
    const reports = losses
      .filter(({ dots, data }) => data.includes(map.name) && hasDots(dots))
      .map(loss => ({ ...loss, rows: new Map<string, unknown>() }))
    if (reports.length === 0) continue
    eachCell(version.state, map, (cell, key) => {
      if (!map.show.shows(cell)) return
      const held = heldDots(map.cell, cell)
      reports.find(({ dots }) => !contextsDisjoint(dots, held))?.rows.set(key, map.show.value(cell, key))
    })
    for (const { rows, reason: why } of reports) {
      const reason = `The server lost changes to some rows, and does not take them back from this client. ${why}`.trim()
      if (rows.size > 0) context.effects.push({ kind: 'rejected', peer, of, data: [map.name], reason, rows })
    }
  }
}

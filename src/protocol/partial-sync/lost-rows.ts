/**
 * Hands rows to the application if the server has lost their content, and does not take it back from this client.
 *
 * After a crash, the authors usually return such content within seconds. So a row without lost changes of this device
 * is reported only if it is still lost after a while, or when the store closes.
 */

import { contextLeq, contextsDisjoint, subtractContexts } from '../../clocks/causal-context'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { DataClass } from '../base/data-class'
import { heldDots } from '../base/held-dots'
import { commonDots, hasDots } from '../base/ledger'
import { setTimer } from '../kernel/effects'
import { confirmedOf, ledgerIn, ownerOf, upstreamOf } from '../kernel/outbox-context'
import { lostIn } from '../outbox/common/returned-dots'
import type { Reason } from '../wire/outbox-messages'
import { eachCell, type RowsSettings } from './fields'
import { cachedMaps, type LostRow, type LostRows, type RowsContext, setRows } from './state'

const graceMs = 30_000

/** Collects each row of a version under the first loss that names its map and one of its dots. */
export function findLostRows(
  context: RowsContext,
  settings: RowsSettings,
  of: DataClass,
  version: Delta<AnyCrdt>,
  losses: readonly Reason[],
): void {
  const peer = upstreamOf(context)?.hello?.path[0] ?? context.outbox.upstream ?? 'the server'
  const isOwn = ({ dots }: LostRow): boolean => dots.ids.some(id => ownerOf(id) === ownerOf(context.self))
  for (const map of cachedMaps(context, settings, of)) {
    const groups = losses
      .filter(({ dots, data }) => data.includes(map.name) && hasDots(dots))
      .map(loss => ({ ...loss, rows: [] as LostRow[] }))
    if (groups.length === 0) continue
    eachCell(version.state, map, (cell, key) => {
      if (!map.show.shows(cell)) return
      const held = heldDots(map.cell, cell)
      const group = groups.find(({ dots }) => !contextsDisjoint(dots, held))
      group?.rows.push({ key, value: map.show.value(cell, key), dots: commonDots(held, group.dots) })
    })
    for (const { rows, reason } of groups) {
      const lost = { peer, of, field: map.name, reason }
      report(context, { ...lost, rows: rows.filter(isOwn) })
      reportLater(context, { ...lost, rows: rows.filter(row => !isOwn(row)) })
    }
  }
}

export function reportLater(context: RowsContext, lost: LostRows): void {
  if (lost.rows.length === 0) return
  if (context.rows.lost.length === 0) setTimer(context, ['rows', 'lost'], graceMs)
  setRows(context, { lost: [...context.rows.lost, lost] })
}

/** Reports the waiting rows that no other client has restored. */
export function reportStillLost(context: RowsContext): void {
  for (const lost of context.rows.lost) {
    const { of, field, rows } = lost
    const restored = subtractContexts(confirmedOf(context, of).seen, lostIn(ledgerIn(context, of), field))
    report(context, { ...lost, rows: rows.filter(({ dots }) => !contextLeq(dots, restored)) })
  }
  setRows(context, { lost: [] })
}

function report({ effects }: RowsContext, { peer, of, field, reason, rows }: LostRows): void {
  if (rows.length === 0) return
  effects.push({
    kind: 'rejected',
    peer,
    of,
    data: [field],
    reason: `The server lost changes to some rows, and does not take them back from this client. ${reason}`.trim(),
    rows: new Map(rows.map(({ key, value }) => [key, value])),
  })
}

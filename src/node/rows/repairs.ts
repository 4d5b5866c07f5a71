/**
 * A tab that is ahead of the tab that it follows sends it a *repair*: the confirmed changes that it lacks. A repair has
 * no rows, so the sender's cache precedes it, and both take effect in one step. That keeps transactions whole.
 */

import { decode, encodeQuickly } from '../../replica/encode'
import type { DataClass } from '../node-message'
import { confirmedOf, contactOf } from '../outbox/context'
import { schemasOf } from '../schema/state'
import { knowsTransfers } from '../traffic'
import { sharesRows } from './demand'
import { cellsIn, hasMap, type RowsSettings, tableOf, versionOfCells } from './fields'
import type { RepairRows, RowsMessage } from './messages'
import { updateRows } from './receive'
import { cachedMaps, filtersOf, type RowsContext, setRows } from './state'

export function sendRepairRows(context: RowsContext, settings: RowsSettings, to: string, of: DataClass): void {
  const contact = contactOf(context, to)
  const mayRead = sharesRows(context, settings, contact) && !contact.event.hidden?.length
  if (!mayRead || !knowsTransfers(contact.event) || cachedMaps(context, settings, of).length === 0) return
  const { type } = settings[of]
  const { table, loaded, position } = context.rows[of]
  const rows = encodeQuickly(type, versionOfCells(type, confirmedOf(context, of), table))
  const body: RepairRows = { kind: 'repair', of, rows, loaded: [...loaded.values()], position }
  context.effects.push({ kind: 'send', to, message: { to: 'rows', body } as RowsMessage })
}

/** Keeps the rows until their repair arrives. */
export function receiveRepairRows(context: RowsContext, settings: RowsSettings, from: string, body: RepairRows): void {
  if (!sharesRows(context, settings, contactOf(context, from))) return
  takeRows(context, from, body.of)
  // The transport may reuse its buffer.
  setRows(context, { repairs: [...context.rows.repairs, { ...body, rows: new Uint8Array(body.rows), from }] })
}

/** Adds the rows of a repair that was merged, and drops those of any other. Throws `DecodeError`. */
export function afterRepair(
  context: RowsContext,
  settings: RowsSettings,
  from: string,
  of: DataClass,
  isMerged: boolean,
): void {
  const sent = takeRows(context, from, of)
  if (sent === undefined || !isMerged || !sharesRows(context, settings, contactOf(context, from))) return
  const limits = { ...settings.decodeLimits, sizeMax: Infinity, schemas: schemasOf(context, from) }
  const { state } = decode(settings[of].type, sent.rows, limits)
  const maps = cachedMaps(context, settings, of)
  updateRows(context, settings, of, {
    table: tableOf(maps, map => cellsIn(state, map)),
    loaded: filtersOf(sent.loaded.filter(({ field }) => hasMap(maps, field))),
    position: sent.position,
  })
}

function takeRows(context: RowsContext, from: string, of: DataClass): RepairRows | undefined {
  const { repairs } = context.rows
  const found = repairs.find(each => each.from === from && each.of === of)
  if (found) setRows(context, { repairs: repairs.filter(each => each !== found) })
  return found
}

/**
 * Removes the rows that a client must no longer hold, from its cache and from its disk. A selection is the part of a
 * map that a filter or read rule lets through.
 */

import { eachChange } from '../../core/collections/ordered-map'
import { setTimer } from '../../node/effects'
import { erase, keepLastValue, lastValueOf, type WithLastValues } from '../live/last-values'
import { compacted, decodePatch } from '../rows/patch'
import { logOf, RowLog, tailSince } from '../rows/row-log'
import { hasOwnLayout, rowTypeOf, versionsKnownTo, withoutLogs } from './field-data'
import {
  datumIn,
  entriesOf,
  fieldsOfEntries,
  isBytesOrLog,
  isSameDatum,
  mapOf,
  type RegisterValue,
  selectionsPart,
} from './register-value'
import { setCopy } from './row-client'
import { mapNamed } from './selection-server'
import type { SelectionContext } from './selection-state'
import type { StrongSettings } from './state'

/** Rows without a subscriber are dropped after this time. */
export const idleMs = 30_000

const isRuled = ({ ruledMaps }: SelectionContext, name: string): boolean => ruledMaps.includes(mapOf(name))

/** Returns the selections that this store holds without a subscriber. */
function idleNames(context: SelectionContext): readonly string[] {
  const watched = new Set([...context.live.values()].flatMap(({ fields }) => fields))
  const copied = [...context.strong.rows.copies.values()].flatMap(({ whole }) => fieldsOfEntries(Object.keys(whole)))
  return [...context.lastValues.keys(), ...copied].filter(
    name => !watched.has(name) && (name !== mapOf(name) || isRuled(context, name)),
  )
}

function dropLastValue(context: SelectionContext, name: string): void {
  const saved = context.lastValues.get(name)?.[1]
  if (saved !== undefined) erase(context, name, saved)
}

function changeCopies(context: SelectionContext, change: (whole: RegisterValue) => RegisterValue): void {
  for (const [key, { whole }] of context.strong.rows.copies) setCopy(context, key, { whole: change(whole) })
}

export function dropSelections(context: SelectionContext, names: readonly string[]): void {
  for (const name of names) dropLastValue(context, name)
  changeCopies(context, whole => entriesOf(whole, name => !names.includes(name)))
}

/** Nothing keeps rows without a subscriber up to date, so the user may have lost the right to read them. */
export function dropIdle(context: SelectionContext, onlyRuled: boolean): void {
  dropSelections(context, onlyRuled ? idleNames(context).filter(name => isRuled(context, name)) : idleNames(context))
}

export function sweepLater(context: SelectionContext): void {
  if (context.isSweepTimed || idleNames(context).length === 0) return
  context.isSweepTimed = true
  setTimer(context, [selectionsPart], idleMs)
}

/**
 * A log keeps the rows that its patches delete. So a saved value under a read rule is written again when a row has left
 * it.
 */
export function eraseLeftRows(
  context: SelectionContext,
  fields: StrongSettings['fields'],
  before: WithLastValues,
): void {
  eachChange(before.lastValues, context.lastValues, name => {
    const declared = isRuled(context, name) ? mapNamed(fields, mapOf(name)) : undefined
    const data = lastValueOf(context, name)
    const [old, now] = [datumIn(lastValueOf(before, name) ?? {}, name), data && datumIn(data, name)]
    if (declared === undefined || data === undefined || !isBytesOrLog(now)) return
    const field = { ...declared, name }
    const versions = versionsKnownTo(context)
    const rowType = rowTypeOf(field, data, versions)
    const log = logOf(now)
    const isExtended = isBytesOrLog(old) && logOf(old).snapshot === log.snapshot
    const tail = isExtended ? tailSince(log, [logOf(old).last.id]) : undefined
    if (tail?.patches.every(patch => decodePatch(rowType, patch).deleted.length === 0)) return
    const isOwn = now instanceof RowLog && hasOwnLayout(field, data)
    const short = isOwn ? { ...data, [name]: compacted(rowType, log) } : withoutLogs([field], data, versions)
    dropLastValue(context, name)
    keepLastValue(context, { kind: 'keep', field: name, data: short })
    // The next value is made from the copy.
    if (isOwn) changeCopies(context, whole => (isSameDatum(datumIn(whole, name), now) ? { ...whole, ...short } : whole))
  })
}

/** Lets a client keep the rows that it holds already: after a reconnect, at another member, or with another limit. */

import { knowsTransfers } from '../../../protocol/base/traffic'
import { nowMs, send } from '../../../protocol/kernel/effects'
import { lastValueOf } from '../../live/last-values'
import { isLineBusy } from '../../membership/in-transit'
import { connectionOf } from '../../membership/operations'
import { answerWaitMs } from '../../membership/round-trips'
import {
  decoded,
  digestOfWhole,
  hasOwnLayout,
  isReadable,
  layoutHash,
  versionsKnownTo,
  withEntry,
} from '../register/field-data'
import { entryIn, layoutEntry, mapOf, selectionsPart } from '../register/register-value'
import { setCopy } from '../rows/row-cache'
import { resumeRequests } from '../rows/row-server'
import { type RowRequest, startedCallOn } from '../state/row-state'
import type { StrongSettings } from '../state/strong-state'
import type { FieldUse } from '../wire/messages'
import { bucketHashes, type Differences, differencesFrom, heldRows } from './compared-rows'
import type { SelectionMessage } from './messages'
import { listIn, longestByList, type SelectedRows } from './selected-rows'
import { clientOf, setSelection } from './server'
import type { SelectionContext } from './state'
import { mapNamed } from './version'

type Fields = StrongSettings['fields']

/** Fewer rows are not worth another round trip. */
const comparedRowsMin = 32
/** How long a member waits for a client's differences, besides the round trip. */
const compareMs = 2000
/** A client lists at most this many bytes of keys and hashes. */
const listedBytesMax = 256 * 1024
/** A longer list is sent only once for a version, because it may never get through a line that keeps breaking. */
const repeatedBytesMax = 16 * 1024
const listedIdsMax = 64

const bytesOf = ({ rows }: Differences): number => rows.reduce((sum, { key }) => sum + key.length + 8, 0)

/** On a client: starts a new window from the rows of the same window with another limit. They are never shown. */
export function seedWindow(context: SelectionContext, fields: Fields, name: string): void {
  const key = mapNamed(fields, mapOf(name))?.key
  if (key === undefined || listIn(name) === name) return
  const { whole = {} } = context.strong.rows.copies.get(key) ?? {}
  if (entryIn(whole, name) !== undefined || context.lastValues.has(name)) return
  const other = longestByList([...Object.keys(whole), ...context.lastValues.keys()]).get(listIn(name))
  if (other === undefined) return
  const data = entryIn(whole, other) === undefined ? (lastValueOf(context, other) ?? {}) : whole
  const entry = entryIn(data, other)
  if (entry === undefined) return
  setCopy(context, key, { whole: { ...whole, ...withEntry({}, name, entry, entryIn(data, layoutEntry(other))) } })
}

/**
 * On a member: looks for the rows of a version that it has not sent last. Returns `asking` until the client answers.
 */
export function findHeldRows(
  context: SelectionContext,
  request: RowRequest,
  { name, digest: id }: FieldUse,
): 'asking' | 'done' {
  const { key, from } = request
  const { selections } = clientOf(context, key, from)
  const own = selections.get(name)
  if (own === undefined || id === 0 || own.id === id) return 'done'
  const { rows, comparison, selection } = own
  if (comparison?.id === id) return nowMs(context) < comparison.untilMs || isLineBusy(context, from) ? 'asking' : 'done'
  const { info } = selection.set
  const isHeld = (other: SelectedRows): boolean => other.id === id && other.selection.set.info === info
  const known = [...selections.values()].find(isHeld)
  if (known !== undefined) setSelection(context, key, from, name, { ...own, id, sent: known.sent })
  if (known !== undefined || rows.size < comparedRowsMin || !knowsTransfers(connectionOf(context, from))) return 'done'
  const hashed = bucketHashes(info.shownType, rows, request.name.attempt)
  const untilMs = nowMs(context) + compareMs + answerWaitMs(context, [from])
  const layout = layoutHash(info.shownType)
  setSelection(context, key, from, name, { ...own, comparison: { ...hashed, id, rows, untilMs } })
  send<SelectionMessage>(context, from, { to: selectionsPart, kind: 'compare', key, name, id, layout, ...hashed })
  return 'asking'
}

/** On a client: compares a member's hashes with the rows that its running request has named. */
export function answerComparison(context: SelectionContext, from: string, message: SelectionMessage<'compare'>): void {
  const { key, name, id, salt } = message
  let differences = context.listedIds.includes(id) ? undefined : ownDifferences(context, message)
  const bytes = differences ? bytesOf(differences) : 0
  if (bytes > repeatedBytesMax) context.listedIds = [...context.listedIds, id].slice(-listedIdsMax)
  if (bytes > listedBytesMax) differences = undefined
  send<SelectionMessage>(context, from, { to: selectionsPart, kind: 'held', key, name, id, salt, differences })
}

function ownDifferences(context: SelectionContext, message: SelectionMessage<'compare'>): Differences | undefined {
  const { key, name, id, layout } = message
  const { request, whole = {} } = startedCallOn(context.strong.rows.calls, key) ?? {}
  const field = request?.rows.fields.find(each => each.name === name)
  if (field === undefined || digestOfWhole(entryIn(whole, name)) !== id) return undefined
  const versions = versionsKnownTo(context)
  // A snapshot and its patches have one layout.
  const fits = layout === layoutHash(field.type) && hasOwnLayout(field, whole) && isReadable(field, whole, versions)
  return fits ? differencesFrom(field.type, decoded(field, whole, versions).state, message) : undefined
}

/** On a member: records the rows that a client holds, and lets its request go on. */
export function receiveHeldRows(context: SelectionContext, from: string, message: SelectionMessage<'held'>): void {
  const { key, name, id, salt, differences } = message
  const own = clientOf(context, key, from).selections.get(name)
  if (own?.comparison?.id !== id || own.comparison.salt !== salt) return
  const { comparison, ...rest } = own
  const { selection } = own
  const isUsable = differences !== undefined && bytesOf(differences) <= listedBytesMax
  const next = isUsable
    ? { ...rest, id, sent: heldRows(selection.set.info.shownType, comparison.rows, comparison, differences) }
    : { ...own, comparison: { ...comparison, untilMs: -Infinity } }
  setSelection(context, key, from, name, next)
  resumeRequests(context, key, from)
}

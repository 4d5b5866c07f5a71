/** A client's cache of registers with maps or sets. It supplies the first guess of each operation. */

import { orderedMap } from '../../../core/collections/ordered-map'
import type { TypedField } from '../../membership/field-types'
import { versionsKnownTo } from '../register/field-data'
import { bytesOfAll, entryIn, type RegisterValue } from '../register/register-value'
import {
  answeredFields,
  type CallProgress,
  noCopy,
  type RowCopy,
  type RowsOperation,
  replacing,
} from '../state/row-state'
import { type StrongContext, type StrongSettings, setRows } from '../state/strong-state'
import type { RowsAnswer } from '../wire/messages'

const recentBytesMax = 16 * 1024

/** No data. A call that still has this very object has made a blind guess. */
export const nothing: RegisterValue = {}

export const copyOf = ({ strong }: StrongContext, key: string): RowCopy => strong.rows.copies.get(key) ?? noCopy()

export function setCopy(context: StrongContext, key: string, changes: Partial<RowCopy>): void {
  setRows(context, { copies: context.strong.rows.copies.with(key, { ...copyOf(context, key), ...changes }) })
}

/** Returns the data that an operation starts from: the cached fields, or else saved ones and recently used rows. */
export function firstGuess(
  context: StrongContext,
  { key, rows }: RowsOperation,
): Pick<CallProgress, 'whole' | 'partial'> {
  const { whole, recent } = copyOf(context, key)
  const { fields, known = nothing } = rows
  const hasCopy = fields.some(({ name }) => entryIn(whole, name) !== undefined)
  if (!hasCopy) return { whole: known, partial: recent.get((fields[0] as TypedField).name) }
  const onlySaved = fields.filter(({ name }) => !Object.hasOwn(whole, name) && Object.hasOwn(known, name))
  return { whole: onlySaved.length > 0 ? replacing(whole, onlySaved, known) : whole, partial: undefined }
}

export function keepFields(
  context: StrongContext,
  key: string,
  fields: readonly TypedField[],
  data: RegisterValue,
): void {
  setCopy(context, key, { whole: replacing(copyOf(context, key).whole, fields, data) })
}

/** Keeps the rows that a change has written. */
export function keepRecent(context: StrongContext, { request: { key, rows }, made }: CallProgress): void {
  const { name } = rows.fields[0] as TypedField
  const { recent } = copyOf(context, key)
  const isUseful = entryIn(made, name) !== undefined && bytesOfAll(made) <= recentBytesMax
  setCopy(context, key, { recent: isUseful ? recent.with(name, made) : recent.without(name) })
}

/** A large map may arrive after its read has timed out. It is kept, so that the next read is short. */
export function keepLateAnswer(context: StrongContext, { fields }: StrongSettings, { key, verdict }: RowsAnswer): void {
  if (verdict.is !== 'data' || verdict.partial.length > 0) return
  const { whole } = copyOf(context, key)
  const sent = fields.filter(({ name }) => Object.hasOwn(verdict.entries, name))
  const data = answeredFields(sent, whole, verdict.entries, versionsKnownTo(context))
  const isNew = sent.every(({ name }) => entryIn(whole, name) === undefined)
  if (data !== undefined && isNew) keepFields(context, key, sent, data)
}

/** Forgets all data, because this client may no longer read some of it. */
export function dropCopies(context: StrongContext): void {
  for (const key of context.strong.rows.copies.keys()) setCopy(context, key, { whole: nothing, recent: orderedMap() })
}

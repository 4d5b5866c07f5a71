/**
 * Applies the conditional writes of clients to a register, and finds the answer to each.
 *
 * A write is data, so a member can repeat it on whichever state its round finds. It conflicts only with changes of the
 * rows that it used.
 */

import { isBytes } from '../../../codec/byte-values'
import { DecodeError } from '../../../codec/format'
import { InvariantError } from '../../../core/base/error'
import { applyOnce, type CasRow, type CasState } from '../../../quorum/protocols/cas-state'
import { encodeQuickly } from '../../../replica/encode'
import type { TypedField } from '../../membership/field-types'
import { rejectedBy } from '../../membership/operations'
import { decodePatch, fits, someRows } from '../../row-log/patch'
import { LogTail, RowLog, withOwnIds } from '../../row-log/row-log'
import { hasRows } from '../../row-log/used-keys'
import { checkChange, type Decider } from '../clients/permissions'
import {
  decoded,
  digestOfKeys,
  digestOfWhole,
  isReadable,
  layoutHash,
  layoutText,
  rowTypeOf,
  versionsKnownTo,
  withEntry,
  withPatch,
} from '../register/field-data'
import {
  checkSize,
  entryIn,
  fieldOfEntry,
  layoutEntry,
  namesMax,
  type RegisterEntry,
  type RegisterValue,
} from '../register/register-value'
import { trimRows, writersMax } from '../register/results'
import { type Entries, entriesFrom, shortened } from '../register/state-diff'
import type { RowRequest } from '../state/row-state'
import type { StrongSettings } from '../state/strong-state'
import { type FieldUse, type RowsAnswer, type RowsWrite, writerOf } from '../wire/messages'

type State = CasState<RegisterValue>

/** A member, and the register that it serves. */
export interface Served {
  readonly context: Decider
  readonly settings: StrongSettings
  readonly key: string
}

/** The result of checking a request against a state. */
export type Verdict =
  /** The write is in the state, or it changes nothing and need not be recorded. */
  | { readonly is: 'done'; readonly result: unknown; readonly version: number }
  | { readonly is: 'applies'; readonly value: RegisterValue | undefined; readonly row: CasRow }
  | { readonly is: 'outdated' }
  | { readonly is: 'lost' | 'denied'; readonly reason: string }

const outdated: Verdict = { is: 'outdated' }

export function denial({ context }: Served, { uses }: RowRequest, why: string): Verdict {
  const names = uses.map(use => use.name)
  return { is: 'denied', reason: rejectedBy(context.self, names, why) }
}

/** Returns the last operations of the writers of some requests. */
export function rowsOfWriters({ rows }: State, requests: readonly RowRequest[]): Map<string, CasRow> {
  const writers = new Set(requests.flatMap(({ name, write }) => (write ? [writerOf(name)] : [])))
  const found = new Map<string, CasRow>()
  // Backwards, because a round has just appended the operations that its answers need.
  for (let at = rows.length - 1; at >= 0 && found.size < writers.size; at--) {
    const row = rows[at] as CasRow
    if (writers.has(row.writer)) found.set(row.writer, row)
  }
  return found
}

/** Returns the state after all writes that apply. It copies the recorded operations once, and not for each write. */
export function applyBatch(served: Served, requests: readonly RowRequest[], found: State, decide = verdictOn): State {
  const known = rowsOfWriters(found, requests)
  let state = found
  for (const request of requests) {
    const verdict = decide(served, request, state, known)
    if (verdict.is !== 'applies') continue
    const { value, row } = verdict
    known.set(row.writer, row)
    state = { value, version: row.version, places: row.place, dropped: found.dropped, rows: found.rows }
  }
  if (state === found) return found
  const added = [...known.values()].filter(({ place }) => place > found.places).sort((a, b) => a.place - b.place)
  const writers = new Set(added.map(({ writer }) => writer))
  const rows = found.rows.filter(({ writer }) => !writers.has(writer)).concat(added)
  const dropped = rows.splice(0, rows.length - writersMax).at(-1)?.place ?? found.dropped
  return { ...state, dropped, rows: trimRows(rows, state.value) }
}

/** @param known the last operation of each writer. The rows of `state` are not read. */
export function verdictOn(
  served: Served,
  request: RowRequest,
  state: State,
  known: ReadonlyMap<string, CasRow>,
): Verdict {
  const { name, write, uses, from } = request
  if (write === undefined) return outdated
  const own = known.get(writerOf(name))
  const { value: found, version, places, dropped } = state
  const once = applyOnce(
    { value: found, version, places, dropped, rows: own ? [own] : [] },
    () => ({ value: found, result: write.result }),
    {
      id: name.operation,
      since: write.since,
      rowsMax: 2,
    },
  )
  if (once.kind === 'lost') return { is: 'lost', reason: once.reason }
  if (once.isAgain) return { is: 'done', result: once.result, version: once.version }
  const { context, settings, key } = served
  let value: RegisterValue | undefined
  try {
    if (!uses.every(use => isCurrent(served, use, found ?? {}, name.attempt))) return outdated
    value = written(served, uses, write, found ?? {})
  } catch (error) {
    if (!(error instanceof DecodeError || error instanceof InvariantError)) throw error
    return denial(served, request, error.message)
  }
  if (value === undefined) return outdated
  if (Object.keys(write.entries).length === 0) value = found
  const { data, reason } = checkChange(context, settings, settings.changeFilter, { key, from, found, asked: value })
  // A client that may not write may still find that there is nothing to change. That is not recorded.
  if (reason !== undefined)
    return data.length > 0 ? { is: 'denied', reason } : { is: 'done', result: write.result, version }
  const row = once.state.rows.at(-1) as CasRow
  return { is: 'applies', value, row: value === found ? row : { ...row, version: version + 1 } }
}

/**
 * Returns the member's declaration of a field if the client uses the same row encoding. Only then can they exchange
 * single rows.
 */
function sharedField(
  { context, settings, key }: Served,
  { name, layout }: FieldUse,
  data: RegisterValue,
): TypedField | undefined {
  const field = settings.fields.find(each => each.key === key && each.name === name)
  const isShared = field !== undefined && hasRows(field.type) && layout === layoutHash(field.type)
  return isShared && isReadable(field, data, versionsKnownTo(context)) ? field : undefined
}

function isCurrent(served: Served, use: FieldUse, data: RegisterValue, salt: number): boolean {
  const field = sharedField(served, use, data)
  if (field === undefined && (use.layout !== 0 || use.keys !== undefined)) return false
  if (field === undefined || use.keys === undefined) return use.digest === digestOfWhole(entryIn(data, use.name))
  return use.digest === digestOfKeys(field, decoded(field, data, versionsKnownTo(served.context)), use.keys, salt)
}

/**
 * Returns the data with a client's entries, or undefined if a patch does not fit the stored rows. Throws for invalid
 * entries.
 */
function written(
  served: Served,
  uses: readonly FieldUse[],
  { entries }: RowsWrite,
  data: RegisterValue,
): RegisterValue | undefined {
  const versions = versionsKnownTo(served.context)
  let next = data
  for (const [name, entry] of Object.entries(entries)) {
    const use = uses.find(each => each.name === fieldOfEntry(name))
    if (use === undefined) throw unreadData()
    const field = sharedField(served, use, data)
    if (entry instanceof LogTail) {
      // A client sends one patch, and only for a map that this member declares alike.
      const [patch, ...more] = entry.patches
      if (field?.name !== name || patch === undefined || more.length > 0) throw unreadData()
      if (!fits(decodePatch(rowTypeOf(field, {}, versions), patch), decoded(field, next, versions), use.keys))
        return undefined
      next = withPatch(field, next, patch, versions)
      continue
    }
    // A whole value would overwrite the rows that the client has not read.
    if (use.keys !== undefined) throw unreadData()
    // A layout is written together with its field.
    if (name !== use.name) continue
    const layout = entries[layoutEntry(name)]
    const content = entry instanceof RowLog ? withOwnIds(entry) : (entry as RegisterEntry)
    next = withEntry(next, name, content, typeof layout === 'string' ? layout : undefined)
  }
  if (Object.keys(next).length > namesMax)
    throw new InvariantError('value', `A group can have at most ${namesMax} fields.`)
  checkSize(data, next)
  return next
}

const unreadData = (): InvariantError => new InvariantError('value', 'The change writes data that it has not read.')

type Data = Extract<RowsAnswer['verdict'], { readonly is: 'data' }>

/** Returns what a client has asked for: single rows, the patches after its version, or whole fields. */
export function dataFor(served: Served, uses: readonly FieldUse[], data: RegisterValue = {}): Data {
  const entries = new Map<string, Entries[string]>()
  const partial: string[] = []
  let canPatch = true
  for (const use of uses) {
    const { name, keys, digest } = use
    const field = sharedField(served, use, data)
    const content = entryIn(data, name)
    canPatch &&= field !== undefined || use.layout === 0
    if (field !== undefined && keys !== undefined) {
      const rows = decoded(field, data, versionsKnownTo(served.context))
      entries.set(name, encodeQuickly(field.type, someRows(rows, keys))).set(layoutEntry(name), layoutText(field.type))
      partial.push(name)
    } else if (content !== undefined) {
      const isKnown = keys === undefined && isBytes(content) && digest === digestOfWhole(content)
      const entry = isKnown
        ? new LogTail(digest, [])
        : shortened(content, keys === undefined && digest > 0 ? [digest] : [])
      const layout = entryIn(data, layoutEntry(name))
      entries.set(name, entry)
      if (layout !== undefined && !(entry instanceof LogTail)) entries.set(layoutEntry(name), layout)
    }
  }
  return { is: 'data', entries: entriesFrom(entries), partial, canPatch }
}

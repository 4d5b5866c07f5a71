/**
 * Applies read rules and filters to a client's requests, before `row-batch.ts` handles them. A selection is the part of
 * a map that they let through.
 *
 * A client's hashes are compared only with the rows that it may read, so they cannot confirm a guess.
 */

import { DecodeError } from '../../codec/format'
import { valuesEqual } from '../../codec/value'
import { InvariantError } from '../../core/base/error'
import { type AnyChamp, champEach } from '../../core/collections/champ'
import type { Scalar } from '../../core/collections/key'
import type { ReadRule } from '../../node/selection/rights'
import type { TypedField } from '../membership/field-types'
import { connectionOf, deny } from '../membership/operations'
import { addPin, pinnedBytesMin, pinnedFor } from '../membership/pins'
import { decodePatch, type Rows, withState } from '../rows/patch'
import { entryOfAnswer, resumedAnswer, type SentAnswer, sentAnswer } from '../rows/resumed-selection'
import { LogTail } from '../rows/row-log'
import { entryFor, type Selection, selectionOf, storedRows, withChanges } from '../rows/selection'
import {
  decoded,
  digestOfKeys,
  digestOfWhole,
  isReadable,
  layoutHash,
  layoutText,
  rowTypeOf,
  versionsKnownTo,
} from './field-data'
import { type FieldUse, type RowsAnswer, writerOf } from './messages'
import { entryIn, layoutEntry, mapOf, type RegisterValue, selectionsPart } from './register-value'
import { dataFor, denial, type Served, type Verdict, verdictOn } from './row-batch'
import type { RowRequest } from './row-state'
import { changedRows, filtersMax, mapNamed, selectorOf, setSelector, startSelecting } from './selection-server'
import { readersOf, type SelectionContext } from './selection-state'
import { type Entries, entriesFrom } from './state-diff'

type Known = Pick<SelectionContext, 'members' | 'outbox' | 'selected' | 'life'>

/** A version of a map. */
interface MapVersion {
  readonly field: TypedField
  readonly rows: Rows
}

/** Returns undefined if this member does not declare the map in this register, or cannot decode it. */
function versionOf({ context, settings, key }: Served, name: string, data: RegisterValue): MapVersion | undefined {
  const field = mapNamed(settings.fields, name)
  const versions = versionsKnownTo(context)
  if (field?.key !== key || !isReadable(field, data, versions)) return undefined
  return { field, rows: decoded(field, data, versions) }
}

/** Returns true or false for an existing row, and undefined for an absent one. */
function mayRead({ field, rows }: MapVersion, reader: ReadRule, key: Scalar): boolean | undefined {
  const stored = storedRows(field.type, rows)(key)
  return stored.row === undefined ? undefined : reader.read?.(stored.key, stored.row, stored.cell)
}

const readableKeys = (map: MapVersion, reader: ReadRule, keys: readonly Scalar[]): readonly Scalar[] =>
  keys.filter(key => mayRead(map, reader, key))

const otherSchema = 'This map has a read rule, so it needs the same schema as the server. Update the application.'

/** No rows have this hash, so a write that is checked against it always conflicts. */
const wrongDigest = -1

/** Returns the function that decides about writes, with the read rules and selections of this moment. */
export function guardedVerdicts({ members, outbox, selected, life }: Known): typeof verdictOn {
  const known = { members, outbox, selected, life }
  return (served, request, state, writers) => {
    const { from, uses, write } = request
    const readers = readersOf(known, from)
    // The rules of a client that has left are no longer known.
    const isGone = !outbox.contacts.has(from)
    if (write === undefined || !(readers || isGone)) return verdictOn(served, request, state, writers)
    let problem: string | undefined
    const checked = uses.map(use => {
      const reader = readers?.get(use.name)
      if (isGone) return { ...use, digest: wrongDigest }
      const digest = reader ? trueDigest(known, served, request, use, reader, state.value) : use.digest
      if (typeof digest === 'number') return { ...use, digest }
      problem = digest
      return { ...use, digest: wrongDigest }
    })

    const verdict = verdictOn(served, { ...request, uses: checked }, state, writers)
    if (verdict.is === 'outdated' && problem !== undefined) return denial(served, request, problem)
    const hasRule = isGone || served.settings.fields.some(({ key, name }) => key === served.key && readers?.has(name))
    return hasRule ? withOwnResult(request, verdict) : verdict
  }
}

/**
 * Translates the hash of a client's readable rows into the hash of all rows, if the client is up to date. Returns a
 * reason instead if its write must be denied.
 */
function trueDigest(
  known: Known,
  served: Served,
  { from, name, write }: RowRequest,
  use: FieldUse,
  reader: ReadRule,
  data: RegisterValue = {},
): number | string {
  const map = versionOf(served, use.name, data)
  if (map === undefined) return otherSchema
  const { field, rows } = map
  const { keys, digest } = use
  const isCurrent = keys
    ? digest === digestOfKeys(field, rows, readableKeys(map, reader, keys), name.attempt)
    : hasSelection(known, served, from, use, map)
  if (!isCurrent) return wrongDigest
  const entry = write && entryIn(write.entries, use.name)
  // A whole value would delete the hidden rows.
  if (entry !== undefined && !(entry instanceof LogTail)) return otherSchema
  if (entry && keysIn(served, field, entry).some(key => mayRead(map, reader, key) === false))
    return 'There is no permission to change this row.'
  return keys ? digestOfKeys(field, rows, keys, name.attempt) : digestOfWhole(entryIn(data, use.name))
}

/** Returns true if a client has the rows that it may read of this version of a map. */
function hasSelection(known: Known, served: Served, peer: string, use: FieldUse, { field, rows }: MapVersion): boolean {
  const selection = selectorOf(known, served.key, peer).selections.get(use.name)
  if (selection?.id !== use.digest) return false
  const before = versionOf(served, use.name, known.selected.get(served.key)?.data ?? {}) as MapVersion
  return withChanges(field.type, selection, changedRows(field, before.rows, rows), known.life).rows === selection.sent
}

/** Returns the keys that some patches write. `verdictOn` denies a patch that cannot be decoded. */
function keysIn({ context }: Served, field: TypedField, { patches }: LogTail): readonly Scalar[] {
  try {
    return patches.flatMap(patch => {
      const { deleted, written } = decodePatch(rowTypeOf(field, {}, versionsKnownTo(context)), patch)
      const keys = [...deleted]
      champEach(written.state as AnyChamp, (_, key) => keys.push(key))
      return keys
    })
  } catch (error) {
    if (error instanceof DecodeError || error instanceof InvariantError) return []
    throw error
  }
}

/** The requests that were applied here. */
const applied = /* @__PURE__ */ new WeakSet<RowRequest>()

/**
 * Any client can name an operation, and its result may quote hidden rows. So only the store that began it receives
 * that.
 */
function withOwnResult(request: RowRequest, verdict: Verdict): Verdict {
  if (verdict.is === 'applies') applied.add(request)
  if (verdict.is !== 'done') return verdict
  const { result } = verdict
  const sent = request.write?.result
  const replica = writerOf(request.name)
  const isOwn = replica.slice(0, replica.lastIndexOf(':')) === request.from
  const isEmpty = result === null || valuesEqual(result as never, [])
  const isSent = applied.has(request)
    ? valuesEqual(result as never, sent as never)
    : typeof sent === 'object' && result === sent
  // The client takes this digest for a result that is no longer stored.
  return isOwn || isEmpty || isSent ? verdict : { ...verdict, result: { digest: [0, 0] } }
}

/** Like `entryFor`, but pins a large answer. The first one on a connection continues from such a pin. */
function answerSelection(
  context: SelectionContext,
  peer: string,
  { name, keys, digest }: FieldUse,
  { field: { type }, rows }: MapVersion,
  before: Selection,
): readonly [Entries[string], Selection] {
  const held = keys ? 0 : digest
  const last = pinnedFor(context, context.sentAnswers, peer, name)
  function pin(value: SentAnswer): void {
    const bytes = value.pieces.reduce((sum, piece) => sum + piece.bytes.length, 0)
    if (last !== undefined || bytes >= pinnedBytesMin)
      context.sentAnswers = addPin(context, selectionsPart, context.sentAnswers, { peer, name, value, bytes })
  }
  const resumed = last && before.id === 0 && resumedAnswer(type, last, withState(before.rows, rows), held)
  if (resumed) {
    pin(resumed)
    return [entryOfAnswer(resumed), { ...before, ...resumed.result }]
  }
  const [entry, after] = entryFor(type, before, rows, held)
  pin(sentAnswer(before, entry, after))
  return [entry, after]
}

/** A client's selections may hold this many rows, and each row of the map four times. */
const rowsMin = 10_000

/** Returns what a client has asked for, with selections in place of maps. */
export function selectedData(
  context: SelectionContext,
  served: Served,
  { from, uses, name: asked }: RowRequest,
  data: RegisterValue = {},
): RowsAnswer['verdict'] {
  const { key } = served
  if (uses.length > 0 && !connectionOf(context, from)) return { is: 'failed', reason: 'The connection was lost.' }
  /** After `failed` alone, the client would retry until its deadline. */
  const denied = (reason: string): RowsAnswer['verdict'] => {
    deny(context, from, 'strong', asked, reason)
    return { is: 'failed', reason }
  }
  const readers = readersOf(context, from)
  if (selectorOf(context, key, from).isWatching) startSelecting(context, key, from, data)
  const plain: FieldUse[] = []
  const entries = new Map<string, Entries[string]>()
  let canPatch = true
  for (const use of uses) {
    const { name, keys, layout } = use
    const field = mapOf(name)
    const reader = readers?.get(field)
    if (reader === undefined && field === name) {
      plain.push(use)
      continue
    }
    const map = versionOf(served, field, data)
    if (map === undefined) return denied(`The server declares ${field.slice(0, 256)} differently.`)
    const { type } = map.field
    const isShared = layout === layoutHash(type)
    if (reader && keys && isShared && field === name) {
      plain.push({ ...use, keys: readableKeys(map, reader, keys) })
      continue
    }
    const { filters, selections } = selectorOf(context, key, from)
    const filter = filters.get(name)
    const count = [...selections.values()].reduce((sum, { rows }) => sum + rows.size, 0)
    if (field !== name && !selections.has(name) && (!filter || count > rowsMin + 4 * map.rows.state.size))
      return denied(`This store has too many filters. Use at most ${filtersMax}, with few rows in common.`)
    const before = selections.get(name) ?? selectionOf(type, map.rows, { field, filter, reader })
    const [entry, after] = answerSelection(context, from, use, map, before)
    startSelecting(context, key, from, data)
    setSelector(context, key, from, { selections: new Map(selections).set(name, after) })
    entries.set(name, entry)
    if (!(entry instanceof LogTail)) entries.set(layoutEntry(name), layoutText(type))
    canPatch &&= isShared || layout === 0
  }
  const rest = dataFor(served, plain, data)
  const own = entriesFrom(entries)
  return { ...rest, entries: { ...rest.entries, ...own }, canPatch: canPatch && rest.canPatch }
}

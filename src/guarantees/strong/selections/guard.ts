/**
 * Applies read rules to a client's writes, before `rows/row-batch.ts` handles them.
 *
 * A client's hashes are compared only with the rows that it may read, so they cannot confirm a guess.
 */

import { DecodeError } from '../../../codec/format'
import { valuesEqual } from '../../../codec/value'
import { InvariantError } from '../../../core/base/error'
import { type AnyChamp, champEach, champGet } from '../../../core/collections/champ'
import type { Scalar } from '../../../core/collections/key'
import { isReadable, type ReadRule, rightsIn } from '../../../protocol/selection/rights'
import { atOnce } from '../../../protocol/selection/slices'
import { changeBetween, liveRow, type Version } from '../../../protocol/selection/version'
import type { TypedField } from '../../membership/field-types'
import { decodePatch } from '../../row-log/patch'
import { LogTail } from '../../row-log/row-log'
import { digestOfKeys, digestOfWhole, rowTypeOf, versionsKnownTo } from '../register/field-data'
import { entryIn, type RegisterValue } from '../register/register-value'
import { denial, type Served, type Verdict, verdictOn } from '../rows/row-batch'
import type { RowRequest } from '../state/row-state'
import { type FieldUse, writerOf } from '../wire/messages'
import { rowsAfter } from './selected-rows'
import { readersOf, type SelectionContext } from './state'
import { type RegisterVersion, registerVersion } from './version'

type Known = Pick<SelectionContext, 'members' | 'outbox' | 'selected' | 'life'>

export function versionOf(
  { selected }: Known,
  { context, settings, key }: Served,
  data: RegisterValue,
): RegisterVersion {
  const current = selected.get(key)?.version
  return current?.data === data ? current : registerVersion(settings.fields, key, data, versionsKnownTo(context))
}

export function readableKeys(version: Version, rule: ReadRule, keys: readonly Scalar[]): readonly Scalar[] {
  const rights = rightsIn(version, rule)
  return keys.filter(key => isReadable(version, rights, key as string))
}

/** Returns true if one of the keys has a row that exists, and that may not be read. */
function hasHiddenRow(version: Version, rule: ReadRule, keys: readonly Scalar[]): boolean {
  const info = version.infoOf(rule.field)
  const cells = version.cellsOf(rule.field)
  const taken = (keys as readonly string[]).filter(key => liveRow(info, champGet(cells, key), key) !== undefined)
  return readableKeys(version, rule, taken).length < taken.length
}

const otherSchema = 'This map has a read rule, so it needs the same schema as the server. Update the application.'
const hiddenRow = 'There is no permission to change this row.'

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
      if (reader === undefined) return use
      const found = trueDigest(known, served, request, use, reader, state.value)
      if (found.kind === 'denied') problem = found.reason
      return { ...use, digest: found.kind === 'current' ? found.digest : wrongDigest }
    })

    const verdict = verdictOn(served, { ...request, uses: checked }, state, writers)
    if (verdict.is === 'outdated' && problem !== undefined) return denial(served, request, problem)
    const hasRule = isGone || served.settings.fields.some(({ key, name }) => key === served.key && readers?.has(name))
    return hasRule ? withOwnResult(request, verdict) : verdict
  }
}

type TrueDigest =
  /** The client is up to date. `digest` also covers the rows that it may not read. */
  | { readonly kind: 'current'; readonly digest: number }
  | { readonly kind: 'outdated' }
  | { readonly kind: 'denied'; readonly reason: string }

/** Translates the hash of a client's readable rows into the hash of all rows. */
function trueDigest(
  known: Known,
  served: Served,
  { from, name, write }: RowRequest,
  use: FieldUse,
  reader: ReadRule,
  data: RegisterValue = {},
): TrueDigest {
  const version = versionOf(known, served, data)
  const map = version.map(use.name)
  if (map === undefined) return { kind: 'denied', reason: otherSchema }
  const { field, rows } = map
  const { keys, digest } = use
  const readable = new Set(keys && readableKeys(version, reader, keys))
  const isCurrent = keys
    ? digest === digestOfKeys(field, rows, [...readable], name.attempt)
    : hasSelection(known, served, from, use, version)
  if (!isCurrent) return { kind: 'outdated' }
  const entry = write && entryIn(write.entries, use.name)
  // A whole value would delete the hidden rows.
  if (entry !== undefined && !(entry instanceof LogTail)) return { kind: 'denied', reason: otherSchema }
  const unchecked = entry ? keysIn(served, field, entry).filter(key => !readable.has(key)) : []
  if (hasHiddenRow(version, reader, unchecked)) return { kind: 'denied', reason: hiddenRow }
  const ofAllRows = keys ? digestOfKeys(field, rows, keys, name.attempt) : digestOfWhole(entryIn(data, use.name))
  return { kind: 'current', digest: ofAllRows }
}

/** Returns true if a client has the rows that it may read of this version of a map. */
function hasSelection({ selected, life }: Known, { key }: Served, peer: string, use: FieldUse, to: Version): boolean {
  const register = selected.get(key)
  const own = register?.clients.get(peer)?.selections.get(use.name)
  if (register === undefined || own?.id !== use.digest) return false
  const change = changeBetween(own.base ?? register.version, to)
  return atOnce(rowsAfter(register.selector, change, own, life)).rows === own.sent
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

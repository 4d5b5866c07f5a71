/**
 * Runs a client's recipe on the rows that it has, and turns that run into a conditional write.
 *
 * The rows are a guess: an earlier copy, the rows of the last change, or none. The member checks the guess, and answers a wrong one with
 * the right rows. So selling a free seat takes one round trip, and never loads the map.
 */

import { recordOf } from '../../core/codec/value'
import type { TypedField } from '../membership/field-types'
import { LogTail, RowLog } from '../rows/row-log'
import { hasRows, noKeysUsed } from '../rows/used-keys'
import { decoded, isTypeConflict, type OtherVersions } from './field-data'
import type { FieldUse, RegisterChange } from './messages'
import { datumIn, layoutEntry, type RegisterValue } from './register-value'
import { digestOfKeys, digestOfWhole, layoutHash } from './row-digest'
import type { Scope } from './row-state'
import type { Entries } from './state-diff'

/** What a client knows for a run. */
export interface Assumed {
  readonly fields: readonly TypedField[]
  /** Whole fields, perhaps outdated. */
  readonly whole: RegisterValue
  /** Some rows of the one field, which replace it in `whole`. */
  readonly partial: RegisterValue | undefined
  readonly scope: Scope
  readonly salt: number
  readonly versions: OtherVersions | undefined
}

/** One run of a recipe. */
export interface Attempt {
  readonly uses: readonly FieldUse[]
  readonly entries: Entries
  readonly result: unknown
  /** The data after the run. */
  readonly data: RegisterValue
}

/** A recipe that uses more keys is treated like an iteration, since its keys could outgrow the map. */
const keysMax = 20_000

/** Returns the uses that ask for whole fields, or for what they have gained. */
export function wholeUses({ fields, whole, scope }: Pick<Assumed, 'fields' | 'whole' | 'scope'>): readonly FieldUse[] {
  return fields.map(({ name, type }) => ({
    name,
    keys: undefined,
    digest: digestOfWhole(datumIn(whole, name)),
    layout: scope !== 'plain' && hasRows(type) ? layoutHash(type) : 0,
  }))
}

/** Runs a recipe that names its keys. Returns undefined if it needs the whole field. */
export function attemptOnRows(change: RegisterChange, assumed: Assumed): Attempt | undefined {
  const { fields, whole, partial, salt, versions } = assumed
  const [field] = fields
  if (field === undefined || fields.length > 1 || !hasRows(field.type)) return undefined
  const before = partial ?? whole
  const used = noKeysUsed()
  const { data, result } = change(before, 0, used)
  if (used.isWhole || used.keys.size > keysMax) return undefined
  const keys = [...used.keys]
  try {
    const digest = digestOfKeys(field, decoded(field, before, versions), keys, salt)
    const uses = [{ name: field.name, keys, digest, layout: layoutHash(field.type) }]
    return { uses, entries: changedEntries(uses, before, data), result, data }
  } catch (error) {
    // The run has failed for the same reason, which the whole field will show.
    if (isTypeConflict(error)) return undefined
    throw error
  }
}

/** Runs a recipe on whole fields. */
export function attemptOnWhole(change: RegisterChange, assumed: Assumed): Attempt {
  const { data, result } = change(assumed.whole, 0)
  const uses = wholeUses(assumed)
  return { uses, entries: changedEntries(uses, assumed.whole, data), result, data }
}

function changedEntries(uses: readonly FieldUse[], before: RegisterValue, after: RegisterValue): Entries {
  const entries = uses.flatMap(({ name, layout }): (readonly [string, Entries[string] | undefined])[] => {
    const datum = datumIn(after, name)
    if (datum === datumIn(before, name)) return []
    if (layout !== 0 && datum instanceof RowLog) return [[name, new LogTail(0, [datum.last.bytes])]]
    return [name, layoutEntry(name)].map(entry => [entry, datumIn(after, entry)])
  })
  const written = entries.filter(([, entry]) => entry !== undefined)
  return recordOf(
    written.map(([name]) => name),
    written.map(([, entry]) => entry),
  ) as Entries
}

/**
 * Runs a client's recipe on the rows that it has, and turns that run into a conditional write.
 *
 * The rows are a guess: an earlier copy, the rows of the last change, or none. The member checks the guess, and answers
 * a wrong one with the right rows. So selling a free seat takes one round trip, and never loads the map.
 */

import { checkValue } from '../../../codec/check-value'
import type { TypedField } from '../../membership/field-types'
import { patchBetween, type Rows, someRows } from '../../row-log/patch'
import { LogTail, RowLog } from '../../row-log/row-log'
import { hasRows, noKeysUsed } from '../../row-log/used-keys'
import {
  decoded,
  digestOfKeys,
  digestOfWhole,
  isTypeConflict,
  layoutHash,
  type OtherVersions,
} from '../register/field-data'
import { entryIn, layoutEntry, type RegisterValue } from '../register/register-value'
import type { Entries } from '../register/state-diff'
import type { CallProgress, Scope } from '../state/row-state'
import type { FieldUse, RegisterChange } from '../wire/messages'

/** The data on which a client runs a recipe. */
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

/**
 * A recipe may need one more row after each fetch. After this many fetches it gets the whole map, or sooner on a slow
 * connection.
 */
const fetchesMax = 16
const slowFetches = { count: 3, ms: 3000 }

/** The next request of a call. Without `run`, it only reads. */
export interface NextAsk extends Pick<CallProgress, 'scope' | 'fetches'> {
  readonly uses: readonly FieldUse[]
  readonly run: Attempt | undefined
}

/** Runs the recipe of a call on single rows, or else on whole fields once it has them. */
export function nextAttempt(call: CallProgress, versions: OtherVersions | undefined, nowMs: number): NextAsk {
  const { request, whole, partial, answers } = call
  const { fields } = request.rows
  const scope = call.scope === 'rows' ? 'whole' : call.scope
  const assumed: Assumed = { fields, whole, partial, scope, salt: call.attempt, versions }
  let { fetches } = call
  if (request.kind === 'read') return { uses: wholeUses(assumed), run: undefined, scope, fetches }
  const onRows = call.scope === 'rows' ? attemptOnRows(request.change, assumed) : undefined
  if (onRows !== undefined) {
    const fetched = answers === 0 ? undefined : new Set(call.ask?.uses[0]?.keys)
    if (fetched && onRows.uses[0]?.keys?.some(key => !fetched.has(key))) fetches++
    const isSlow = fetches >= fetchesMax || (fetches >= slowFetches.count && nowMs - call.startMs >= slowFetches.ms)
    if (!isSlow) return { uses: onRows.uses, run: onRows, scope: 'rows', fetches }
  }
  // A run on whole fields that were never fetched would only waste a write.
  const isFetched = answers > 0 ? partial === undefined : fields.every(({ name }) => entryIn(whole, name) !== undefined)
  const uses = wholeUses(assumed)
  return {
    uses,
    run: isFetched ? attemptOf(assumed, uses, whole, request.change(whole, 0)) : undefined,
    scope,
    fetches,
  }
}

/** Returns the requests for whole fields, or for their changes since the cached version. */
function wholeUses({ fields, whole, scope }: Pick<Assumed, 'fields' | 'whole' | 'scope'>): readonly FieldUse[] {
  return fields.map(({ name, type }) => ({
    name,
    keys: undefined,
    digest: digestOfWhole(entryIn(whole, name)),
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
  const output = change(before, 0, used)
  if (used.isWhole || used.keys.size > keysMax) return undefined
  const keys = [...used.keys]
  try {
    const digest = digestOfKeys(field, decoded(field, before, versions), keys, salt)
    return attemptOf(assumed, [{ name: field.name, keys, digest, layout: layoutHash(field.type) }], before, output)
  } catch (error) {
    // The data has another type, so the recipe has failed too. Running it on the whole field reports that error.
    if (isTypeConflict(error)) return undefined
    throw error
  }
}

function attemptOf(
  { fields, versions }: Assumed,
  uses: readonly FieldUse[],
  before: RegisterValue,
  { data: after, result, isCombined }: ReturnType<RegisterChange>,
): Attempt {
  const entries: Record<string, Entries[string]> = {}
  for (const [at, { name, keys, layout }] of uses.entries()) {
    const entry = entryIn(after, name)
    const recorded = entryIn(after, layoutEntry(name))
    if (entry === undefined || entry === entryIn(before, name)) continue
    if (layout === 0 || !(entry instanceof RowLog)) {
      entries[name] = entry
      if (recorded !== undefined) entries[layoutEntry(name)] = recorded
      continue
    }
    const field = fields[at] as TypedField
    const rowsIn = (data: RegisterValue): Rows => {
      const all = decoded(field, data, versions)
      return keys === undefined ? all : someRows(all, keys)
    }
    // A write has one patch.
    const patch = isCombined ? patchBetween(field.type, rowsIn(before), rowsIn(after)) : entry.last.bytes
    if (patch !== undefined) entries[name] = new LogTail(0, [patch])
  }
  return { uses, entries, result: checkValue(result ?? null), data: after }
}

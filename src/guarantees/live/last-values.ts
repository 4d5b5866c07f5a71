/**
 * Saves the last value that the subscribers of a field have received, so that it is shown as stale after a reload
 * without a connection.
 *
 * The records have the format of a strong register (`guarantees/strong/consensus/vote-records.ts`), so a changed row
 * costs only its own bytes.
 */

import { DecodeError } from '../../codec/format'
import type { OrderedMap } from '../../core/collections/ordered-map'
import { isHidden } from '../../protocol/base/field-set'
import { persist } from '../../protocol/kernel/effects'
import type { NodeStart } from '../../protocol/kernel/node-event'
import type { StepContext } from '../../protocol/kernel/part'
import { ballotOf } from '../../quorum/protocols/acceptor'
import { emptyCasState } from '../../quorum/protocols/cas-state'
import {
  nothingSaved,
  readRegister,
  recordsByKey,
  type StoredRegister,
  topOf,
  withoutDiffs,
  writeRegister,
} from '../strong/consensus/vote-records'
import { mapOf, type RegisterValue, type StrongAcceptor } from '../strong/register/register-value'
import { changedData } from '../strong/register/state-diff'
import type { SavedRegister } from '../strong/state/strong-state'

/** The subscribers of a field have received this value. */
export interface KeepRequest {
  readonly kind: 'keep'
  readonly field: string
  readonly data: RegisterValue
  /** Orders the values of different tabs: the time at which the read began. Default: after the saved value. */
  readonly stamp?: number
}

/** The saved values by field. The record format has Paxos ballots, whose counters hold the stamps here. */
export interface WithLastValues {
  lastValues: OrderedMap<StoredRegister>
  /** The stamps of the latest deletions, so that other tabs do not return those values. They are not saved. */
  deletedValues: ReadonlyMap<string, number>
}

type Context = StepContext & WithLastValues

const prefix = 'live/'
const deletionsMax = 256

/** Returns the entries that were saved for a field. */
export function lastValueOf({ lastValues }: Partial<WithLastValues>, field: string): RegisterValue | undefined {
  return lastValues?.get(field)?.acceptor.value?.value
}

/** Returns the stamp of a field's value or deletion, or 0. */
export function stampOf({ lastValues, deletedValues }: Partial<WithLastValues>, field: string): number {
  return lastValues?.get(field)?.acceptor.accepted.counter ?? deletedValues?.get(field) ?? 0
}

/** Deletes a value in all tabs. */
export function dropLastValue(context: Context, field: string, stamp: number = context.moment.wallMs): void {
  if (!context.lastValues.has(field)) return
  const deletion = [field, Math.max(Math.floor(stamp), stampOf(context, field))] as const
  context.deletedValues = new Map([...context.deletedValues, deletion].slice(-deletionsMax))
  erase(context, field)
}

/** Deletes the records of a value. */
export function erase(
  context: Context,
  field: string,
  saved: SavedRegister | undefined = context.lastValues.get(field)?.saved,
): void {
  if (saved === undefined) return
  for (const { key } of [{ key: prefix + field }, ...withoutDiffs(prefix, field, saved)])
    persist(context, key, undefined)
  context.lastValues = context.lastValues.without(field)
}

/** A damaged value is deleted, since the members have it. */
export function loadLastValues(context: Context, { records }: NodeStart): void {
  for (const [field, found] of recordsByKey(prefix, records)) {
    try {
      context.lastValues = context.lastValues.with(field, readRegister(found))
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      erase(context, field, { ...nothingSaved, top: topOf(found) })
    }
  }
}

export function keepLastValue(context: Context, { field, data, stamp = stampOf(context, field) }: KeepRequest): void {
  const { acceptor: before, saved = nothingSaved } = context.lastValues.get(field) ?? {}
  const isKnown = before !== undefined && changedData(before.value?.value, data).length === 0
  if (isKnown || isHidden(context.partial.denied, mapOf(field))) return
  const last = before?.accepted.counter ?? 0
  // Another tab has read the field while this read was running.
  if (stamp < last) return
  if (context.deletedValues.has(field))
    context.deletedValues = new Map([...context.deletedValues].filter(([name]) => name !== field))
  const ballot = ballotOf(Math.max(stamp, last + 1), '')
  const after: StrongAcceptor = { promised: ballot, accepted: ballot, value: { ...emptyCasState(), value: data } }
  const { changes, saved: next } = writeRegister(prefix, field, saved, before?.value, after)
  for (const { key, value } of changes) persist(context, key, value)
  context.lastValues = context.lastValues.with(field, { acceptor: after, saved: next })
}

/** Deletes the values of the fields that this store may no longer read. */
export function dropHiddenValues(context: Context): void {
  for (const field of context.lastValues.keys())
    if (isHidden(context.partial.denied, mapOf(field))) dropLastValue(context, field)
}

/**
 * Saves the last value that the subscribers of a field have received, so that it is shown as stale after a reload
 * without a connection.
 *
 * The records have the format of a strong register (`strong/vote-records.ts`), so a changed row costs only its own
 * bytes.
 */

import { DecodeError } from '../../codec/format'
import type { OrderedMap } from '../../core/collections/ordered-map'
import { persist } from '../../node/effects'
import { isHidden } from '../../node/field-set'
import type { NodeStart } from '../../node/node-event'
import type { StepContext } from '../../node/part'
import { ballotOf } from '../../quorum/protocols/acceptor'
import { emptyCasState } from '../../quorum/protocols/cas-state'
import { mapOf, type RegisterValue } from '../strong/register-value'
import type { SavedRegister, StrongAcceptor } from '../strong/state'
import { changedData } from '../strong/state-diff'
import { nothingSaved, readRegister, recordsByKey, topOf, withoutDiffs, writeRegister } from '../strong/vote-records'

/** The subscribers of a field have received this value. */
export interface KeepRequest {
  readonly kind: 'keep'
  readonly field: string
  readonly data: RegisterValue
}

/** The saved values by field. The record format has Paxos ballots, which serve only as sequence numbers here. */
export interface WithLastValues {
  lastValues: OrderedMap<readonly [StrongAcceptor, SavedRegister]>
}

type Context = StepContext & WithLastValues

const prefix = 'live/'

/** Returns the entries that were saved for a field. */
export function lastValueOf({ lastValues }: Partial<WithLastValues>, field: string): RegisterValue | undefined {
  return lastValues?.get(field)?.[0].value?.value
}

export function erase(context: Context, field: string, saved: SavedRegister): void {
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

export function keepLastValue(context: Context, { field, data }: KeepRequest): void {
  const [before, saved = nothingSaved] = context.lastValues.get(field) ?? []
  const isKnown = before !== undefined && changedData(before.value?.value, data).length === 0
  if (isKnown || isHidden(context.partial.denied, mapOf(field))) return
  const ballot = ballotOf((before?.accepted.counter ?? 0) + 1, '')
  const after: StrongAcceptor = { promised: ballot, accepted: ballot, value: { ...emptyCasState(), value: data } }
  const [changes, next] = writeRegister(prefix, field, saved, before?.value, after)
  for (const { key, value } of changes) persist(context, key, value)
  context.lastValues = context.lastValues.with(field, [after, next])
}

/** Deletes the values of the fields that this store may no longer read. */
export function dropHiddenValues(context: Context): void {
  for (const [field, [, saved]] of context.lastValues)
    if (isHidden(context.partial.denied, mapOf(field))) erase(context, field, saved)
}

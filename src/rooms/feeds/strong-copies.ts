/**
 * The saved values of a room's strong registers. They follow its writes, so a changed row costs only its own record.
 */

import { memoByIdentity } from '../../core/base/memo'
import { type OrderedMap, orderedMap } from '../../core/collections/ordered-map'
import { decodeAcceptor } from '../../guarantees/strong/codec'
import { valueIn, versionsKnownTo } from '../../guarantees/strong/field-data'
import { datumIn, isSameDatum, type RegisterValue } from '../../guarantees/strong/register-value'
import type { StrongAcceptor, WithStrong } from '../../guarantees/strong/state'
import { recordsByKey, votePrefix, withRecords } from '../../guarantees/strong/vote-records'
import type { RecordChange } from '../../store/adapter'
import type { StoreContext } from '../../store/context'
import type { Field } from '../../store/plan'

export type StrongCopies = OrderedMap<StrongAcceptor>

/** Returns the registers of a store that has just read its records. */
export function strongCopiesOf(context: StoreContext): StrongCopies {
  return context.state<Partial<WithStrong>>().strong?.acceptors ?? orderedMap()
}

/** Returns the registers after a write. */
export function strongCopiesAfter(before: StrongCopies, changes: readonly RecordChange[]): StrongCopies {
  const written = changes.flatMap(({ key, value }) => (value ? [[key, value] as const] : []))
  let copies = before
  for (const [key, { whole, diffs }] of recordsByKey(votePrefix, written)) {
    const start = whole ? decodeAcceptor(whole) : before.get(key)
    // Number 0 has only ballots.
    const records = [...diffs].filter(([number]) => number > 0).sort(([a], [b]) => a - b)
    if (start !== undefined)
      copies = copies.with(
        key,
        withRecords(
          start,
          records.map(([, bytes]) => bytes),
        ),
      )
  }
  return copies
}

const unwritten: RegisterValue = {}

const registerIn = (copies: StrongCopies, { key }: Field): RegisterValue => copies.get(key)?.value?.value ?? unwritten

/** The values that were read from a register, since decoding a text costs as much as the text. */
const valuesIn = /* @__PURE__ */ memoByIdentity((_: RegisterValue) => new WeakMap<Field, unknown>())

export function strongValue(context: StoreContext, field: Field, copies: StrongCopies): unknown {
  const data = registerIn(copies, field)
  const known = valuesIn(data)
  if (!known.has(field)) known.set(field, valueIn(field, data, versionsKnownTo(context.state())))
  return known.get(field)
}

export function isSameStrong(field: Field, before: StrongCopies, after: StrongCopies): boolean {
  return isSameDatum(datumIn(registerIn(before, field), field.name), datumIn(registerIn(after, field), field.name))
}

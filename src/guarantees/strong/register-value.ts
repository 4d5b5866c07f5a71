/**
 * Data of any type as strong data: a plain value for a register, the encoded replica for every other type.
 *
 * Left out: agreement on it (`proposer.ts`). It writes under one name, since changes of it come one after another.
 */

import { InvariantError, show } from '../../core/base/error'
import { replicaId } from '../../core/clock/replica-id'
import { checkValue } from '../../core/codec/check-value'
import { sizeOfValue } from '../../core/codec/size-writer'
import type { Json } from '../../core/codec/value'
import { recordOf } from '../../core/codec/value'
import { messageBytesDefault, tooLarge } from '../../node/sync/item-size'
import { change } from '../../replica/change'
import { decode, encode } from '../../replica/encode'
import { emptyDelta, emptyDeltaLog, replicaOf } from '../../replica/replica'
import type { AnyCrdt, Edit, Value } from '../../types/contract'

/** The data with what JSON cannot hold refused. */
export function checkData<Data extends { readonly [name: string]: unknown }>(data: Data): Data {
  const names = Object.keys(data).sort()
  return recordOf(
    names,
    names.map(name => (data[name] instanceof Uint8Array ? data[name] : checkValue(data[name]))),
  ) as Data
}

/**
 * Refuses data of a register that the members could not send each other, as one message has all of it.
 *
 * @throws InvariantError `value` with the name of the largest field that was changed.
 */
export function checkSize(before: RegisterValue, after: RegisterValue): void {
  const sizes = new Map(Object.entries(after).map(([name, datum]) => [name, bytesOf(datum)]))
  const bytes = [...sizes.values()].reduce((sum, size) => sum + size, 0)
  if (bytes <= messageBytesDefault) return
  const changed = [...sizes.keys()].filter(name => after[name] !== before[name])
  const [largest = ''] = changed.sort((a, b) => (sizes.get(b) as number) - (sizes.get(a) as number))
  const what = sizes.size === 1 ? show(largest) : `With ${show(largest)} its group`
  throw new InvariantError('value', tooLarge(what, bytes))
}

const bytesOf = (datum: StrongDatum): number => (datum instanceof Uint8Array ? datum.length : sizeOfValue(datum))

/** Whether a strong datum of this type is kept as a plain value. */
export function isPlainDatum(type: AnyCrdt): boolean {
  return type.tag === 'register'
}

/** What a datum shows. */
export function valueOfDatum<T extends AnyCrdt>(type: T, datum: StrongDatum | undefined): Value<T> {
  if (datum === undefined) return type.view(type.bottom) as Value<T>
  return (isPlainDatum(type) ? datum : type.view(decode(type, datum as Uint8Array).state)) as Value<T>
}

/** The data of a register after a change of one datum by its mutators. */
export function withChange<T extends AnyCrdt>(
  type: T,
  data: RegisterValue,
  name: string,
  recipe: (edit: Edit<T>) => unknown,
): RegisterValue {
  const datum = data[name]
  const version = datum === undefined || isPlainDatum(type) ? emptyDelta(type) : decode(type, datum as Uint8Array)
  const before = replicaOf(replicaId('strong'), { ...version, names: false }, emptyDeltaLog())
  const [after] = change(type, before, recipe)
  if (after === before) return data
  return { ...data, [name]: isPlainDatum(type) ? (type.view(after.state) as StrongDatum) : encode(type, after) }
}

/** A plain value, or the encoded replica of a data type: which of them, the type of the field tells. */
export type StrongDatum = Json

/** The data of a group, by name. What was never written is absent. */
export interface RegisterValue {
  readonly [name: string]: StrongDatum
}

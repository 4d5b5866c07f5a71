/**
 * The entries of a register: the data of its fields, and their layouts.
 *
 * Left out: what an entry means (`field-data.ts`), and agreement on it (`proposer.ts`).
 */

import { InvariantError, show } from '../../core/base/error'
import { checkValue } from '../../core/codec/check-value'
import { sizeOfValue } from '../../core/codec/size-writer'
import type { Json } from '../../core/codec/value'
import { recordOf } from '../../core/codec/value'
import { messageBytesDefault, tooLarge } from '../../node/sync/item-size'
import type { AnyCrdt } from '../../types/contract'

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
  const changed = [...sizes.keys()].filter(name => name === fieldOfEntry(name) && after[name] !== before[name])
  const [largest = ''] = changed.sort((a, b) => (sizes.get(b) as number) - (sizes.get(a) as number))
  const what = fieldsOfEntries([...sizes.keys()]).length === 1 ? show(largest) : `With ${show(largest)} its group`
  throw new InvariantError('value', tooLarge(what, bytes))
}

const bytesOf = (datum: StrongDatum): number => (datum instanceof Uint8Array ? datum.length : sizeOfValue(datum))

/** Whether a strong datum of this type is kept as a plain value. */
export function isPlainDatum(type: AnyCrdt): boolean {
  return type.tag === 'register'
}

/** How many entries a register may have. */
export const namesMax = 1024

const layoutPrefix = '\u0001type '

/** Returns the name of the entry that holds the layout of a field. */
export function layoutEntry(name: string): string {
  return layoutPrefix + name
}

/** Returns the name of the field that an entry belongs to. */
export function fieldOfEntry(entry: string): string {
  return entry.startsWith(layoutPrefix) ? entry.slice(layoutPrefix.length) : entry
}

/** Returns the names of the fields that these entries belong to, each once. */
export function fieldsOfEntries(entries: readonly string[]): readonly string[] {
  return [...new Set(entries.map(fieldOfEntry))].sort()
}

/** Returns undefined for an entry that was never written, also if it is named like a property of all objects. */
export function datumIn(data: RegisterValue, name: string): StrongDatum | undefined {
  return Object.hasOwn(data, name) ? data[name] : undefined
}

/** A plain value, or the encoded replica of a data type: which of them, the type of the field tells. */
export type StrongDatum = Json

/** The data of a group, by name. What was never written is absent. */
export interface RegisterValue {
  readonly [name: string]: StrongDatum
}

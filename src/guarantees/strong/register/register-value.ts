/** The entries of a strong register: the data of its fields, and their layouts. `field-data.ts` interprets them. */

import { replicaId } from '../../../clocks/replica-id'
import { isBytes, sameBytes } from '../../../codec/byte-values'
import { checkValue } from '../../../codec/check-value'
import { sizeOfValue } from '../../../codec/size-writer'
import { type Json, recordOf, valuesEqual } from '../../../codec/value'
import { InvariantError, show } from '../../../core/base/error'
import { heapSize } from '../../../core/base/heap-size'
import { isObject } from '../../../core/base/objects'
import type { StoredChange } from '../../../protocol/base/change-filter'
import { cachedHeapSize } from '../../../protocol/replicated/memory-limits'
import { messageBytesDefault, tooLarge } from '../../../protocol/sync/core/item-size'
import type { AcceptorState } from '../../../quorum/protocols/acceptor'
import type { CasState } from '../../../quorum/protocols/cas-state'
import { change } from '../../../replica/change'
import { emptyDelta, emptyDeltaLog, replicaOf } from '../../../replica/replica'
import type { AnyCrdt } from '../../../types/contract'
import { dotEntry } from '../../../types/dot-fun'
import type { Register } from '../../../types/register'
import { valueRule } from '../../../types/schema'
import { decodedMemory } from '../../row-log/patch'
import { logOf, RowLog } from '../../row-log/row-log'

/** Returns the state of a register that holds a plain value. */
export function plainState(type: AnyCrdt, stored: Json | undefined): unknown {
  return stored === undefined ? type.bottom : [dotEntry(replicaId('before'), 1, 0, stored)]
}

/** Returns what the application sees of a stored value. */
export function plainView(type: AnyCrdt, stored: Json | undefined): unknown {
  if (stored === undefined || type.lens !== undefined) return type.view(plainState(type, stored))
  // An invalid value is not hidden: showing the initial value instead would sell the same stock again.
  return valueRule((type as Register<unknown>).schema).read({ value: stored })
}

/** Describes the write of a plain value for the change filter. */
export function plainWrite(type: AnyCrdt, before: Json | undefined, after: Json | undefined): StoredChange {
  const old = plainState(type, before)
  return {
    type,
    before: old,
    after: valuesEqual(before, after) ? old : plainState(type, after),
    showsInvalid: !type.lens,
  }
}

/** Returns the value to store after a recipe; undefined if it wrote nothing. */
export function plainChange(
  type: AnyCrdt,
  stored: Json | undefined,
  recipe: (edit: never) => unknown,
): Json | undefined {
  const before = replicaOf<AnyCrdt>(
    replicaId('plain'),
    { ...emptyDelta(type), state: plainState(type, stored) },
    emptyDeltaLog(),
  )
  const [after] = change(type, before, edit => recipe(edit as never))
  return after === before ? undefined : after.state[0].value
}

/** Returns the entries in canonical form. Throws for a value that cannot be stored. */
export function checkData<Data extends { readonly [name: string]: unknown }>(data: Data): Data {
  const names = Object.keys(data).sort()
  return recordOf(
    names,
    names.map(name => (isBytesOrLog(data[name]) ? data[name] : checkValue(data[name]))),
  ) as Data
}

/**
 * Throws if a register no longer fits into one message between members.
 *
 * @throws InvariantError `value` with the name of the largest field that was changed.
 */
export function checkSize(before: RegisterValue, after: RegisterValue): void {
  const bytes = bytesOfAll(after)
  if (bytes <= messageBytesDefault) return
  const names = Object.keys(after)
  const sizeOf = (name: string): number => bytesOf(after[name] as RegisterEntry)
  const changed = names.filter(name => name === fieldOfEntry(name) && after[name] !== before[name])
  const [largest = ''] = changed.sort((a, b) => sizeOf(b) - sizeOf(a))
  const what = fieldsOfEntries(names).length === 1 ? show(largest) : `With ${show(largest)} its group`
  throw new InvariantError('value', tooLarge(what, bytes))
}

/** Returns an operation's result in the form that a register stores. */
export const checkResult = (result: unknown): unknown => (isBytesOrLog(result) ? result : checkValue(result ?? null))

export const isBytesOrLog = (entry: unknown): entry is Uint8Array | RowLog => isBytes(entry) || entry instanceof RowLog

/**
 * Compares two entries. A map or set is stored as a log of patches, and two logs are equal if they have the same
 * history.
 */
export function isSameEntry(a: RegisterEntry | undefined, b: RegisterEntry | undefined): boolean {
  if (a === b) return true
  if (a instanceof RowLog || b instanceof RowLog)
    return isBytesOrLog(a) && isBytesOrLog(b) && logOf(a).last.id === logOf(b).last.id
  return isBytes(a) ? isBytes(b) && sameBytes(a, b) : valuesEqual(a, b)
}

/** Returns the size of an entry in a message. */
function bytesOf(entry: RegisterEntry): number {
  if (entry instanceof RowLog) return entry.snapshot.length + entry.patchBytes + 4 * entry.count
  return isBytes(entry) ? entry.length : sizeOfValue(entry)
}

export function bytesOfAll(value: RegisterValue = {}): number {
  return Object.values(value).reduce((sum: number, entry) => sum + bytesOf(entry), 0)
}

/** Returns true if a value holds the log of a map or set. */
export function hasLogs(value: RegisterValue | undefined): boolean {
  for (const name in value) if (value[name] instanceof RowLog) return true
  return false
}

/** Rows that are not decoded yet will take about this many times the memory of their bytes. */
const decodedTimes = 6

/** Estimates the memory of a value, including the decoded rows of its logs. */
export function memoryOf(value: RegisterValue = {}): number {
  return Object.values(value).reduce((sum: number, entry) => sum + memoryOfEntry(entry), 0)
}

function memoryOfEntry(entry: RegisterEntry): number {
  if (!isBytesOrLog(entry)) return isObject(entry) ? cachedHeapSize(entry) : heapSize(entry)
  const bytes = bytesOf(entry)
  return Math.max(bytes + decodedMemory(logOf(entry)), entry instanceof RowLog ? decodedTimes * bytes : 0)
}

/** Returns true if a field of this type is stored as a plain value. */
export function isPlainType(type: AnyCrdt): boolean {
  return type.tag === 'register'
}

/** How many entries a register may have. */
export const namesMax = 1024

const layoutPrefix = '\u0001type '

/** Returns the name of the entry that holds the layout of a field. */
export function layoutEntry(name: string): string {
  return layoutPrefix + name
}

const cutPrefix = '\u0001cut '

/** Returns the name of the entry that holds the end and the total of a window. */
export const cutEntry = (name: string): string => cutPrefix + name

/** Returns the name of the field that an entry belongs to. */
export function fieldOfEntry(entry: string): string {
  if (entry.startsWith(cutPrefix)) return entry.slice(cutPrefix.length)
  return entry.startsWith(layoutPrefix) ? entry.slice(layoutPrefix.length) : entry
}

/** The name of the part that serves read rules and filters (`selections/part.ts`). */
export const selectionsPart = 'strong rows'

/**
 * Returns the map's name, given the name of a selection (its rows that match a filter). Any other name is returned
 * unchanged.
 */
export const mapOf = (name: string): string => name.split('\u0001rows ')[0] as string

/** Returns the names of the fields that these entries belong to, each once. */
export function fieldsOfEntries(entries: readonly string[]): readonly string[] {
  return [...new Set(entries.map(fieldOfEntry))].sort()
}

/** Returns the entries of some fields, with their layouts. */
export function entriesOf(data: RegisterValue, isWanted: (field: string) => boolean): RegisterValue {
  const names = Object.keys(data).filter(name => isWanted(fieldOfEntry(name)))
  return recordOf(
    names,
    names.map(name => data[name]),
  ) as RegisterValue
}

/** Returns undefined for an entry that was never written, also if it is named like a property of all objects. */
export function entryIn<Entry>(data: { readonly [name: string]: Entry }, name: string): Entry | undefined {
  return Object.hasOwn(data, name) ? data[name] : undefined
}

/** A plain value, an encoded replica, or the log of a map or set. The field's type distinguishes the first two. */
export type RegisterEntry = Json | RowLog

/** The entries of a group, by name. Fields that were never written are absent. */
export interface RegisterValue {
  readonly [name: string]: RegisterEntry
}

/** The durable state of one register's acceptor. */
export type StrongAcceptor = AcceptorState<CasState<RegisterValue>>

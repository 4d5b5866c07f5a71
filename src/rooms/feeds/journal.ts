/**
 * The keys of the rows that a feed (a copy of rooms in another system) may still lack. They are saved in the same write
 * as their change, so a restart needs no full copy.
 *
 * These writes are numbered. A position is that number and an instance id, which is drawn each time the room opens. So
 * a room that was restored from a backup does not mistake a later position for one of its own.
 *
 * Format: `feed/<name>/head` holds a `Head`, and `feed/<name>/<number>` a list of `StoredField`. Each is one value in a
 * `checked` frame.
 */

import type { Json } from '../../codec/value'
import { findLast } from '../../core/collections/arrays'
import type { Scalar } from '../../core/collections/key'
import { ifReadable } from '../../guarantees/quorum/copy'
import { numbersOf } from '../../protocol/storage/load'
import { checked, opened } from '../../protocol/wire/blobs'
import type { RecordChange } from '../../runtime/adapter'
import { unlimited } from '../records'

export const feedPrefix = 'feed/'

/** Keys by field. */
export type RowKeys = ReadonlyMap<string, ReadonlySet<Scalar>>

interface Head {
  /** A hash of the schema and of the feed's fields. If either changes, the same data yields different rows. */
  readonly shape: string
  readonly number: number
  /** The entries hold every change after this number. */
  readonly floor: number
  /** The first write number and the id of each instance since the floor, ascending. */
  readonly lives: readonly (readonly [first: number, life: string])[]
}

/** The rows of one write, or of several consecutive writes. */
interface Entry {
  /** The number of its last write. */
  readonly number: number
  /** The last write of each row, by field and key. A feed's position can lie between the writes of an entry. */
  readonly writes: ReadonlyMap<string, ReadonlyMap<Scalar, number>>
  readonly size: number
}

/**
 * The rows of one field in an entry. `ages` says how many writes before the entry's last one each row was written.
 * It is absent if all are 0. Releases up to 0.3 ignore and omit it, which can repeat a row but never skips one.
 */
type StoredField = readonly [field: string, keys: readonly Scalar[], ages?: readonly number[]]

export interface Journal {
  /** Returns the number of the last write, and its position. */
  readonly last: () => { readonly number: number; readonly position: string }
  /** Returns undefined if the changes since a position are unknown. */
  readonly numberOf: (position: string | undefined) => number | undefined
  /** Returns the records for the next write. It drops what the feed has up to `acknowledged`. */
  readonly append: (keys: RowKeys, acknowledged: number | undefined) => readonly RecordChange[]
  /** Returns the rows that changed after one number, up to another. */
  readonly between: (after: number, upTo: number) => RowKeys
}

const mark = 0x66656564
/** Older entries are merged, so a feed that is down costs per changed row and not per write. */
const separateMax = 32

const encode = (value: unknown): Uint8Array => checked(mark, to => to.head.value(value as Json))
const decode = <T>(bytes: Uint8Array | undefined): T | undefined =>
  bytes && ifReadable(() => opened(bytes, mark, from => from.head.value() as T, unlimited))

/** A row that is listed twice gets its later write. */
function entryOf(number: number, fields: readonly StoredField[]): Entry {
  const writes = new Map<string, Map<Scalar, number>>()
  for (const [field, keys, ages] of fields) {
    const known = writes.get(field) ?? new Map<Scalar, number>()
    for (const [i, key] of keys.entries()) writes.set(field, known.set(key, number - (ages?.[i] ?? 0)))
  }
  return { number, writes, size: [...writes.values()].reduce((sum, { size }) => sum + size, 0) }
}

/** Returns the rows of an entry, with their ages at the write `number`. */
function fieldsOf({ writes }: Entry, number: number): readonly StoredField[] {
  return Array.from(writes, ([field, rows]): StoredField => {
    const ages = Array.from(rows.values(), write => number - write)
    return ages.some(age => age > 0) ? [field, [...rows.keys()], ages] : [field, [...rows.keys()]]
  })
}

function rowsBetween(entries: readonly Entry[], after: number, upTo: number): RowKeys {
  const keys = new Map<string, Set<Scalar>>()
  for (const { writes } of entries.filter(({ number }) => number > after))
    for (const [field, rows] of writes)
      for (const [key, write] of rows)
        if (write > after && write <= upTo) keys.set(field, (keys.get(field) ?? new Set<Scalar>()).add(key))
  return keys
}

/** @param isTrusted false if the room may differ from its journal. No earlier position is known then. */
export function openJournal(
  name: string,
  shape: string,
  instanceId: string,
  records: ReadonlyMap<string, Uint8Array>,
  isTrusted: boolean,
): Journal {
  const prefix = `${feedPrefix}${name}/`
  const numbers = numbersOf(prefix, [...records.keys()])
  const lists = numbers.map(number => decode<StoredField[]>(records.get(prefix + number)))
  const found = decode<Head>(records.get(`${prefix}head`))
  const isUsable = isTrusted && found?.shape === shape && !lists.includes(undefined)
  let head: Head = isUsable ? found : { shape, number: 0, floor: 1, lives: [] }
  let entries = isUsable ? numbers.map((number, i) => entryOf(number, lists[i] ?? [])) : []
  let obsolete = isUsable ? [] : [...numbers]

  const positionOf = (number: number): string => `${number}.${findLast(head.lives, ([first]) => first <= number)?.[1]}`

  /**
   * Merges the newest old entry into those before it while they are about as large, so each key is rewritten O(log n)
   * times.
   */
  function mergeOld(): Entry | undefined {
    const end = entries.length - separateMax
    let start = end - 1
    let size = entries[end - 1]?.size ?? 0
    for (; start > 0 && (entries[start - 1] as Entry).size <= 2 * size; start--)
      size += (entries[start - 1] as Entry).size
    if (start < 0 || start === end - 1) return undefined
    const old = entries.slice(start, end)
    const last = (old.at(-1) as Entry).number
    const fields = old.flatMap(entry => fieldsOf(entry, last))
    const merged = entryOf(last, fields)
    obsolete.push(...old.map(({ number }) => number))
    entries.splice(start, old.length, merged)
    return merged
  }

  return {
    last: () => ({ number: head.number, position: positionOf(head.number) }),
    numberOf(position) {
      const number = Number.parseInt(position ?? '', 10)
      return number >= head.floor && number <= head.number && position === positionOf(number) ? number : undefined
    },
    append(keys, acknowledged = 0) {
      const number = head.number + 1
      const floor = Math.max(head.floor, acknowledged)
      const all: Head['lives'] =
        head.lives.at(-1)?.[1] === instanceId ? head.lives : [...head.lives, [number, instanceId]]
      head = { shape, number, floor, lives: all.filter((_, i) => (all[i + 1]?.[0] ?? Infinity) > floor) }
      obsolete.push(...entries.filter(entry => entry.number <= floor).map(entry => entry.number))
      entries = entries.filter(entry => entry.number > floor)
      const fields = Array.from(keys, ([field, rows]): StoredField => [field, [...rows]])
      const added = number > floor && keys.size > 0 ? entryOf(number, fields) : undefined
      if (added !== undefined) entries.push(added)
      const written = [added && mergeOld(), added].filter(entry => entry !== undefined)
      const changes = new Map<string, Uint8Array | undefined>(obsolete.map(number => [prefix + number, undefined]))
      obsolete = []
      for (const entry of written) changes.set(prefix + entry.number, encode(fieldsOf(entry, entry.number)))
      return Array.from(changes.set(`${prefix}head`, encode(head)), ([key, value]) => ({ key, value }))
    },
    between: (after, upTo) => rowsBetween(entries, after, upTo),
  }
}

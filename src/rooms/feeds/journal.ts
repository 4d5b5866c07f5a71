/**
 * The keys of the rows that a feed (a copy of rooms in another system) may still lack. They are saved in the same write
 * as their change, so a restart needs no full copy.
 *
 * These writes are numbered. A position is that number and an instance id, which is drawn each time the room opens. So
 * a room that was restored from a backup does not mistake a later position for one of its own.
 *
 * Format: `feed/<name>/head` holds a `Head`, and `feed/<name>/<number>` the keys by field. Each is one value in a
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

interface Entry {
  readonly number: number
  readonly keys: RowKeys
  readonly size: number
}

export interface Journal {
  /** Returns the number of the last write, and its position. */
  readonly last: () => { readonly number: number; readonly position: string }
  /** Returns undefined if the changes since a position are unknown. */
  readonly numberOf: (position: string | undefined) => number | undefined
  /** Returns the records for the next write. It drops what the feed has up to `acknowledged`. */
  readonly append: (keys: RowKeys, acknowledged: number | undefined) => readonly RecordChange[]
  /** Notes the number of the batch that the feed gets next. It may store that position, even if the call fails. */
  readonly offer: (number: number) => void
  /** Returns the rows that changed after one number up to another. It has more if `after` is inside a merged entry. */
  readonly between: (after: number, upTo: number) => RowKeys
}

const mark = 0x66656564
/** Older entries are merged, so a feed that is down costs per changed row and not per write. */
const separateMax = 32
/** Above this number of entries, a merge may also cross the feed's position. Some rows then arrive again. */
const entriesMax = 128

const encode = (value: unknown): Uint8Array => checked(mark, to => to.head.value(value as Json))
const decode = <T>(bytes: Uint8Array | undefined): T | undefined =>
  bytes && ifReadable(() => opened(bytes, mark, from => from.head.value() as T, unlimited))

function entryOf(number: number, all: readonly Iterable<readonly [string, Iterable<Scalar>]>[]): Entry {
  const keys = new Map<string, Set<Scalar>>()
  for (const [field, more] of all.flatMap(each => [...each])) {
    const known = keys.get(field) ?? new Set()
    for (const key of more) keys.set(field, known.add(key))
  }
  return { number, keys, size: [...keys.values()].reduce((sum, { size }) => sum + size, 0) }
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
  const lists = numbers.map(number => decode<[string, Scalar[]][]>(records.get(prefix + number)))
  const found = decode<Head>(records.get(`${prefix}head`))
  const isUsable = isTrusted && found?.shape === shape && !lists.includes(undefined)
  let head: Head = isUsable ? found : { shape, number: 0, floor: 1, lives: [] }
  let entries = isUsable ? numbers.map((number, i) => entryOf(number, [lists[i] ?? []])) : []
  let obsolete = isUsable ? [] : [...numbers]
  /** The numbers that the feed may have stored without acknowledging them. At first, that is any earlier one. */
  let offered = { from: 0, to: head.number }

  const positionOf = (number: number): string => `${number}.${findLast(head.lives, ([first]) => first <= number)?.[1]}`

  /** Returns false if the feed's position may lie just before an entry. It would get the rows of both sides. */
  function mayMergeBack(at: number): boolean {
    const [before, entry] = entries.slice(at - 1, at + 1) as [Entry, Entry]
    return before.number > offered.to || entry.number <= offered.from || entries.length > entriesMax
  }

  /**
   * Merges the newest old entry into those before it while they are about as large, so each key is rewritten O(log n)
   * times.
   */
  function mergeOld(): Entry | undefined {
    const end = entries.length - separateMax
    let start = end - 1
    let size = entries[end - 1]?.size ?? 0
    for (; start > 0 && (entries[start - 1] as Entry).size <= 2 * size && mayMergeBack(start); start--)
      size += (entries[start - 1] as Entry).size
    if (start < 0 || start === end - 1) return undefined
    const old = entries.slice(start, end)
    const merged = entryOf(
      (old.at(-1) as Entry).number,
      old.map(({ keys }) => keys),
    )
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
      const added = number > floor && keys.size > 0 ? entryOf(number, [keys]) : undefined
      if (added !== undefined) entries.push(added)
      const written = [added && mergeOld(), added].filter(entry => entry !== undefined)
      const changes = new Map<string, Uint8Array | undefined>(obsolete.map(number => [prefix + number, undefined]))
      obsolete = []
      for (const entry of written)
        changes.set(prefix + entry.number, encode(Array.from(entry.keys, ([field, keys]) => [field, [...keys]])))
      return Array.from(changes.set(`${prefix}head`, encode(head)), ([key, value]) => ({ key, value }))
    },
    offer(number) {
      offered = { from: number, to: number }
    },
    between: (after, upTo) =>
      entryOf(
        upTo,
        entries.filter(({ number }) => number > after && number <= upTo).map(({ keys }) => keys),
      ).keys,
  }
}

/**
 * Saves a server's lists of writers (`writer-lists.ts`).
 *
 * | record | holds |
 * |---|---|
 * | `rows/writers/lists` | each list without its writers, and their number |
 * | `rows/writers/<number>/<page>` | some writers of one list |
 * | `rows/writers/<class>` | the number of dots on disk that the lists account for |
 *
 * Earlier releases leave these records intact, and add changes without them. So a list counts only if the number of
 * dots is right. A list that is outdated or damaged is deleted, which costs its followers one reset.
 */

import { countDots } from '../../clocks/causal-context'
import { countReplicas, emptyReplicaMap, entriesOnlyIn, joinReplicaMaps, mapReplicas } from '../../clocks/replica-map'
import { readVector, writeVector } from '../../codec/replica-map'
import { classes, type DataClass } from '../base/data-class'
import { commonDots } from '../base/ledger'
import { persist } from '../kernel/effects'
import type { NodeStart } from '../kernel/node-event'
import { writersOf } from '../replicated/kept-writers'
import type { NodeState } from '../state/node-state'
import { partialWith, type WriterList } from '../state/partial-state'
import { checked, noLimits, opened, tryDecode } from '../wire/blobs'
import { type Format, listOf, number, oneOf, recordOf } from '../wire/formats'
import { lacks } from '../wire/outbox-codec'
import { dots } from '../wire/sync-codec'
import type { RowsSettings } from './fields'
import { noSavedLists, type RowsContext, type SavedLists, setRows, writersPrefix } from './state'
import { upToNow } from './writer-lists'

/** The checksum seed of these records: `wri1` in ASCII. */
const mark = 0x77726931

const listsKey = `${writersPrefix}lists`
const pagePrefix = (list: Pick<WriterList, 'number'>): string => `${writersPrefix}${list.number}/`

type Head = Pick<WriterList, 'number' | 'of' | 'omitted' | 'cutoff' | 'firstDots' | 'usedAt' | 'wallMs' | 'rowsMax'> & {
  readonly count: number
}

const heads: Format<readonly Head[]> = /* @__PURE__ */ listOf(
  /* @__PURE__ */ recordOf<Head>({
    number,
    of: /* @__PURE__ */ oneOf(classes),
    omitted: lacks,
    cutoff: dots,
    firstDots: number,
    usedAt: number,
    wallMs: number,
    rowsMax: number,
    count: number,
  }),
)

const page: Format<WriterList['writers']> = {
  write: (to, writers) => writeVector(to.head, writers),
  read: from => readVector(from.head),
}

type Records = Map<string, Uint8Array | undefined>

const encoded = <Value>(format: Format<Value>, value: Value): Uint8Array => checked(mark, to => format.write(to, value))

const pagesOf = (writers: WriterList['writers']): Set<number> => new Set(writers.values)

/** A list keeps its `omitted` object, whereas its number can be used again. */
const isSameList = (a: WriterList, b: WriterList): boolean => a.omitted === b.omitted

/** The saved properties that can change. */
const changing = ['writers', 'usedAt', 'wallMs', 'rowsMax'] as const

const isSaved = (list: WriterList, saved: WriterList | undefined): boolean =>
  saved !== undefined && changing.every(name => list[name] === saved[name]) && isSameList(list, saved)

/** Returns the records that turn one state of the disk into another. */
function changedRecords(before: SavedLists, now: SavedLists): Records {
  const records: Records = new Map()
  for (const of of classes) {
    const count = now[of]
    if (count !== before[of]) records.set(writersPrefix + of, count === undefined ? count : encoded(number, count))
  }
  const { lists } = now
  if (lists.length === before.lists.length && lists.every((list, at) => isSaved(list, before.lists[at]))) return records
  for (const old of before.lists.filter(old => !lists.some(list => isSameList(list, old))))
    for (const at of pagesOf(old.writers)) records.set(pagePrefix(old) + at, undefined)
  for (const list of lists) {
    const saved = before.lists.find(old => isSameList(list, old))?.writers ?? emptyReplicaMap()
    const added = entriesOnlyIn(list.writers, saved)
    for (const at of pagesOf(added))
      records.set(
        pagePrefix(list) + at,
        encoded(
          page,
          mapReplicas(list.writers, each => (each === at ? at : undefined)),
        ),
      )
  }
  const all = lists.map(list => ({ ...list, count: countReplicas(list.writers) }))
  return records.set(listsKey, all.length > 0 ? encoded(heads, all) : undefined)
}

function savedFor(lists: readonly WriterList[], dotsOf: (of: DataClass) => number): SavedLists {
  const [eventual, causal] = classes.map(of => (lists.some(list => list.of === of) ? dotsOf(of) : undefined))
  return { lists, eventual, causal }
}

/** Adds the lists to the write of this step. They may be ahead of the data, since a further writer does no harm. */
export function saveLists(context: RowsContext, settings: RowsSettings): void {
  const { savedLists } = context.rows
  const { lists } = context.partial
  if (lists.length + savedLists.lists.length === 0 || settings.eventual.isVolatile) return
  const now = savedFor(lists, of => {
    const { disk, sync } = context[of]
    // The changes of an action reach the disk before confirmed state, and so before the lists.
    return countDots(commonDots(disk.writing?.seen ?? disk.saved, sync.replica.seen))
  })
  for (const [key, value] of changedRecords(savedLists, now)) persist(context, key, value)
  setRows(context, { savedLists: now })
}

/** Returns the records for a backup of confirmed state. */
export function listRecords(state: NodeState): { readonly key: string; readonly value: Uint8Array }[] {
  const now = savedFor(state.partial.lists, of => countDots(state[of].sync.replica.seen))
  return [...changedRecords(noSavedLists, now)].flatMap(([key, value]) => (value ? { key, value } : []))
}

/** Loads the lists that are intact and current. All other records are deleted. */
export function loadLists(context: RowsContext, { records, damaged }: NodeStart): void {
  const keys = [...records.keys(), ...damaged].filter(key => key.startsWith(writersPrefix))
  const read = <Value>(key: string, format: Format<Value>): Value | undefined => {
    const bytes = records.get(key)
    return bytes && tryDecode(() => opened(bytes, mark, format.read, noLimits))
  }
  const dotsOf = (of: DataClass): number => countDots(context[of].sync.replica.seen)
  const found = read(listsKey, heads) ?? []
  const lists = found.flatMap(({ count, ...head }) => {
    const writers = keys
      .flatMap(key => (key.startsWith(pagePrefix(head)) ? (read(key, page) ?? []) : []))
      .reduce((all, more) => joinReplicaMaps(all, more, at => at), emptyReplicaMap<number>())
    // A crash can lose changes that the start of a list has relied on.
    const isCurrent = read(writersPrefix + head.of, number) === dotsOf(head.of) && head.firstDots <= dotsOf(head.of)
    const now = upToNow(context, head.of)
    return isCurrent && countReplicas(writers) === count
      ? { ...head, ...now, cacheKey: {}, writers, dots: writersOf(now.version, writers) }
      : []
  })
  context.partial = partialWith(context.partial, { lists })
  if (lists.length > 0 && lists.length === found.length) setRows(context, { savedLists: savedFor(lists, dotsOf) })
  else for (const key of keys) persist(context, key, undefined)
}

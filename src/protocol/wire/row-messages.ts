/** The messages that sync single rows to a follower, and their encoding. They need an ordered, lossless connection. */

import type { CausalContext } from '../../clocks/causal-context'
import { classes, type DataClass } from '../base/data-class'
import type { InTransfer } from '../base/traffic'
import { cutText, type Filter, parseCut, parseFilter } from '../selection/filter'
import { writeText } from './blobs'
import { bytes, type Format, listOf, number, oneOf, optional, recordOf } from './formats'
import type { MessageCodec } from './node-message'
import { bodyFormat } from './outbox-codec'
import { dots } from './sync-codec'

/** Precedes each `follow` handshake. It lists the rows that the follower wants, and hashes of those that it has. */
export interface Want {
  readonly kind: 'want'
  /** The sequence number of that `follow`. */
  readonly round: number
  readonly onDemand: readonly string[]
  readonly filters: readonly Filter[]
  readonly held: readonly Digests[]
  /** The dots of its pending changes, and of the rows that they build on. In a reset, those of all its rows. */
  readonly dots: Readonly<Record<DataClass, CausalContext>>
}

/** One hash for each bucket of the rows in a map. */
export interface Digests {
  readonly map: string
  readonly hashes: readonly number[]
}

/** Requests a hash for each row in some buckets of `want`. The first patch waits for the answer. */
export interface Compare extends Pick<PatchPortion, 'of' | 'round'> {
  readonly kind: 'compare'
  readonly maps: PatchEnd['cleared']
}

/** Answers `compare`. It may leave maps out. */
export interface Compared extends Pick<PatchPortion, 'of' | 'round'> {
  readonly kind: 'compared'
  readonly maps: readonly RowHashes[]
}

/** The rows in some buckets of `want`, in the much smaller buckets of `rowBuckets`. */
export interface RowHashes {
  readonly map: string
  readonly buckets: readonly number[]
  readonly hashes: readonly { readonly bucket: number; readonly hash: number }[]
}

/** Changes the filters of the last `want`. */
export interface FilterChange {
  readonly kind: 'filters'
  readonly added: readonly Filter[]
  readonly removed: readonly Filter[]
}

/** Lists all of a follower's filters that its upstream cannot load. It holds until the next list or handshake. */
export interface Refused {
  readonly kind: 'refused'
  readonly refusals: readonly { readonly id: string; readonly reason: string }[]
}

/** Announces this store's filters to a neighbor, which then loads those rows too. */
export interface Interest {
  readonly kind: 'interest'
  readonly loaded: readonly Filter[]
  readonly loading: readonly Filter[]
}

/** Replaces `interest` from level 7 on, if some of its windows have no subscriber. */
export interface IdleInterest extends Omit<Interest, 'kind'> {
  readonly kind: 'idle interest'
  /** Their ids. */
  readonly idle: readonly string[]
}

/** Asks for windows without a subscriber, from level 7 on. It follows `want` or `filters`, which do not add them. */
export interface IdleChange {
  readonly kind: 'idle'
  readonly added: readonly Filter[]
  /** The ids of the windows that have gained a subscriber, or have ended. */
  readonly removed: readonly string[]
}

/** Precedes `compare`, and asks which rows a follower holds in some idle windows. */
export interface AskHeld {
  readonly kind: 'ask held'
  readonly ids: readonly string[]
}

/** Answers `ask held`, with the hashes of the keys. */
export interface Held {
  readonly kind: 'held'
  readonly windows: readonly { readonly id: string; readonly keyHashes: readonly number[] }[]
}

/** Names more idle windows that the upstream does not count. That holds as long as they are idle. */
export interface Uncounted {
  readonly kind: 'uncounted'
  readonly ids: readonly string[]
}

/** A portion of a patch, which brings the rows of the eventual or the causal maps up to a version of its sender. */
export interface PatchPortion {
  readonly kind: 'patch'
  readonly of: DataClass
  /** The sequence number of the receiver's `follow`. */
  readonly round: number
  /** An encoded version with whole rows. The receiver adopts its dots. */
  readonly rows: Uint8Array
  /** Only the last portion has it. */
  readonly end: PatchEnd | undefined
}

/** How a patch relates to the rows of its receiver. */
export const patchModes = ['next', 'first', 'offer'] as const

/** `added` also has the windows whose cut has moved. */
export interface PatchEnd extends Omit<FilterChange, 'kind'> {
  /**
   * `first` starts a stream, and replaces all filters. An `offer` has all rows of a neighbor that has no server either.
   */
  readonly mode: (typeof patchModes)[number]
  /** The number of dots that the server had. */
  readonly position: number
  /** The dots that anti-entropy must have brought first, besides those of earlier patches. */
  readonly needs: CausalContext
  /** An encoded delta for rows that the receiver has. */
  readonly edits: Uint8Array | undefined
  readonly dropped: readonly { readonly map: string; readonly keys: readonly string[] }[]
  /** The hash buckets whose rows this patch replaces: the receiver drops its other rows in them. */
  readonly cleared: readonly { readonly map: string; readonly count: number; readonly buckets: readonly number[] }[]
}

/** A position in a series: the numbered portions of the patches of one class, which can outlast a connection. */
export interface SeriesPosition {
  readonly of: DataClass
  /** The sequence number of the follower's `follow`. */
  readonly round: number
  readonly id: number
  /** The number of portions before this position. */
  readonly count: number
}

/** Follows `want`, and asks to continue a series. */
export interface Resume extends SeriesPosition {
  readonly kind: 'resume'
}

/** Starts a series with the next portion. */
export interface SeriesStart extends SeriesPosition {
  readonly kind: 'series'
}

/** Accepts `resume`. The portions before `count` were made for an earlier handshake. */
export interface Resumed extends SeriesPosition {
  readonly kind: 'resumed'
}

/** All rows of a neighbor. They precede its `repair` of the other fields. */
export interface RepairRows extends Pick<PatchPortion, 'of' | 'rows'>, Pick<PatchEnd, 'position'> {
  readonly kind: 'repair'
  readonly loaded: readonly Filter[]
}

/** The rows of a follower that may be behind its confirmed state (`partial-sync/stale-rows.ts`). */
export interface StaleRows {
  /** The confirmed changes that any row may lack. */
  readonly dots: CausalContext
  /** The rows that may lack any change, by the hashes of their keys. */
  readonly keyHashes: readonly number[]
}

/** Precedes a `repair` that returns rows to a server. */
export interface Returning {
  readonly kind: 'returning'
  readonly of: DataClass
  /** Undefined stands for all rows. */
  readonly stale: StaleRows | undefined
}

/** A map whose rows are readable only while their parents are. */
export interface ParentMap {
  readonly map: string
  readonly parent: string
  /** The path to the parent's key in a row. Empty if both rows have the same key. */
  readonly by: readonly string[]
}

/** Precedes the first patch of a handshake, from level 7. It lists all maps with the rule `parent`. */
export interface Parents {
  readonly kind: 'parents'
  readonly parents: readonly ParentMap[]
}

export type RowsBody =
  | Want
  | FilterChange
  | Interest
  | PatchPortion
  | Resume
  | SeriesStart
  | Resumed
  | RepairRows
  | Returning
  | Refused
  | Compare
  | Compared
  | Parents
  | IdleInterest
  | IdleChange
  | Uncounted
  | AskHeld
  | Held

export interface RowsMessage extends InTransfer {
  readonly to: 'rows'
  readonly body: RowsBody
}

/** Keys have no limit on their length. */
const text: Format<string> = {
  write: writeText,
  read({ head }) {
    const value = head.value()
    return typeof value === 'string' ? value : head.refuse('a text', value)
  },
}

const filters: Format<readonly Filter[]> = /* @__PURE__ */ listOf<Filter>({
  write: (to, { id }) => to.head.value(id),
  read: from => parseFilter(text.read(from)),
})

/** Filters with their cuts. Earlier releases have no windows, so they read and write the same bytes. */
export const loadedFilters: Format<readonly Filter[]> = /* @__PURE__ */ listOf<Filter>({
  write({ head }, { id, limit, cut }) {
    head.value(id)
    if (limit !== undefined) head.value(cutText(cut))
  },
  read(from) {
    const filter = parseFilter(text.read(from))
    return filter.limit === undefined ? filter : { ...filter, cut: parseCut(text.read(from)) }
  },
})

/** A map has at most 2 to this power buckets. */
export const bucketBitsMax = 14

const hashes: Format<readonly number[]> = {
  write: listOf(number).write,
  read(from) {
    const all = listOf(number).read(from)
    const isValid = all.length > 0 && all.length <= 1 << bucketBitsMax && (all.length & (all.length - 1)) === 0
    return isValid ? all : from.head.refuse('a number of buckets that is a power of two', all.length)
  },
}

export const staleRows: Format<StaleRows> = /* @__PURE__ */ recordOf<StaleRows>({ dots, keyHashes: listOf(number) })

export const parentMaps: Format<readonly ParentMap[]> = /* @__PURE__ */ listOf(
  recordOf<ParentMap>({ map: text, parent: text, by: listOf(text) }),
)

const bucketLists = /* @__PURE__ */ listOf(recordOf({ map: text, count: number, buckets: listOf(number) }))

const position = { of: /* @__PURE__ */ oneOf(classes), round: number, id: number, count: number }

const rowsBody = /* @__PURE__ */ bodyFormat<RowsBody>({
  want: {
    round: number,
    onDemand: listOf(text),
    filters,
    held: listOf(recordOf<Digests>({ map: text, hashes })),
    dots: recordOf({ eventual: dots, causal: dots }),
  },
  filters: { added: filters, removed: filters },
  interest: { loaded: filters, loading: filters },
  patch: {
    of: oneOf(classes),
    round: number,
    rows: bytes,
    end: optional(
      recordOf<PatchEnd>({
        mode: oneOf(patchModes),
        position: number,
        needs: dots,
        edits: optional(bytes),
        dropped: listOf(recordOf({ map: text, keys: listOf(text) })),
        cleared: bucketLists,
        added: loadedFilters,
        removed: filters,
      }),
    ),
  },
  resume: position,
  series: position,
  resumed: position,
  repair: { of: oneOf(classes), rows: bytes, loaded: loadedFilters, position: number },
  returning: { of: oneOf(classes), stale: optional(staleRows) },
  refused: { refusals: listOf(recordOf({ id: text, reason: text })) },
  compare: { of: oneOf(classes), round: number, maps: bucketLists },
  compared: {
    of: oneOf(classes),
    round: number,
    maps: listOf(
      recordOf({ map: text, buckets: listOf(number), hashes: listOf(recordOf({ bucket: number, hash: number })) }),
    ),
  },
  parents: { parents: parentMaps },
  'idle interest': { loaded: filters, loading: filters, idle: listOf(text) },
  idle: { added: filters, removed: listOf(text) },
  uncounted: { ids: listOf(text) },
  'ask held': { ids: listOf(text) },
  held: { windows: listOf(recordOf({ id: text, keyHashes: listOf(number) })) },
})

export const rowsCodec: MessageCodec<RowsMessage> = {
  write: (to, { body }) => rowsBody.write(to, body),
  read: from => ({ to: 'rows', body: rowsBody.read(from) }),
}

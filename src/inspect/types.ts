/** The data that the inspector's functions take and return. */

import type { Scalar } from '../core/collections/key'
import type { ListQuery } from '../protocol/selection/query-types'
import type { StoreStatus } from '../runtime/status'
import type { Guarantee } from '../schema/catalog'

/** Any store, from `open`, a room client or a room server. */
export interface InspectedStore {
  /** Returns the status of the store. */
  readonly status: () => StoreStatus
}

/** The state of a store at one moment, without its filters. */
export interface StoreSnapshot {
  /** The status, which has the connections, the storage and the engines. */
  readonly status: StoreStatus
  /** The fields of the schema. */
  readonly fields: readonly InspectedField[]
  /** The work that waits for a server, oldest first. It lists at most 100 of each kind. */
  readonly pending: readonly PendingWork[]
  /** The number of all pending changes, calls and updates. */
  readonly pendingCount: number
  /** The latest 200 rejected changes and failed calls, oldest first. */
  readonly rejections: readonly InspectedRejection[]
}

/** The state of a store at one moment, from `snapshotOf`. */
export interface FullSnapshot extends StoreSnapshot {
  /** The filters of the maps that load on demand: the live ones, and then the kept ones. */
  readonly filters: readonly InspectedFilter[]
}

/** A filter that is live because it has subscribers, or is kept after its last one. */
export interface InspectedFilter {
  /** The name of the map in the schema. */
  readonly field: string
  /** The argument of `rows`, without default values. Its keys and conditions are sorted. */
  readonly filter: ListQuery
  /** The number of subscribers in this store. It is 0 for a kept filter. */
  readonly subscribers: number
  /** The time at which a kept filter expires, in milliseconds since 1970. A reload can add up to 30 seconds. */
  readonly keptUntilMs?: number
  /** The state of its rows. Offline, incomplete rows are `loading`. Only a kept window can be `uncounted`. */
  readonly state: 'complete' | 'loading' | 'refused' | 'uncounted'
  /** The reason why its rows cannot be loaded. */
  readonly reason?: string
  /** The number of its rows that this store holds. */
  readonly rowCount: number
  /** The number of matching rows, whatever the limit. Only a complete window has it. */
  readonly total?: number
}

/** A field with its value and freshness. */
export interface InspectedField {
  /** The name in the schema. */
  readonly name: string
  /** The guarantee, such as `causal`. */
  readonly guarantee: Guarantee
  /** The data type, such as `lwwMap`. */
  readonly type: string
  /** The value that this store holds, however stale. A strong map that loads on demand has one map for each filter. */
  readonly value: unknown
  /**
   * The state of the value, which depends on the guarantee.
   *
   * - Eventual, causal and session: `synced`, `unsynced`, or `local` while the store is not connected.
   * - Bounded: `fresh` or `stale`.
   * - Strong and quorum: `current`, `stale` or `unread`.
   * - Weak: `live`, or `local` while the store is not connected.
   */
  readonly freshness: 'synced' | 'unsynced' | 'local' | 'fresh' | 'stale' | 'current' | 'unread' | 'live'
  /** An explanation for people, such as the age of the value. The wording may change. */
  readonly detail: string
}

/** A change, a call of an action, or an update of a strong or quorum field that has no outcome yet. */
export interface PendingWork {
  /** The kind of work. An `update` is listed only if it began after the store was first inspected. */
  readonly kind: 'change' | 'call' | 'update'
  /** The fields and rows that it changes, or the action with its arguments. */
  readonly subject: string
  /** The id of a change or call. */
  readonly operation?: string
  /** The time at which it was made, in milliseconds since 1970. */
  readonly timeMs: number
}

/** A change that was rejected, or a call or update that did not succeed. */
export interface InspectedRejection {
  /** The kind of work. */
  readonly kind: PendingWork['kind']
  /** The fields or the action. It includes rows and values if the store was being inspected at the time. */
  readonly subject: string
  /** The reason, such as the string that a rule returned. */
  readonly reason: string
  /** The id of a change or call. */
  readonly operation?: string
  /** The time of the rejection, in milliseconds since 1970. Absent if the store was not being inspected then. */
  readonly timeMs?: number
}

/** One event in the log of a store. */
export interface LogEntry {
  /** The kind of event. `call` includes the updates of strong and quorum fields. */
  readonly kind: 'change' | 'call' | 'rejection' | 'connection'
  /** The time at which this store noticed it, in milliseconds since 1970. */
  readonly timeMs: number
  /** One line for people, with control characters escaped. It is not HTML, and the wording may change. */
  readonly text: string
  /** The field that changed, followed by the keys of the row and its part. */
  readonly path?: readonly Scalar[]
  /** The replica that made a change. With several names, at least one of them did. Empty if it is unknown. */
  readonly by?: readonly string[]
}

/** An entry without its time, and with unescaped text. */
export type LogEvent = Omit<LogEntry, 'timeMs'>

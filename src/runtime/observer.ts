/**
 * Hooks for metrics and traces of reads, changes, operations, engines and peers.
 *
 * Handles and engines are wrapped only if a store is opened with an observer. `meldkit/telemetry` connects these hooks
 * to OpenTelemetry.
 */
import type { AdmissionObserver } from '../core/base/admission'
import type { Guarantee } from '../schema/catalog'
import type { StoreStatus } from './status'

/** The field that was read or changed. */
export interface ObservedData {
  /** The field name. For several fields, their names separated by commas. For a transaction, `eventual` or `causal`. */
  readonly data: string
  readonly guarantee: Guarantee
}

/** An asynchronous operation of a store. */
export interface ObservedOperation {
  /** The name of the method, such as `read`, `update`, `reached` or `synced`. */
  readonly name: string
  /** The field. Undefined for operations on the whole store, such as a change of members. */
  readonly on: ObservedData | undefined
}

/** A call to an engine. */
export interface ObservedCall {
  readonly capability: 'strong' | 'relay' | 'cache'
  /** The name of the engine's method, such as `read`, `compareAndSet` or `publish`. */
  readonly name: string
  /** The engine's label, such as `etcd 127.0.0.1:2379`. */
  readonly label: string
}

/**
 * The reason why a room server has refused a client.
 *
 * - `unauthorized`: `authorize` refused it, or its credentials had expired.
 * - `unknown`: `exists` returned false.
 * - `deleted`: its data belongs to a deleted room.
 * - `memory`: the server's `budget` is used up.
 * - `invalid`: it broke the protocol, or belongs to another room.
 * - `failed`: its room could not be opened, which `onError` reports.
 */
export type RefusalCause = 'unauthorized' | 'unknown' | 'deleted' | 'memory' | 'invalid' | 'failed'

/**
 * The health and the load of one process of a room server.
 *
 * @see docs/deployment.md#health-checks
 */
export interface RoomsStatus {
  /**
   * False while the engine is down, and once the server closes.
   *
   * A silent engine is noticed within about 15 s.
   */
  readonly isReady: boolean
  /** The reason why it is not ready. */
  readonly problem: string | undefined
  /** The rooms that are open in this process. */
  readonly rooms: number
  /** The clients that are connected to this process, including those that it forwards. */
  readonly clients: number
  /** The accepted writes that are not saved yet. */
  readonly unsavedWrites: number
  /** The number of rooms whose change feeds have not delivered all changes yet. */
  readonly feedsBehind: number
  /** The estimated memory of the rooms, in bytes. */
  readonly memoryBytes: number
  /** The budget for that memory. */
  readonly memoryBytesMax: number
  /** The refused clients since the start, by cause. */
  readonly refusals: { readonly [Cause in RefusalCause]: number }
  /** The rooms that this process has taken over from another since the start. */
  readonly takeovers: number
  /** The messages that rate limits have delayed since the start. */
  readonly throttled: number
}

/** An open room whose strong or quorum fields, or whose actions, have stopped until an operator acts. */
export interface StoppedRoom {
  readonly room: string
  /** The fields that have stopped. The actions and follow-ups that use them have stopped too. */
  readonly fields: readonly string[]
  /** The cause, and what to do. */
  readonly reason: string
}

/** The size of an open room. */
export interface RoomSize {
  readonly room: string
  /** Its estimated memory, in bytes. */
  readonly memoryBytes: number
}

/**
 * The result of `server.status()`: the health and the load of one process, and the rooms that need attention.
 *
 * @see docs/deployment.md#monitor-the-server
 */
export interface DetailedRoomsStatus extends RoomsStatus {
  /** The refused clients since the start, by cause. `connections` is set if the server has `userConnectionsMax`. */
  readonly refusals: RoomsStatus['refusals'] & { readonly connections?: number }
  /**
   * The rejected writes of clients since the start, by field or action.
   *
   * A write counts once, for its first field. Names that the server does not declare count as `(other)`.
   */
  readonly rejections: { readonly [name: string]: number }
  /** The stopped rooms that are open in this process. They leave `isReady` true, because the other rooms work. */
  readonly stoppedRooms: readonly StoppedRoom[]
  /** The largest rooms that are open in this process, largest first. It is empty without the option `largestRooms`. */
  readonly largestRooms: readonly RoomSize[]
}

/** A hook that wraps an asynchronous call. It must call `run` once and return its result. */
export type Around<What> = <T>(what: What, run: () => Promise<T>) => Promise<T>

/**
 * Optional hooks for metrics and traces. Keep them fast, because the store waits for them.
 *
 * Errors in `operation` and `call` reach the caller. Errors in other hooks go to `onError`.
 *
 * @see docs/telemetry.md#write-an-observer
 */
export interface StoreObserver extends AdmissionObserver {
  /** Called when a local `value` is read. */
  readonly read?: (of: ObservedData) => void
  /** Called for each local change. */
  readonly changed?: (of: ObservedData) => void
  /** Wraps each asynchronous operation. Most of them resolve to an `Outcome`. */
  readonly operation?: Around<ObservedOperation>
  /** Wraps each engine call. */
  readonly call?: Around<ObservedCall>
  /** Called when a round of messages to the members starts, for a strong or quorum field. */
  readonly round?: (of: 'strong' | 'quorum') => void
  /** Called for each message sent to or received from a peer. */
  readonly transferred?: (direction: 'sent' | 'received', bytes: number) => void
  /** Called when the store has opened. The returned function is called when it closes. */
  readonly opened?: (status: () => StoreStatus) => () => void
  /** Called when a room server has started. The returned function is called when it closes. */
  readonly served?: (status: () => RoomsStatus) => () => void
}

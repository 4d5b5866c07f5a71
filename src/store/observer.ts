/**
 * Hooks for metrics and traces of reads, changes, operations, engines and peers.
 *
 * Handles and engines are wrapped only if a store is opened with an observer. `meldkit/telemetry` connects these hooks to
 * OpenTelemetry.
 */
import type { Guarantee } from '../guarantees/catalog'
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

/** A hook that wraps an asynchronous call. It must call `run` once and return its result. */
export type Around<What> = <T>(what: What, run: () => Promise<T>) => Promise<T>

/**
 * Optional hooks for metrics and traces. Keep them fast, because the store waits for them.
 *
 * @see docs/telemetry.md#write-an-observer
 */
export interface StoreObserver {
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
}

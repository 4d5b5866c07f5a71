/**
 * Who watches a store at work: what is told of reads, changes, operations, engines and peers, for metrics and traces.
 *
 * A store without an observer has none of this in its way: handles and engines are wrapped when it is opened, or not at all. Left out:
 * what becomes of it; `meldkit/telemetry` brings it to OpenTelemetry.
 */
import type { Guarantee } from '../guarantees/catalog'
import type { StoreStatus } from './status'

/** What was read or changed. */
export interface ObservedData {
  /** The name of the datum; of several, all names with commas between them; of a transaction, its class. */
  readonly data: string
  readonly guarantee: Guarantee
}

/** Something that is answered later. */
export interface ObservedOperation {
  /** The name of the function that was called: `read`, `update`, `reached`, `synced`, … */
  readonly name: string
  /** Undefined for what concerns the whole store, such as its members. */
  readonly on: ObservedData | undefined
}

/** A call of an engine. */
export interface ObservedCall {
  readonly capability: 'strong' | 'relay' | 'cache'
  /** The function of the engine: `read`, `compareAndSet`, `publish`, … */
  readonly name: string
  /** What the engine calls itself: `etcd 127.0.0.1:2379`. */
  readonly label: string
}

/** What observers must do around what is answered later: call `run` once, and give back what it gives. */
export type Around<What> = <T>(what: What, run: () => Promise<T>) => Promise<T>

/** Is told what a store does. All parts may be left out; they must be quick, since the store waits for them. */
export interface StoreObserver {
  /** Data that are here were looked at through `value`. */
  readonly read?: (of: ObservedData) => void
  /** Data that are here were changed. */
  readonly changed?: (of: ObservedData) => void
  /** Something is asked that is answered later, mostly with an Outcome. */
  readonly operation?: Around<ObservedOperation>
  /** An engine is called. */
  readonly call?: Around<ObservedCall>
  /** A round of messages to the members begins, for strong or quorum data. */
  readonly round?: (of: 'strong' | 'quorum') => void
  /** A message went to a peer, or came from one. */
  readonly transferred?: (direction: 'sent' | 'received', bytes: number) => void
  /** The store is open. What is given back is called when it is closed. */
  readonly opened?: (status: () => StoreStatus) => () => void
}

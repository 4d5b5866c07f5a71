/** The messages, records and state of the protocol in `gossip.ts`. */
import { memoByIdentity } from '../../core/base/memo'
import type { OperationId } from '../../core/base/operation-id'
import { decode } from '../../replica/encode'
import type { Delta, Replica } from '../../replica/replica'
import { encode } from '../../replica/verbs'
import type { AnyCrdt } from '../../types/contract'

/** A gossip message: the sender's persisted replica as canonical bytes. */
export interface GossipMessage {
  readonly kind: 'state'
  readonly bytes: Uint8Array
}

/** A client request to a gossip node: an edit or a read. */
export type GossipRequest<Op> = { readonly kind: 'edit'; readonly op: Op } | { readonly kind: 'read' }

/** The reply of a gossip node. */
export interface GossipAnswer {
  /** For a read: the view as plain data. */
  readonly view?: unknown
  /** For an edit: the last dot that it used. Absent for a no-op. */
  readonly dot?: readonly [replica: string, counter: number]
  /** The version vector that a read observed, or that the writer had seen before an edit. */
  readonly seen: Readonly<Record<string, number>>
}

/** The record that a gossip node persists. Two keys alternate, so a torn write leaves the previous record intact. */
export interface GossipRecord {
  /** The sequence number of the write. The larger number is newer. */
  readonly number: number
  /** The replica id of the node at the time of the write. */
  readonly writer: string
  readonly bytes: Uint8Array
  /** The replies to this node's edits, so that a retry is not applied twice. */
  readonly answers: ReadonlyMap<OperationId, GossipAnswer>
  readonly forked: readonly string[]
}

/** The in-memory state of a gossip node. */
export interface GossipState<T extends AnyCrdt> {
  readonly members: readonly string[]
  readonly epoch: number
  /** The newest version, which may not be persisted yet. */
  readonly replica: Replica<T>
  /** The persisted version. Only this version is sent and read, so a crash never undoes visible data. */
  readonly durable: Replica<T>
  readonly answers: ReadonlyMap<OperationId, GossipAnswer>
  /** The edits to acknowledge after the next write. */
  readonly waiting: readonly OperationId[]
  /** The write in progress, at most one at a time. */
  readonly writing?: GossipWriting<T>
  /** The number of writes started. */
  readonly written: number
  /** The writers with two conflicting histories. Their new changes are rejected. */
  readonly forked: readonly string[]
}

/** A disk write in progress on a gossip node. */
export interface GossipWriting<T extends AnyCrdt> {
  readonly replica: Replica<T>
  /** The edits to acknowledge when the write completes. */
  readonly operations: readonly OperationId[]
}


export interface GossipBytes<T extends AnyCrdt> {
  readonly encode: (version: Delta<T>) => Uint8Array
  readonly decode: (bytes: Uint8Array) => Delta<T>
}

/** Returns a memoized codec, because a node persists a version once and then sends it many times. */
export function bytesOf<T extends AnyCrdt>(type: T): GossipBytes<T> {
  return bytesOfAny(type) as unknown as GossipBytes<T>
}

const bytesOfAny = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) => ({
  encode: memoByIdentity((version: Delta<AnyCrdt>) => encode(type, version)),
  decode: memoByIdentity((bytes: Uint8Array) => decode(type, bytes)),
}))

/**
 * The events of connections.
 */
import type { Json } from '../../codec/value'
import type { ReadRules } from '../selection/rights'
import type { PeerRole } from '../sync/core/sync'

/** The read rule of a weak field, for one peer. It reads other fields from `node`, a state or step context. */
export interface WeakReadRule {
  /** Returns true if a peer with the value `own` may read another writer's value. It never throws. */
  (own: Json | undefined, other: Json, writer: string, node: object): boolean
  /** Returns true if a field that the rule has read differs between two states of a node. */
  readonly isAffected?: (before: object, node: object) => boolean
}

/** A connection opened, closed, or changed its backpressure. */
export type PeerEvent =
  | {
      readonly kind: 'connected'
      readonly peer: string
      /** Undefined between equal peers, such as tabs. */
      readonly role?: PeerRole | undefined
      /** The fields that are not shared on this connection, perhaps with rules (`field-set.ts`). Default: none. */
      readonly hidden?: readonly string[] | undefined
      /** The fields that the peer does not let this node read. Default: `hidden`, if the peer is a server. */
      readonly denied?: readonly string[] | undefined
      /** The read rules that apply to the peer. */
      readonly readers?: ReadRules | undefined
      /** Those of weak fields, by their stored names. */
      readonly weakRules?: ReadonlyMap<string, WeakReadRule> | undefined
      /** Equal for connections of one instance with the same users and read permissions. */
      readonly view?: string | undefined
      /** The number of fields that the peer lets this node change. */
      readonly writable?: number | undefined
      /** True if this node has dialed the peer, even if the connection in use is one that the peer has opened. */
      readonly isDialed?: boolean | undefined
      /** True if the peer is another tab of this browser. */
      readonly isTab?: boolean | undefined
      /** True if the peer is a page, frame or worker at the other end of a message port. */
      readonly isPort?: boolean | undefined
      /**
       * True if the peer's release has the outbox protocol, in which a server accepts or rejects each pending change.
       */
      readonly hasOutbox?: boolean | undefined
      /** The feature level of the peer's release (`runtime/connections/earlier-releases.ts`). */
      readonly level?: number | undefined
      /** The time that the peer took to answer the handshake. */
      readonly roundTripMs?: number | undefined
    }
  | {
      readonly kind: 'disconnected'
      readonly peer: string
      /** True if the connection stays, and `connected` follows with other permissions. */
      readonly isRenewed?: boolean
    }
  /** Backpressure on the connection has started or ended. */
  | { readonly kind: 'pressed'; readonly peer: string; readonly isSlow: boolean }

export type Connected = Extract<PeerEvent, { kind: 'connected' }>

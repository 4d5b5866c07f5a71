/** The interfaces that a link needs from its node. */

import type { ConnectionCodec, Tables } from '../../node/wire/connection-codec'
import type { OwnerGuard } from '../access/owner'
import type { Connection } from '../adapter'
import type { StoreHost } from '../host'
import type { OwnRoom } from '../persistence/identity'
import type { Hello } from './handshake'
import type { Link } from './link'
import type { LinkClock, LinkEnd, LinkEvents, LinkedPeer, LinksLimits } from './link-options'

/** The settings that all links of a node share. */
export interface LinkSetup {
  readonly self: Omit<Hello, 'credentials'>
  /** Returns the credentials for a connection. If that fails, the connection ends. */
  readonly credentials: (connection: Connection) => string | Promise<string>
  readonly limits: LinksLimits
  readonly timers: LinkClock
  readonly events: LinkEvents
  /** Creates the message codec of one connection. `isShort` is true if the peer supports the short message forms. */
  readonly codec: (isShort: boolean, tables?: Tables) => ConnectionCodec
  /** Undefined without `authorize`. */
  readonly gate: Gate | undefined
  readonly own: OwnRoom | undefined
  readonly ownership?: OwnerGuard | undefined
  /** Without it, messages are neither paced nor resumed. */
  readonly host?: TransferHost
}

export type TransferHost = Pick<StoreHost, 'clock' | 'random' | 'settled'>

/** Authorizes peers (`gate.ts`). */
export interface Gate {
  /** Calls `accept` or `stop` of the link, now or later. */
  readonly admit: (link: Link, hello: Hello) => void
  /** Sends the peer its permissions if they have changed, or closes the link if its release cannot handle them. */
  readonly sync: (link: Link) => void
}

/** The manager of all links of a node. */
export interface LinkOwner {
  /** `waiting` is called when frames are queued, and must lead to a call of `turn`. */
  readonly inputs: { readonly waiting: (link: Link) => void }
  /** Returns the active connection to a peer, or undefined if it is not connected. */
  readonly to: (peer: string) => Link | undefined
  /** Describes a connected peer. */
  readonly peerOf: (name: string) => LinkedPeer
  /** Returns a reason to refuse the link, such as the connection limit or a newer instance of the same peer. */
  readonly refusalOf: (link: Link) => string | undefined
  /** Returns this node's room, or undefined if it has none. It may first adopt the room of the link's peer. */
  readonly roomBeside: (link: Link, theirs?: string) => string | undefined
  readonly opened: (link: Link) => void
  /** Called once. */
  readonly closed: (link: Link, end: LinkEnd) => void
}

/** The load of a node's connections. Like the time, it is an argument of each step (docs/internals/transfers.md). */

/**
 * Messages keep their order within a lane, and the lanes of a connection take turns.
 *
 * - `data`: eventual and causal data, the outbox protocol and rows.
 * - `calls`: the calls of actions, and their results.
 * - `votes`: strong and quorum data. A short message also passes the long ones of this lane.
 * - `weak`: weak values.
 */
export type Lane = 'data' | 'calls' | 'votes' | 'weak'

/** Returns true if the release of a connection's peer has lanes, and resumes transfers. */
export const knowsTransfers = (connection: { readonly level?: number | undefined } | undefined): boolean =>
  (connection?.level ?? 0) >= 6

/** Returns true if the release of a connection's peer can sync without a list of past writers. */
export const knowsPastWriters = (connection: { readonly level?: number | undefined } | undefined): boolean =>
  (connection?.level ?? 0) >= 7

/** Returns true if the release of a connection's peer lets a client leave pauses unacknowledged. */
export const knowsRareAcks = (connection: { readonly level?: number | undefined } | undefined): boolean =>
  (connection?.level ?? 0) >= 7

/** With the headers of DTLS and SCTP, this fits the 1,200 bytes that WebRTC and QUIC assume of every route. */
export const datagramBytesMax = 1100

export interface Traffic {
  /**
   * Returns true while a transfer in this lane travels to or from a peer, and shortly after it. A missing answer is
   * then late and not lost. A dead connection closes, so this cannot last without progress.
   */
  readonly isBusy: (peer: string, lane: Lane) => boolean
  /** Returns true if a message to a peer would wait behind another one of its lane. */
  readonly isFull: (peer: string, lane: Lane) => boolean
  /** Returns true while the connection to a peer carries datagrams. */
  readonly hasDatagrams?: (peer: string) => boolean
  /** Returns true once this step has taken long, if the host can run a `defer` effect for the rest of its work. */
  readonly isSliceOver?: () => boolean
  /** Describes this end of the connections, for other tabs. A simulated node has none. */
  readonly local?: () => LocalEnd
}

export interface LocalEnd {
  /** The label of the store's storage, even while another store holds it. */
  readonly storage: string | undefined
  /** The id of its user: empty if it has none, and undefined while that is unknown. */
  readonly user: string | undefined
  /** True if it has a storage, and a channel to other tabs. */
  readonly hasTabs?: boolean | undefined
  /** Its permissions and `onDemand`. A server sends the same data to stores in which these are equal. */
  readonly view?: unknown
}

export const noTraffic: Traffic = { isBusy: () => false, isFull: () => false }

/** A message that is one of several in a transfer may have this, for the progress in `status()`. It is not encoded. */
export interface InTransfer {
  /** The estimated bytes of the messages that are still to be made. The last one has 0. */
  readonly bytesAfter?: number | undefined
}

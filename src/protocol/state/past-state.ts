/** The past writers that the peers of one connection share (docs/internals/past-writers.md). This ends with it. */

import type { CausalContext } from '../../clocks/causal-context'
import type { DataClass } from '../base/data-class'
import type { PastWriters, Writers } from '../sync/core/past-writers'
import type { Digest } from '../wire/node-message'

/** The writers of confirmed state, and its published voids. */
export interface WritersAndVoids extends Writers {
  readonly voids: CausalContext
}

/** Past writers whose hash also covers their voids, and the markers that name them. */
export interface SharedPast extends PastWriters, WritersAndVoids {
  /** The voids and markers of the recent writers. */
  readonly recentVoids: CausalContext
}

/** The past writers that the messages of one class may leave out. */
export interface PastAgreement {
  /** Those whose hash this store has sent first. They are kept until the peer refuses them. */
  readonly own?: SharedPast | undefined
  /** Those whose hash the peer has sent first, as this store had them then. */
  readonly theirs?: SharedPast | undefined
  /** True once the peer has refused a hash. This store then offers no further one. */
  readonly isRefused?: boolean
  /** The hash that this store has refused last. */
  readonly refused?: Digest
  /** The version from which it has then offered earlier hashes, until the peer uses one. */
  readonly offered?: WritersAndVoids | undefined
  /** The number of the peer's hashes that this store has computed. */
  readonly checks?: number
  /** The number of the peer's messages whose hash has left many writers recent. */
  readonly longRestores?: number
}

export type PastAgreements = { readonly [Of in DataClass]?: PastAgreement }

/** Prefers the peer's, which it is known to have. */
export const sharedPastIn = (agreement: PastAgreement | undefined): SharedPast | undefined =>
  agreement?.theirs ?? agreement?.own

/** The published voids at the handshake of a sink, and those that it has been sent. The rest are withheld. */
export interface WithheldVoids {
  readonly all: CausalContext
  readonly sent: CausalContext
}

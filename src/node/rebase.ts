/**
 * The code that replaces or copies a replica: after a rejected change, for retired writers, and for hidden fields.
 *
 * Most clients never need it, so a store loads it on first use. A local change calls it only when the state proves that it is loaded.
 */

import type { SyncExtensions } from '../sync/extensions'
import { follow, followAgain, followAny, hearPast, stopFollowing, takeEdition } from './adopt'
import type { NodeParts } from './node-parts'
import { followGain, permitted, tellCopies, tellCopy } from './partial'
import { connectPeer, disconnectPeer, followCopy, hearPartial, isSilent } from './partial-rights'
import { hearForRetake, hearRejection, tellFetching } from './retake'
import { beginEdition, beginPlanned, followMembers, planEdition, rememberAll } from './retire'

/** The functions that the replicated part calls. */
export const rebase = {
  // Rejected changes
  hearRejection,
  hearForRetake,
  tellFetching,
  // Retired writers
  planEdition,
  beginPlanned,
  beginEdition,
  rememberAll,
  followMembers,
  follow,
  followAny,
  followAgain,
  stopFollowing,
  hearPast,
  takeEdition,
  // Hidden fields
  connectPeer,
  disconnectPeer,
  hearPartial,
  isSilent,
  tellCopy,
  tellCopies,
  followCopy,
  followGain,
  permitted,
} as const

/** The code of replicated data that is loaded on first use. */
export interface ReplicatedCode {
  readonly sync: SyncExtensions
  readonly rebase: () => typeof rebase
}

/** The settings of replicated data, with access to this module. */
export type Replicated = NodeParts & ReplicatedCode

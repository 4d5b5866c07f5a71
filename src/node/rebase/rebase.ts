/**
 * The code that replaces or copies a replica: after a rejected change, for retired writers, and for hidden fields.
 *
 * Most clients never need it, so a store loads it on first use. A local change calls it only when the state proves that it is loaded.
 */

import type { ReplicatedSettings } from '../replicated/settings'
import { retiredCodec } from '../wire/retired-codec'
import { tellLacks } from './announce-lacks'
import { follow, followAgain, followAny, receivePast, stopFollowing, takeEdition } from './follow-edition'
import { followGain, permitted, tellCopies, tellCopy } from './partial-copies'
import {
  connectPeer,
  disconnectPeer,
  followCopy,
  followUnknown,
  isSilent,
  receivePartial,
  receiveWithheld,
} from './partial-peers'
import { translateImport } from './past-writers'
import { beginEdition, followMembers } from './restore-writers'
import { answerPast, passAnswer } from './retired-queries'
import { askAboutAside, loadAside, takeAside } from './take-aside'
import { receiveForRetake, receiveRejection, tellFetching } from './take-snapshot'

/** The functions that the replicated part calls. */
export const rebase = {
  // Rejected changes
  receiveRejection,
  receiveForRetake,
  tellFetching,
  // Retired writers
  retiredCodec,
  beginEdition,
  followMembers,
  follow,
  followAny,
  followAgain,
  stopFollowing,
  receivePast,
  takeEdition,
  answerPast,
  passAnswer,
  loadAside,
  askAboutAside,
  takeAside,
  translateImport,
  // Hidden fields
  tellLacks,
  connectPeer,
  disconnectPeer,
  receivePartial,
  receiveWithheld,
  followUnknown,
  isSilent,
  tellCopy,
  tellCopies,
  followCopy,
  followGain,
  permitted,
} as const

/** The settings of replicated data, with access to this module. */
export type Rebasing = ReplicatedSettings & { readonly rebase: () => typeof rebase }

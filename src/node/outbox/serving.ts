/**
 * The code of a store that others follow: an authority, or a follower with neighbors. A store loads it on first use.
 */

import { endFollower, endsCycle, hasOutgrown, setRole } from './change-role'
import { hideUnknown, refusesEarlier, updateDirect } from './direct-peers'
import { receiveChunk } from './incoming'
import { resumeNeighbor, sendAccepted } from './neighbors'
import { connectAgain, receiveAsAuthority, receiveAsNeighbor } from './receive-served'
import { reportSaved } from './saved-reports'
import { passOn } from './second-server'
import type { Serving } from './settings'
import { openMutual, publishVoids } from './source'

export const serving: Serving = {
  receiveAsAuthority,
  receiveAsNeighbor,
  openMutual,
  publishVoids,
  reportSaved,
  receiveChunk,
  connectAgain,
  setRole,
  endFollower,
  hasOutgrown,
  updateDirect,
  refusesEarlier,
  resumeNeighbor,
  sendAccepted,
  passOn,
  hideUnknown,
  endsCycle,
}

/**
 * The code of a store that others follow: an authority, or a follower with neighbors. A store loads it on first use.
 */

import { endFollower, hasOutgrown, setRole } from './change-role'
import { refusesEarlier, updateDirect } from './direct-peers'
import { receiveChunk } from './incoming'
import { resumeNeighbor } from './neighbors'
import { connectAgain, receiveAsAuthority, receiveAsNeighbor } from './receive-served'
import type { Serving } from './settings'
import { openMutual, publishVoids, reportSaved } from './source'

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
}

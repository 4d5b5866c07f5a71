/**
 * The lazy module that checks the changes of clients. A store loads it when it opens as a server, or when it first
 * receives such a change.
 */

import { checkAtEdge } from './checks'
import { decideHeld, receiveChanges, receiveSubmit, releaseVoids } from './decide'
import { compareWith, receiveFromEqual, receiveNotice } from './equal-servers'
import { advanceHolds, repeatHolds } from './holds'
import { stopAwaitingAuthors } from './lost-entries'
import { receiveRepair, resumeRepairs, takeFields } from './repair'
import { resumeAuthority } from './resume-authority'
import type { Deciding } from './settings'

export const deciding: Deciding = {
  receiveChanges,
  receiveSubmit,
  releaseVoids,
  receiveRepair,
  resumeRepairs,
  resumeAuthority,
  takeFields,
  checkAtEdge,
  compareWith,
  receiveFromEqual,
  receiveNotice,
  advanceHolds: (context, settings, of) => advanceHolds(context, settings, of, decideHeld),
  repeatHolds,
  stopAwaitingAuthors,
}

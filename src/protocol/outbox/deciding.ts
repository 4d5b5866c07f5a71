/**
 * The lazy module that checks the changes of clients. A store loads it when it opens as a server, or when it first
 * receives such a change.
 */

import type { Deciding } from './common/settings'
import { compareWith, receiveFromEqual, receiveNotice } from './peers/equal-servers'
import { advanceHolds, repeatHolds, requestHolds } from './peers/holds'
import { awaitAuthor, fillEntries, mustAwaitAuthor, stopAwaitingAuthors } from './repair/lost-entries'
import { receiveRepair, resumeRepairs, takeFields } from './repair/repair'
import { resumeAuthority } from './repair/resume-authority'
import { checkAtEdge } from './server/checks'
import { decideHeld, receiveChanges, receiveSubmit, releaseVoids } from './server/decide'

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
  requestHolds,
  mustAwaitAuthor,
  awaitAuthor,
  fillEntries,
}

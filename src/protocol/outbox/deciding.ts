/**
 * The lazy module that checks the changes of clients. A store loads it when it opens as a server, or when it first
 * receives such a change.
 */

import type { Deciding } from './common/settings'
import { compareWith, receiveFromEqual, receiveNotice } from './peers/equal-servers'
import { advanceHolds, repeatHolds, requestHolds } from './peers/holds'
import { takeFields } from './repair/neighbor-take-fields'
import { awaitAuthor, mustAwaitAuthor, stopAwaitingAuthors } from './repair/server-await-author'
import { fillEntries } from './repair/server-fill-entries'
import { resumeKept, watchKept } from './repair/server-keep'
import { receiveRepair, resumeRepairs } from './repair/server-receive'
import { resumeAuthority } from './repair/server-resume'
import { checkAtEdge } from './server/checks'
import { releaseVoids } from './server/commit'
import { decideHeld, receiveChanges, receiveSubmit } from './server/receive-submit'

export const deciding: Deciding = {
  // Submits
  receiveSubmit,
  receiveChanges,
  releaseVoids,
  checkAtEdge,
  // Escalations
  requestHolds,
  fillEntries,
  mustAwaitAuthor,
  awaitAuthor,
  // Equal servers
  compareWith,
  receiveFromEqual,
  receiveNotice,
  advanceHolds: (context, settings, of) => advanceHolds(context, settings, of, decideHeld),
  repeatHolds,
  // Repairs
  receiveRepair,
  resumeRepairs,
  watchKept,
  resumeKept,
  resumeAuthority,
  takeFields,
  stopAwaitingAuthors,
}

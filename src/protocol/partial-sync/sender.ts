/**
 * The half of partial sync that sends rows: on a server, an edge, or a tab beside other tabs. A page whose only peer is
 * its server never loads it.
 */

import { revealVoids } from '../outbox/common/post-voids'
import { receiveComparison } from './compare'
import { receiveHeld, receiveIdle } from './idle-windows'
import { cacheBytesOf } from './selectors'
import { deferHello, deliverHellos, sendPatches } from './send'
import { canResume, expireSeries, park } from './series'
import { forwardRefusals, sourcesOf } from './servable'
import { copiedWriters } from './shared-writers'
import { endServing, mention, receiveFilters, receiveResume, receiveWant, serve } from './sinks'
import { doWork, scheduleWork } from './turns'
import { ensureList, updateLists } from './writer-lists'
import { listRecords, loadLists, saveLists } from './writer-records'

export const sender = {
  // Followers and their filters
  serve,
  endServing,
  receiveWant,
  receiveFilters,
  receiveIdle,
  receiveHeld,
  sourcesOf,
  forwardRefusals,
  // Patches
  sendPatches,
  receiveComparison,
  mention,
  revealVoids,
  deferHello,
  deliverHellos,
  scheduleWork,
  doWork,
  cacheBytesOf,
  // Series
  receiveResume,
  canResume,
  park,
  expireSeries,
  // Lists of writers
  copiedWriters,
  ensureList,
  updateLists,
  loadLists,
  saveLists,
  listRecords,
}

export type Sender = typeof sender

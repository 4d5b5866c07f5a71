/**
 * The half of partial sync for followers and neighbors: it runs on a server, an edge, or a tab beside other tabs. A
 * page whose only peer is its server never loads it.
 */

import { revealVoids } from '../outbox/common/post-voids'
import type { NodeState } from '../state/node-state'
import type { RowsBody } from '../wire/row-messages'
import { receiveComparison } from './compare'
import type { RowsSettings } from './fields'
import { receiveHeld, receiveIdle } from './idle-windows'
import { withNeighbors } from './neighbor-dots'
import { demandOfOthers, hasRowsOf, informNeighbors, isCaughtUp, requestDots } from './neighbors'
import { afterRepair, keepForRepair, sendCache, staleRowsOf } from './repairs'
import { cacheBytesOf } from './selectors'
import { deferHello, deliverHellos, sendPatches } from './send'
import { canResume, expireSeries, park } from './series'
import { forwardRefusals } from './servable'
import { copiedWriters } from './shared-writers'
import { endServing, mention, receiveFilters, receiveResume, receiveWant, serve } from './sinks'
import { type RowsContext, setRows } from './state'
import { adoptFilters, shareFilters } from './subscriptions'
import { doWork, scheduleWork } from './turns'
import { ensureList, updateLists } from './writer-lists'
import { listRecords, loadLists, saveLists } from './writer-records'

export const sender = {
  // Events
  receive,
  runTimer,
  afterEvent,
  forget,
  // Followers
  serve,
  endServing,
  demandOfOthers,
  forwardRefusals,
  mention,
  revealVoids,
  deferHello,
  canResume,
  cacheBytesOf,
  // Neighbors
  informNeighbors,
  shareFilters,
  withNeighbors,
  requestDots,
  hasRowsOf,
  isCaughtUp,
  // Repairs
  sendCache,
  staleRowsOf,
  afterRepair,
  // Lists of writers
  copiedWriters,
  ensureList,
  updateLists,
  loadLists,
  listRecords,
}

export type Sender = typeof sender

/** The messages that a follower gets from its upstream. */
type ForFollower = 'patch' | 'ask held' | 'uncounted' | 'refused' | 'compare' | 'series' | 'resumed' | 'parents'

function receive(
  context: RowsContext,
  settings: RowsSettings,
  from: string,
  body: Exclude<RowsBody, { readonly kind: ForFollower }>,
): void {
  switch (body.kind) {
    case 'want':
      receiveWant(context, settings, from, body)
      break
    case 'filters':
      receiveFilters(context, from, body)
      break
    case 'idle':
      receiveIdle(context, from, body)
      break
    case 'held':
      receiveHeld(context, from, body)
      break
    case 'compared':
      receiveComparison(context, from, body)
      break
    case 'resume':
      receiveResume(context, from, body)
      break
    case 'repair':
    case 'returning':
      keepForRepair(context, settings, from, body)
      break
    case 'interest':
    case 'idle interest':
      if (!context.outbox.decides) setRows(context, { theirs: new Map(context.rows.theirs).set(from, body) })
      break
    default:
      body satisfies never
  }
}

/** The timer `send` needs no handler: it causes a step, and `afterEvent` sends. */
function runTimer(context: RowsContext, settings: RowsSettings, name: unknown, id: unknown): void {
  if (name === 'work') doWork(context, settings)
  else if (name === 'series') expireSeries(context)
  else if (name === 'hellos') deliverHellos(context, id as string)
}

function afterEvent(context: RowsContext, settings: RowsSettings, before: NodeState): void {
  sendPatches(context, settings, before)
  scheduleWork(context)
  saveLists(context, settings)
}

/** Drops what belongs to the last connection of a peer. */
function forget(context: RowsContext, settings: RowsSettings, peer: string): void {
  park(context, peer)
  adoptFilters(context, settings, peer)
  const { sinks, theirs, informed, repairs, due } = context.rows
  const isOther = (name: string): boolean => name !== peer
  context.hasNewDemand ||= sinks.has(peer)
  setRows(context, {
    sinks: sinks.without(peer),
    theirs: theirs.has(peer) ? new Map([...theirs].filter(([name]) => isOther(name))) : theirs,
    informed: informed.filter(isOther),
    repairs: repairs.filter(({ from }) => isOther(from)),
    due: due.filter(isOther),
  })
}

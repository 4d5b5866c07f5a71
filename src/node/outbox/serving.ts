/**
 * The code of every store but a plain client: an authority, an equal, or a follower with neighbors. A store loads it on
 * first use.
 */

import type { DataClass } from '../node-message'
import type { StepContext } from '../part'
import { arrangeAll, meet, termsOf } from './arrange'
import { endFollower } from './change-role'
import { isFollower, serversOf } from './context'
import { hideUnknown, startOver } from './direct-peers'
import { tendNeighbors } from './neighbors'
import { receiveFromFollower, route } from './receive-served'
import { reportSaved, watchSaved } from './saved-reports'
import type { OutboxSettings, Serving } from './settings'
import { openMutual } from './several-sources'
import { publishVoids } from './source'
import type { TimerName } from './state'
import { mustWait, submitToAll } from './submit-to-all'

function timerOut(context: StepContext, settings: OutboxSettings, name: TimerName): void {
  if (name === 'saved') reportSaved(context, settings)
  else if (name === 'holds') settings.deciding().repeatHolds(context, settings)
  else if (name === 'repairs') settings.deciding().resumeRepairs(context, settings)
  else if (name === 'authors') settings.deciding().stopAwaitingAuthors(context)
  else if (isFollower(context)) arrangeAll(context, settings)
}

function followUp(context: StepContext, settings: OutboxSettings): boolean {
  const gained = context.gained.shift()
  if (gained?.delta)
    for (const name of settings.peers().growCopies(context, settings[gained.of], gained.delta))
      startOver(context, settings, name)
  else if (gained) hideUnknown(context, settings, gained.of)
  return gained !== undefined || advances(context, settings, 'eventual') || advances(context, settings, 'causal')
}

function advances(context: StepContext, settings: OutboxSettings, of: DataClass): boolean {
  const { waiting, asked } = serversOf(context, of)
  return waiting.length + asked.length > 0 && settings.deciding().advanceHolds(context, settings, of)
}

export const serving: Serving = {
  meet,
  arrangeAll,
  termsOf,
  route,
  receiveFromFollower,
  openMutual,
  publishVoids,
  endFollower,
  submitToAll,
  mustWait,
  timerOut,
  followUp,
  watchSaved,
  tendNeighbors,
}

/**
 * Restores the writers that a server of an earlier release has retired.
 *
 * See `replicated/edition.ts` for the versions, and `follow-edition.ts` for how clients follow.
 */

import { versionOf } from '../../core/clock/causal-context'
import { DecodeError } from '../../core/codec/decode-error'
import { type Delta, deltaOf, emptyDeltaLog, replicaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { lifeIn, note } from '../effects'
import { isAlone } from '../members'
import type { StepContext } from '../part'
import { pastKey, writerIn } from '../replicated/class-data'
import type { ClassSettings } from '../replicated/class-settings'
import { editionOf } from '../replicated/edition'
import { restored } from './edition-versions'
import { pastSince } from './past-writers'
import { begin, endRetake } from './take-snapshot'

/** Restarts a class with a version, under a new writer. */
export function beginEdition(context: StepContext, settings: ClassSettings, version: Delta<AnyCrdt>): void {
  const { of } = settings
  const followed = context[of].retake?.peer
  if (followed !== undefined) endRetake(context, settings, followed)
  const { sync, givenUp, row } = context[of]
  const copy = replicaOf(writerIn(context, of, lifeIn(context.moment)), version, emptyDeltaLog())
  const retired = { ...context[of].retired, isMet: true, coming: undefined }
  begin(context, settings, { copy, givenUp, row, peers: sync.peers, retired })
  context.taken.push({ of, without: undefined })
}

/** Restores all retired writers on a member, and records what the next members must save. */
export function followMembers(context: StepContext, settings: ClassSettings): void {
  const { of } = settings
  const { members } = context.members
  const isMember = members.includes(context.self)
  if (isMember) rememberAll(context, settings)
  const isGrowing = isMember && members.length === 1 && !isAlone(context)
  const owed = isGrowing ? versionOf(context[of].sync.replica.seen) : undefined
  context[of] = { ...context[of], retired: { ...context[of].retired, owed } }
}

/** Restores all retired writers. If a retired part is missing or damaged, the summary writer stays, and with it the values. */
export function rememberAll(context: StepContext, settings: ClassSettings): void {
  const { of, type } = settings
  const { replica } = context[of].sync
  const past = editionOf(replica.seen) === '' ? undefined : storedPast(context, settings)
  if (past === undefined) return
  beginEdition(context, settings, restored(type, deltaOf(replica), past))
  note(context, 'retired writers back')
}

function storedPast(context: StepContext, settings: ClassSettings): Delta<AnyCrdt> | undefined {
  try {
    return pastSince(context, settings, '')
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error
    context.damaged = [...context.damaged, pastKey(settings.of, '')]
    return undefined
  }
}

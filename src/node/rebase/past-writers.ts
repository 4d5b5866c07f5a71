/**
 * Reads the retired writers of earlier editions, and translates imports that name them.
 */

import { diff } from '../../replica/diff'
import { decode } from '../../replica/encode'
import { merge } from '../../replica/merge'
import type { Delta } from '../../replica/replica'
import { emptyDelta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { StepContext } from '../part'
import type { ClassSettings } from '../replicated/class-settings'
import { editionNumber, editionOf } from '../replicated/edition'
import { noLimits } from '../replicated/load'
import { schemasOf } from '../schema/state'
import { adopted, isAncestor, pastOf } from './edition-versions'

/**
 * All that was retired since an edition, or since the beginning if that edition is unknown here; undefined if a part is missing. Each edition
 * retires the summary writer of the previous one.
 */
export function pastSince(
  context: StepContext,
  { of, type }: Pick<ClassSettings, 'of' | 'type'>,
  edition: string,
): Delta<AnyCrdt> | undefined {
  const { sync, retired } = context[of]
  let all = emptyDelta<AnyCrdt>(type)
  for (let at = editionOf(sync.replica.seen); at !== '' && at !== edition; ) {
    const bytes = retired.pasts.get(editionNumber(at))
    if (bytes === undefined) return undefined
    const past = decode(type, bytes, { ...noLimits, schemas: schemasOf(context) })
    all = merge(type, all, past)
    at = editionOf(past.seen)
  }
  return all
}

/** Returns what a version of an earlier edition adds to the replica. Returns undefined if its edition is unknown here. */
export function translateImport(
  context: StepContext,
  { of, type }: ClassSettings,
  version: Delta<AnyCrdt>,
): Delta<AnyCrdt> | undefined {
  const { replica } = context[of].sync
  const edition = editionOf(version.seen)
  const past = pastSince(context, { of, type }, edition)
  if (past === undefined || !isAncestor(edition, past)) return undefined
  return diff(type, adopted(type, replica, pastOf(type, past, version.seen), version), replica)
}

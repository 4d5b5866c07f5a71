/**
 * Finds out whether a change was applied, so that any process can resume it without applying it twice.
 *
 * Each run of a recipe stores a tag in its home's record. The tag starts with the call's id. An operation id has that
 * id, and the state of the home when the change was sent.
 */

import { invariant, show } from '../../core/base/error'
import { type OperationId, operationId } from '../../core/base/outcome'
import type { BucketPlan } from './bucket'
import { digest, type KeyRecord, tagLength } from './record'

/** A change that may have been stored. */
export interface Sent {
  readonly id: string
  readonly home: string
  /** The digest of the home's generation. */
  readonly generation: string
  /** The change can only have a position above this one. */
  readonly count: number
}

export const idLength = 7
const form = /^([\w-]{7})\.(\d{1,2})\.([\w-]*)\.([\w-]+)\/(\d{1,15})$/

/** The number of changes that a record remembers. All calls on a strong key compete for one record. */
export const tagsMaxOf = ({ guarantee }: BucketPlan): number => (guarantee === 'strong' ? 64 : 32)

/** Returns a tag for one run of a call's recipe, from an id that never repeats. */
export const tagOf = (id: string, unique: string): string => id + digest(unique, tagLength - idLength)

/** Returns the tag under which a record has applied a call. */
export function findTag({ tags }: KeyRecord, id: string): string | undefined {
  for (let at = 0; at < tags.length; at += tagLength) if (tags.startsWith(id, at)) return tags.slice(at, at + tagLength)
  return undefined
}

/** Returns true if a change was never applied, given that its tag is not in its home's record. */
export function isUnapplied(plan: BucketPlan, record: KeyRecord, generation: string, sent: Sent): boolean {
  const since = record.count - sent.count
  // If the home has lost data, another server may still have the change. A single history has no other copy.
  const isIntact = !plan.merges || (generation === sent.generation && since >= 0)
  return isIntact && since <= tagsMaxOf(plan)
}

/** @param target Identifies the method, the bucket and the key. */
export function encodeOperation(
  { servers }: BucketPlan,
  target: string,
  { id, home, generation, count }: Sent,
): OperationId {
  return operationId(`${id}.${servers.indexOf(home)}.${generation}.${digest(target, 8)}`, count + 1)
}

/** Throws unless the text is the operation of this target. */
export function decodeOperation({ servers, label }: BucketPlan, target: string, text: unknown): Sent {
  const [, id = '', index, generation = '', hash, number] = (typeof text === 'string' && form.exec(text)) || []
  const home = servers[Number(index)]
  invariant(home !== undefined && hash === digest(target, 8) && Number(number) > 0, 'argument', () => {
    return `${label}: cannot resume ${show(text)}. Pass the operation of an unknown outcome of the same method and key.`
  })
  return { id, home, generation, count: Number(number) - 1 }
}

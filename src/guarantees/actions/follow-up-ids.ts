/**
 * The ids of follow-ups. An id is derived from the call or follow-up that scheduled it, its parent. So an action that
 * runs again in a restored or copied room schedules follow-ups that their target rooms recognize.
 *
 * An id is `~<lineage>_<input>.<start>/<mode>`:
 *
 * - `lineage` is a hash of the parent, the target room, the action, and the position among such siblings.
 * - `input` is a hash of the arguments.
 * - `start` is the earliest time at which it, or the follow-up that it repeats, was due.
 *
 * Release b8cbf21 made random ids, which have no underscore.
 */

import type { Json } from '../../codec/value'
import { type OperationId, operationId, operationIdParts } from '../../core/base/outcome'
import { sipHash } from '../recovery/proofs'
import { digestOf } from '../strong/register/results'
import { callerOf, encodeRecord, json, rememberedMs, startOf } from './messages'

const modes = {
  /** It runs once for each input, since a room and its copy may each have work of their own. */
  perInput: 1,
  /** It runs once, even if its arguments differ the second time, as they do if they contain `now`. */
  once: 2,
  /** It may repeat a follow-up with a random id, so it never runs in another room. */
  untraceable: 3,
}

const isRandom = (id: string): boolean => !id.includes('_')

/** Like `identityOf`, it takes the id of a follow-up or of its caller. */
export const lineageOf = (id: string): string => id.split(/[_/]/, 1)[0] as string

/** Returns the lineage with the input. */
export const identityOf = (id: string): string => (isRandom(id) ? lineageOf(id) : id.slice(0, id.indexOf('.')))

export const runsPerInput = (id: OperationId): boolean => operationIdParts(id).number === modes.perInput

const isUntraceable = (id: OperationId): boolean => operationIdParts(id).number === modes.untraceable

/** Returns true if a follow-up may have run although its target room has no record of it. It must not run then. */
export function mayHaveRunUnrecorded(id: OperationId, restoredMs: number, nowMs: number): boolean {
  // Release b8cbf21 forgot a result after 30 days, and kept no record of that.
  return isUntraceable(id) || (isRandom(id) && startOf(id) <= Math.min(restoredMs, nowMs - rememberedMs))
}

/** The properties that follow-ups inherit from the run that schedules them. */
export interface Parent {
  readonly key: Json
  readonly mode: number
  /** The same run may have happened this much earlier, before the room was restored. */
  readonly lagMs: number
}

/** A client chooses the id of its call, and could use it in several rooms. */
export function callAsParent(id: OperationId, room: string | undefined): Parent {
  return { key: [id, room ?? null], mode: modes.once, lagMs: 0 }
}

/** `isReceived` is true for a follow-up from another room. */
export function followUpAsParent(id: OperationId, isReceived: boolean, restoredMs: number, nowMs: number): Parent {
  const key = isReceived ? [identityOf(id)] : lineageOf(id)
  if (startOf(id) > restoredMs) return { key, mode: modes.perInput, lagMs: 0 }
  const mode = isRandom(id) || isUntraceable(id) ? modes.untraceable : modes.once
  return { key, mode, lagMs: Math.max(0, nowMs - startOf(id)) }
}

/** It has 128 bits, so that no client can find two calls whose follow-ups count as one. */
function lineageHash(value: Json): string {
  const bytes = encodeRecord(json, value)
  const half = (seed: number): bigint => sipHash(new Uint8Array(16).fill(seed), bytes)
  return ((half(0) << 64n) | half(1)).toString(36)
}

interface Child {
  readonly room: string | undefined
  readonly action: string
  readonly args: Json | undefined
  readonly atMs: number
}

/** Returns a function that makes the id of each follow-up of one run. */
export function childIds({ key, mode, lagMs }: Parent): (child: Child) => OperationId {
  const counts = new Map<string, number>()
  return ({ room, action, args, atMs }) => {
    const target = JSON.stringify([room, action])
    const position = counts.get(target) ?? 0
    counts.set(target, position + 1)
    const input = digestOf(args ?? null).digest.map(word => (word >>> 0).toString(36))
    return operationId(callerOf(`~${lineageHash([key, target, position])}_${input.join('')}`, atMs - lagMs), mode)
  }
}

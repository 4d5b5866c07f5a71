/** Encodes replicas and deltas as canonical JSON, a readable form of their bytes (`encode.ts`). */

import { fromCaller } from '../codec/caller-stack'
import { DecodeError, type Limits } from '../codec/format'
import { jsonReader, jsonWriter } from '../codec/json'
import { holdsBytes, withBytes, withoutBytes } from '../codec/json-bytes'
import type { AnyCrdt } from '../types/contract'
import { shapeOf } from '../types/shape'
import { usable } from './copies'
import { readDelta, refuseCarried, writeDelta } from './encode'
import type { Delta } from './replica'

/**
 * Encodes a replica or delta as readable JSON, including its metadata. The result is safe for `JSON.stringify`.
 *
 * @example
 * ```ts
 * import { change, enableWinsFlag, replica, toJson } from 'meldkit'
 *
 * const Alert = enableWinsFlag()
 * const [alice] = change(Alert, replica(Alert, 'alice'), (alert) => alert.enable())
 * toJson(Alert, alice).state // => [['1@alice']]
 * ```
 *
 * @remarks
 * It costs O(n log n) for n entries.
 *
 * @see docs/internals/codec.md#canonical-json
 */
export function toJson<T extends AnyCrdt>(type: T, delta: Delta<T>): DeltaJson {
  const writer = jsonWriter()
  writeDelta(type, writer, usable(type, delta))
  refuseCarried(writer)
  const [names, writers, state] = writer.done() as [0 | 1, CanonicalJson, CanonicalJson]
  if (!holdsBytes(state)) return { type: shapeOf(type), names, writers, state }
  return { type: shapeOf(type), names: names === 0 ? 2 : 3, writers, state: withoutBytes(state) as CanonicalJson }
}

/** Any JSON value. */
export type CanonicalJson =
  | string
  | number
  | boolean
  | null
  | readonly CanonicalJson[]
  | { readonly [key: string]: CanonicalJson }

/** A replica or delta as JSON, the result of `toJson`. */
export interface DeltaJson {
  /** The type's identity on the wire, see {@link shapeOf}. */
  readonly type: string
  /**
   * Format flags: 1 for a delta that lists every dot (write id) it has seen, 0 for a snapshot or diff. 2 is added if
   * values contain bytes or dates. Bytes are written in base64url as `{ "$bytes": "AAEC" }`, and dates as
   * `{ "$bytes": { "date": 0 } }`.
   */
  readonly names: 0 | 1 | 2 | 3
  /**
   * For each writer: its id, its ranges of dots, and its checkpoints for fork detection as counter, hash and timestamp.
   */
  readonly writers: CanonicalJson
  /** The state, in a form that depends on the type. */
  readonly state: CanonicalJson
}

/**
 * Decodes the result of `toJson` into a delta. Throws like {@link decode}, with a path instead of a byte offset.
 *
 * @example
 * ```ts
 * import { change, fromJson, pnCounter, replica, toJson, view } from 'meldkit'
 *
 * const Likes = pnCounter()
 * const [alice] = change(Likes, replica(Likes, 'alice'), likes => likes.increment())
 * const saved = JSON.stringify(toJson(Likes, alice))
 * view(Likes, fromJson(Likes, JSON.parse(saved))) // => 1
 * ```
 */
export function fromJson<T extends AnyCrdt>(type: T, json: unknown, limits: Limits = {}): Delta<T> {
  try {
    const { type: shape, names, writers, state } = json as { readonly [part in keyof DeltaJson]: unknown }
    if (shape !== shapeOf(type)) throw new DecodeError('type', '$.type', `the type ${shapeOf(type)}`, shape)
    const reader = jsonReader(
      names === 2 || names === 3 ? [names - 2, writers, bytesIn(state)] : [names, writers, state],
      limits,
    )
    const delta = readDelta(type, reader)
    reader.end()
    return delta
  } catch (error) {
    // Other errors come from input that is not JSON, such as an object whose getters throw, or from null.
    throw error instanceof DecodeError
      ? fromCaller(error, fromJson)
      : new DecodeError('malformed', '$', 'plain JSON from toJson', String(error))
  }
}

function bytesIn(json: unknown): unknown {
  const refuse = (got: unknown): never => {
    throw new DecodeError('malformed', '$.state', 'bytes as base64url, or a date', got)
  }
  const state = withBytes(json, refuse)
  return holdsBytes(state) ? state : refuse('none')
}

/**
 * Replicas and deltas as canonical JSON: the content of their bytes (`encode.ts`) in a form that people can read.
 */

import { DecodeError } from '../core/codec/decode-error'
import type { Limits } from '../core/codec/format'
import { holdsBytes, withBytes, withoutBytes } from '../core/codec/json-bytes'
import { jsonReader } from '../core/codec/json-reader'
import { jsonWriter } from '../core/codec/json-writer'
import type { AnyCrdt } from '../types/contract'
import { shapeOf } from '../types/shape'
import { readDelta, refuseCarried, writeDelta } from './encode'
import type { Delta } from './replica'

/**
 * The canonical JSON of a replica or a delta: what the bytes say, readable.
 *
 * @example
 * ```ts
 * import { change, enableWinsFlag, replica, toJson } from 'meldkit'
 *
 * const Alert = enableWinsFlag()
 * const [alice] = change(Alert, replica(Alert, 'alice'), (alert) => alert.enable())
 * toJson(Alert, alice).state // => [['1@alice']]
 * ```
 */
export function toJson<T extends AnyCrdt>(type: T, delta: Delta<T>): DeltaJson {
  const writer = jsonWriter()
  writeDelta(type, writer, delta)
  refuseCarried(writer)
  const [names, writers, state] = writer.done() as [0 | 1, CanonicalJson, CanonicalJson]
  if (!holdsBytes(state)) return { type: shapeOf(type), names, writers, state }
  return { type: shapeOf(type), names: names === 0 ? 2 : 3, writers, state: withoutBytes(state) as CanonicalJson }
}

/** Anything that JSON can hold. */
export type CanonicalJson =
  | string
  | number
  | boolean
  | null
  | readonly CanonicalJson[]
  | { readonly [key: string]: CanonicalJson }

/** The canonical JSON of a replica or a delta. */
export interface DeltaJson {
  /** The wire identity of the type, see {@link shapeOf}. */
  readonly type: string
  /**
   * 1 for a delta that names every dot that it has seen, 0 for a state or a diff; 2 more if it holds bytes, which stand as
   * `{ "$bytes": "AAEC" }`, base64url.
   */
  readonly names: 0 | 1 | 2 | 3
  /** Per writer: its id, the runs of its dots, the marks of its chain as counter, hash and stamp. */
  readonly writers: CanonicalJson
  /** The state, in the form that the type's page shows. */
  readonly state: CanonicalJson
}

/** What canonical JSON says. Throws as {@link decode}. */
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
    // Null, or an object whose getters throw: no JSON at all.
    throw error instanceof DecodeError
      ? error
      : new DecodeError('malformed', '$', 'plain JSON from toJson', String(error))
  }
}

function bytesIn(json: unknown): unknown {
  const refuse = (got: unknown): never => {
    throw new DecodeError('malformed', '$.state', 'bytes as base64url', got)
  }
  const state = withBytes(json, refuse)
  return holdsBytes(state) ? state : refuse('none')
}

/**
 * Encodes replicas so that every version of a program can read them, for programs without a store.
 */

import type { Limits } from '../codec/format'
import { once } from '../core/base/memo'
import type { AnyCrdt } from '../types/contract'
import { namedForm } from '../types/named-fields'
import { allTypes } from '../types/versions/all-types'
import { translatorOf } from '../types/versions/translator'
import { schemasWith } from '../types/versions/version-reader'
import { usable } from './copies'
import { decode } from './encode'
import type { Delta } from './replica'
import { encode } from './verbs'

/** `encode` and `decode` for data that several versions of a program share. */
export interface PortableCodec<T extends AnyCrdt> {
  /** Returns bytes that name their fields. Equal content has equal bytes in all versions. */
  encode(delta: Delta<T>): Uint8Array
  /** Reads the bytes of any version. Unknown fields are kept, merged and encoded again. Throws `DecodeError`. */
  decode(bytes: Uint8Array, limits?: Limits): Delta<T>
}

/**
 * Creates a codec for a type whose structs gain and lose fields between releases. Create one per type and reuse it.
 *
 * @param earlier The types of other releases. They are needed to read custom types, and removed fields in bytes from
 * plain `encode`.
 *
 * @example
 * ```ts
 * import { change, lwwRegister, pnCounter, replica, struct, view } from 'meldkit'
 * import { portableCodec } from 'meldkit/schema'
 *
 * const Old = struct({ title: lwwRegister('') })
 * const New = struct({ title: lwwRegister(''), likes: pnCounter() })
 * const [liked] = change(New, replica(New, 'alice'), note => note.likes.increment())
 * view(Old, portableCodec(Old).decode(portableCodec(New).encode(liked))) // => { title: '' }
 * ```
 *
 * @see docs/schema-evolution.md
 */
export function portableCodec<T extends AnyCrdt>(type: T, earlier: readonly AnyCrdt[] = []): PortableCodec<T> {
  const schemas = schemasWith(
    [],
    once(() => translatorOf(allTypes, [type, ...earlier])),
  )
  return {
    encode: delta => encode(namedForm(type), usable(type, delta)),
    decode: (bytes, limits) => decode(type, bytes, { ...limits, schemas }),
  }
}

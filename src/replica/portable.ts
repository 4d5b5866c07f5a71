/**
 * Encodes replicas so that every version of a program can read them, for programs without a store.
 */

import { once } from '../core/base/memo'
import type { Limits } from '../core/codec/format'
import type { AnyCrdt } from '../types/contract'
import { namedForm } from '../types/named-fields'
import { translatorOf } from '../types/versions/translator'
import { schemasWith } from '../types/versions/version-reader'
import { decode, encode } from './encode'
import type { Delta } from './replica'

/** `encode` and `decode` for data that several versions of a program share. */
export interface PortableCodec<T extends AnyCrdt> {
  /** Returns bytes that name their fields. Equal content has equal bytes in all versions. */
  encode(delta: Delta<T>): Uint8Array
  /** Reads the bytes of any version. Unknown fields are kept, merged and encoded again. Throws `DecodeError`. */
  decode(bytes: Uint8Array, limits?: Limits): Delta<T>
}

/**
 * Returns a codec for a type whose records gain and lose fields. Make one per type, and keep it.
 *
 * @param earlier types of other versions. They are needed for their custom types, and for removed fields in the bytes of plain `encode`.
 *
 * @example
 * ```ts
 * import { change, lwwRegister, pnCounter, replica, struct, view } from 'meldkit'
 * import { portableCodec } from 'meldkit/schema'
 *
 * const Old = struct({ title: lwwRegister('') })
 * const New = struct({ title: lwwRegister(''), likes: pnCounter() })
 * const [old, now] = [portableCodec(Old), portableCodec(New)]
 * const [liked] = change(New, replica(New, 'new'), note => note.likes.increment())
 * const kept = old.decode(now.encode(liked))
 * view(Old, kept) // => { title: '' }
 * view(New, now.decode(old.encode(kept))).likes // => 1
 * ```
 */
export function portableCodec<T extends AnyCrdt>(type: T, earlier: readonly AnyCrdt[] = []): PortableCodec<T> {
  const schemas = schemasWith(
    [],
    once(() => translatorOf([type, ...earlier])),
  )
  return {
    encode: delta => encode(namedForm(type), delta),
    decode: (bytes, limits) => decode(type, bytes, { ...limits, schemas }),
  }
}

/**
 * The content of a stream's messages and snapshots as bytes, across the versions of a schema.
 */

import { DecodeError } from '../../codec/decode-error'
import type { Limits } from '../../codec/format'
import { memoByIdentity } from '../../core/base/memo'
import { classes } from '../../node/node-message'
import { type BlobReader, type BlobWriter, readBlobs, withBlobs } from '../../node/wire/blobs'
import { decode, encode } from '../../replica/encode'
import type { Delta } from '../../replica/replica'
import { byClass } from '../../schema/schema'
import type { Plan } from '../../store/plan'
import type { AnyCrdt, Schemas, VersionReader } from '../../types/contract'
import { type Layout, recordOutline } from '../../types/layout'
import { namedForm } from '../../types/named-fields'
import type { StructState } from '../../types/struct'
import { schemasWith, type Translator } from '../../types/versions/version-reader'
import type { StreamLayouts } from './engine-layouts'
import type { StreamContent } from './engine-stream'

/** `more` writes or reads what follows the content. */
export interface StreamCodec {
  readonly encode: (content: StreamContent, more: (to: BlobWriter) => void) => Uint8Array
  /** Calls `more` before it decodes the content. Throws `DecodeError`. */
  readonly decode: (bytes: Uint8Array, more: (from: BlobReader) => void) => StreamContent
  /** Returns true if the last `decode` failed at the type of a field that has data in `held`. */
  readonly failedAtFieldOf: (held: StreamContent) => boolean
}

/** The translator must be loaded. */
export function streamCodec(
  plan: Plan,
  limits: Limits,
  layouts: StreamLayouts,
  translator: () => Translator,
): StreamCodec {
  /**
   * Set once a record of another version was read. Its writer may be release 4cafbd4, which skips positional records
   * that it does not know, and would leave them out of its snapshots. At the named form it stops reading instead.
   */
  let isNamed = false
  let failedAt: AnyCrdt | undefined

  const readerOf = memoByIdentity((known: readonly Layout[]): VersionReader => {
    const reader = schemasWith(known, translator)()
    return {
      ...reader,
      fieldReader(own, identity) {
        const found = reader.fieldReader(own, identity)
        if (found === undefined) failedAt = own
        else if (own !== undefined) isNamed = true
        return found
      },
    }
  })
  const schemas: Schemas = () => readerOf(layouts.known())
  const within = { ...limits, schemas }

  function decodeClass(type: AnyCrdt, bytes: Uint8Array): Delta<AnyCrdt> {
    try {
      return decode(type, bytes, within)
    } catch (error) {
      if (!(error instanceof DecodeError && error.code === 'type' && layouts.hasRival())) throw error
      // Two stores created the field concurrently with different types. The later type is kept as an unknown field,
      // which only the encoding with field names can express.
      const carrier = translator().carrierOf(recordOutline) as AnyCrdt
      const named = encode(namedForm(carrier), decode(carrier, bytes, within))
      return decode(type, named, { ...limits, schemas: schemasWith([], translator, false) })
    }
  }

  return {
    encode: (content, more) =>
      withBlobs(to => {
        for (const of of classes) {
          const delta = content[of]
          to.blob(delta === undefined ? new Uint8Array() : encode(isNamed ? namedForm(plan[of]) : plan[of], delta))
        }
        more(to)
      }),
    decode(bytes, more) {
      failedAt = undefined
      const blobs = readBlobs(bytes, limits, from => {
        const encoded = byClass(() => from.blob())
        more(from)
        return encoded
      })
      return byClass(of => (blobs[of].length === 0 ? undefined : decodeClass(plan[of], blobs[of])))
    },
    failedAtFieldOf(held) {
      // Several fields may share one descriptor.
      const states = classes.flatMap(of =>
        ((held[of]?.state ?? []) as StructState).filter((_, at) => plan[of].children[at]?.[1] === failedAt),
      )
      return failedAt !== undefined && states.length > 0 && !states.includes(failedAt.bottom)
    },
  }
}

/** The decoding errors that do not depend on the reader's release, schema or limits. */
const damage: readonly string[] = ['checksum', 'malformed', 'non-canonical', 'truncated']

/** Returns true if all readers refuse a message alike, so that nothing depends on it. */
export function isDamage({ code }: DecodeError): boolean {
  return damage.includes(code)
}

/** Returns the status text for a stream that the store has stopped reading. */
export function problemOf({ code, message }: DecodeError): string {
  const isNewer = code === 'upgrade' || code === 'version'
  const why = isNewer ? 'data of a newer program. Upgrade this one' : 'data that this store cannot decode'
  return `The stream holds ${why}. The store has stopped reading it. ${message}`
}

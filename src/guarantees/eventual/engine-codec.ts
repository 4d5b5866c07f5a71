/**
 * The content of a stream's messages and snapshots as bytes, across the versions of a schema.
 */

import { DecodeError, type Limits } from '../../codec/format'
import { show } from '../../core/base/error'
import { memoByIdentity } from '../../core/base/memo'
import { hashKey } from '../../core/collections/key'
import { classes, type DataClass } from '../../protocol/base/data-class'
import {
  type BlobReader,
  type BlobWriter,
  readBlobs,
  readText,
  tryDecode,
  withBlobs,
  writeText,
} from '../../protocol/wire/blobs'
import { decode, encode } from '../../replica/encode'
import type { Delta } from '../../replica/replica'
import type { Access } from '../../runtime/access/access'
import type { Plan } from '../../runtime/plan'
import { byClass } from '../../schema/schema'
import type { AnyCrdt, Schemas, VersionReader } from '../../types/contract'
import { namedForm } from '../../types/named-fields'
import { isLayout, type Layout, layoutOf, outlineText, recordOutline } from '../../types/shape'
import type { StructState } from '../../types/struct'
import { schemasWith, type Translator } from '../../types/versions/version-reader'
import {
  type Assembly,
  type Chunk,
  chunkOverhead,
  chunksAgeMax,
  encodeChunk,
  type Incomplete,
  joined,
} from './engine-chunks'
import type { StreamContent } from './engine-stream'

// A layout lists the field names and types of one schema version. Readers of a stream need the writers' layouts to
// decode fields by position, and to detect conflicting types.
//
// A layout is published as incomplete messages (`engine-chunks.ts`). Every release keeps those in its snapshots without
// reading them, and drops them when they are old. So writers renew their layout, and unused versions expire.
//
// The name of each private map travels like a layout, before its rows. Every server that has read it renews it.

/** The layouts of one stream. */
interface StreamLayouts {
  /** Reads the layouts that the stream has now. Returns true if one was not known before. */
  readonly update: () => boolean
  /** Returns the current layouts and some earlier ones. The array keeps its identity until one is added. */
  readonly known: () => readonly Layout[]
  /** Describes a field whose first recorded type differs from the type in this schema. */
  readonly conflict: () => string | undefined
  /** Returns true if any recorded version has another type for a field. */
  readonly hasRival: () => boolean
  /** Returns the messages that publish this schema's layout; none while the stream has a recent copy. */
  readonly renewal: () => readonly Uint8Array[]
  /** Returns the entries that a snapshot needs in order to include this schema's layout. */
  readonly forSnapshot: () => readonly Incomplete[]
}

const prefix = 'layout:'
const privatePrefix = 'layout:private:'
const renewalAge = chunksAgeMax / 2
/** How many layouts are remembered besides those that the stream has. */
const earlierMax = 16

/** Returns true for a chunk of a layout. Its sender is `layout:<hash>:<size of a chunk>/<index>`. */
export function isLayoutChunk({ from }: Chunk): boolean {
  return from.startsWith(prefix)
}

/** Tracks the layouts among the incomplete messages. */
export function streamLayouts(
  plan: Pick<Plan, DataClass>,
  begun: Assembly,
  engine: { readonly messageBytesMax: number },
  access?: () => Access | undefined,
): StreamLayouts {
  const own: Layout = [recordOutline, (['causal', 'eventual'] as const).map(of => [of, layoutOf(plan[of])]), true]
  const bySize = new Map<number, readonly Chunk[]>()
  /** Splits this schema's layout to fit the engine's message size limit, which may change after it connects. */
  function chunks(): readonly Chunk[] {
    const size = engine.messageBytesMax - chunkOverhead
    if (!bySize.has(size)) bySize.set(size, chunksOf(own, size))
    return (bySize.get(size) as readonly Chunk[]).concat(access?.()?.privateMaps.map(privateChunk) ?? [])
  }
  const byName = new Map<string, Layout>()
  let recorded: readonly Layout[] = []
  let known: readonly Layout[] = []

  function read(name: string): Layout | undefined {
    const chunks: Chunk[] = []
    for (;;) {
      const chunk = begun.pending.get(`${name}/${chunks.length}`)?.chunks[0]
      if (chunk === undefined) return parseLayout(joined(chunks))
      chunks.push(chunk)
    }
  }

  return {
    update() {
      const maps = [...begun.pending].flatMap(([from, { chunks }]) => (from.startsWith(privatePrefix) ? chunks : []))
      access?.()?.addPrivateMaps(maps.flatMap(({ bytes }) => tryDecode(() => readBlobs(bytes, {}, readText)) ?? []))
      const names = [...begun.pending.keys()].flatMap(from =>
        from.startsWith(prefix) && from.endsWith('/0') ? [from.slice(0, -2)] : [],
      )
      const { size } = byName
      recorded = names.flatMap(name => {
        const layout = byName.get(name) ?? read(name)
        if (layout !== undefined) byName.set(name, layout)
        return layout ? [layout] : []
      })
      if (byName.size === size) return false
      for (const name of byName.keys())
        if (byName.size > names.length + earlierMax && !names.includes(name)) byName.delete(name)
      known = [...byName.values()]
      return true
    },
    known: () => known,
    conflict: () => conflictOf(own, recorded),
    hasRival: () => recorded.some(layout => conflictOf(own, [layout]) !== undefined),
    renewal: () =>
      chunks().flatMap(chunk => {
        const { age = renewalAge, chunks = [] } = begun.pending.get(chunk.from) ?? {}
        // An incomplete message is replaced only by one with a different number.
        return age < renewalAge ? [] : [encodeChunk({ ...chunk, number: (chunks[0]?.number ?? 0) + 1 })]
      }),
    // Stores that follow the stream do not read the snapshot, so this copy is already due for renewal.
    forSnapshot: () =>
      chunks().flatMap(chunk => (begun.pending.has(chunk.from) ? [] : { chunks: [chunk], age: renewalAge })),
  }
}

function privateChunk(map: string): Chunk {
  const from = `${privatePrefix}${hashKey(map, 0) >>> 0}-${hashKey(map, 1) >>> 0}`
  return { from, number: 0, at: 0, count: 2, bytes: withBlobs(to => writeText(to, map)) }
}

function chunksOf(layout: Layout, size: number): readonly Chunk[] {
  const text = JSON.stringify(layout)
  const bytes = withBlobs(({ head }) => head.value(text))
  return Array.from({ length: Math.ceil(bytes.length / size) }, (_, i) => {
    const from = `${prefix}${hashKey(text, 0) >>> 0}-${hashKey(text, 1) >>> 0}:${size}/${i}`
    return { from, number: 0, at: 0, count: 2, bytes: bytes.subarray(i * size, (i + 1) * size) }
  })
}

/** Returns undefined for bytes that are incomplete or damaged. */
function parseLayout(bytes: Uint8Array): Layout | undefined {
  try {
    const text = readBlobs(bytes, {}, ({ head }) => head.value())
    const layout: unknown = typeof text === 'string' && JSON.parse(text)
    // The outer record, which holds the eventual and the causal layout, does not count towards the depth limit.
    return isLayout(layout, -1) && layout[0] === recordOutline ? layout : undefined
  } catch (error) {
    if (error instanceof DecodeError || error instanceof SyntaxError) return undefined
    throw error
  }
}

/** Compares each field with the first of the other layouts that has it. */
function conflictOf(
  [outline, fields = []]: Layout,
  others: readonly Layout[],
  path: readonly string[] = [],
): string | undefined {
  const first = others[0]?.[0]
  if (first === undefined) return undefined
  if (first !== outline)
    return (
      `${show(path.slice(1).join('.'))} is stored as ${outlineText(first)}, ` +
      `and declared as ${outlineText(outline)}.`
    )
  const records = others.filter(other => other[0] === outline).map(other => new Map(other[1]))
  for (const [name, layout] of fields) {
    const inner = records.map(record => record.get(name)).filter(other => other !== undefined)
    const conflict = conflictOf(layout, inner, [...path, name])
    if (conflict !== undefined) return conflict
  }
  return undefined
}

/** `more` writes or reads what follows the content. */
export interface StreamCodec {
  readonly encode: (content: StreamContent, more: (to: BlobWriter) => void) => Uint8Array
  /** Calls `more` before it decodes the content. Throws `DecodeError`. */
  readonly decode: (bytes: Uint8Array, more: (from: BlobReader) => void) => StreamContent
  /** Returns true if the last `decode` failed at the type of a field that has data in `held`. */
  readonly failedAtFieldOf: (held: StreamContent) => boolean
}

/** Creates the codec of a stream. The code of `translator`, which reads other schema versions, must be loaded. */
export function streamCodec(
  plan: Plan,
  limits: Limits,
  layouts: StreamLayouts,
  translator: () => Translator,
): StreamCodec {
  /**
   * True once data of another schema version was read. Field names are then written too, because that writer may run
   * release 4cafbd4. It skips unknown data without names, and would omit it from its snapshots. With names, it stops
   * reading instead.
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
      // Several fields may share the type object at which decoding failed, so all of them are checked.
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

/**
 * Decodes data of other schema versions. Declared fields that are stored by name are read here.
 *
 * Undeclared ("carried") fields, and fields stored by position, need `translator.ts`, which is loaded on demand.
 */

import type { Reader } from '../../codec/format'
import { show } from '../../core/base/error'
import { hashKey } from '../../core/collections/key'
import { admitCarried, type CarriedField, compareFields, type FieldKey, withCarried } from '../carried'
import type { AnyCrdt, FieldReader, Schemas, VersionReader } from '../contract'
import { dateField, namedMark } from '../named-fields'
import { isFieldName, type Layout, outlineOf, outlineText, recordDepthMax, recordOutline } from '../shape'
import { declaredField, readOpen, refuseUnknown, type StructState } from '../struct'

/**
 * Returns the `schemas` option of `decode`.
 *
 * @param layouts of the types that may have written the bytes, or of open records around them.
 * @param translator may throw while its code is not loaded.
 * @param isStrict refuses named data of a declared field with another type. Otherwise it is carried: a peer may only be
 * forwarding it.
 */
export function schemasWith(layouts: readonly Layout[], translator: () => Translator, isStrict = true): Schemas {
  const versions: VersionReader = {
    carrierOf: outline => translator().carrierOf(outline),
    carry: (field, state) => translator().carry(field, state),
    readNamed: (type, reader, hasDate) => readNamed(type, reader, hasDate, translator, isStrict),
    fieldReader: (own, identity) => translator().fieldReader(layouts, own, identity),
    typeReader(own, fingerprint) {
      const read = (reader: Reader): unknown => {
        if (outlineOf(own) === recordOutline) return readOpen(own, reader)
        const first = reader.uint() === 1 && reader.key(undefined)
        const hasDate = first === dateField
        if ((hasDate ? reader.key(undefined) : first) !== namedMark) refuseType(reader, 'the data', own, recordOutline)
        return versions.readNamed(own, reader, hasDate)
      }
      return fingerprint === hashKey(recordOutline, 0) >>> 0 ? { read } : versions.fieldReader(own, fingerprint >>> 4)
    },
    writerType: () => layouts[0] && translator().typeOf(layouts[0]),
  }
  return () => versions
}

/** Throws for data of another type. */
export function refuseType(reader: Reader, what: string, own: AnyCrdt, outline: string): never {
  return reader.refuse(`${what} to be of the type ${outlineText(outlineOf(own))}`, outlineText(outline), 'type')
}

/** A field's description, which is stored at its first use. */
interface Introduced {
  readonly name: string
  readonly outline: string
  readonly isShared: boolean
}

/** Data read by position is saved by name, and its first depth check did not count the declared records around it. */
const namedDepthMax = 2 * recordDepthMax

function readNamed(
  root: AnyCrdt,
  reader: Reader,
  hasDate: boolean,
  translator: () => Translator,
  isStrict: boolean,
): unknown {
  const start = reader.offset?.() ?? 0
  const introduced: Introduced[] = []
  let depth = 0
  function readName(): string {
    const text = reader.value()
    return isFieldName(text) ? text : reader.refuse('the name of a field or a type', text)
  }
  function nextField(): Introduced {
    const number = reader.uint()
    if (number < 2) introduced.push({ name: readName(), outline: readName(), isShared: number === 1 })
    return introduced.at(number < 2 ? -1 : number - 2) ?? reader.refuse('a field that was named before', number)
  }
  function carrier({ name, outline, isShared }: Introduced, own: AnyCrdt | undefined): AnyCrdt {
    if (own !== undefined && isStrict && !isShared) refuseType(reader, `the field ${show(name)}`, own, outline)
    admitCarried(reader, name)
    return translator().carrierOf(outline) ?? refuseUnknown(reader, name)
  }
  function readRecord(record: AnyCrdt): StructState {
    if (++depth > namedDepthMax) reader.refuse(`at most ${namedDepthMax} nested records`, depth, 'limit')
    const state = (record.bottom as StructState).slice()
    const carried: CarriedField[] = []
    let last: FieldKey | undefined
    reader.list(() => {
      const field = nextField()
      const { name } = field
      const own = declaredField(record, name)
      const isOwn = own !== undefined && outlineOf(own.type) === field.outline
      const key = { name, type: isOwn ? own.type : carrier(field, own?.type) }
      if (depth === 1) reader.memory?.field(name)
      const part: unknown = key.type.read(reader)
      if (part === key.type.bottom || (last !== undefined && compareFields(last, key) >= 0))
        reader.refuse('non-empty fields in ascending order', name, 'non-canonical')
      if (isOwn) state[own.at] = part
      else carried.push(translator().carry(key, part))
      last = key
    })
    depth--
    return withCarried(record, state, carried.slice())
  }
  const outline = readName()
  if (outline !== outlineOf(root)) refuseType(reader, 'the data', root, outline)
  reader.readRecord = readRecord
  const state: unknown = root.read(reader)
  reader.readRecord = undefined
  // In this format, only dates need a marker; binary values do not.
  if ((reader.takeBytes?.(start, dateField) === dateField) !== hasDate)
    reader.refuse('a marker only if values contain dates', hasDate, 'non-canonical')
  return state
}

/** Supplies the types of other schema versions. In a browser, a method throws until a type's code is loaded. */
export interface Translator {
  /**
   * Returns the type that merges undeclared fields with this outline (a type name such as `list1(text1)`), always the
   * same object; undefined for a custom type that is not known.
   */
  carrierOf(outline: string): AnyCrdt | undefined
  /** See `VersionReader`. */
  carry(field: FieldKey, state: unknown): CarriedField
  /** See `VersionReader`. */
  fieldReader(layouts: readonly Layout[], own: AnyCrdt | undefined, identity: number): FieldReader | undefined
  /** Rebuilds a type with all its fields. Open records lack those of unknown custom types. */
  typeOf(layout: Layout): AnyCrdt | undefined
  /** Adds the memory of the carried fields in a record to `sizes`, by top-level field. */
  addCarriedSizes(
    sizes: Map<string, number>,
    record: AnyCrdt,
    state: StructState,
    labelOf: (name: string) => string,
  ): void
}

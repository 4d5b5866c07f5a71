/**
 * Writes the named form: bytes that describe their own fields, and are equal in all schema versions.
 *
 * It starts like an `openStruct` with one field, {@link namedMark}, so releases that cannot read it ask for an upgrade.
 * The type's description (see `outlineOf`) and the state follow. Each struct is a list of its non-empty fields, sorted
 * by name and outline. A field starts with a number: 0 if its name and outline follow, 1 for the same if the writer has
 * two types under that name, and otherwise 2 + its index by first use.
 */

import type { RecordWriter, Writer } from '../codec/format'
import { memoByIdentity } from '../core/base/memo'
import { carriedIn, compareFields, type FieldState } from './carried'
import type { AnyCrdt } from './contract'
import type { ProductState } from './product'
import { outlineOf } from './shape'

/** The name of a field that no program has. */
export const namedMark = '\u0001'

/**
 * Precedes the fields if they contain a date. Meldkit 0.1 cannot read dates, and waits for an upgrade at this unknown
 * field.
 */
export const dateField = '\u0002'
/** `dateField`, encoded as a key. */
export const dateMark = [0x11, 2] as const

/** Returns a descriptor that writes the named form, for `encode`. It is of no use for anything else. */
export const namedForm: (type: AnyCrdt) => AnyCrdt = /* @__PURE__ */ memoByIdentity(
  (type: AnyCrdt): AnyCrdt => ({
    ...type,
    tag: 'openStruct',
    version: 1,
    isOpen: true,
    write(writer, state) {
      writer.beginList(1)
      const start = writer.offset?.() ?? 0
      writer.beginTuple()
      writer.key(namedMark, undefined)
      writer.value(outlineOf(type))
      writer.writeRecord = namedRecords()
      type.write(writer, state)
      writer.writeRecord = undefined
      writer.end()
      writer.end()
      // Every release that reads this form supports `Uint8Array`, so only dates need a marker.
      writer.markBytes?.(start, [], dateMark)
    },
  }),
)

/** Returns the `writeRecord` that makes one writer write all records by name. */
export function namedRecords(): RecordWriter {
  const index = new Map<string, number>()
  return (record, writer, state) => writeByName(record, writer, state, index)
}

/**
 * Writes a struct by name. If all structs are written by name, `index` has the fields written so far.
 *
 * A mix of named and positional structs works for hashes and sizes, but cannot be decoded. `needsForm` then makes the
 * encoder restart.
 */
export function writeByName(record: AnyCrdt, writer: Writer, state: ProductState, index?: Map<string, number>): void {
  if (index === undefined) writer.needsForm = namedForm
  const named = namedFields(record, state)
  // The writer of `replica/settle.ts` needs the carried fields themselves.
  const fields = named.map(({ original }) => original)
  writer.list(fields, (field, i) => {
    writer.beginTuple()
    writeName(writer, named[i] as NamedField, index)
    field.type.write(writer, field.state)
    writer.end()
  })
}

interface NamedField extends FieldState {
  /** True if the writer has two types under this name. */
  readonly isShared: boolean
  readonly original: FieldState
}

/** Returns the non-empty fields of a struct, in the order in which they are written. */
export function namedFields(record: AnyCrdt, state: ProductState): readonly NamedField[] {
  const { children } = record
  const carried = carriedIn(record, state)
  const fields: FieldState[] = [...carried]
  children.forEach(([name, type], i) => {
    if (state[i] !== type.bottom) fields.push({ name, type, state: state[i] })
  })
  if (carried.length > 0) fields.sort(compareFields)
  return fields.map((original, i) => {
    const { name, type } = original
    const isShared =
      fields[i - 1]?.name === name ||
      fields[i + 1]?.name === name ||
      (carried.length > 0 && children.some(own => own[0] === name && own[1] !== type))
    return { name, type, state: original.state, isShared, original }
  })
}

/** Writes what precedes the state of a field. */
export function writeName(writer: Writer, { name, type, isShared }: NamedField, index?: Map<string, number>): void {
  const outline = outlineOf(type)
  const key = `${isShared ? 1 : 0}${name.length} ${name}${outline}`
  const known = index?.get(key)
  writer.uint(known ?? (isShared ? 1 : 0))
  if (known !== undefined) return
  index?.set(key, 2 + index.size)
  writer.value(name)
  writer.value(outline)
}

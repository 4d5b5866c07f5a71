/**
 * Builds the types for undeclared fields of other schema versions, and decodes records that are stored by position.
 *
 * Fields that this version does not declare are *carried*: kept and merged with a type (a *carrier*) that is rebuilt
 * from its name (its *outline*). A *layout* is an outline with the fields of its records.
 */

import type { Reader } from '../../codec/format'
import { show } from '../../core/base/error'
import { hasClass, heapPart, heapSize, isLink } from '../../core/base/heap-size'
import { memoByIdentity, once } from '../../core/base/memo'
import { hashKey } from '../../core/collections/key'
import { admitCarried, type CarriedField, carriedIn, isCarriedField, withCarried } from '../carried'
import { carriedField } from '../carried-field'
import type { AnyCrdt } from '../contract'
import { type FieldLayout, type Layout, layoutOf, outlineOf, recordDepthMax, recordOutline, shapeOf } from '../shape'
import { declaredField, openStruct, readOpen, refuseUnknown, type StructState, struct } from '../struct'
import { commonLeaf, commonShapes, containerTags, rebuild, type TypeCode } from './catalog'
import { refuseType, type Translator } from './version-reader'

// Data stored by position identifies its layout only by a 28-bit hash.
//
// Release 4cafbd4 stores and announces no layouts, so likely ones are tried. A wrong match has a chance of about 1 in
// 30,000 for a type that is not among them, and must then still decode.

/** Layouts by identity. */
type Table = ReadonlyMap<number, Layout>

function shapeOfLayout([outline, fields, isOpen]: Layout): string {
  if (fields === undefined || isOpen === true) return outline
  const children = fields.map(([name, layout]) => (name === '' ? '' : `${name}:`) + shapeOfLayout(layout))
  return outline.replace(recordOutline, () => (fields.length === 0 ? 'struct1' : `struct1(${children.join(',')})`))
}

function indexOf(layouts: readonly Layout[]): Table {
  return new Map(layouts.map(layout => [hashKey(shapeOfLayout(layout), 0) >>> 4, layout]))
}

function withNestedLayouts(layout: Layout): readonly Layout[] {
  return [layout, ...(layout[1] ?? []).flatMap(([, inner]) => withNestedLayouts(inner))]
}

/** Indexes some layouts and all that are inside them. */
export const knownLayouts: (layouts: readonly Layout[]) => Table = /* @__PURE__ */ memoByIdentity(
  (layouts: readonly Layout[]) => indexOf(layouts.flatMap(withNestedLayouts)),
)

/** Indexes the built-in types without a `struct`, in up to three containers. */
const commonLayouts: () => Table = /* @__PURE__ */ once(() => {
  const around = (layouts: readonly Layout[]): readonly Layout[] =>
    containerTags.flatMap(tag => layouts.map(([inner, ...rest]): Layout => [`${tag}1(${inner})`, ...rest]))
  const leaves = commonShapes.map((shape): Layout => (shape === recordOutline ? [shape, [], true] : [shape]))
  return indexOf([...leaves, ...around([...leaves, ...around([...leaves, ...around(leaves)])])])
})

/** Enough for any subset of 12 fields, any 3 of 29, or any 2 of 89. */
const guessesMax = 4096

/** Indexes the layouts that a type may have had before fields were added, those with the fewest additions first. */
const narrowerLayouts: (type: AnyCrdt) => Table = /* @__PURE__ */ memoByIdentity((type: AnyCrdt) => {
  const found = new Map([['', layoutOf(type)]])
  // The loop also visits what it adds.
  for (const layout of found.values()) {
    if (found.size > guessesMax) break
    for (const narrower of withoutOne(layout)) found.set(shapeOfLayout(narrower), narrower)
  }
  return indexOf([...found.values()])
})

function withoutOne([outline, fields = [], isOpen]: Layout): readonly Layout[] {
  // An open record (fields stored by name) may have been a `struct` (stored by position) in an earlier version.
  if (isOpen === true) return [[outline, fields]]
  return fields.flatMap(([name, inner], at): Layout[] => [
    [outline, fields.filter((_, i) => i !== at)],
    ...withoutOne(inner).map(
      (narrower): Layout => [outline, fields.map((field, i) => (i === at ? [name, narrower] : field))],
    ),
  ])
}

const addCarriedSizes: Translator['addCarriedSizes'] = (sizes, record, state, labelOf) => {
  const count = (name: string, part: unknown): void => {
    const bytes = carriedSize(part)
    if (bytes > 0) sizes.set(name, (sizes.get(name) ?? 0) + bytes)
  }
  for (const field of carriedIn(record, state)) count(field.name, field)
  record.children.forEach(([name, type], at) => {
    if (layoutOf(type)[1] !== undefined) count(labelOf(name), state[at])
  })
}

/**
 * Estimates the memory of the carried fields in a state. It is cached by node, so a change costs only its new nodes.
 */
function carriedSize(of: unknown): number {
  if (typeof of !== 'object' || of === null || ArrayBuffer.isView(of)) return 0
  if (isCarriedField(of)) return heapSize(of)
  return hasClass(of) && !Array.isArray(of) ? sizeOfNode(of) : sizeOfParts(of)
}

const sizeOfNode = /* @__PURE__ */ memoByIdentity((of: object): number =>
  heapPart in of ? carriedSize(of[heapPart]) : sizeOfParts(of),
)

function sizeOfParts(of: object): number {
  let bytes = 0
  if (Array.isArray(of)) for (const part of of) bytes += carriedSize(part)
  else for (const [name, part] of Object.entries(of)) if (!isLink(name)) bytes += carriedSize(part)
  return bytes
}

/**
 * Peers choose outlines, and carriers are never dropped. Beyond this number only short ones are made, of which there
 * are few.
 */
const carriersMax = 1024

/** `types` are those of this and earlier schema versions. They supply custom types, and unrecorded layouts. */
export function translatorOf(code: TypeCode, types: readonly AnyCrdt[]): Translator {
  const withInner = (type: AnyCrdt): readonly AnyCrdt[] => [
    type,
    ...type.children.flatMap(([, child]) => withInner(child)),
  ]
  const declared = new Map(types.flatMap(withInner).map(type => [shapeOf(type), type]))
  const declaredLayouts = types.map(layoutOf)
  const leaves = new Map<string, AnyCrdt>()
  const carriers = new Map<string, AnyCrdt>()

  function leafOf(shape: string): AnyCrdt | undefined {
    const common = leaves.get(shape) ?? commonLeaf(code, shape)
    if (common !== undefined) leaves.set(shape, common)
    return common ?? declared.get(shape)
  }

  function carrierOf(outline: string): AnyCrdt | undefined {
    const known = carriers.get(outline)
    if (known !== undefined || (carriers.size >= carriersMax && !/^\w+(\(\w+\))?$/.test(outline))) return known
    const made = rebuild(code, outline, leafOf)
    if (made === undefined || outlineOf(made) !== outline) return undefined
    carriers.set(outline, made)
    return made
  }

  const typeOf = memoByIdentity(([outline, fields, isOpen]: Layout): AnyCrdt | undefined => {
    if (fields === undefined) return rebuild(code, outline, leafOf)
    const children = fields.map(([name, layout]) => [name, typeOf(layout)]).filter(([, type]) => type !== undefined)
    if (isOpen !== true && children.length < fields.length) return undefined
    return rebuild(code, outline, () => (isOpen === true ? openStruct : struct)(Object.fromEntries(children)))
  })

  /** Open records nest without a layout, so each reader's depth is counted. */
  const depths = new WeakMap<Reader, number>()

  /** Reads what was written with `layout` as a state of `type`, which has the same outline. */
  function readAs(type: AnyCrdt, [, fields, isOpen]: Layout, reader: Reader): unknown {
    const outer = reader.readRecord
    const readRecord = (record: AnyCrdt): StructState => {
      const depth = depths.get(reader) ?? 0
      if (depth >= recordDepthMax) reader.refuse(`at most ${recordDepthMax} nested records`, depth + 1, 'limit')
      depths.set(reader, depth + 1)
      reader.readRecord = undefined
      try {
        return fields === undefined || isOpen === true ? readOpen(record, reader) : readClosed(record, fields, reader)
      } finally {
        depths.set(reader, depth)
        reader.readRecord = readRecord
      }
    }
    reader.readRecord = layoutOf(type)[1] && readRecord
    const state: unknown = type.read(reader)
    reader.readRecord = outer
    return state
  }

  function readClosed(record: AnyCrdt, fields: readonly FieldLayout[], reader: Reader): StructState {
    const state = (record.bottom as StructState).slice()
    const carried: CarriedField[] = []
    for (const [name, layout] of fields) {
      const own = declaredField(record, name)
      const isOwn = own !== undefined && outlineOf(own.type) === layout[0]
      const type = isOwn ? own.type : (carrierOf(layout[0]) ?? refuseUnknown(reader, name))
      // Also for empty fields: an empty `struct` takes no bytes, so the message does not bound the work.
      if (!isOwn) admitCarried(reader, name)
      const part = readAs(type, layout, reader)
      if (part === type.bottom) continue
      if (isOwn) state[own.at] = part
      else if (own === undefined) carried.push(carriedField({ name, type }, part))
      else refuseType(reader, `the field ${show(name)}`, own.type, layout[0])
    }
    return withCarried(record, state, carried.slice())
  }

  return {
    carrierOf,
    typeOf,
    addCarriedSizes,
    carry: carriedField,
    fieldReader(layouts, own, identity) {
      const layout =
        knownLayouts(layouts).get(identity) ??
        knownLayouts(declaredLayouts).get(identity) ??
        commonLayouts().get(identity) ??
        (own && narrowerLayouts(own).get(identity))
      const type = layout && (own ?? carrierOf(layout[0]))
      if (type === undefined || outlineOf(type) !== layout?.[0]) return undefined
      return { type, layout, read: reader => readAs(type, layout, reader) }
    },
  }
}

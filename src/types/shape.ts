/** Describes types on the wire, so that programs can check and read each other's bytes. */

import { isWellFormed } from '../clocks/replica-id'
import { memoByIdentity } from '../core/base/memo'
import { hashKey } from '../core/collections/key'
import type { AnyCrdt } from './contract'

/**
 * Returns the wire identity of a type: its tag, version and children. The children of an open type are omitted.
 *
 * @example
 * ```ts
 * import { pnCounter, struct } from 'meldkit'
 * import { shapeOf } from 'meldkit/types'
 *
 * shapeOf(struct({ likes: pnCounter() })) // => 'struct1(likes:pnCounter1)'
 * ```
 */
export const shapeOf: (type: AnyCrdt) => string = /* @__PURE__ */ memoByIdentity((type: AnyCrdt): string => {
  const named = `${type.tag}${type.version}`
  if (type.isOpen === true || type.children.length === 0) return named
  const children = type.children.map(([name, child]) => (name === '' ? '' : `${name}:`) + shapeOf(child))
  return `${named}(${children.join(',')})`
})

/** Returns the hash that identifies a type in messages. */
export const fingerprintOf: (type: AnyCrdt) => number = /* @__PURE__ */ memoByIdentity(
  (type: AnyCrdt) => hashKey(shapeOf(type), 0) >>> 0,
)

export function isStruct(type: AnyCrdt): boolean {
  return type.tag === 'struct' || type.tag === 'openStruct'
}

/**
 * A type as plain data: its outline (see `outlineOf`). If the innermost type is a struct, its fields follow, sorted by
 * name, and `true` for an `openStruct`.
 */
export type Layout = readonly [outline: string, fields?: readonly FieldLayout[], isOpen?: boolean]
export type FieldLayout = readonly [name: string, layout: Layout]

/** The outline of every record. */
export const recordOutline = 'openStruct1'
/** How deep the records of another version may nest. */
export const recordDepthMax = 32

/**
 * Returns the child of a built-in container. Custom types are opaque, because the encoding of their children is
 * unknown.
 */
function elementOf({ tag, children }: AnyCrdt): AnyCrdt | undefined {
  return /^(orMap|list|movableList|tree)$/.test(tag) ? children[0]?.[1] : undefined
}

/** Describes a type completely. */
export const layoutOf: (type: AnyCrdt) => Layout = /* @__PURE__ */ memoByIdentity((type: AnyCrdt): Layout => {
  if (isStruct(type)) {
    const fields = type.children.map(([name, child]): FieldLayout => [name, layoutOf(child)])
    return type.isOpen === true ? [recordOutline, fields, true] : [recordOutline, fields]
  }
  const element = elementOf(type)
  if (element === undefined) return [shapeOf(type)]
  const [outline, ...record] = layoutOf(element)
  return [`${type.tag}${type.version}(${outline})`, ...record]
})

/** Returns the shape without the fields of records, such as `orMap1(openStruct1)`. All versions must agree on it. */
export function outlineOf(type: AnyCrdt): string {
  return layoutOf(type)[0]
}

/** Returns an outline as a user would write it, such as `orMap(struct)`. */
export function outlineText(outline: string): string {
  return outline.replace(recordOutline, 'struct').replace(/1(?=[()]|$)/g, '')
}

/** Returns true if a value from outside is a well-formed layout. */
export function isLayout(value: unknown, depth = 0): value is Layout {
  if (!Array.isArray(value) || typeof value[0] !== 'string' || depth > recordDepthMax) return false
  const fields: unknown = value[1]
  if (fields === undefined) return true
  const isField = (field: unknown, i: number, all: readonly FieldLayout[]): boolean =>
    Array.isArray(field) &&
    isFieldName(field[0]) &&
    (i === 0 || (all[i - 1] as FieldLayout)[0] < field[0]) &&
    isLayout(field[1], depth + 1)
  return Array.isArray(fields) && fields.every(isField)
}

/** Returns true if a record may have a field of this name. */
export function isFieldName(name: unknown): name is string {
  return typeof name === 'string' && isWellFormed(name) && name !== '__proto__'
}

/**
 * The document format that all rich editors share: the marks `block` and `embed`. See docs/editors/format.md.
 */

import { isPlainObject, type Json } from '../codec/value'

/** Marks or attributes by name. */
export type Values = Readonly<Record<string, Json>>

/** A node without its content. This is the value of the mark `embed`. */
export type Shape = { readonly type: string; readonly attrs?: Values }

/** A container around a line. Tables, rows and cells have an `id`; that of a cell names its column. */
export type Parent = Shape & { readonly id?: string }

/** The value of the mark `block`, on the line feed that ends a line. */
export type Block = Shape & {
  /** Outermost first. */
  readonly parents?: readonly Parent[]
  /** How many of the innermost parents start here, even if the line before has the same ones. */
  readonly opens?: number
  /** Consecutive lines of code are one block, unless the later line has this flag. */
  readonly separate?: boolean
}

/** The character of an inline object. */
export const objectUnit = '\ufffc'

/** The block of a line feed without a mark. */
export const paragraph: Block = /* @__PURE__ */ Object.freeze({ type: 'paragraph' })

/** Editors render recursively, so deeper parents are ignored. */
const depthMax = 100

/** Returns the properties that pass a test. */
export function filtered(values: object | undefined, keeps: (name: string, value: Json) => unknown): Values {
  return Object.fromEntries(Object.entries(values ?? {}).filter(([name, value]) => keeps(name, value)))
}

function isFilled(part: unknown): boolean {
  return !!part && (typeof part !== 'object' || (Array.isArray(part) ? part : Object.keys(part)).length > 0)
}

/** Returns an object without the properties that are falsy or empty. */
export function compact<T extends object>(value: { readonly [Key in keyof T]: T[Key] | undefined }): T {
  if (Object.hasOwn(value, '__proto__')) return filtered(value, (_, part) => isFilled(part)) as T
  // A loop is several times faster, and every line of a document passes through here.
  const kept: Partial<typeof value> = {}
  for (const name of Object.keys(value) as (keyof T)[]) if (isFilled(value[name])) kept[name] = value[name]
  return kept as T
}

/** Returns the value of a mark with several items: each one once, in a fixed order. A single item stands for itself. */
export function asSet(items: readonly Json[]): Json {
  const set = JSON.parse(`[${[...new Set(items.map(item => JSON.stringify(item)))].sort()}]`)
  return set.length === 1 ? set[0] : set
}

/** Reads an embed or a parent from any value. Returns undefined if it has no type. */
export function readShape(value: unknown): Parent | undefined {
  const { type, attrs, id } = Object(value)
  if (!type || typeof type !== 'string') return undefined
  const shape = isPlainObject(attrs) && Object.keys(attrs).length > 0 ? { type, attrs } : { type }
  return id && typeof id === 'string' ? Object.assign(shape, { id }) : shape
}

/** Reads a block from any value, leaving out what is malformed. */
export function readBlock(value: unknown): Block {
  if (!value) return paragraph
  const { parents: listed, opens, separate } = Object(value)
  const parents = Array.isArray(listed) ? (listed.slice(0, depthMax).map(readShape).filter(Boolean) as Parent[]) : []
  const { type, attrs, id }: Parent = readShape(value) ?? paragraph
  return compact<Block & Parent>({
    type,
    attrs,
    id,
    parents,
    opens: Number.isInteger(opens) && opens > 0 ? Math.min(opens, parents.length) : 0,
    separate: separate === true,
  })
}

/** Returns how many parents of a block continue those of the line before. An id overrides the type and `opens`. */
export function sharedDepth(before: readonly Parent[], { parents = [], opens = 0 }: Block): number {
  const depth = parents.findIndex(({ type, id }, i) =>
    id ? id !== before[i]?.id : type !== before[i]?.type || i >= parents.length - opens,
  )
  return depth < 0 ? parents.length : depth
}

/** Returns true for a URL that runs a script when it is opened. */
export function isScriptUrl(url: string): boolean {
  return /^(javascript:|vbscript:|data:(?!image\/|audio\/|video\/))/i.test(url.replace(/[\0- ]/g, ''))
}

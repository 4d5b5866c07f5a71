/** Converts the maps, arrays and plain values of Yjs to values that a store can hold. */

import { AbstractType, Doc, XmlFragment, Array as YArray, Map as YMap, Text as YText } from 'yjs'
import { isBytes } from '../../codec/byte-values'
import { isDate, type Json } from '../../codec/value'
import { InvariantError, show } from '../../core/base/error'
import { type AnyCrdt, shownType } from '../../types/contract'
import { isStruct } from '../../types/shape'
import { hasMarks } from '../text-model'
import { checkDepth } from './limits'
import { drop, dropOrThrow, inside, nameAt, type YjsPosition } from './yjs-dropped'

type Shared = Pick<AbstractType<unknown>, '_map'>

/** Receives the content for a `richDocument`. */
type OnDocument = (document: YText | XmlFragment, at: YjsPosition) => void

/** Yjs replaces lone surrogates too when it sends a string. */
const wellFormed = (text: string): string => text.replace(/\p{Surrogate}/gu, '\ufffd')

/**
 * Returns the value for `reconcile`, or undefined if it is dropped. Documents are empty in it. `type` is undefined
 * inside a JSON value, and `onDocument` inside a document.
 */
export function plainValue(value: unknown, at: YjsPosition, type?: AnyCrdt, onDocument?: OnDocument): unknown {
  const refuse = (kind: string, remedy: string): never => {
    const target = type?.tag ?? 'a JSON value'
    throw new InvariantError('value', `${nameAt(at)}: cannot import ${kind} into ${target}. ${remedy}`)
  }
  checkDepth(at.label, at.depth)
  if (/^(undefined|function|symbol)$/.test(typeof value)) return drop(at, typeof value)
  if (typeof value === 'string') return wellFormed(value)
  if (value instanceof Doc) return dropOrThrow(at, 'subdocument', 'a subdocument')
  if (value instanceof AbstractType && !(value instanceof YMap)) dropAttributes(value, at)
  if (type && hasMarks(type)) {
    if (value instanceof YText || value instanceof XmlFragment) onDocument?.(value, at)
    else refuse(value instanceof AbstractType ? 'a Y.Map or Y.Array' : show(value), 'Declare another type.')
    return ''
  }
  if (typeof value !== 'object' || value === null || isBytes(value)) return scalarOf(value, at)
  if (value instanceof XmlFragment) return refuse('a Y.XmlFragment', 'Declare a richDocument.')
  if (value instanceof YText) {
    const isPlain = value
      .toDelta()
      .every((op: Record<string, unknown>) => typeof op.insert === 'string' && !op.attributes)
    return isPlain ? value.toString() : refuse('a Y.Text with formats or embeds', 'Declare a richDocument.')
  }
  // Editors keep attributes as JSON, so a date or a URL becomes a string there.
  if (!onDocument && !(value instanceof AbstractType) && typeof Object(value).toJSON === 'function')
    return plainValue(Object(value).toJSON(), { ...at, depth: at.depth + 1 })
  if (isDate(value)) return Number.isNaN(+value) ? scalarOf(+value, at) : value
  const shown = type && shownType(type)
  const childAt = (step: string | number): AnyCrdt | undefined =>
    shown?.children.find(([key]) => !isStruct(shown) || key === step)?.[1]
  const inner = (part: unknown, step: string | number): unknown =>
    plainValue(part, inside(at, step), childAt(step), onDocument)
  if (value instanceof YArray || Array.isArray(value))
    return Array.from(value as Iterable<unknown>, (item, i) => {
      const kept = inner(item, i)
      // An empty item keeps the later ones at their indices.
      return kept === undefined ? emptyValue(childAt(i)) : kept
    })
  const entries = (value instanceof YMap ? [...value.entries()] : entriesOf(value, at)).map(([key, part]) => {
    return [wellFormed(key), inner(part, wellFormed(key))]
  })
  return Object.fromEntries(entries.filter(([, part]) => part !== undefined))
}

function emptyValue(type: AnyCrdt | undefined): unknown {
  return type ? type.view(type.bottom) : null
}

function scalarOf(value: unknown, at: YjsPosition): unknown {
  if (Number.isNaN(value)) return drop(at, 'nan') ?? null
  if (value === Infinity || value === -Infinity) return dropOrThrow(at, 'infinity', `${value}`) ?? null
  if (typeof value !== 'bigint') return value
  if (Number.isSafeInteger(Number(value))) return drop(at, 'bigint') ?? Number(value)
  return dropOrThrow(at, 'bigint', 'a bigint that no number can hold') ?? `${value}`
}

/** Returns the properties of an object. Yjs decodes by assignment, so it turns a key `__proto__` into the prototype. */
export function entriesOf(value: object, at: YjsPosition): [string, unknown][] {
  const entries = Object.entries(value)
  const prototype: object | null = Object.getPrototypeOf(value)
  if (prototype === null) return entries
  if (typeof Object.getOwnPropertyDescriptor(prototype, 'constructor')?.value !== 'function')
    return [...entries, ['__proto__', prototype]]
  if (Object.getPrototypeOf(prototype) !== null) drop(at, 'class')
  return entries
}

/** Returns the attributes of a shared type. `getAttributes` would lose one named `__proto__`. */
export function attributesOf({ _map: items }: Shared): object {
  const present = [...items].filter(([, item]) => !item.deleted)
  return Object.fromEntries(present.map(([key, item]) => [key, item.content.getContent().at(-1)]))
}

/** Reports the attributes of a text or another sequence, which has none in a store. */
export function dropAttributes(shared: Shared, at: YjsPosition): void {
  for (const key of Object.keys(attributesOf(shared))) drop(inside(at, key), 'attribute')
}

/** Converts an attribute or an embed. The blocks around it do not count toward its depth. */
export function jsonOf(value: unknown, at: YjsPosition): Json | undefined {
  return plainValue(value, { ...at, depth: 0 }) as Json | undefined
}

/** Turns values of any size into short lines of text. */

import { isDate } from '../codec/value'
import { escapeControls } from '../core/base/log-text'
import { isMapOrSet } from '../core/base/realms'
import type { Scalar } from '../core/collections/key'

export type Keyed = ReadonlyMap<Scalar, unknown> | ReadonlySet<Scalar>

export const isKeyed = (value: unknown): value is Keyed => isMapOrSet(value)

/** Returns a row of a map. The elements of a set are their own values. */
export const rowIn = (rows: Keyed, key: Scalar): unknown => ('get' in rows ? rows.get(key) : key)

export const shortened = (text: string, max: number): string => (text.length > max ? `${text.slice(0, max)}…` : text)

/** Makes a text safe to show as one line. */
export const lineOf = (text: string): string => escapeControls(shortened(text, 1000))

export const counted = (count: number, noun: string): string =>
  `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`

/** Returns the local time of day. */
export const timeText = (timeMs: number): string => new Date(timeMs).toTimeString().slice(0, 8)

/** Returns the local day and time, such as `Jan 09 18:46:06`. */
export const dateText = (timeMs: number): string =>
  `${new Date(timeMs).toDateString().slice(4, 10)} ${timeText(timeMs)}`

/** Writes a path as in JavaScript, such as `cards["a b"].title`. */
export function pathText([field, ...keys]: readonly Scalar[]): string {
  const isName = (key: Scalar): boolean => typeof key === 'string' && /^[a-z_]\w{0,59}$/i.test(key)
  return `${field}${keys.map(key => (isName(key) ? `.${key}` : `[${preview(key, 60)}]`)).join('')}`
}

/** Returns the names of an object's data, without methods. */
export const namesIn = (value: object): string[] =>
  Object.keys(value).filter(name => typeof Reflect.get(value, name) !== 'function')

/** Describes a value in about `room` characters. It reads only the items that it shows. */
export function preview(value: unknown, room = 100): string {
  if (typeof value === 'string') return JSON.stringify(shortened(value, Math.max(room, 10)))
  if (typeof value !== 'object' || value === null) return String(value)
  if (isDate(value)) return String(value.toJSON())
  if (ArrayBuffer.isView(value)) return counted(value.byteLength, 'byte')
  if (isKeyed(value) && 'get' in value) return counted(value.size, 'row')
  if (Array.isArray(value) || isKeyed(value)) return `[${listed<unknown>(value, room, preview)}]`
  const property = (name: string, left: number): string =>
    `${shortened(name, 40)}: ${preview(Reflect.get(value, name), left - name.length)}`
  return `{${listed(namesIn(value), room, property)}}`
}

function listed<Item>(items: Iterable<Item>, room: number, textOf: (item: Item, left: number) => string): string {
  let text = ''
  for (const item of items) {
    if (text !== '') text += ', '
    if (text.length >= room) return `${text}…`
    text += textOf(item, room - text.length - 2)
  }
  return text
}

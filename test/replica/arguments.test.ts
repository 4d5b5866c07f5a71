// The arguments that cursors, text steps, `at` and `toJson` accept and refuse.

import {
  at,
  cursorAt,
  indexOfCursor,
  list,
  orMap,
  reconcile,
  replica,
  struct,
  text,
  textDelta,
  toJson,
  versionVector,
} from 'meldkit'
import { portableCodec } from 'meldkit/schema'
import { expect, test } from 'vitest'
import { Likes } from './support'

const Doc = struct({ items: list(), likes: Likes, notes: orMap(text()) })
const empty = replica(Doc, 'a')
const [doc] = reconcile(Doc, empty, { items: [1, 2], notes: { x: 'hi' } })
const withCode = (code: string) => expect.objectContaining({ code })

test('a missing map key counts as an empty text', () => {
  expect(textDelta(Doc, empty, doc, ['notes', 'x'])).toEqual([{ insert: 'hi' }])
})

test.each([
  [['other'], /leads to nothing/],
  [['likes', 'x'], /leads to nothing/],
  [['likes'], /a text or a list.*pnCounter/],
])('a cursor refuses the path %j', (path, cause) => expect(() => cursorAt(Doc, doc, 0, { path })).toThrow(cause))

test('a list has cursors from 0 to its length, but no text steps', () => {
  const path = ['items']
  for (const index of [0, 2]) expect(indexOfCursor(Doc, doc, cursorAt(Doc, doc, index, { path }), path)).toBe(index)
  for (const index of [-1, 0.5, 3]) expect(() => cursorAt(Doc, doc, index, { path })).toThrow(/from 0 to 2/)
  expect(() => textDelta(Doc, empty, doc, path)).toThrow(/to a text,.*a list/)
})

test('at refuses unseen changes, and a type without history', () => {
  expect(() => at(Doc, doc, versionVector({ b: 1 }))).toThrow(withCode('argument'))
  expect(() => at(Doc, doc, versionVector({}))).toThrow(withCode('history'))
})

test('toJson refuses fields of another schema version', () => {
  const Old = struct({ likes: Likes })
  expect(() => toJson(Old, portableCodec(Old).decode(portableCodec(Doc).encode(doc)))).toThrow(withCode('schema'))
})

// A small message that would decode to too much memory is refused before that is allocated.
// @module-tag slow

import { addWinsSet, change, encode, list, lwwMap, openStruct, replica, text } from 'meldkit'
import { expect, test } from 'vitest'
import { DecodeError } from '../../../../src/codec/format'
import { limitsOf } from '../../../../src/protocol/sync/core/item-size'
import { decode } from '../../../../src/replica/encode'

const Doc = openStruct({ map: lwwMap<string>(), notes: text(), rows: list<null>(), tags: addWinsSet<number>() })
const room = { bytes: 1_000_000, option: 'limits.storeBytesMax' }
const limits = () => limitsOf({ limits: {}, room })
const sizeOf = (count: number, fill: (doc: Edit, count: number) => void) =>
  encode(Doc, change(Doc, replica(Doc, 'alice'), doc => fill(doc, count))[0])
type Edit = Parameters<Parameters<typeof change<typeof Doc>>[2]>[0]

test.each<[string, string, number, (doc: Edit, count: number) => void]>([
  ['equal characters', 'notes', 2_000_000, (doc, count) => doc.notes.insert(0, 'a'.repeat(count))],
  [
    'many insertions',
    'notes',
    20_000,
    (doc, count) => {
      for (let i = 0; i < count; i++) doc.notes.insert(0, 'a')
    },
  ],
  [
    'values of a list',
    'rows',
    100_000,
    (doc, count) => doc.rows.insert(0, ...Array.from({ length: count }, () => null)),
  ],
  [
    'entries of a map',
    'map',
    30_000,
    (doc, count) => {
      for (let i = 0; i < count; i++) doc.map.set(`${i}`, '')
    },
  ],
  [
    'elements',
    'tags',
    30_000,
    (doc, count) => {
      for (let i = 0; i < count; i++) doc.tags.add(i)
    },
  ],
])('%s', (_, field, count, fill) => {
  let caught: unknown
  try {
    decode(Doc, sizeOf(count, fill), limits())
  } catch (error) {
    caught = error
  }
  expect(caught).toBeInstanceOf(DecodeError)
  expect((caught as DecodeError).message).toMatch(
    `"${field}" to take at most 1000000 bytes of memory (limits.storeBytesMax)`,
  )
  decode(Doc, sizeOf(count / 100, fill), limits())
})

// The stored form of rows under `onConflict`: a deletion and a concurrent edit.

import {
  type AnyCrdt,
  change,
  DecodeError,
  decode,
  encode,
  lwwRegister,
  merge,
  movableList,
  orMap,
  replica,
  tree,
} from 'meldkit'
import { expect, test } from 'vitest'
import { seal } from '../../src/codec/envelope'
import { fingerprintOf } from '../../src/types/shape'
import { slow } from '../support/depth'

const Title = lwwRegister('')
const cases: [type: AnyCrdt, create: string, argument: unknown, row: unknown][] = [
  [orMap(Title, { onConflict: 'keep' }), 'create', 'k', 'k'],
  [orMap(Title, { onConflict: 'delete' }), 'create', 'k', 'k'],
  [movableList(Title, { onConflict: 'keep' }), 'insert', 0, 0],
  [tree(Title, { onConflict: 'keep' }), 'create', null, '1@a'],
]
const stored = cases.map(([type, create, argument, row]) => {
  const [a] = change(type, replica(type, 'a'), rows => rows[create](argument))
  const [b] = change(type, replica(type, 'b', a), rows => rows.at(row).set('x'))
  return { type, bytes: encode(type, merge(type, change(type, a, rows => rows.delete(row))[0], b)) }
})

test('row marks keep their bytes', () => {
  expect(stored.map(({ bytes }) => Buffer.from(bytes).toString('base64'))).toMatchInlineSnapshot(`
    [
      "TQK9c8/3d8F42gACAAFhAgEBAQLOt4qB8jMCAAFiAgEAAQG3wM+HjWcCARFrGUYBAEQBAgEBASICAxACgXg=",
      "TQK9c8/3mJ4NlgACAAFhAgEBAQKx26i33xECAAFiAgEAAQHb56zTrkMCARFrGUYBAEQBAAEBASICAhACgXg=",
      "TQKe8pdtTptLwwACAAFhAgEBAQLcg6La9moCAAFiAgEAAQHQvaSi4R0CAgEBAgACAQIAAAABgAETMUBhGUYBAEQBAgEBASICAwIBEgICgXg=",
      "TQJhRJmB4MMwhgACAAFhAgEBAQLrrbHvhi8CAAFiAgEAAQG2+8XykiECARMxQGFGAQAAAABEASoCAxkAgXg=",
    ]
  `)
})

test('with any bit flipped, they are refused or read as written', slow, () => {
  for (const { type, bytes } of stored)
    for (let bit = 80; bit < 8 * bytes.length; bit++) {
      const body = bytes.with(bit >> 3, bytes[bit >> 3]! ^ (1 << (bit & 7))).subarray(10)
      const damaged = seal(body, fingerprintOf(type), 2)
      try {
        const read = decode(type, damaged)
        type.view(read.state)
        expect(encode(type, read)).toEqual(damaged)
      } catch (error) {
        if (!(error instanceof DecodeError)) throw error
      }
    }
})

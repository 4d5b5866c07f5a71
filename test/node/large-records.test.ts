// Limits are for what comes from others: what was taken in once is read again from the disk, however large or deep it
// is.

import { change, encode, fromJson, type Json, lwwRegister, openStruct, replica, toJson } from 'meldkit'
import { expect, test } from 'vitest'
import { load } from '../../src/node/replicated/load'

test('a record is read whose content is beyond the limits of decoding', () => {
  const Notes = openStruct({ note: lwwRegister<Json>('') })
  const [, delta] = change(Notes, replica(Notes, 'a'), edit => edit.note.set('deep'))
  // As it comes from a peer, in a store that allows it.
  const nested = JSON.stringify(toJson(Notes, delta)).replace('"deep"', '['.repeat(90) + ']'.repeat(90))
  const bytes = encode(Notes, fromJson(Notes, JSON.parse(nested), { depthMax: 100 }))
  const { version, kept, damaged } = load(Notes, 'eventual', new Map([['eventual/1', bytes]]), [])
  expect([kept, damaged, JSON.stringify(Notes.view(version.state).note).length]).toEqual([[], [], 180])
})

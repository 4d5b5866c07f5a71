// Limits apply only to data from peers. Stored data always loads, however large or deep it is.

import { change, encode, fromJson, type Json, lwwRegister, openStruct, replica, toJson } from 'meldkit'
import { expect, test } from 'vitest'
import { load } from '../../../src/protocol/storage/load'

test('a record beyond the decoding limits still loads', () => {
  const Notes = openStruct({ note: lwwRegister<Json>('') })
  const [, delta] = change(Notes, replica(Notes, 'a'), edit => edit.note.set('deep'))
  // Simulates a deep value received by a store with higher limits.
  const nested = JSON.stringify(toJson(Notes, delta)).replace('"deep"', '['.repeat(90) + ']'.repeat(90))
  const bytes = encode(Notes, fromJson(Notes, JSON.parse(nested), { depthMax: 100 }))
  const { version, kept, damaged } = load(Notes, 'eventual', new Map([['eventual/1', bytes]]), [])
  expect([kept, damaged, JSON.stringify(Notes.view(version.state).note).length]).toEqual([[], [], 180])
})

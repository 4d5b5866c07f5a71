// Deletions as columns: however many there are, they are read as they were written.
// @module-tag slow

import { change, type Delta, decode, encode, fromJson, merge, replica, type Text, text, toJson, view } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { isDeep } from '../../support/depth'

const Note = text()

/** Checks that a version round-trips through bytes and JSON. */
function expectRead(version: Delta<Text>): void {
  const bytes = encode(Note, version)
  for (const read of [decode(Note, bytes), fromJson(Note, toJson(Note, version))]) {
    expect(Buffer.compare(encode(Note, read), bytes)).toBe(0)
    expect(view(Note, read)).toBe(view(Note, version))
  }
}

/** All numbers, or in `npm test` small ones and those about powers of two. */
const isTried = (n: number) => isDeep || n < 10 || [0, 1, 15].includes(n % 16)

describe('deletions', () => {
  test('of a writer’s own text round-trip, for any count', () => {
    let [alice] = change(Note, replica(Note, 'alice'), edit => edit.insert(0, 'x'.repeat(300)))
    for (let n = 1; n <= 130; n++) {
      // Apart, so that each is an entry of its own.
      alice = change(Note, alice, edit => edit.delete(n, 1))[0]
      if (isTried(n)) expectRead(alice)
    }
  })

  test('of another writer’s text round-trip, for any count', () => {
    const [alice] = change(Note, replica(Note, 'alice'), edit => edit.insert(0, 'x'.repeat(300)))
    let bob = merge(Note, replica(Note, 'bob'), alice)
    for (let n = 1; n <= 130; n++) {
      bob = change(Note, bob, edit => edit.delete(n, 1))[0]
      if (isTried(n)) expectRead(bob)
    }
  })
})

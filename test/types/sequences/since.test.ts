// The difference between two versions of a sequence brings the older one up to date, and has nothing that it knows.

import {
  type AnyCrdt,
  changesSince,
  type Delta,
  decode,
  diff,
  encode,
  list,
  lwwRegister,
  merge,
  reconcile,
  replica,
  text,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { pair } from '../users'

describe.each<[string, AnyCrdt, (letters: string) => unknown]>([
  ['text', text(), letters => letters],
  ['list of registers', list(lwwRegister('')), letters => [...letters]],
])('a %s', (_, type, of) => {
  const sent = (delta: Delta<AnyCrdt>, history = true) => decode(type, encode(type, delta, { history }))

  function expectUpdates(newer: Delta<AnyCrdt>, older: Delta<AnyCrdt>): void {
    expect(encode(type, merge(type, older, sent(diff(type, newer, older)))).join()).toBe(
      encode(type, merge(type, older, newer)).join(),
    )
  }

  test('is brought up to date across deletions, undos and compactions', () => {
    const [ann] = pair(type, of('abcd'))
    const versions = [
      ann.now,
      ann.set(of('aXYbd')).now,
      ann.set(of('ad')).now,
      ann.undo().now,
      ann.set(of('aYb')).now,
      ann.compact().now,
      ann.set(of('aYZb')).undo().now,
    ]
    for (const [i, newer] of versions.entries()) {
      expect(diff(type, newer, sent(newer)).state).toBe(type.bottom)
      for (const older of versions.slice(0, i)) expectUpdates(newer, older)
    }
  })

  test('is brought up to date if either version has pending elements or lacks history', () => {
    const [ann, bob] = pair(type, of('ab'))
    const start = ann.now
    const [next, late] = reconcile(type, bob.set(of('abc')).now, of('abcdef'))
    const waiting = merge(type, start, late)
    const deleted = bob.keep([next]).set(of('af')).now
    const versions = [
      start,
      waiting,
      merge(type, waiting, diff(type, deleted, next)),
      sent(deleted, false),
      bob.compact().now,
    ]
    for (const newer of versions) for (const older of versions) if (newer !== older) expectUpdates(newer, older)
  })

  test('is brought up to date if the reader has received changes out of order', () => {
    const [ann] = pair(type, of('ab'))
    const start = ann.now
    const deltas = ['abcd', 'Xabcd', 'Xabcdef', 'Xacdf', 'XYacdf'].map(letters => {
      const made = reconcile(type, ann.now, of(letters))
      ann.keep(made)
      return made[1]
    })
    const partial = [[1], [2, 3], [0, 2, 4]].map(some => some.reduce((all, i) => merge(type, all, deltas[i]!), start))
    for (const older of partial)
      for (const newer of [...partial, ann.now]) if (newer !== older) expectUpdates(newer, older)
  })

  test('is brought up to date with edits of restored elements, and with their second deletion', () => {
    const [ann, bob] = pair(type, of('abc'))
    const versions = [
      ann.set(of('a')).now,
      ann.undo().now,
      bob.hear(ann).set(of('aBc')).now,
      bob.set(of('aB')).now,
      bob.undo().now,
      bob.set(of('a')).compact().now,
    ]
    for (const [i, newer] of versions.entries()) for (const older of versions.slice(0, i)) expectUpdates(newer, older)
  })

  test('sends only the changes that a reader lacks', () => {
    const [ann, bob] = pair(type, of('é'))
    bob.hear(ann.set(of('éab')).set(of('éa')).undo())
    ann.set(of('ébc')).set(of('éc')).undo()
    const { delta } = changesSince(type, ann.now, bob.now.seen)
    expect(view(type, merge(type, bob.now, sent(delta)))).toEqual(of('ébc'))
    expect(view(type, merge(type, replica(type, 'cy'), sent(diff(type, ann.now, bob.now))))).not.toContain('é')
  })
})

// Replaces numbers in sequences with undone deletions. Each result is refused, or is canonical and can be merged.
// @module-tag slow

import { type AnyCrdt, DecodeError, type Delta, fromJson, merge, toJson, view } from 'meldkit'
import { expect, test } from 'vitest'
import { byDepth } from '../support/depth'
import { subjects } from '../types/sequences/undo-subjects'
import { dieOf, undoWorld } from '../types/sequences/undo-world'

test.each(['text', 'list', 'list of records'] as const)('%s', name => {
  const { type } = subjects[name]
  const counts = { read: 0, refused: 0 }
  for (let seed = 0; seed < byDepth(3, 6, 300); seed++) {
    const roll = dieOf(seed)
    const deltas = undoWorld(subjects[name], seed, 'history')
    let known = deltas[0]!
    for (const delta of deltas) {
      const whole = toJson(type, delta) as unknown as { state: unknown[] }
      for (let round = 0; round < 20 && delta.state.revivals.length > 0; round++) {
        const ranges = JSON.stringify(whole.state.at(-2))
        let at = roll(ranges.match(/\d+/g)!.length)
        const damaged = ranges.replace(/\d+/g, old =>
          at-- === 0 ? `${[0, 1, 2, 3, +old + 1, 2 ** 49, 2 ** 51][roll(7)]}` : old,
        )
        const json = { ...whole, state: whole.state.with(-2, JSON.parse(damaged)) }
        let read: Delta<AnyCrdt>
        try {
          read = fromJson(type, json)
        } catch (error) {
          expect(error).toBeInstanceOf(DecodeError)
          counts.refused++
          continue
        }
        counts.read++
        expect(JSON.stringify(toJson(type, read))).toBe(JSON.stringify(json))
        const sum = merge(type, known, read)
        expect(view(type, fromJson(type, toJson(type, sum)))).toEqual(view(type, sum))
      }
      known = merge(type, known, delta)
    }
  }
  expect(Math.min(counts.read, counts.refused)).toBeGreaterThan(20)
})

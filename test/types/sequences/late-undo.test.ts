// An undo can restore elements whose deletion another replica has already compacted.
// @module-tag slow

import {
  type AnyCrdt,
  compact,
  decode,
  encode,
  list,
  lwwRegister,
  merge,
  reconcile,
  record,
  replica,
  text,
  undo,
  undoHistory,
  view,
} from 'meldkit'
import { expect, test } from 'vitest'
import { versionOf } from '../../../src/clocks/causal-context'

test.each<[string, AnyCrdt, (letters: string) => unknown]>([
  ['text', text(), letters => letters],
  ['list', list(), letters => [...letters]],
  ['list of registers', list(lwwRegister('')), letters => [...letters]],
])('%s: they show and the state can be read back, however they arrive', (_, type, of) => {
  for (const left of ['cd', 'acd', 'ad', 'abc']) {
    const [full] = reconcile(type, replica(type, 'a'), of('abcd'))
    const [less] = reconcile(type, full, of(left))
    const [empty] = reconcile(type, merge(type, replica(type, 'b'), less), of(''))
    const [compacted] = compact(type, empty, versionOf(empty.seen))
    const late = undo(type, merge(type, less, empty), record(type, undoHistory(type), full, less))
    const byDelta = merge(type, compacted, late.delta)
    const ends = [merge(type, compacted, late.replica), merge(type, late.replica, compacted)]
    for (const end of ends) expect(encode(type, end)).toEqual(encode(type, byDelta))
    for (const letters of [`${[...view(type, late.replica)].join('')}z`, '']) {
      const [edited] = reconcile(type, late.replica, of(letters))
      const again = encode(type, merge(type, byDelta, edited))
      expect(view(type, decode(type, again))).toEqual(view(type, edited))
      expect(again).toEqual(encode(type, merge(type, edited, byDelta)))
    }
  }
})

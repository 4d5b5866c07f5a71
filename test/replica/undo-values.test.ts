// Undo skips steps without a visible effect. Values of different kinds are never the same, whatever they contain.
// @module-tag slow

import { change, lwwRegister, record, replica, undo, undoHistory, view } from 'meldkit'
import { expect, test } from 'vitest'
import type { Storable } from '../../src/codec/value'

const Register = lwwRegister<Storable>('initial')
const values: Storable[] = [
  ...[{}, { 0: 1 }, { length: 1 }, { a: 1 }, new Date(1), Uint8Array.of(), Uint8Array.of(1)],
  ...[[], [1], [1, []], [false], [false, []], [false, ['a', 1]]],
]

test.each(values.map(value => [value]))('one undo restores %o after any other value', first => {
  for (const second of values.filter(value => value !== first)) {
    let state = replica(Register, 'ann')
    let history = undoHistory(Register)
    for (const value of [first, second]) {
      const [next] = change(Register, state, register => register.set(value))
      history = record(Register, history, state, next)
      state = next
    }
    expect(view(Register, undo(Register, state, history).replica)).toEqual(first)
  }
})

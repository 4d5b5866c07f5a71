import { expect, test } from 'vitest'
import { type Machine, runMachine } from '../../../src/core/base/protocol'

const adder: Machine<number, number, string> = {
  initial: 0,
  step: (sum, n) => ({ state: sum + n, effects: n === 0 ? [] : [`${sum}+${n}`] }),
}

test('a run applies the steps in order and collects their effects', () => {
  expect(runMachine(adder, [1, 0, 2])).toEqual({ state: 3, effects: ['0+1', '1+2'] })
})

test('a run can be split in two with the same result', () => {
  const first = runMachine(adder, [1, 2])
  const second = runMachine(adder, [3], first.state)
  expect({ state: second.state, effects: [...first.effects, ...second.effects] }).toEqual(runMachine(adder, [1, 2, 3]))
})

test('without events nothing happens', () => {
  expect(runMachine(adder, [])).toEqual({ state: 0, effects: [] })
})

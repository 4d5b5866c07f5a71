// No check is vacuous: what is promised for the data of a guarantee is found to be untrue of those of the next weaker
// one.

import { guarantees } from 'meldkit'
import { expect, test } from 'vitest'
import { nodeGaps } from '../node/support/node-gaps'
import { weaker } from './weaker'

test.each(weaker)('$name: $finds', about => {
  expect(nodeGaps(about, 1, about.within).found).toBe(1)
})

test('each guarantee is told from the next weaker one', () => {
  const names = Object.keys(guarantees)
  expect(weaker.map(({ data, as }) => [data, as])).toEqual(names.slice(1).map((name, i) => [names[i], name]))
})

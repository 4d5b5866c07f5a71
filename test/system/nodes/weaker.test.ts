// No checker is vacuous: each finds a violation in data of the next weaker guarantee.

import { guarantees } from 'meldkit'
import { expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { nodeGaps } from './support/node-gaps'
import { weaker } from './weaker'

test.each(weaker)('$name: $finds', slow, about => {
  expect(nodeGaps(about, 1, about.within).found).toBe(1)
})

test('each guarantee is distinguished from the next weaker one', () => {
  const names = Object.keys(guarantees)
  expect(weaker.map(({ data, as }) => [data, as])).toEqual(names.slice(1).map((name, i) => [names[i], name]))
})

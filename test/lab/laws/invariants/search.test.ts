// The search alone, over many seeds. It stops at the first violation, so this is cheap.
// @module-tag slow
// @module-tag search

import { expect, test } from 'vitest'
import { inputsOf } from '../../../../src/lab/laws/invariants/inputs'
import { modelOf, ruleOf } from '../../../../src/lab/laws/invariants/model'
import { searchAtRandom, searchOf } from '../../../../src/lab/laws/invariants/random-search'
import { searcherOf } from '../../../../src/lab/laws/invariants/search'
import { byDepth } from '../../../support/depth'
import { stock } from './limit-rules'
import { hardToFind } from './rules'

test.each(Object.entries(hardToFind))('every seed finds the violation: %s', (_, { check }) => {
  const missed = Array.from({ length: byDepth(4, 100, 2000) }, (_, i) => 100 + i).filter(seed => {
    const model = modelOf(ruleOf(check.schema, { ...check.options, seed }))
    return searcherOf(model).search(model).world === undefined
  })
  expect(missed).toEqual([])
})

test('mutant: random histories alone miss a stock of 500', () => {
  const { schema, options } = stock(500).check
  const model = modelOf(ruleOf(schema, options))
  expect(searchAtRandom(searchOf(model, inputsOf(model.rule), model.rule))).toBeUndefined()
  expect(searcherOf(model).search(model).world?.broken).toBeDefined()
})

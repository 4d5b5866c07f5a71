// The search alone, over many seeds. It stops at the first violation, so this is cheap.
// @module-tag slow

import { expect, test } from 'vitest'
import { modelOf, ruleOf } from '../../src/lab/laws/invariants/model'
import { searcherOf } from '../../src/lab/laws/invariants/search'
import { byDepth } from '../support/depth'
import { hardToFind } from './rules'

test.each(Object.entries(hardToFind))('every seed finds the violation: %s', (_, { check }) => {
  const missed = Array.from({ length: byDepth(4, 100, 2000) }, (_, i) => 100 + i).filter(seed => {
    const model = modelOf(ruleOf(check.schema, { ...check.options, seed }))
    return searcherOf(model).search(model).world === undefined
  })
  expect(missed).toEqual([])
})

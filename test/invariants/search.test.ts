// The search alone, over many seeds. It stops at the first violation, so this is cheap.
// @module-tag slow

import { expect, test } from 'vitest'
import { samplesOf } from '../../src/lab/laws/invariants/inputs'
import { modelOf, ruleOf } from '../../src/lab/laws/invariants/model'
import { search } from '../../src/lab/laws/invariants/random-search'
import { byDepth } from '../support/depth'
import { hardToFind } from './rules'

test.each(Object.entries(hardToFind))('every seed finds the violation: %s', (_, { check }) => {
  const missed = Array.from({ length: byDepth(4, 100, 2000) }, (_, i) => 100 + i).filter(seed => {
    const rule = ruleOf(check.schema, { ...check.options, seed })
    return search(modelOf(rule), samplesOf(rule), rule).world === undefined
  })
  expect(missed).toEqual([])
})

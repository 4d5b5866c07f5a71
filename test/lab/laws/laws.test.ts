// Every type keeps every law. test/support/depth.ts sets the number of histories.
// @module-tag deep
// @module-tag search

import { assertLaws, immutability, laws } from 'meldkit/laws'
import { test } from 'vitest'
import { fixtures } from '../../support/arbitraries'
import { byDepth, isDeep } from '../../support/depth'

const histories = isDeep ? byDepth(5, 100, 10_000) : 1
const seed = Number(process.env.MELDKIT_SEED ?? 20260101)

test.each(fixtures.map(fixture => [fixture.name, fixture] as const))('%s', (_, fixture) => {
  assertLaws(fixture, { histories, seed, laws: [...laws, ...immutability] })
})

// Every data type runs in the search, under each kind of delivery that it supports.
// @module-tag slow
// @module-tag search

import { causal, eventual, pnCounter, quorum, strong } from 'meldkit'
import { checkInvariant, plainOf } from 'meldkit/laws'
import { expect, test } from 'vitest'
import { containsType } from '../../../../src/runtime/plan'
import { fixtures } from '../../../support/arbitraries/index'
import { byDepth } from '../../../support/depth'

test.each(fixtures.map(fixture => [fixture.name, fixture] as const))('%s', (_, { type, edits, apply }) => {
  const shown = new Set<string>()
  const report = checkInvariant(
    {
      eventual: eventual(type),
      causal: causal(type),
      quorum: containsType(type, 'boundedCounter') ? eventual(type) : quorum(type),
      strong: containsType(type, 'presence') ? eventual(type) : strong(type),
      count: eventual(pnCounter()),
    },
    {
      operations: {
        edit: {
          input: edits,
          run(all, op) {
            for (const name of ['strong', 'quorum', 'causal', 'eventual'] as const) apply(all[name], op)
            all.count.increment()
          },
        },
      },
      invariant: ({ count: _, ...values }) => shown.add(JSON.stringify(plainOf(values))).size > 0,
      histories: byDepth(20, 100, 2000),
      prefixMax: 4,
    },
  )
  expect([report.kind, report.untested]).toEqual(['holds', []])
  expect(shown.size).toBeGreaterThan(2)
})

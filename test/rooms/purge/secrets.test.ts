// After a purge, a room's bytes hold exactly the secrets that its value shows, and all clients still converge.
// @module-tag deep

import fc from 'fast-check'
import { expect, test } from 'vitest'
import { isDeep } from '../../support/depth'
import { current, histories, runHistory } from './support/history'
import { kinds, withoutCompression } from './support/secrets'

test.each(Object.entries(kinds))('a purge erases every hidden secret: %s', async (_, kind) => {
  withoutCompression()
  let erased = 0
  const property = fc.asyncProperty(histories, async steps => {
    erased += await runHistory(kind, [current, current, current], steps)
  })
  await fc.assert(property, { numRuns: Number(process.env.RUNS ?? 2), includeErrorInReport: true, endOnFailure: !process.env.SHRINK })
  expect(erased).toBeGreaterThan(0)
})

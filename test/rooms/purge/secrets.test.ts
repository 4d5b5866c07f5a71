// After a purge, a room's bytes hold exactly the secrets that its value shows, and all clients still converge.
// @module-tag deep

import fc from 'fast-check'
import { beforeAll, describe, expect, test } from 'vitest'
import { byDepth, isDeep, slow } from '../../support/depth'
import { current, lastRelease, type Release } from '../../support/last-release'
import { histories, runHistory } from './support/history'
import { type Kind, kinds, withoutCompression } from './support/secrets'

async function check(kind: Kind, releases: readonly Release[], numRuns: number, isMutant = false): Promise<void> {
  withoutCompression()
  let erased = 0
  const property = fc.asyncProperty(histories, async steps => {
    erased += await runHistory(kind, releases, steps)
  })
  await fc.assert(property, { numRuns, includeErrorInReport: true, endOnFailure: isMutant })
  expect(erased).toBeGreaterThan(0)
}

const runs = byDepth(4, 30, 500)

/** The quick tests take one set, one text and one nested type. The slow ones take all. */
const fewKinds = ['removeWinsSet', 'richText', 'tree of structs']

test.each(isDeep ? Object.keys(kinds) : fewKinds)('a purge erases every hidden secret: %s', name =>
  check(kinds[name]!, [current, current, current], isDeep ? runs : 2),
)

describe('with clients of release 0.3', slow, () => {
  let released: Release
  beforeAll(async () => {
    released = await lastRelease()
  })

  test.each(Object.entries(kinds))('%s', (_, kind) => check(kind, [released, current, released], runs))
})

test.each(fewKinds)('an ordinary compaction leaves secrets: %s', slow, async name => {
  const { type, ...rest } = kinds[name]!
  const ordinary: Kind['type'] = m => {
    const own = type(m)
    return { ...own, compact: (state: unknown, horizon: object) => own.compact(state, { ...horizon, isPurge: false }) }
  }
  await expect(check({ ...rest, type: ordinary }, [current, current, current], 30, true)).rejects.toThrow(
    'in the storage',
  )
})

// Members, edges, tabs and clients with hidden fields in one run, under crashes and broken connections.

import { expect, test } from 'vitest'
import { byDepth } from '../support/depth'
import { mixedRun } from './support/mixed-run'

test('all nodes end with the same bytes, and each change counts once', () => {
  for (let seed = 1; seed <= byDepth(10, 40, 2000); seed++)
    expect(mixedRun(seed).problem, `seed ${seed}`).toBeUndefined()
})

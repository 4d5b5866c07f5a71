// Checks every tenth golden seed. `node scripts/check/golden-seeds.mjs` checks all of them, on several JavaScript
// engines.
// @module-tag slow

import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { byDepth } from '../../support/depth'
import { root } from '../../support/source'
import { goldenHashes } from './golden-seeds'

test('the traces of a thousand seeds are as they were', () => {
  const golden: readonly string[] = JSON.parse(readFileSync(`${root}test/lab/simulate/golden-seeds.json`, 'utf8'))
  const hashes = goldenHashes(byDepth(10, 1, 1))
  expect(hashes).toHaveLength(1000)
  expect(hashes.flatMap((hash, i) => (hash === undefined || hash === golden[i] ? [] : [i]))).toEqual([])
})

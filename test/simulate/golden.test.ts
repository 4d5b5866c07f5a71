// Golden seeds on this engine: one in ten of a thousand in `npm test`, and all in `npm run check:engines`, also on
// others.

import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { byDepth } from '../support/depth'
import { root } from '../support/source'
import { goldenHashes } from './golden-seeds'

test('the traces of a thousand seeds are as they were', () => {
  const golden: readonly string[] = JSON.parse(readFileSync(`${root}test/simulate/golden-seeds.json`, 'utf8'))
  const hashes = goldenHashes(byDepth(10, 1, 1))
  expect(hashes).toHaveLength(1000)
  expect(hashes.flatMap((hash, i) => (hash === undefined || hash === golden[i] ? [] : [i]))).toEqual([])
})

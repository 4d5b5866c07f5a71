// Steps in src/ only: Yjs is not counted.
// @module-tag slow

import { importYjs } from 'meldkit/import/yjs'
import { expect, test } from 'vitest'
import { byDepth } from '../../support/depth'
import { stepsOf } from '../../support/steps'
import { shapes } from './yjs-shapes'
import { emptyStore } from './yjs-support'

test.each(Object.entries(shapes))('ten times the input takes at most 20 times the steps: %s', async (name, make) => {
  const steps = async (size: number) => {
    const store = await emptyStore()
    return stepsOf(() => importYjs(store, make(size), { onDropped() {} }))
  }
  // Paragraphs are cheap, so only a larger size shows a quadratic comparison.
  const small = name === 'paragraphs' ? 100 : byDepth(30, 30, 100)
  expect((await steps(10 * small)) / (await steps(small))).toBeLessThan(20)
})

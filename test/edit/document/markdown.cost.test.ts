// The steps for Markdown's extensions grow in proportion to the input.
// @module-tag slow

import { getMarkdown, setMarkdown } from 'meldkit/document/markdown'
import { expect, test } from 'vitest'
import { stepsOf } from '../../support/steps'
import { pageWith } from './support'

test.each<[string, (i: number) => string]>([
  ['footnotes', i => `a[^${i}]\n\n[^${i}]: b\n\n`],
  ['alerts', () => '> [!TIP]\n> a\n\n'],
  ['formulas in one paragraph', () => '$a$ '],
  ['prices', () => '$5 '],
  ['display math without an end', () => '$$a\n\n'],
  ['bare URLs', () => 'www.a.b/_c_/~d '],
  ['comments', () => 'a <!-- b --> '],
])('ten times as many %s take at most 20 times the steps', async (_, part) => {
  const stepsFor = async (length: number) => {
    const page = await pageWith()
    const source = Array.from({ length }, (_, i) => part(i)).join('')
    return stepsOf(() => [setMarkdown(page, source, { onDropped() {} }), getMarkdown(page)])
  }
  expect(await stepsFor(300)).toBeLessThan(20 * (await stepsFor(30)))
})

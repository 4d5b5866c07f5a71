// Steps in src/ only: the parsers are not counted.
// @module-tag slow

import { changeBlocks } from 'meldkit/document'
import { editing } from 'meldkit/edit'
import { expect, test } from 'vitest'
import { byDepth } from '../../support/depth'
import { stepsOf } from '../../support/steps'
import { formats, pageOf, pageWith } from './support'

const lines = (count: number, line: (i: number) => string) => Array.from({ length: count }, (_, i) => line(i)).join('')
const shapes = {
  paragraphs: (count: number) => lines(count, i => `Line ${i} is old\n\n`),
  'one list': (count: number) => lines(count, i => `- Line ${i} is old\n`),
  'one table': (count: number) => `| A | B |\n|-|-|\n${lines(count / 2, i => `| Line ${i} | is old |\n`)}`,
}

// A comparison is quadratic up to its limit of 1,500 differences, so both sizes reach that.
const size = byDepth(1500, 5000, 5000)

test.each([
  ['Markdown', 'paragraphs'],
  ['HTML', 'one table'],
  ['ProseMirror', 'one list'],
] as const)('%s, %s: changing every line takes linear steps and writes only the words', async (name, shape) => {
  const { get, set } = formats.find(format => format.name === name) as (typeof formats)[number]
  const steps = []
  for (const count of [size, 2 * size]) {
    const [source, page] = [get(await pageOf(shapes[shape](count))), await pageWith()]
    const filling = stepsOf(() => set(page, source))
    const { version } = editing(page)
    steps.push(filling + stepsOf(() => set(page, get(page).replaceAll(' old', ' new'))))
    const inserted = editing(page)
      .changesSince(version)
      .flatMap(step => ('insert' in step ? step.insert : []))
    expect(new Set(inserted)).toEqual(new Set(['new']))
  }
  expect((steps[1] as number) / (steps[0] as number)).toBeLessThan(2.5)
})

test('thousands of new blocks leave the old text alone', async () => {
  const page = await pageOf(shapes.paragraphs(2000))
  const { version } = editing(page)
  changeBlocks(page, edit => {
    for (const block of edit.blocks) edit.insertAfter(block, 'new')
  })
  expect(
    editing(page)
      .changesSince(version)
      .filter(step => 'delete' in step),
  ).toEqual([])
})

// Steps in src/ only. `npm run bench -- imports` measures time and memory with the parsers.
// @module-tag slow

import { getHtml, setHtml } from 'meldkit/document/html'
import { expect, test } from 'vitest'
import { objectUnit } from '../../../src/edit/blocks'
import { byDepth, isDeep } from '../../support/depth'
import { stepsOf } from '../../support/steps'
import { deepest, nestedHtml, renestings, type ShapeName, type Source, shapes, sourceOf, versions } from './shapes'
import { type Content, formats, pageWith } from './support'

const size = byDepth(200, 2000, 2000)
// The formats share most of their code, so a quick run gives each a few shapes.
const quick: Record<string, ShapeName[]> = {
  Markdown: ['long list', 'ragged table'],
  HTML: ['wide table', 'deep table'],
  ProseMirror: ['wide quote', 'deep quote'],
}
const cases = formats.flatMap(({ name, set }) =>
  ((isDeep ? Object.keys(shapes) : quick[name]) as ShapeName[]).map(shape => [shape, name, set] as const),
)

/** Returns the largest factor by which some counts of steps grow with ten times the size. */
async function tenfold(largest: number, stepsAt: (size: number) => Promise<number[]>): Promise<number> {
  const small = await stepsAt(largest / 10)
  const large = await stepsAt(largest)
  return Math.max(...large.map((steps, i) => steps / (small[i] as number)))
}

test.each(cases)('%s, %s: ten times the input takes at most 20 times the steps', async (shape, format, set) => {
  const factor = await tenfold(deepest[shape] ?? size, async own => {
    const page = await pageWith()
    return [versions.same, versions.edited, versions.rewritten].map(words =>
      stepsOf(() => set(page, sourceOf(format as keyof Source, shape, own, words))),
    )
  })
  expect(factor).toBeLessThan(20)
})

test.each(renestings)('%s become %s: %i levels take at most 20 times the steps of a tenth', async (from, to, most) => {
  const factor = await tenfold(most, async depth => {
    const [page, fresh] = [await pageWith(), await pageWith()]
    setHtml(page, nestedHtml(from, depth))
    setHtml(fresh, nestedHtml(to, depth))
    const steps = stepsOf(() => setHtml(page, nestedHtml(to, depth)))
    expect(getHtml(page)).toBe(getHtml(fresh))
    return [steps]
  })
  expect(factor).toBeLessThan(20)
})

test('keeping the mentions of a line takes linear steps', async () => {
  const factor = await tenfold(500, async count => {
    const mention = (id: number): Content => [['a '], [objectUnit, { embed: { type: 'mention', attrs: { id } } }]]
    const page = await pageWith(Array.from({ length: count }, (_, id) => mention(id)).flat())
    return [stepsOf(() => setHtml(page, `<p>${'a '.repeat(count)}b`))]
  })
  expect(factor).toBeLessThan(20)
})

test('deep lines share their containers, so memory does not grow with the square of the depth', async () => {
  const page = await pageWith()
  setHtml(page, sourceOf('HTML', 'deep quote', 100, versions.same))
  const containers = page.value.spans.flatMap(({ marks }) => Object(marks.block).parents ?? [])
  expect([containers.length, containers.every(Object.isFrozen)]).toEqual([5050, true])
  // The last line is not new, so it has its own.
  expect(new Set(containers).size).toBeLessThan(200)
})

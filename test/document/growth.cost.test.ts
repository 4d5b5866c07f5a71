// Steps in src/ only. `npm run bench -- imports` measures time and memory with the parsers.
// @module-tag slow

import { setHtml } from 'meldkit/document/html'
import { expect, test } from 'vitest'
import { objectUnit } from '../../src/edit/blocks'
import { byDepth } from '../support/depth'
import { stepsOf } from '../support/steps'
import { deepest, type ShapeName, type Source, shapes, sourceOf, versions } from './shapes'
import { type Content, formats, pageWith } from './support'

const size = byDepth(240, 2000, 2000)
// The formats share most of their code, so they take turns in a quick run.
const cases = (Object.keys(shapes) as ShapeName[]).flatMap((shape, i) =>
  formats.filter((_, k) => byDepth(k === i % 3 ? 1 : 0, 1, 1)).map(({ name, set }) => [shape, name, set] as const),
)

async function expectLinear(largest: number, stepsAt: (size: number) => Promise<number[]>): Promise<void> {
  const small = await stepsAt(largest / 10)
  const large = await stepsAt(largest)
  expect(large.map((steps, i) => steps / (small[i] as number)).filter(factor => factor > 20)).toEqual([])
}

test.each(cases)('%s, %s: ten times the input takes at most 20 times the steps', (shape, format, set) =>
  expectLinear(deepest[shape] ?? size, async own => {
    const page = await pageWith()
    return [versions.same, versions.edited, versions.rewritten].map(words =>
      stepsOf(() => set(page, sourceOf(format as keyof Source, shape, own, words))),
    )
  }),
)

test('keeping the mentions of a line takes linear steps', () =>
  expectLinear(1000, async count => {
    const mention = (id: number): Content => [['a '], [objectUnit, { embed: { type: 'mention', attrs: { id } } }]]
    const page = await pageWith(Array.from({ length: count }, (_, id) => mention(id)).flat())
    return [stepsOf(() => setHtml(page, `<p>${'a '.repeat(count)}b`))]
  }))

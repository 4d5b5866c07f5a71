/**
 * The processor time and peak memory of an import, at one size and at ten times that size.
 *
 * Each size runs in its own process, after a warm-up. It imports into an empty document, and then each version over
 * that content. Memory is the growth of the process's peak resident size. The variable `ONLY` selects rows by a regular
 * expression, and `SIZE` sets the larger size.
 *
 * The rows "X become Y" change every container of a deep document. Each is the median of five runs after a warm-up.
 */
import { execFileSync } from 'node:child_process'
import { getSchema } from '@tiptap/core'
import { TableKit } from '@tiptap/extension-table'
import StarterKit from '@tiptap/starter-kit'
import { causal, richDocument } from 'meldkit'
import { setHtml } from 'meldkit/document/html'
import { setMarkdown } from 'meldkit/document/markdown'
import { setProseMirror } from 'meldkit/document/prosemirror'
import { open } from 'meldkit/store'
import {
  deepest,
  type Nesting,
  nestedHtml,
  renestings,
  type ShapeName,
  type Source,
  shapes,
  sourceOf,
  versions,
} from '../test/edit/document/shapes'

type Format = keyof Source
type Costs = Record<string, number>

const schema = getSchema([StarterKit, TableKit])
const setters: Record<Format, typeof setHtml> = {
  HTML: setHtml,
  Markdown: setMarkdown,
  ProseMirror: (page, json) => setProseMirror(page, schema, JSON.parse(json)),
}

async function measure(format: Format, shape: ShapeName, size: number): Promise<Costs> {
  const store = await open({ page: causal(richDocument()) })
  const costs: Costs = {}
  const { same, edited, shuffled, rewritten } = versions
  for (const [name, words] of Object.entries({ empty: same, same, edited, shuffled, rewritten })) {
    const source = sourceOf(format, shape, size, words, deepest[shape] ? 30 : 1)
    const start = process.cpuUsage()
    setters[format](store.page, source)
    const { user, system } = process.cpuUsage(start)
    costs[`${name} ms`] = (user + system) / 1000
  }
  await store.close()
  return costs
}

function printRow(format: string, shape: ShapeName): void {
  const size = deepest[shape] ?? Number(process.env.SIZE ?? 10_000)
  const [small, large] = [size / 10, size].map(own =>
    JSON.parse(`${execFileSync(process.execPath, [process.argv[1] as string, format, shape, `${own}`])}`),
  )
  const cells = Object.keys(large).map(
    name => `${name} ${Math.round(large[name])} (${(large[name] / Math.max(small[name], 1)).toFixed(1)}x)`,
  )
  console.log(`${format}, ${shape}, ${size}: ${cells.join(', ')}`)
}

async function printRenesting(from: Nesting, to: Nesting, depth: number): Promise<void> {
  const runs: number[][] = []
  for (let i = 0; i < 6; i++) runs.push([await renest(from, to, depth / 10), await renest(from, to, depth)])
  const median = (at: number): number =>
    runs
      .slice(1)
      .map(run => run[at] as number)
      .sort((a, b) => a - b)[2] as number
  console.log(`${from} become ${to}, ${depth}: ms ${Math.round(median(1))} (${(median(1) / median(0)).toFixed(1)}x)`)
}

async function renest(from: Nesting, to: Nesting, depth: number): Promise<number> {
  const store = await open({ page: causal(richDocument()) })
  setHtml(store.page, nestedHtml(from, depth, 10))
  const html = nestedHtml(to, depth, 10)
  const start = performance.now()
  setHtml(store.page, html)
  const ms = performance.now() - start
  await store.close()
  return ms
}

const [format, shape, size] = process.argv.slice(2) as [Format?, ShapeName?, string?]
if (format && shape) {
  await measure(format, shape, deepest[shape] ? 2 : 40)
  const before = process.memoryUsage.rss()
  const costs = await measure(format, shape, Number(size))
  console.log(JSON.stringify({ ...costs, 'peak MB': (process.resourceUsage().maxRSS * 1024 - before) / 1e6 }))
} else {
  const only = new RegExp(process.env.ONLY ?? '')
  for (const name of Object.keys(shapes) as ShapeName[])
    for (const own of Object.keys(setters)) if (only.test(`${own}, ${name}`)) printRow(own, name)
  for (const [from, to, depth] of renestings)
    if (only.test(`${from} become ${to}`)) await printRenesting(from, to, depth)
}

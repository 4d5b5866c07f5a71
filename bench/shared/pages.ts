/** Where `--write` puts the results: each part has its own page and chart in docs/benchmarks/. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'

export interface Output {
  readonly write: boolean
  readonly scale: string
}

/** Only a run at full size changes docs/. Any other shows in .reports/ how the result would look. */
const pathOf = ({ write, scale }: Output, name: string): string =>
  `${write && Number(scale) === 1 ? 'docs' : '.reports'}/${name}`

function save(output: Output, name: string, text: string): void {
  const path = pathOf(output, name)
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
  console.log(`Written to ${path}.`)
}

export const writeChart = (output: Output, name: string, svg: string): void =>
  save(output, `benchmarks/${name}.svg`, svg)

/** Records the figures of a job, so that its page can be written again without running it. */
export const writeResults = (output: Output, name: string, results: object): void =>
  save(output, `benchmarks/${name}.json`, `${JSON.stringify(results, undefined, 2)}\n`)

/** Returns the figures that were recorded for this output, or else those in docs/. */
export function readResults<Results>(output: Output, name: string): Results | undefined {
  const path = [pathOf(output, `benchmarks/${name}.json`), `docs/benchmarks/${name}.json`].find(existsSync)
  return path === undefined ? undefined : JSON.parse(readFileSync(path, 'utf8'))
}

export const writePage = (output: Output, name: string, text: string): void =>
  save(output, `benchmarks/${name}.md`, `${text.trim()}\n\n<!-- Written by \`npm run bench\`; do not edit. -->\n`)

const [begin, end] = ['<!-- Written by `npm run bench -- summary --write`; do not edit. -->', '<!-- end of summary -->']

/** Replaces the marked part of docs/benchmarks.md. The rest of that page is written by hand. */
export function writeSummary(output: Output, text: string): void {
  const page = readFileSync('docs/benchmarks.md', 'utf8')
  const [from, to] = [page.indexOf(begin), page.indexOf(end)]
  if (from < 0 || to < from) throw new Error(`docs/benchmarks.md must have the lines ${begin} and ${end}.`)
  save(output, 'benchmarks.md', `${page.slice(0, from)}${begin}\n\n${text.trim()}\n\n${page.slice(to)}`)
}

// The code and tables of each page match their sources, and its links work.

import { existsSync, readFileSync, statSync } from 'node:fs'
import { dirname, join, normalize } from 'node:path'
import * as meldkit from 'meldkit'
import { describe, expect, test } from 'vitest'
import { uses } from '../../examples/uses/index'
import { pages, regionOf, sourceReader, syncPage } from '../../scripts/fences.mjs'
import { tableMaker } from '../../scripts/tables.mjs'
import { instruments } from '../../src/runtime/telemetry/instruments'
import { slow } from '../support/depth'
import { anchorsOf, linksOf } from '../support/markdown'
import { filesIn, root } from '../support/source'
import * as specification from './specification/spec'

const tableOf = tableMaker(root, { ...meldkit, instruments, uses, specification })
const read = (page: string) => readFileSync(join(root, page), 'utf8')

describe.each(pages(root))('%s', slow, page => {
  test('its code and tables are up to date (npm run docs:sync writes them)', () => {
    expect(syncPage(read(page), sourceReader(root), (name: string) => tableOf(name, page)).problems).toEqual([])
  })

  test('its links lead to files and headings that exist', () => {
    expect(linksOf(read(page)).filter(link => !leadsSomewhere(page, link))).toEqual([])
  })
})

test('the pages for contributors name only source files that exist', slow, () => {
  const files = ['src', 'test', 'scripts', 'bench', 'examples'].flatMap(folder =>
    filesIn(folder, '.ts').map(path => `/${folder}/${path}`),
  )
  const missing = pages(root)
    .filter(page => page.startsWith('docs/internals/'))
    .flatMap(page => [...read(page).matchAll(/`([\w/-][\w./-]*\.ts)`/g)].map(([, path]) => ({ page, path })))
    .filter(({ path }) => !files.some(file => file.endsWith(`/${path}`)))
  expect(missing).toEqual([])
})

test('each example of the essentials is a line of examples/essentials.ts', () => {
  const examples = [...read('docs/essentials.md').matchAll(/\| `([^`]+)` \|$/gm)].map(([, code]) => code as string)
  expect(examples.length).toBeGreaterThanOrEqual(30)
  expect(examples.filter(code => !read('examples/essentials.ts').includes(code))).toEqual([])
})

/** Addresses of other sites are not followed; the API reference exists only after `npm run docs`. */
function leadsSomewhere(page: string, link: string): boolean {
  if (/^[a-z]+:/.test(link)) return true
  const [path = '', anchor] = decodeURI(link).split('#')
  const target = path === '' ? page : normalize(join(dirname(page), path))
  if (target.startsWith('docs/api/')) return true
  if (target.startsWith('..') || !existsSync(join(root, target))) return false
  if (anchor === undefined || !target.endsWith('.md')) return true
  return statSync(join(root, target)).isFile() && anchorsOf(read(target)).has(anchor)
}

describe('the rules can fail', () => {
  const code = 'import a from "a"\n  // #region one\n  a()\n\n    b()\n  // #endregion\n'
  const sync = (text: string) => syncPage(text, (path: string) => (path === 'examples/a.ts' ? code : undefined))

  test('a region is found without its indentation', () => {
    expect(regionOf(code, 'one')).toEqual(['a()', '', '  b()'])
    expect(regionOf(code, 'two')).toBeUndefined()
  })

  test('a fence that differs is reported and written', () => {
    const page = '<!-- example: examples/a.ts#one -->\n```ts\nold()\n```\n'
    const { text, problems } = sync(page)
    expect(problems).toHaveLength(1)
    expect(text).toBe('<!-- example: examples/a.ts#one -->\n```ts\na()\n\n  b()\n```\n')
    expect(sync(text)).toEqual({ text, problems: [] })
  })

  test('a ts fence without a source, and a source that is not there, are reported', () => {
    expect(sync('```ts\na()\n```').problems).toHaveLength(1)
    expect(sync('<!-- example: examples/b.ts -->\n```ts\n```').problems).toHaveLength(1)
    expect(sync('<!-- example: examples/a.ts -->\n\nText.').problems).toEqual(['line 1: the example has no fence'])
    expect(sync('```sh\nnpm start\n```').problems).toEqual([])
  })

  test('a table that differs is reported and written, one that is not there is reported', () => {
    const table = (name: string) => (name === 'one' ? ['| a |', '|---|', '| b |'] : undefined)
    const synced = syncPage('<!-- table: one -->\n| old |\n\nAfter.\n', () => undefined, table)
    expect(synced.problems).toEqual(['line 1: the table differs from one'])
    expect(synced.text).toBe('<!-- table: one -->\n| a |\n|---|\n| b |\n\nAfter.\n')
    expect(syncPage(synced.text, () => undefined, table).problems).toEqual([])
    expect(syncPage('<!-- table: two -->\n', () => undefined, table).problems).toHaveLength(1)
  })

  test('a table follows the code: another text, or another page of a guarantee, makes another table', () => {
    const [, , weak] = tableOf('guarantees', 'README.md') ?? []
    expect(weak).toContain(meldkit.guarantees.weak.promise)
    const changed = { ...meldkit.guarantees, weak: { ...meldkit.guarantees.weak, promise: 'All.' } }
    expect(tableMaker(root, { ...meldkit, guarantees: changed })('guarantees', 'README.md')?.[2]).toContain('| All. |')
    expect(tableOf('guarantees', 'README.md')?.[3]).toContain('(docs/guarantees/eventual.md)')
    expect(tableOf('guarantees', 'docs/guarantees/README.md')?.[3]).toContain('(eventual.md)')
  })

  test('headings give the anchors that GitHub gives', () => {
    const page = '# A `b`, c!\n## A b c\n```sh\n# not a heading\n```\n## Über [uns](x.md)'
    expect([...anchorsOf(page)]).toEqual(['a-b-c', 'a-b-c-1', 'über-uns'])
  })

  test('links are found, but not those in code', () => {
    expect(linksOf('[a](b.md#c) ![p](d.png "t") `[x](y)` <a href="e">\n```\n[q](r)\n```\n')).toEqual([
      'b.md#c',
      'd.png',
      'e',
    ])
    expect(leadsSomewhere('docs/a.md', 'no-such-page.md')).toBe(false)
    expect(leadsSomewhere('CONTRIBUTING.md', '#no-such-heading')).toBe(false)
  })
})

// Part of `npm run check:size`: what each editor binding adds to a page that has a store with its field, minified and
// gzipped. The editor itself is left out. "all" includes the code that loads later. `--files` lists the sources.

import { gzipSync } from 'node:zlib'
import { build } from 'esbuild'
import { root } from '../ensure-install.mjs'

/**
 * The most bytes that a binding may add to the first load, and to all code. The goals for the first load are 3,000 for
 * the textarea and 6,000 for each other editor.
 */
const budgets = [
  ['textarea', 'text', 9_770, 13_640],
  ['codemirror', 'text', 10_830, 13_420],
  ['monaco', 'text', 11_170, 13_790],
  ['quill', 'richDocument', 19_610, 23_650],
  ['prosemirror', 'richDocument', 23_590, 26_630],
  ['tiptap', 'richDocument', 23_810, 26_840],
  ['lexical', 'richDocument', 23_540, 26_610],
  ['lexical', 'text', 24_030, 26_650],
]

const withoutLazyCode = {
  name: 'without-lazy-code',
  setup: ({ onResolve }) =>
    onResolve({ filter: /./ }, ({ kind }) => (kind === 'dynamic-import' ? { external: true } : undefined)),
}

async function bundle(contents, plugins) {
  const { outputFiles, metafile } = await build({
    stdin: { contents, resolveDir: root },
    bundle: true,
    minify: true,
    format: 'esm',
    packages: 'external',
    write: false,
    metafile: true,
    plugins,
  })
  return {
    bytes: gzipSync(outputFiles[0].text, { level: 9 }).length,
    sources: Object.values(metafile.outputs)[0].inputs,
  }
}

async function addedBy(name, type, plugins) {
  const store = `export { causal, ${type} } from './src'; export { open } from './src/store'`
  const before = await bundle(store, plugins)
  const after = await bundle(`${store}; export * from './src/edit/bindings/${name}'`, plugins)
  if (process.argv.includes('--files') && plugins.length > 0)
    for (const [file, { bytesInOutput }] of Object.entries(after.sources)) {
      const more = bytesInOutput - (before.sources[file]?.bytesInOutput ?? 0)
      if (more > 100) console.log(`${name}: ${file} ${more} before gzip`)
    }
  return after.bytes - before.bytes
}

const table = {}
for (const [name, type, budget, budgetOfAll] of budgets) {
  const [first, all] = [await addedBy(name, type, [withoutLazyCode]), await addedBy(name, type, [])]
  table[`${name} on ${type}`] = { 'first load': first, budget, all, 'budget of all': budgetOfAll }
  if (first <= budget && all <= budgetOfAll) continue
  console.error(
    `check:size: ${name} on a ${type} adds ${first} and ${all} bytes, and may add ${budget} and ${budgetOfAll}.`,
  )
  process.exitCode = 1
}
console.table(table)

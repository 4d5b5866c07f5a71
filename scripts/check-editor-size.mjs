// Part of `npm run check:size`: what each editor binding adds to a page that has a store with its field, minified and gzipped.
// The editor itself is left out. "all" includes the code that loads later. `--files` lists the sources.

import { gzipSync } from 'node:zlib'
import { build } from 'esbuild'
import { root } from './ensure-install.mjs'

/** A budget is the most bytes that a binding may add to the first load. The goals are 3,000 for the textarea and 6,000 for the others. */
const bindings = {
  textarea: { type: 'text', budget: 7_550 },
  codemirror: { type: 'text', budget: 8_650 },
  monaco: { type: 'text', budget: 8_900 },
  quill: { type: 'richDocument', budget: 16_600 },
  prosemirror: { type: 'richDocument', budget: 19_150 },
  tiptap: { type: 'richDocument', budget: 19_300 },
  lexical: { type: 'richDocument', budget: 20_660 },
}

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
for (const [name, { type, budget }] of Object.entries(bindings)) {
  const bytes = await addedBy(name, type, [withoutLazyCode])
  table[name] = { 'first load': bytes, budget, all: await addedBy(name, type, []) }
  if (bytes <= budget) continue
  console.error(`check:size: the ${name} binding adds ${bytes} bytes, and may add ${budget}.`)
  process.exitCode = 1
}
console.table(table)

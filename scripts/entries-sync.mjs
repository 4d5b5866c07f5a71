// Part of `npm run fix`: writes the entry points of scripts/entries.mjs into the two files that cannot import them.
// With `--check` it writes nothing and fails when a file differs.

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from './ensure-install.mjs'
import { distName, entries, mapEntries, nodeName } from './entries.mjs'

const exports = mapEntries(name => {
  const [file, forNode] = [`./dist/${distName(name)}`, `./dist/${nodeName(name)}`]
  const conditions = {
    import: { types: `${file}.d.ts`, node: `${forNode}.js`, default: `${file}.js` },
    require: { types: `${file}.d.cts`, node: `${forNode}.cjs`, default: `${file}.cjs` },
  }
  return [name.replace('meldkit', '.'), conditions]
})
sync('package.json', text => `${JSON.stringify({ ...JSON.parse(text), exports }, null, 2)}\n`)

const paths = Object.entries(entries).map(([name, source]) => `      "${name}": ["./${source}"]`)
sync('tsconfig.json', text => text.replace(/"paths": \{[^}]*\}/, `"paths": {\n${paths.join(',\n')}\n    }`))

function sync(file, rewrite) {
  const before = readFileSync(join(root, file), 'utf8')
  const after = rewrite(before)
  if (after === before) return
  if (!process.argv.includes('--check')) return writeFileSync(join(root, file), after)
  console.error(`${file} differs from scripts/entries.mjs. Run \`npm run fix\`.`)
  process.exitCode = 1
}

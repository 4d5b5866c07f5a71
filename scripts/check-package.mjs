// The first part of `npm run check:package`: packs what would be published into .reports/package.tgz, where publint and
// arethetypeswrong look at it afterwards, unpacks it as an installed package, loads each of its entry points with both module
// systems, as a user's program would, and follows the links of its pages.

import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, renameSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { checkNames } from './check-names.mjs'
import { root } from './ensure-install.mjs'
import { onlyEs } from './entries.mjs'
import { packInto } from './pack.mjs'
import { importTs } from './run-ts.mjs'

const reports = join(root, '.reports')
const folder = join(reports, 'package')
const { tarball, installed, entries } = packInto(folder)
renameSync(tarball, join(reports, 'package.tgz'))

/** Loads each entry point, and opens a store that loads more code. */
const program = (load, ids = entries) => `(async () => {
  for (const id of ${JSON.stringify(ids)}) ${load}(id)
  const { register, strong, text } = ${load}('meldkit')
  if (text.name !== 'text') throw new Error('Error messages would name ' + text.name)
  const store = await (${load}('meldkit/store')).open({ seats: strong(register(1)) })
  const outcome = await store.seats.update(seats => seats + 1)
  if (outcome.value !== 2) throw new Error(JSON.stringify(outcome))
  await store.close()
})()`
const required = ids => ['--input-type=commonjs', '-e', program('require', ids)]
const withCommonJs = entries.filter(id => !onlyEs.includes(id))
run('import', ['--input-type=module', '-e', program('await import')])
run('require', required(entries))
run('require where ES modules cannot be required', ['--no-experimental-require-module', ...required(withCommonJs)])
run('the command', [join(installed, 'dist', 'cli.js'), '--version'])
console.log(`The package loads as ESM and as CommonJS: ${entries.join(' ')}`)
console.log(`meldkit shows ${checkNames(folder)} names, and marks the moved ones.`)

// A lazy module with an import can deadlock a top-level `await open(…)`: see scripts/lazy-modules.mjs.
for (const file of readdirSync(join(installed, 'dist', 'lazy')))
  if (/^import\b|\bimport\(/m.test(readFileSync(join(installed, 'dist', 'lazy', file), 'utf8')))
    throw new Error(`dist/lazy/${file} imports another module.`)

const { linksOf } = await importTs('test/support/markdown.ts')
const pages = readdirSync(installed, { recursive: true }).filter(path => path.endsWith('.md'))
const broken = pages.flatMap(page =>
  linksOf(readFileSync(join(installed, page), 'utf8'))
    .filter(link => !/^([a-z]+:|#)/.test(link))
    .filter(link => !existsSync(join(installed, dirname(page), decodeURI(link).split('#')[0])))
    .map(link => `${page} links to ${link}, which the package does not have.`),
)
if (broken.length > 0) {
  console.error(
    `${broken.join('\n')}\ncheck:package: add the files to \`files\` in package.json, or name them without a link.`,
  )
  process.exit(1)
}
console.log(`The links of ${pages.length} pages lead to files of the package.`)

function run(what, args) {
  if (spawnSync(process.execPath, args, { cwd: folder, stdio: 'inherit' }).status === 0) return
  console.error(`check:package: ${what} failed, see above.`)
  process.exit(1)
}

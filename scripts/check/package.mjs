// The first part of `npm run check:package`: packs what would be published into .reports/package.tgz, where publint and
// arethetypeswrong look at it afterwards, unpacks it as an installed package, loads each of its entry points with both
// module systems, as a user's program would, and follows the links of its pages. Then it checks the examples: those
// that the pages name, and those in hover texts.

import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { root } from '../ensure-install.mjs'
import { distName, nodeName, onlyEs } from '../entries.mjs'
import { importTs } from '../run-ts.mjs'
import { checkBuiltMessages } from './built-messages.mjs'
import { checkBuiltModel } from './built-model.mjs'
import { typeErrorsOf } from './hover-examples.mjs'
import { checkNames } from './names.mjs'
import { checkNodeFiles } from './node-files.mjs'
import { packInto } from './pack.mjs'
import { exampleProblems } from './packed-examples.mjs'

const reports = join(root, '.reports')
const folder = join(reports, 'package')
const { tarball, installed, entries } = packInto(folder)
renameSync(tarball, join(reports, 'package.tgz'))
// Otherwise `meldkit` would mean this project, which has that name.
writeFileSync(join(folder, 'package.json'), '{}')

/** Loads each entry point, and opens a store that loads more code. */
const program = (load, ids, pathOf) => `(async () => {
  for (const id of ${JSON.stringify(ids.map(pathOf))}) ${load}(id)
  const { merge, register, strong, text } = ${load}('${pathOf('meldkit')}')
  const names = [text.name, merge.name].join()
  if (names !== 'text,merge') throw new Error('Error messages would name ' + names)
  const store = await (${load}('${pathOf('meldkit/store')}')).open({ seats: strong(register(1)) })
  const outcome = await store.seats.update(seats => seats + 1)
  if (outcome.value !== 2) throw new Error(JSON.stringify(outcome))
  await store.close()
})()`
const withCommonJs = entries.filter(id => !onlyEs.includes(id))
/** Loaders without the `node` condition get these files, such as Jest's for jsdom. */
const otherFile = ending => id => `./node_modules/meldkit/dist/${distName(id)}.${ending}`
for (const [es, commonJs] of [
  [id => id, id => id],
  [otherFile('js'), otherFile('cjs')],
]) {
  const required = ids => ['--input-type=commonjs', '-e', program('require', ids, commonJs)]
  run('import', ['--input-type=module', '-e', program('await import', entries, es)])
  run('require', required(entries))
  run('require where ES modules cannot be required', ['--no-experimental-require-module', ...required(withCommonJs)])
}
run('the command', [join(installed, 'dist', 'cli.js'), '--version'])
console.log(`The package loads as ESM and as CommonJS: ${entries.join(' ')}`)
console.log(`Node loads one copy, and few files in each step: ${checkNodeFiles(folder, entries).join(', ')}.`)
console.log(`meldkit shows ${checkNames(folder)} names, and marks the moved ones.`)

// A lazy module with an import can deadlock a top-level `await open(…)`: see scripts/build/lazy-modules.mjs.
const copyOf = (nameOf, lazy) => ({
  fileOf: entry => join(installed, 'dist', `${nameOf(entry)}.js`),
  lazy: join(installed, 'dist', lazy),
})
const [forBundlers, forNode] = [copyOf(distName, 'lazy'), copyOf(nodeName, 'node/lazy')]
for (const { lazy } of [forBundlers, forNode])
  for (const file of readdirSync(lazy))
    if (/^import\b|\bimport\(/m.test(readFileSync(join(lazy, file), 'utf8')))
      throw new Error(`${join(lazy, file)} imports another module.`)

await checkBuiltModel(forBundlers, 30)
// Its lazy modules copy much less, and the checks of releases and runtimes run it too.
await checkBuiltModel(forNode, 6)
console.log('The outbox model passes on dist/.')
for (const { fileOf } of [forBundlers, forNode])
  run('unknown types', [join(root, 'scripts/check/built-types.mjs'), fileOf('meldkit'), fileOf('meldkit/store')])
await checkBuiltMessages(folder)
console.log('dist/ forwards all types as unknown fields, and only production bundles have short messages.')

const { linksOf } = await importTs('test/support/markdown.ts')
const pages = readdirSync(installed, { recursive: true }).filter(path => path.endsWith('.md'))
const broken = pages.flatMap(page =>
  linksOf(readFileSync(join(installed, page), 'utf8'))
    .filter(link => !/^([a-z]+:|#)/.test(link))
    .filter(link => !existsSync(join(installed, dirname(page), decodeURI(link).split('#')[0])))
    .map(link => `${page} links to ${link}, which the package does not have.`),
)
failOn(broken, 'add the files to `files` in package.json, or name them without a link.')
console.log(`The links of ${pages.length} pages lead to files of the package.`)

failOn(exampleProblems(installed, pages), 'correct the paths, or add the files to `files` in package.json.')
console.log('The package has the examples that its pages name.')

const examples = (await importTs('test/support/docstrings.ts')).allDocExamples()
failOn(typeErrorsOf(examples, folder), 'these hover examples must compile in strict TypeScript.')
console.log(`${examples.length} hover examples compile in strict TypeScript.`)

function failOn(problems, remedy) {
  if (problems.length === 0) return
  console.error(`${problems.join('\n')}\ncheck:package: ${remedy}`)
  process.exit(1)
}

function run(what, args) {
  if (spawnSync(process.execPath, args, { cwd: folder, stdio: 'inherit' }).status === 0) return
  console.error(`check:package: ${what} failed, see above.`)
  process.exit(1)
}

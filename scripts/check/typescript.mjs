// `node scripts/check/typescript.mjs`: the type tests of test/system/types, as a user's project that has installed the
// package, under each TypeScript that we promise and the settings that change what types mean. Compilers other than the
// project's own come from npm, into .generated/.

import { spawn } from 'node:child_process'
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { ensureInstall, root } from '../ensure-install.mjs'
import { mapEntries, onlyEs } from '../entries.mjs'
import { installApart } from '../install-apart.mjs'
import { packInto } from './pack.mjs'

ensureInstall()

const folder = join(root, '.generated', 'typescript')
const { name, entries } = packInto(folder)
writeProject()

const compilers = [apart('5.4.5'), apart('5.9.3'), compilerIn('typescript'), compilerIn('typescript-native')]
const runs = compilers.flatMap(compiler => projects(compiler.label).map(project => ({ ...compiler, project })))
const failed = []
await Promise.all(Array.from({ length: availableParallelism() }, work))
if (failed.length > 0) process.exit(1)
console.log(`The types of ${entries.length} entry points hold under all of them.`)

async function work() {
  for (let run = runs.shift(); run !== undefined; run = runs.shift()) {
    const { label, path, project } = run
    const started = performance.now()
    const errors = await compile(path, project)
    const seconds = ((performance.now() - started) / 1000).toFixed(1)
    console.log(
      `TypeScript ${label}, ${project}: ${errors.length === 0 ? 'ok' : `${errors.length} errors`}, ${seconds} s`,
    )
    for (const error of errors.slice(0, 20)) console.log(`  ${error}`)
    if (errors.length > 0) failed.push(run)
  }
}

/** Returns the errors in the project and in the package. Errors in third-party types are ignored. */
async function compile(path, project) {
  const child = spawn(process.execPath, [path, '-p', `${project}.json`, '--pretty', 'false'], { cwd: folder })
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', data => (output += data))
  const status = await new Promise(resolve => child.on('close', resolve))
  const lines = output.split('\n').filter(line => /error/i.test(line))
  if (status !== 0 && lines.length === 0) return [`exit code ${status}: ${output}`]
  const isForeign = line => /(^|\/)node_modules\//.test(line) && !line.includes(`node_modules/${name}/`)
  return lines.filter(line => !isForeign(line))
}

/** A compiler that the project itself does not have. */
function apart(version) {
  const modules = installApart('typescript', [`typescript@${version}`])
  if (modules === undefined) {
    console.error(`TypeScript ${version} could not be installed. Is the package registry reachable?`)
    process.exit(1)
  }
  return compilerIn('typescript', modules)
}

function compilerIn(name, modules = join(root, 'node_modules')) {
  const { version: label, bin } = JSON.parse(readFileSync(join(modules, name, 'package.json'), 'utf8'))
  return { label, path: join(modules, name, bin.tsc) }
}

/** The type tests as a user would have them, and what they need of vitest. */
function writeProject() {
  const write = (path, text) => writeFileSync(join(folder, path), text)
  const names = mapEntries((name, source) => [source, name])
  write('package.json', '{ "type": "module" }\n')
  for (const file of readdirSync(join(root, 'test', 'system', 'types')).filter(file => file.endsWith('.test-d.ts'))) {
    const text = readFileSync(join(root, 'test', 'system', 'types', file), 'utf8')
    const published = text.replaceAll(/'\.\.\/\.\.\/\.\.\/(src\/.+)'/g, (_, path) => `'${names[`${path}.ts`] ?? path}'`)
    write(file, published)
  }
  const importing = ids => ids.map((id, i) => `export * as entry${i} from '${id}'\n`).join('')
  write('entries.ts', importing(entries))
  write('entries.cts', importing(entries.filter(id => !onlyEs.includes(id))))
  cpSync(join(root, 'examples', 'editors'), join(folder, 'editors'), { recursive: true })
  mkdirSync(join(folder, 'node_modules', 'vitest'))
  const run = '(name: string, run: () => unknown): void\n'
  const vitest = `export { expectTypeOf } from 'expect-type'
export declare function test${run}export declare function describe${run}`
  write('node_modules/vitest/index.d.ts', vitest)
  write('node_modules/vitest/package.json', '{ "name": "vitest", "types": "index.d.ts" }\n')
  for (const project of projects('7')) write(`${project}.json`, JSON.stringify(settingsOf(project)))
}

/**
 * The settings to try. Tests are compiled with each of them by every compiler, and in every combination by the fastest;
 * the declarations themselves once more without `skipLibCheck`, for ESM and CommonJS. The fastest also compiles the
 * editors' examples.
 */
function projects(version) {
  const crossed = version.startsWith('7') ? ['bundler-loose', 'nodenext-exact', 'bundler-editors'] : []
  return ['declarations', 'bundler-exact', 'nodenext-loose', ...crossed]
}

function settingsOf(project) {
  const isBundled = project.startsWith('bundler')
  const isPage = project.endsWith('editors')
  return {
    compilerOptions: {
      strict: true,
      exactOptionalPropertyTypes: !project.endsWith('loose'),
      module: isBundled ? 'esnext' : 'nodenext',
      moduleResolution: isBundled ? 'bundler' : 'nodenext',
      target: 'es2022',
      lib: isPage ? ['es2023', 'dom'] : ['es2023'],
      // The examples import style sheets.
      ...(isPage && { noUncheckedSideEffectImports: false }),
      types: ['node'],
      skipLibCheck: project !== 'declarations',
      noEmit: true,
    },
    include: project === 'declarations' ? ['entries.ts', 'entries.cts'] : [isPage ? 'editors/*.ts' : '*.test-d.ts'],
  }
}

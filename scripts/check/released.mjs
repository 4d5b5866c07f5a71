// `node scripts/check/released.mjs`: programs written for each released version (a folder in test/released, named after
// its commit) work with dist/. Takes the version from git, imports every name that it exported, compiles its examples,
// and runs them with their `// =>` values. Its stores also sync with today's (released-mix.mjs).

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { build } from 'esbuild'
import ts from 'typescript'
import { ensureBuilt } from '../build/build.mjs'
import { root } from '../ensure-install.mjs'
import { importTs } from '../run-ts.mjs'

await ensureBuilt()
// It imports from dist/, which may not have existed until now.
const { checkMix } = await import('./released-mix.mjs')
const { assertClaims } = await importTs('test/support/claims.ts')
const versions = readdirSync(join(root, 'test', 'released'), { withFileTypes: true }).filter(entry =>
  entry.isDirectory(),
)
/** The commands that are running. They end with this process. */
const children = new Set()
process.on('exit', () => children.forEach(child => child.kill()))
for (const { name: commit } of versions) {
  // Below the project and without a package.json, so that `meldkit` resolves through our `exports` to dist/.
  const folder = join(root, '.generated', 'released', commit)
  await extract(commit, folder)
  allowChanges(commit, folder)
  const { compilerOptions, exclude } = ts.readConfigFile(join(folder, 'tsconfig.json'), ts.sys.readFile).config
  const { paths, ...options } = compilerOptions
  const names = writeNames(folder, paths)
  // Examples and stores wait much of the time, so they run beside the compiler.
  const [examples] = await Promise.all([
    runExamples(folder),
    compile(folder, options, exclude),
    checkMix(folder, paths),
  ])
  console.log(
    `${commit}: its stores sync with today's, its ${names} names are exported, ` +
      `and its ${examples} examples compile and run.`,
  )
}

async function extract(commit, folder) {
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  const args = ['archive', '-o', join(folder, 'files.tar'), commit, 'examples', 'scripts', 'src', 'tsconfig.json']
  await run(
    'git',
    args,
    root,
    `Commit ${commit} cannot be read. Use a git clone with its history: \`git fetch --unshallow\`.`,
  )
  await run('tar', ['-xf', 'files.tar'], folder, `The files of ${commit} cannot be unpacked.`)
  // The starter project would look for an installed `meldkit`.
  rmSync(join(folder, 'examples', 'starter', 'package.json'), { force: true })
}

/**
 * Three things may change: types may accept more than they did, the messages in reworded.json have their new text, and
 * the expressions in corrected.json have their new result. That file lists them by reason, then by example. An
 * assertion has no result, so it is listed with its replacement.
 */
function allowChanges(commit, folder) {
  const read = name => JSON.parse(ts.sys.readFile(join(root, 'test', 'released', commit, name)) ?? '{}')
  const [reworded, corrections] = [read('reworded.json'), Object.values(read('corrected.json'))]
  for (const file of ts.sys.readDirectory(join(folder, 'examples'), ['.ts', '.tsx'])) {
    const corrected = Object.assign({}, ...corrections.map(byFile => byFile[relative(join(folder, 'examples'), file)]))
    let text = readFileSync(file, 'utf8')
      .replaceAll('@ts-expect-error', '@ts-ignore')
      .replace(/^(.*?) \/\/ => (.*)/gm, (_, code, claim) => `${code} // => ${corrected[code] ?? claim}`)
      .replace(/^assert\..*/gm, line => corrected[line] ?? line)
    for (const [before, after] of Object.entries(reworded)) text = text.replaceAll(before, () => after)
    writeFileSync(file, text)
  }
}

/**
 * Writes names.ts, which re-exports all that the version exported. The compiler finds missing types, and Node missing
 * values.
 */
function writeNames(folder, paths) {
  const files = Object.values(paths).map(([path]) => join(folder, path))
  const program = ts.createProgram(files, { noLib: true, types: [] })
  const checker = program.getTypeChecker()
  const lines = Object.keys(paths).flatMap((entry, i) =>
    checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(files[i]))).map(symbol => {
      const { flags } = symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol
      const isValue = flags & ts.SymbolFlags.Value && !symbol.declarations.some(ts.isTypeOnlyExportDeclaration)
      return `export ${isValue ? '' : 'type '}{ ${symbol.name} as ${symbol.name}_${i} } from '${entry}'\n`
    }),
  )
  writeFileSync(join(folder, 'names.ts'), lines.join(''))
  return lines.length
}

/**
 * Compiles without the version's `paths`, so that its own src/ is not what `meldkit` means. `exclude` has the files
 * that the version did not compile either, because they need the packages of the starter.
 */
function compile(folder, options, exclude) {
  const compilerOptions = {
    ...options,
    strict: true,
    lib: ['ES2023', 'DOM', 'DOM.Iterable'],
    types: ['node'],
    allowImportingTsExtensions: true,
  }
  const project = join(folder, 'tsconfig.dist.json')
  // The Expo packages are not installed.
  const include = ['names.ts', 'examples', join(root, 'test', 'system', 'expo', 'modules.d.ts')]
  writeFileSync(project, JSON.stringify({ compilerOptions, include, exclude }))
  const compiler = join(root, 'node_modules', 'typescript-native', 'bin', 'tsc')
  return run(process.execPath, [compiler, '-p', project], root, 'Released programs no longer compile.')
}

/**
 * Runs names.ts, the examples that are single files and the demo of `npm start`, one after another in one process. The
 * other folders need servers or a browser, or take minutes. Returns the number of examples.
 */
async function runExamples(folder) {
  const examples = ['examples', 'examples/which']
    .flatMap(path => readdirSync(join(folder, path)).map(file => `./${path}/${file}`))
    .concat('./examples/flights/demo/main.ts')
    .filter(file => /\.tsx?$/.test(file) && existsSync(join(folder, file)))
  const files = ['./names.ts', ...examples]
  const claims = ({ onLoad, onResolve }) => {
    onResolve({ filter: /claims-runtime\.ts$/ }, () => ({ path: join(root, 'test', 'support', 'claims-runtime.ts') }))
    onLoad({ filter: /\.tsx?$/ }, ({ path }) =>
      path.startsWith(join(folder, 'examples'))
        ? { contents: assertClaims(readFileSync(path, 'utf8'), path), loader: 'default' }
        : undefined,
    )
  }
  await build({
    absWorkingDir: folder,
    entryPoints: files,
    outdir: '.',
    bundle: true,
    platform: 'node',
    format: 'esm',
    packages: 'external',
    // The version's own tsconfig.json would map `meldkit` to its src/.
    tsconfigRaw: { compilerOptions: { jsx: 'react-jsx', verbatimModuleSyntax: true } },
    plugins: [{ name: 'claims', setup: claims }],
  })
  const imports = files.map(file => `await import('${file.replace(/\.tsx?$/, '.js')}')\n`)
  writeFileSync(join(folder, 'all.js'), imports.join(''))
  await run(process.execPath, ['all.js'], folder, 'A released program fails.')
  return examples.length
}

/** Prints the output only if the command fails, or has not ended after five minutes. */
async function run(command, args, cwd, complaint) {
  const child = spawn(command, args, { cwd, stdio: ['ignore', 'pipe', 'pipe'], timeout: 300_000 })
  const output = []
  for (const stream of [child.stdout, child.stderr]) stream.on('data', chunk => output.push(chunk))
  children.add(child)
  const [status] = await once(child, 'close').catch(error => [error.message])
  children.delete(child)
  if (status === 0) return
  console.error(`${Buffer.concat(output)}\ncheck:released: ${complaint} (${command}: ${status ?? 'killed'})`)
  process.exit(1)
}

// `node scripts/check/peers.mjs`: no optional peer dependency blocks an install, the built package works with the
// oldest supported version of each, and it explains an unsupported one. `--deep` adds versions in between, and the two
// largest packages: etcd3 and Monaco. The Lexical binding runs its tests without a DOM with the oldest Lexical, and
// under `--deep` with every minor version. meldkit/laws and its guides run with every major version of fast-check.
// It skips servers that are not installed, unless REQUIRE_SERVERS=1.

import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { ensureBuilt } from '../build/build.mjs'
import { reportOf } from '../counts.mjs'
import { root, runNpm } from '../ensure-install.mjs'
import { installApart } from '../install-apart.mjs'
import { fastChecks, lexicals, oldest, others, refused } from '../peers.mjs'
import { importTs } from '../run-ts.mjs'
import { shareOf } from '../turns.mjs'

/** Packages that an application installs in the same version as a peer. */
const companions = { react: 'react-dom', '@tiptap/core': '@tiptap/pm', '@codemirror/view': '@codemirror/language' }
const { 'editor/monaco': monaco, 'engine/etcd': etcd, ...small } = oldest
const isDeep = process.argv.includes('--deep')

await ensureBuilt()
checkInstall(['ioredis@5', '@tiptap/core@2', 'react@17'])

const parts = shareOf('versions of peers', ['oldest', 'refused', 'Lexical'])
const usesPeers = parts.some(part => part !== 'Lexical')
const { startOneOfEach } = await importTs('scripts/servers/one-of-each.ts')
const { addresses, missing, stop } = usesPeers ? await startOneOfEach(isDeep ? [] : ['etcd']) : {}
try {
  if (parts.includes('oldest')) checkUses(small)
  if (parts.includes('refused')) checkUses(refused, true)
  if (isDeep) for (const versions of [{ 'engine/etcd': etcd }, ...others]) checkUses(versions)
} finally {
  await stop?.()
}
// The last one is the project's own, which `npm test -- --editors` runs.
if (parts.includes('Lexical')) for (const version of lexicals.slice(0, isDeep ? -1 : 1)) checkLexical(version)
if (isDeep) checkMonaco()
for (const version of fastChecks) checkFastCheck(version)

function report(what, problem) {
  console.log(problem ? `FAILED ${what}\n${problem}` : `ok ${what}`)
  if (problem) process.exitCode = 1
}

/** npm resolves peers from the manifest alone, so nothing else is packed or downloaded. */
function checkInstall(packages) {
  const cwd = mkdtempSync(join(tmpdir(), 'meldkit-peers-'))
  cpSync(join(root, 'package.json'), join(cwd, 'package', 'package.json'))
  spawnSync('tar', ['-czf', 'meldkit.tgz', 'package'], { cwd })
  writeFileSync(join(cwd, 'package.json'), '{}')
  const flags = ['--package-lock-only', '--ignore-scripts', '--no-audit', '--prefer-offline', '--loglevel=error']
  const status = runNpm(['install', ...flags, ...packages, './meldkit.tgz'], { cwd, stdio: ['ignore', 'ignore', 2] })
  rmSync(cwd, { recursive: true })
  report(`npm install beside ${packages.join(', ')}`, status !== 0 && 'See above.')
}

function specsOf(peers) {
  return Object.entries(peers).map(([name, version]) => `${name}@${version}`)
}

/** Returns a folder whose programs get these versions, and the project's version of every other package. */
function folderWith(peers) {
  const all = { ...peers }
  for (const [name, companion] of Object.entries(companions)) if (name in peers) all[companion] = peers[name]
  const modules = installApart('peers', specsOf(all))
  if (modules === undefined) throw new Error('The peers could not be installed. Is the package registry reachable?')
  const folder = join(dirname(modules), 'app')
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder)
  return folder
}

/** Returns a folder with these versions and the built package. */
function appWith(peers) {
  const cwd = folderWith(peers)
  for (const path of ['dist', 'package.json'])
    cpSync(join(root, path), join(cwd, 'node_modules', 'meldkit', path), { recursive: true })
  // Otherwise `meldkit` would mean the project itself.
  writeFileSync(join(cwd, 'package.json'), '{}')
  return cwd
}

/** Runs scripts/check/peer-uses.mjs for the entry points of `versions`. */
function checkUses(versions, isRefused = false) {
  const cwd = appWith(Object.assign({}, ...Object.values(versions)))
  cpSync(join(root, 'scripts', 'check', 'peer-uses.mjs'), join(cwd, 'uses.mjs'))
  const entries = Object.keys(versions).filter(entry => !missing.some(kind => entry === `engine/${kind}`))
  const isForPages = entry => /^(editor|react|solid|vue)/.test(entry)
  const errors = {
    ...errorsOf(
      entries.filter(entry => !isForPages(entry)),
      cwd,
    ),
    ...errorsOf(entries.filter(isForPages), cwd, ['--conditions=browser']),
  }
  for (const [entry, error] of Object.entries(errors)) {
    const what = `meldkit/${entry} ${isRefused ? 'refuses' : 'works with'} ${specsOf(versions[entry]).join(', ')}`
    report(what, isRefused ? !isExplanation(error, entry) && (error ?? 'It threw no error.') : error)
  }
}

function errorsOf(entries, cwd, flags = []) {
  if (entries.length === 0) return {}
  const args = [...flags, 'uses.mjs', JSON.stringify({ entries, servers: addresses })]
  const options = { cwd, encoding: 'utf8', timeout: 600_000 }
  const { status, stdout, stderr } = spawnSync(process.execPath, args, options)
  if (status !== 0) throw new Error(`scripts/check/peer-uses.mjs did not finish:\n${stderr}`)
  return JSON.parse(stdout.split('\n').at(-1))
}

function isExplanation(error, entry) {
  const [[name, version]] = Object.entries(oldest[entry])
  return new RegExp(`^InvariantError: .* ${name} ${version.replace(/(\.0)+$/, '')} `, 'i').test(error)
}

/** Compiles and runs the examples of the guides, and scripts/check/fast-check-uses.ts in both module systems. */
function checkFastCheck(version) {
  const cwd = appWith({ 'fast-check': version })
  const uses = 'scripts/check/fast-check-uses.ts'
  const programs = {
    'uses.mts': uses,
    'uses.cts': uses,
    'laws.mts': 'examples/laws.ts',
    'invariants.mts': 'examples/invariants.ts',
  }
  for (const [name, path] of Object.entries(programs)) cpSync(join(root, path), join(cwd, name))
  const compilerOptions = { strict: true, module: 'nodenext', target: 'esnext', types: ['node'] }
  writeFileSync(join(cwd, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: Object.keys(programs) }))
  // fast-check 5 needs the methods of iterators, which Node 20 has behind a flag.
  const flags = Number.parseInt(version, 10) >= 5 && !globalThis.Iterator ? ['--harmony-iterator-helpers'] : []
  const commands = [
    [join(root, 'node_modules', 'typescript', 'bin', 'tsc')],
    ...Object.keys(programs).map(name => [...flags, name.replace(/ts$/, 'js')]),
  ]
  const failed = commands
    .map(args => spawnSync(process.execPath, args, { cwd, encoding: 'utf8', timeout: 600_000 }))
    .find(({ status }) => status !== 0)
  report(
    `meldkit/laws works with fast-check@${version}`,
    failed && `${failed.stdout}${failed.stderr}${failed.error ?? ''}`,
  )
}

/** Runs the files of test/system/editors that match `name` in a copy of the project, which `adapt` may change first. */
function checkEditor(name, peers, adapt = () => {}) {
  const cwd = folderWith(peers)
  const configs = readdirSync(root).filter(name => name.startsWith('tsconfig'))
  for (const path of ['src', 'test', 'examples', 'scripts', 'bench', 'package.json', 'vitest.config.ts', ...configs])
    cpSync(join(root, path), join(cwd, path), { recursive: true })
  adapt(cwd)
  const args = [join(root, 'node_modules', 'vitest', 'vitest.mjs'), 'run', `editors/${name}`]
  args.push('--reporter=default', '--reporter=json', `--outputFile.json=${reportOf(specsOf(peers)[0])}`)
  // Vitest empties a module cache that it finds with other packages, while other stages still use it.
  const env = { ...process.env, MELDKIT_TESTS: 'editors', MELDKIT_CACHE: undefined, MELDKIT_TURN: undefined }
  const { status } = spawnSync(process.execPath, args, { cwd, env, stdio: 'inherit' })
  report(`the tests of ${name} pass with ${specsOf(peers)[0]}`, status !== 0 && 'See above.')
}

function checkLexical(version) {
  const { devDependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const names = ['lexical', ...Object.keys(devDependencies).filter(name => name.startsWith('@lexical/'))]
  checkEditor('lexical-headless', Object.fromEntries(names.map(name => [name, version])))
}

function checkMonaco() {
  checkEditor('monaco', monaco, cwd => {
    // This version has the editor and its features under other paths.
    const driver = join(cwd, 'test', 'system', 'editors', 'drivers', 'monaco.ts')
    const code = readFileSync(driver, 'utf8')
      .replace('monaco-editor/editor', 'monaco-editor/esm/vs/editor/editor.api.js')
      .replace('features/find/register', 'esm/vs/editor/contrib/find/browser/findController.js')
      .replace('features/linesOperations/register', 'esm/vs/editor/contrib/linesOperations/browser/linesOperations.js')
    writeFileSync(driver, code)
  })
}

// `npm run bench`: installs the other libraries, bundles the part that is named, and starts it. README.md lists the
// parts. Each runs in processes of its own, so that no benchmark runs on what another one compiled or left on the heap.

import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { ensureInstall, root } from '../scripts/ensure-install.mjs'
import { inOwnNetwork, whyNoOwnNetwork } from '../scripts/own-network.mjs'
import { runTs } from '../scripts/run-ts.mjs'
import { runAll } from './all.mjs'

const bench = join(root, 'bench')
const args = process.argv.slice(2)
const takesValue = ['--scale', '--seed', '--peer', '--rounds', '--kept', '--sizes', '--limit', '--against']
const names = args.filter((arg, i) => !arg.startsWith('-') && !takesValue.includes(args[i - 1] ?? ''))
const files = readdirSync(bench).filter(file => file.endsWith('.bench.ts') && names.some(name => file.includes(name)))

if (names[0] === 'postgres' && !args.includes('--against')) args.push('--against', '7355b2a')

ensureInstall()
if (args.includes('--check')) checkTypes()
else if (['store', 'load', 'rooms', 'growth', 'views', 'mixed', 'postgres'].includes(names[0]))
  await runProcesses(names[0])
else if (names[0] === 'costs') await runCosts()
else if (names[0] === 'aged') await runProcesses('growth/aged')
else if (names[0] === 'summary') await runSummary()
else if (['lines', 'bulk'].includes(names[0]))
  await runBundles([`${names[0]}/main.ts`], folder => [join(folder, 'main.mjs'), ...args])
else if (names[0] === 'all') process.exitCode = runAll(args.filter(arg => arg !== 'all'))
else if (['engines', 'tickets', 'scale', 'stalls', 'download'].includes(names[0]))
  process.exitCode = await runTs(`bench/${names[0]}/main.ts`, args)
else if (names[0] === 'buckets') await runBuckets()
else if (names[0] === 'editors') process.exitCode = await runTs('test/system/editors/bench.ts', args.slice(1))
else if (names[0] === 'datagrams') runDatagrams()
else if (files.length === 0) await runTable()
else await runFiles()

async function runFiles() {
  for (const file of files.sort()) {
    console.log(`\n${file}`)
    const status = await runTs(join('bench', file), [], undefined, ['--expose-gc'])
    if (status !== 0) process.exitCode = status
  }
}

async function runBuckets() {
  await (await import('../scripts/build/build.mjs')).ensureBuilt()
  const nodeArgs = ['--expose-gc', ...(process.env.MELDKIT_BENCH_NODE?.split(' ') ?? [])]
  process.exitCode = await runTs('bench/buckets/main.ts', args, root, nodeArgs, { isBuilt: true })
}

function runDatagrams() {
  const problem = whyNoOwnNetwork()
  if (problem !== undefined) throw new Error(problem)
  const command = inOwnNetwork([process.execPath, 'scripts/run-ts.mjs', 'bench/datagrams/main.ts', ...names.slice(1)])
  process.exitCode = spawnSync(...command, { cwd: root, stdio: 'inherit' }).status ?? 1
}

async function runTable() {
  await runBundles(['table.ts', 'worker.ts'], folder => [
    join(folder, 'table.mjs'),
    ...args,
    '--worker',
    join(folder, 'worker.mjs'),
  ])
}

async function runProcesses(part) {
  await runBundles([`${part}/main.ts`, `${part}/side.ts`], async folder => [
    join(folder, 'main.mjs'),
    ...args,
    '--side',
    join(folder, 'side.mjs'),
    ...(args.includes('--against') ? ['--earlier-side', await bundleEarlier(`${part}/side.ts`, folder)] : []),
  ])
}

/** The baseline is the last commit before these costs were cut. */
async function runCosts() {
  if (!args.includes('--against')) args.push('--against', '7355b2a')
  await runProcesses('costs')
}

/** The summary starts the processes of other parts. Each is bundled alone, as it is for its own part. */
async function runSummary() {
  if (names.length === 1 || names.includes('import')) await (await import('../scripts/build/build.mjs')).ensureBuilt()
  await runBundles(['summary/main.ts'], async folder => {
    const bundles = join(folder, 'parts')
    for (const file of ['worker.ts', 'summary/side.ts', 'store/side.ts', 'load/side.ts', 'rooms/side.ts'])
      await bundle([file], join(bundles, dirname(file)), join(bench, 'tsconfig.json'))
    return [join(folder, 'main.mjs'), ...args, '--bundles', bundles]
  })
}

/** Bundles a file with the source of the commit after `--against`, and returns the path of the bundle. */
async function bundleEarlier(file, folder) {
  const earlier = join(folder, 'earlier')
  mkdirSync(earlier)
  const commit = args[args.indexOf('--against') + 1]
  execFileSync('git', ['archive', '-o', join(earlier, 'files.tar'), commit, 'src', 'tsconfig.json'], { cwd: root })
  execFileSync('tar', ['-xf', 'files.tar'], { cwd: earlier })
  await bundle([file], earlier, join(earlier, 'tsconfig.json'))
  return join(earlier, 'side.mjs')
}

async function bundle(files, outdir, tsconfig) {
  const { build } = await import('esbuild')
  await build({
    absWorkingDir: root,
    entryPoints: files.map(file => join(bench, file)),
    outdir,
    outExtension: { '.js': '.mjs' },
    bundle: true,
    // An adapter and its library are a chunk of their own, loaded only by the processes that measure it.
    splitting: true,
    platform: 'node',
    format: 'esm',
    target: 'node20',
    tsconfig,
    packages: 'external',
    logLevel: 'warning',
  })
}

/** Bundles the files and runs Node with what `command` makes of the folder of the bundles. */
async function runBundles(files, command) {
  installPeers()
  const generated = join(bench, '.generated')
  mkdirSync(generated, { recursive: true })
  // Below bench/, so that the libraries are found from there.
  const folder = mkdtempSync(join(generated, 'run-'))
  try {
    await bundle(files, folder, join(bench, 'tsconfig.json'))
    process.exitCode = spawnSync(process.execPath, await command(folder), { cwd: root, stdio: 'inherit' }).status ?? 1
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

/** `npm run bench -- --check`: the types of all here, for which the libraries have to be installed. */
function checkTypes() {
  installPeers()
  const tsc = join(root, 'node_modules', 'typescript', 'bin', 'tsc')
  process.exitCode = spawnSync(process.execPath, [tsc, '-p', bench], { cwd: root, stdio: 'inherit' }).status ?? 1
}

/** Installs the other libraries, unless they match bench/package-lock.json. */
function installPeers() {
  const wanted = readPackages(join(bench, 'package-lock.json'))
  const record = join(bench, 'node_modules', '.package-lock.json')
  const found = existsSync(record) ? readPackages(record) : {}
  const isMissing = ([path, { version, optional }]) => path !== '' && !optional && found[path]?.version !== version
  if (!Object.entries(wanted).some(isMissing)) return
  console.log('bench: installing the libraries to compare with (once).')
  const shell = process.platform === 'win32'
  const { status } = spawnSync('npm', ['ci', '--no-audit', '--no-fund'], { cwd: bench, stdio: 'inherit', shell })
  if (status !== 0) process.exit(status ?? 1)
}

function readPackages(file) {
  return JSON.parse(readFileSync(file, 'utf8')).packages
}

// Runs the simulator's golden seeds on several JavaScript engines, and compares the hashes of their traces with the
// saved ones. Other Node versions are installed into .generated/. Chromium is used if it is installed. `--update` saves
// new hashes.

import { spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ensureInstall, root } from '../ensure-install.mjs'
import { installApart } from '../install-apart.mjs'
import { shareOf } from '../turns.mjs'

ensureInstall()

const golden = join(root, 'test/lab/simulate/golden-seeds.json')
const folder = join(root, '.generated', 'engines')
const program = join(folder, 'golden-seeds.mjs')
mkdirSync(folder, { recursive: true })

const { build } = await import('esbuild')
await build({
  absWorkingDir: root,
  entryPoints: [join(root, 'test/lab/simulate/golden-program.ts')],
  outfile: program,
  bundle: true,
  // The seeds use neither package, and a browser could not load them.
  external: ['immer', 'fast-check'],
  treeShaking: true,
  format: 'esm',
  target: 'es2022',
  tsconfig: join(root, 'tsconfig.json'),
  logLevel: 'warning',
})

const hashes = onNode(process.execPath)
if (process.argv.includes('--update')) {
  writeFileSync(golden, `${JSON.stringify(hashes, null, 2)}\n`)
  console.log(`${hashes.length} hashes written.`)
}
compare(`Node ${process.version}`, hashes)
for (const engine of shareOf('further engines', ['Node 22', 'Node 24', 'Chromium'])) {
  const version = engine.split(' ')[1]
  const path = version ? nodeOf(version) : (which('chromium') ?? which('chromium-browser'))
  if (path !== undefined) compare(engine, version ? onNode(path) : onChromium(path))
  else if (!version) console.log('Chromium: not installed, left out')
}

/** Prints the seeds whose traces differ, and fails the run if there are any. */
function compare(engine, found) {
  const expected = JSON.parse(readFileSync(golden, 'utf8'))
  const differing = expected.flatMap((hash, seed) => (hash === found[seed] ? [] : [seed]))
  const isSame = differing.length === 0 && found.length === expected.length
  console.log(
    `${engine}: ${isSame ? `all ${found.length} seeds match` : `seeds ${differing.slice(0, 10).join(', ')} differ`}`,
  )
  if (!isSame) process.exitCode = 1
}

function onNode(path) {
  return parse(path, spawnSync(path, [program], { encoding: 'utf8', maxBuffer: 1 << 26 }))
}

function onChromium(path) {
  const page = join(folder, 'golden-seeds.html')
  const code = readFileSync(program, 'utf8').replaceAll('</script', '<\\/script')
  writeFileSync(
    page,
    `<!doctype html><meta charset="utf-8"><pre id="out"></pre><script type="module">${code}</script>\n`,
  )
  const profile = join(folder, 'profile')
  const quiet = [
    '--no-first-run',
    '--disable-background-networking',
    '--disable-component-update',
    '--disable-sync',
    '--disable-quic',
  ]
  const options = [
    '--headless',
    '--no-sandbox',
    '--disable-gpu',
    ...quiet,
    `--user-data-dir=${profile}`,
    '--virtual-time-budget=600000',
  ]
  const run = spawnSync(path, [...options, '--dump-dom', `file://${page}`], {
    encoding: 'utf8',
    maxBuffer: 1 << 26,
    timeout: 120_000,
  })
  rmSync(profile, { recursive: true, force: true })
  const text = /<pre id="out">([^<]*)<\/pre>/.exec(run.stdout ?? '')?.[1] ?? ''
  return parse(path, { ...run, stdout: text })
}

function parse(path, { stdout, stderr, status }) {
  try {
    return JSON.parse(stdout ?? '')
  } catch {
    console.error(`${path} gave no hashes (exit ${status}): ${String(stderr).slice(0, 400)}`)
    process.exitCode = 1
    return []
  }
}

/**
 * Another Node, installed once for all checks; undefined where the registry cannot be reached or has none for this
 * machine.
 */
function nodeOf(version) {
  const name = `node-${process.platform}-${process.arch}`
  const modules = installApart('node', [`${name}@${version}`])
  if (modules !== undefined) return join(modules, name, 'bin', 'node')
  console.log(`Node ${version}: could not be installed, left out`)
  return undefined
}

function which(command) {
  const { status, stdout } = spawnSync('which', [command], { encoding: 'utf8' })
  return status === 0 ? stdout.trim() : undefined
}

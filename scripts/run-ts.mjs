// `node scripts/run-ts.mjs FILE [ARGUMENT…]` bundles a TypeScript file of the project and runs it. `meldkit` resolves
// to src/. docs/internals/toolchain.md compares this with tsx.

import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { ensureInstall, root } from './ensure-install.mjs'

/**
 * Runs `file` (relative to the project) in the folder `cwd`, and resolves to its exit code.
 *
 * With `isBuilt`, `meldkit` resolves to dist/ instead, which must be up to date.
 */
export async function runTs(file, args, cwd = root, nodeArgs = [], { isBuilt = false } = {}) {
  return bundled([file], ([outfile]) => run(outfile, args, cwd, nodeArgs), isBuilt ? ['meldkit'] : [])
}

/** Runs each file in its own process until one fails, and resolves to the last exit code. Calls `begin` before each. */
export async function runEachTs(files, begin) {
  return bundled(files, outfiles => {
    let status = 0
    for (let i = 0; i < files.length && status === 0; i++) {
      begin(files[i])
      status = run(outfiles[i], [], root, [])
    }
    return status
  })
}

function run(outfile, args, cwd, nodeArgs) {
  // Ctrl-C also reaches the program. This process waits for it to exit, and then removes the bundle.
  const stay = () => {}
  process.on('SIGINT', stay)
  const options = { cwd, stdio: 'inherit' }
  const { status } = spawnSync(process.execPath, ['--enable-source-maps', ...nodeArgs, outfile, ...args], options)
  process.off('SIGINT', stay)
  return status ?? 1
}

/** Resolves to the exports of `file` (relative to the project). `plugins` are those of esbuild. */
export function importTs(file, plugins = []) {
  return bundled([file], ([outfile]) => import(pathToFileURL(outfile).href), [], plugins)
}

async function bundled(files, use, external = [], plugins = []) {
  ensureInstall()
  // Below the project, so that packages left out of the bundle are found from there.
  const reports = join(root, '.generated')
  mkdirSync(reports, { recursive: true })
  const folder = mkdtempSync(join(reports, 'run-'))
  try {
    // Imported late, since this file is loaded before the packages are installed.
    const { build } = await import('esbuild')
    const names = files.map((_, i) => `main${i}`)
    await build({
      absWorkingDir: root,
      entryPoints: files.map((file, i) => ({ in: join(root, file), out: names[i] })),
      outdir: folder,
      outExtension: { '.js': '.mjs' },
      splitting: files.length > 1,
      bundle: true,
      platform: 'node',
      format: 'esm',
      target: 'node20',
      tsconfig: join(root, 'tsconfig.json'),
      packages: 'external',
      external,
      plugins,
      sourcemap: 'inline',
      // Node can read the sources from disk. Inlined, they would slow down each start.
      sourcesContent: false,
      logLevel: 'warning',
    })
    return await use(names.map(name => join(folder, `${name}.mjs`)))
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url))
  process.exitCode = await runTs(process.argv[2], process.argv.slice(3))

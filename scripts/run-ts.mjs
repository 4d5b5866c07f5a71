// Runs one TypeScript file: bundles it with what it imports from the project, where `meldkit` means src/ (tsconfig
// `paths`), and runs the bundle. Bundling takes some 50 ms; a loader such as tsx would name every closure at run time,
// which doubles the cost of code that makes many.

import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { root } from './ensure-install.mjs'

/** Runs `file` (relative to the project) in folder `cwd`, with options for Node itself, and gives its exit code. */
export async function runTs(file, args, cwd = root, nodeArgs = []) {
  return bundled([file], ([outfile]) => run(outfile, args, cwd, nodeArgs))
}

/**
 * Runs files one after another, each in a process of its own, until one fails; `begin` is called before each. Gives the
 * last exit code. They are bundled at once, which takes little longer than for one.
 */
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
  // Ctrl-C reaches the program as well, which ends in its way; then the bundle is removed here.
  const stay = () => {}
  process.on('SIGINT', stay)
  const options = { cwd, stdio: 'inherit' }
  const { status } = spawnSync(process.execPath, ['--enable-source-maps', ...nodeArgs, outfile, ...args], options)
  process.off('SIGINT', stay)
  return status ?? 1
}

/** What `file` (relative to the project) exports. */
export function importTs(file) {
  return bundled([file], ([outfile]) => import(pathToFileURL(outfile).href))
}

async function bundled(files, use) {
  // Below the project, so that packages left out of the bundle are found from there.
  const reports = join(root, '.generated')
  mkdirSync(reports, { recursive: true })
  const folder = mkdtempSync(join(reports, 'run-'))
  try {
    // Only here, since this file is loaded before the packages are installed.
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
      sourcemap: 'inline',
      // Node finds them where they are, and would read them at each start.
      sourcesContent: false,
      logLevel: 'warning',
    })
    return await use(names.map(name => join(folder, `${name}.mjs`)))
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

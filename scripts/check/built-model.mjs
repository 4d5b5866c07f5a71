// Runs schedules of the outbox model on dist/. Its lazy modules repeat code that src/ has only once.

import { spawnSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { build } from 'esbuild'
import { root } from '../ensure-install.mjs'

/** Throws if a schedule goes wrong. `fileOf` finds an entry point, and `lazy` is the folder of its lazy modules. */
export async function checkBuiltModel({ fileOf, lazy }, schedules) {
  // Virtual time does not wait for files.
  const imports = readdirSync(lazy).map(name => `await import(${JSON.stringify(pathToFileURL(join(lazy, name)).href)})`)
  const toDist = ({ onResolve }) =>
    onResolve({ filter: /^meldkit\b/ }, ({ path }) => ({
      path: pathToFileURL(fileOf(path)).href,
      external: true,
    }))
  // Below the project, so that other packages are found.
  const outfile = join(root, '.generated', 'model.mjs')
  await build({
    entryPoints: [join(root, 'test', 'system', 'outbox-model', 'soak.ts')],
    outfile,
    bundle: true,
    format: 'esm',
    platform: 'node',
    packages: 'external',
    tsconfigRaw: {},
    plugins: [{ name: 'to-dist', setup: toDist }],
    banner: { js: imports.join('\n') },
    logLevel: 'error',
  })
  const { status, stdout, stderr } = spawnSync(process.execPath, [outfile, '--count', `${schedules}`], {
    encoding: 'utf8',
  })
  if (status !== 0) throw new Error(`The outbox model fails on the built package:\n${stdout.slice(-3000)}${stderr}`)
}

// Bundles a test program for Node. The file is inside the project, so that its packages resolve.

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { build } from 'esbuild'

/** Bundles `<name>.ts` of this folder and returns its path. The file is deleted when this process exits. */
export async function program(name: string): Promise<string> {
  const root = process.cwd()
  const outfile = join(root, '.generated', `${name}-${process.pid}.mjs`)
  await build({
    absWorkingDir: root,
    entryPoints: [join(root, 'test', 'system', 'processes', 'support', `${name}.ts`)],
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    target: 'node20',
    tsconfig: join(root, 'tsconfig.json'),
    packages: 'external',
    sourcemap: 'inline',
    // Each start of the program would read them.
    sourcesContent: false,
    logLevel: 'silent',
  })
  process.once('exit', () => rmSync(outfile, { force: true }))
  return outfile
}

// Bundles the stores of release 0.3 from the history of this repository.

import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'
import * as meldkit from 'meldkit'
import { undoOf } from 'meldkit/edit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'

/** The exports that a store needs from its release. */
export type Release = typeof meldkit & { open: typeof open; undoOf: typeof undoOf; memoryStorage: typeof memoryStorage }
export const current: Release = { ...meldkit, open, undoOf, memoryStorage }

const root = fileURLToPath(new URL('../..', import.meta.url))
const entries = ['meldkit', 'meldkit/store', 'meldkit/storage/memory']

export async function lastRelease(): Promise<Release> {
  // Below the project, so that its dependencies resolve.
  mkdirSync(join(root, '.generated'), { recursive: true })
  const folder = mkdtempSync(join(root, '.generated', 'release-'))
  try {
    execFileSync('git', ['archive', '-o', join(folder, 'files.tar'), '7355b2a', 'src', 'tsconfig.json'], { cwd: root })
    execFileSync('tar', ['-xf', 'files.tar'], { cwd: folder })
    const contents = [...entries.map(entry => `export * from '${entry}'`), "export { undoOf } from 'meldkit/edit'"]
    const { outputFiles } = await build({
      stdin: { contents: contents.join('\n'), resolveDir: folder },
      tsconfig: join(folder, 'tsconfig.json'),
      ...{ bundle: true, write: false, platform: 'node', format: 'cjs' },
    })
    const module = { exports: {} }
    new Function('module', outputFiles[0]!.text)(module)
    return module.exports as Release
  } finally {
    rmSync(folder, { recursive: true })
  }
}

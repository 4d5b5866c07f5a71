// Builds the package before it is packed: npm and pnpm run this as `prepare` and `prepack`, for a tarball as for a git URL.
//
// They run `prepare` also after `npm ci` in a checkout, which must not take longer for it: only when npm packs the folder does it
// say in `npm_package_resolved` which one. Some run both scripts, or the first one twice; the second time there is nothing to build.

import { existsSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { build } from './build.mjs'
import { ensureInstall, root } from './ensure-install.mjs'

const { npm_lifecycle_event, npm_package_resolved } = process.env
const isPacked = npm_lifecycle_event === 'prepack' || npm_package_resolved !== undefined
if (isPacked) {
  // May run this script by `npm ci`, which then has built.
  ensureInstall()
  if (!isBuilt()) await build()
}

/** Is dist/ newer than all that it is made from? */
function isBuilt() {
  const dist = join(root, 'dist')
  if (!existsSync(dist)) return false
  const sources = readdirSync(join(root, 'src'), { recursive: true }).map(path => join('src', path))
  const others = [
    'package.json',
    'tsconfig.json',
    'tsconfig.build.json',
    'tsup.config.ts',
    'scripts/build.mjs',
    'scripts/entries.mjs',
    'scripts/common-js.cjs',
  ]
  const built = statSync(dist).mtimeMs
  return ['src', ...sources, ...others].every(path => statSync(join(root, path)).mtimeMs < built)
}

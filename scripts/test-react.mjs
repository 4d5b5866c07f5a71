// `npm run test:react`: the tests of the hooks with React 18, since `npm test` runs them with the React that the
// project has.

import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { ensureInstall, root } from './ensure-install.mjs'
import { installApart } from './install-apart.mjs'

ensureInstall()

const modules = installApart('react', ['react@18.3.1', 'react-dom@18.3.1'])
if (modules === undefined) {
  console.error('React 18 could not be installed. Is the package registry reachable?')
  process.exit(1)
}
const vitest = join(root, 'node_modules', 'vitest', 'vitest.mjs')
const env = { ...process.env, MELDKIT_REACT: modules }
process.exitCode =
  spawnSync(process.execPath, [vitest, 'run', 'test/react'], { cwd: root, env, stdio: 'inherit' }).status ?? 1

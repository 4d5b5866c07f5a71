// Runs programs/bare.cjs with the package that `folder` has installed.

import { execFileSync } from 'node:child_process'
import { join } from 'node:path'

export function checkBare({ folder }) {
  execFileSync(process.execPath, [join(folder, 'bare.cjs')], { stdio: 'inherit', timeout: 120_000 })
}

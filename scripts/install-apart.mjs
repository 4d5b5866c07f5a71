// Packages that the project itself cannot have, such as an older version of one that it has: each set is installed
// once, into a folder of .generated/.

import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { root, runNpm } from './ensure-install.mjs'

/** The node_modules that has the packages (`name@version`); undefined where the registry cannot be reached. */
export function installApart(name, packages) {
  const folder = join(
    root,
    '.generated',
    `${name}-${createHash('sha256').update(packages.join()).digest('hex').slice(0, 12)}`,
  )
  const modules = join(folder, 'node_modules')
  if (existsSync(modules)) return modules
  // An installation that was interrupted must not pass for a complete one. Two checks may install at the same time.
  mkdirSync(dirname(folder), { recursive: true })
  const under = mkdtempSync(`${folder}.new-`)
  // Packages that depend on a listed one get the listed version too.
  const overrides = Object.fromEntries(packages.map(spec => spec.split(/(?<!^)@/)))
  writeFileSync(join(under, 'package.json'), JSON.stringify({ overrides }))
  const flags = ['--no-save', '--silent', '--ignore-scripts', '--no-audit']
  const status = runNpm(['install', ...flags, '--prefix', under, ...packages])
  try {
    if (status === 0) renameSync(under, folder)
  } catch (error) {
    if (!existsSync(modules)) throw error
  } finally {
    rmSync(under, { recursive: true, force: true })
  }
  return existsSync(modules) ? modules : undefined
}

// Packs what would be published, and unpacks it where a program below `folder` finds it as an installed package.

import { spawnSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { root, runNpm } from '../ensure-install.mjs'

/** The most that the package may weigh, in bytes: as it is downloaded, and as it is installed. */
const limits = { packed: 4_435_000, unpacked: 15_950_000 }

/** The tarball in the emptied `folder`, the unpacked package, and its name and entry points. */
export function packInto(folder) {
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  if (runNpm(['pack', '--silent', '--pack-destination', folder]) !== 0) throw new Error('npm pack failed.')
  const tarball = join(folder, readdirSync(folder)[0])
  const { name, exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  // Below a folder named node_modules the unpacked package is what its name resolves to.
  const installed = join(folder, 'node_modules', name)
  mkdirSync(installed, { recursive: true })
  const { status } = spawnSync('tar', ['-xzf', tarball, '-C', installed, '--strip-components=1'], { stdio: 'inherit' })
  if (status !== 0) throw new Error(`${tarball} cannot be unpacked.`)
  return { tarball, installed, name, entries: Object.keys(exports).map(subpath => name + subpath.slice(1)) }
}

/** Throws an error if the package weighs more than its limits, and returns its sizes as text. */
export function checkSize({ tarball, installed }) {
  const files = readdirSync(installed, { recursive: true }).map(path => statSync(join(installed, path)))
  const sizes = {
    packed: statSync(tarball).size,
    unpacked: files.reduce((sum, file) => sum + (file.isFile() ? file.size : 0), 0),
  }
  for (const [state, size] of Object.entries(sizes)) {
    if (size <= limits[state]) continue
    const most = `The package has ${kilobytes(size)} ${state}, and may have ${kilobytes(limits[state])}.`
    throw new Error(`${most} \`npm pack --dry-run\` lists the size of each file.`)
  }
  return `${kilobytes(sizes.packed)} packed, ${kilobytes(sizes.unpacked)} unpacked`
}

const kilobytes = size => `${Math.ceil(size / 1000)} KB`

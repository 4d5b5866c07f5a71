// Part of install.mjs: a pnpm workspace in which one package has a peer dependency of Meldkit, and so its own copy.

import assert from 'node:assert/strict'
import { cpSync, mkdirSync, readdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { buildSync } from 'esbuild'
import { root } from '../ensure-install.mjs'

const { version, devDependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
const exported = ['', '/store', '/edit', '/testing'].map(path => `export * from 'meldkit${path}'\n`).join('')

/** Installs the workspace into `folder`, and runs the programs of scripts/workspace/. `node` runs Node there. */
export function checkWorkspace(folder, tarball, pnpm, node) {
  const at = path => join(folder, path)
  for (const name of ['shared', 'server']) {
    mkdirSync(at(name), { recursive: true })
    writeFileSync(at(`${name}/package.json`), JSON.stringify({ name, dependencies: { meldkit: `file:${tarball}` } }))
    writeFileSync(at(`${name}/meldkit.mjs`), exported)
  }
  writeFileSync(at('package.json'), '{ "private": true }')
  writeFileSync(at('pnpm-workspace.yaml'), 'packages: [shared, server]\n')
  node(pnpm, 'install')
  node(pnpm, '--filter', 'server', 'add', `pg@${devDependencies.pg}`)
  const [shared, server] = ['shared', 'server'].map(name => realpathSync(at(`${name}/node_modules/meldkit`)))
  assert.notEqual(shared, server, 'pnpm has installed one copy, so this check would prove nothing.')

  // Frameworks bundle the package for pages, and load it again for their server.
  const bundle = { entryPoints: [at('shared/meldkit.mjs')], bundle: true, minify: true, splitting: true, format: 'esm' }
  buildSync({ ...bundle, outdir: at('bundle'), outExtension: { '.js': '.mjs' }, external: ['node:*'] })
  installNextVersion(shared, at('next'))

  cpSync(join(root, 'scripts', 'workspace'), folder, { recursive: true })
  node('same-version.mjs', 'shared', 'server')
  node('same-version.mjs', 'bundle', 'server')
  node('same-version.mjs', 'server', 'bundle')
  node('other-version.mjs', version)
}

/** Copies an installed package with its dependencies, and changes the version in its code. */
function installNextVersion(installed, project) {
  cpSync(join(installed, '..'), join(project, 'node_modules'), { recursive: true, dereference: true })
  writeFileSync(join(project, 'meldkit.mjs'), exported)
  const code = join(project, 'node_modules/meldkit/dist/node/shared')
  for (const file of readdirSync(code).map(name => join(code, name)))
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll(version, '99.0.0'))
}

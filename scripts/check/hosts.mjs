// `node scripts/check/hosts.mjs [NAME…]`: runs the packed package in the tools that applications use. The names are the
// keys of `checks`. `react-native` runs only if it is named, because Babel takes longer than the rest.

import assert from 'node:assert/strict'
import { cpSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { root } from '../ensure-install.mjs'
import { checkBare } from '../hosts/bare.mjs'
import { checkJest } from '../hosts/jest.mjs'
import { checkImportMap, checkVite } from '../hosts/pages.mjs'
import { checkReactNative } from '../hosts/react-native.mjs'
import { installApart } from '../install-apart.mjs'
import { shareOf } from '../turns.mjs'
import { packInto } from './pack.mjs'

const usual = { jest: checkJest, bare: checkBare, vite: checkVite, 'import-map': checkImportMap }
const checks = { ...usual, 'react-native': checkReactNative }
const names = process.argv.length > 2 ? process.argv.slice(2) : shareOf('hosts', Object.keys(usual))
for (const name of names)
  assert.ok(name in checks, `There is no check "${name}". Use ${Object.keys(checks).join(', ')}.`)
if (names.length === 0) process.exit(0)

const packages = [
  'jest@30.5.2',
  'jest-environment-jsdom@30.5.2',
  'vite@7.3.8',
  'rollup@4.60.4',
  '@babel/core@7.29.21',
  '@react-native/babel-preset@0.89.1',
]
const modules = installApart('hosts', packages)
assert.ok(modules, `Cannot install ${packages.join(', ')}. Is the package registry reachable?`)
const tools = createRequire(join(modules, 'tools.js'))

// Programs in this folder find Immer and the optional peers in the project's node_modules.
const folder = join(root, '.generated/hosts-app')
const { installed } = packInto(folder)
cpSync(join(root, 'scripts/hosts/programs'), folder, { recursive: true })
// Without files of its own, the project's would resolve `meldkit` to dist/ or src/.
for (const file of ['package.json', 'tsconfig.json']) writeFileSync(join(folder, file), '{}')

for (const name of names) {
  const startMs = performance.now()
  await checks[name]({ folder, installed, tools })
  console.log(`${name}: ok, ${Math.round((performance.now() - startMs) / 1000)} s`)
}

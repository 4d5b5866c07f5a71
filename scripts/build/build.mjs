// `npm run build`: makes dist/, which users import, for the entry points of scripts/entries.mjs.
//
// - The code is published as ES modules (scripts/build/link.mjs), for bundlers and for Node (*.node.js, dist/node/).
//   `require` gets the same modules (scripts/build/common-js.cjs), so that a program that uses both has one copy of
//   each class.
// - The declarations are published once, as CommonJS: an ES module may import those, and TypeScript before 5.8 refuses
//   the opposite.

import { spawnSync } from 'node:child_process'
import {
  appendFileSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { ensureInstall, root } from '../ensure-install.mjs'
import { distName, entries, mapEntries, moved, nodeName } from '../entries.mjs'

const declarations = join(root, '.generated', 'declarations')
/** Becomes dist/ once it is complete. */
const output = join(root, '.generated', 'dist')

/** Builds unless dist/ is up to date. */
export async function ensureBuilt() {
  // `npm ci` may already build, through scripts/build/prepare.mjs.
  ensureInstall()
  if (!isBuilt()) await build()
}

/** True if dist/ is newer than all of its sources. */
function isBuilt() {
  const dist = join(root, 'dist')
  if (!existsSync(dist)) return false
  const sources = ['src', 'scripts/build'].flatMap(folder =>
    readdirSync(join(root, folder), { recursive: true }).map(path => join(folder, path)),
  )
  const others = ['package.json', 'tsconfig.json', 'tsconfig.build.json', 'tsup.config.ts', 'scripts/entries.mjs']
  const built = statSync(dist).mtimeMs
  return ['src', ...sources, ...others].every(path => statSync(join(root, path)).mtimeMs < built)
}

async function build() {
  ensureInstall()
  rmSync(output, { recursive: true, force: true })
  writeDeclarations()
  await Promise.all([writeCode(), bundleDeclarations()])
  writeOtherFormats()
  writeLicenses()
  rmSync(join(root, 'dist'), { recursive: true, force: true })
  renameSync(output, join(root, 'dist'))
}

async function writeCode() {
  const { link } = await import('./link.mjs')
  for (const [path, text] of await link()) {
    const file = join(output, path)
    mkdirSync(dirname(file), { recursive: true })
    if (path === 'cli.js') writeFileSync(file, `#!/usr/bin/env node\n${text}`, { mode: 0o755 })
    else writeFileSync(file, text)
  }
}

/** Writes one declaration file for each source, with the native compiler. */
function writeDeclarations() {
  rmSync(declarations, { recursive: true, force: true })
  const compiler = join(root, 'node_modules', 'typescript-native', 'bin', 'tsc')
  const options = ['--noEmit', 'false', '--declaration', '--emitDeclarationOnly', '--rootDir', 'src']
  const args = [compiler, '-p', 'tsconfig.build.json', ...options, '--outDir', declarations]
  const { status } = spawnSync(process.execPath, args, { cwd: root, stdio: 'inherit' })
  if (status !== 0) throw new Error('The declarations cannot be made, see above.')
}

/** Bundles the declarations that entry points export, and drops the rest. */
async function bundleDeclarations() {
  const [{ rollup }, { dts }] = await Promise.all([import('rollup'), import('rollup-plugin-dts')])
  const input = mapEntries((name, source) => [
    distName(name),
    join(declarations, source.replace(/^src\/(.*)\.ts$/, '$1.d.ts')),
  ])
  // Bundling would drop the marks of the moved names, so these are added afterwards. Inferred types may still refer to
  // the whole file.
  const shown = readFileSync(input.index, 'utf8').replace(/^\/\*\* @deprecated .*\nexport \* from .*\n/gm, '')
  input.index = join(dirname(input.index), 'index-shown.d.ts')
  writeFileSync(input.index, shown)
  const bundle = await rollup({
    input,
    external: id => /^[\w@]/.test(id),
    plugins: [dts({ tsconfig: join(root, 'tsconfig.build.json') })],
  })
  const chunkFileNames = ({ name }) => `shared/${name.replace(/\.d$/, '')}.d.cts`
  const { output: files } = await bundle.write({ dir: output, entryFileNames: '[name].d.cts', chunkFileNames })
  await bundle.close()
  appendFileSync(join(output, 'index.d.cts'), deprecatedExports(files))
}

/**
 * Re-exports the names of all moved entry points. TypeScript ignores a mark on a statement, so each name gets one.
 * A name that several entry points export is re-exported from the first, and its mark names them all.
 */
function deprecatedExports(files) {
  const namesOf = entry => files.find(({ fileName }) => fileName === `${distName(entry)}.d.cts`).exports
  const statements = moved.map(entry => {
    const lines = namesOf(entry).flatMap(name => {
      const homes = moved.filter(other => namesOf(other).includes(name))
      const mark = `@deprecated Import it from ${homes.map(home => `\`${home}\``).join(' or ')}.`
      return homes[0] === entry ? [`  /** ${mark} */\n  ${name},\n`] : []
    })
    return `export {\n${lines.join('')}} from './${distName(entry)}.cjs';\n`
  })
  return statements.join('')
}

/** The build bundles these packages, so that users need not install them. */
const bundled = ['markdown-it-footnote']

function writeLicenses() {
  const notice = name => `${name}\n\n${readFileSync(join(root, 'node_modules', name, 'LICENSE'), 'utf8')}`
  writeFileSync(join(output, 'THIRD-PARTY-LICENSES.txt'), bundled.map(notice).join('\n'))
}

function writeOtherFormats() {
  const write = (file, text) => writeFileSync(join(output, file), text)
  copyFileSync(join(root, 'scripts', 'build', 'common-js.cjs'), join(output, 'shared', 'common-js.cjs'))
  for (const entry of Object.keys(entries)) {
    const name = distName(entry)
    const file = `./${name.split('/').at(-1)}`
    for (const path of [name, nodeName(entry)]) {
      const loader = `${'../'.repeat(path.split('/').length - 1) || './'}shared/common-js.cjs`
      // The inner `require` is spelled out for bundlers.
      write(
        `${path}.cjs`,
        `module.exports = require('${loader}')(() => require('./${basename(path)}.js'), '${path}.js')\n`,
      )
    }
    // fast-check and the editors declare their classes once for each module system, and the two do not mix. So ES
    // modules need their own import of them.
    const types = readFileSync(join(output, `${name}.d.cts`), 'utf8')
    const isTwofold = name.startsWith('editor/') || /^import .* from '(fast-check|prosemirror-model|yjs)'/m.test(types)
    write(`${name}.d.ts`, isTwofold ? types : `export * from '${file}.cjs'\n`)
    // Yjs has types only as an ES module, which TypeScript before 5.8 imports into CommonJS only on request.
    const fromYjs = `import type $1 from 'yjs' with { 'resolution-mode': 'import' }`
    write(`${name}.d.cts`, types.replace(/^import (.*) from 'yjs'/m, fromYjs))
  }
  // Marks the hooks as client code for React frameworks. Bundling would drop this directive.
  for (const file of ['react.js', 'react.cjs', 'react.node.js', 'react.node.cjs'])
    write(file, `'use client'\n${readFileSync(join(output, file), 'utf8')}`)
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await build()

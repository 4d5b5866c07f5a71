// Part of `npm run check:package`: the installed package has the examples that its pages name, and its starter runs.

import assert from 'node:assert/strict'
import { execSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, readdirSync, readFileSync } from 'node:fs'
import { delimiter, dirname, join } from 'node:path'
import { root } from '../ensure-install.mjs'
import { importTs } from '../run-ts.mjs'

/** These examples use the project's scripts and sources, so they only run in a clone. */
const needsClone = /^examples\/(flights|redis)\//

/** Returns the examples that `pages` name and the package lacks, and the imports of examples that leave the package. */
export function exampleProblems(installed, pages) {
  const read = path => readFileSync(join(installed, path), 'utf8')
  const has = path => existsSync(join(installed, path))
  const missing = pages.flatMap(page =>
    [...read(page).matchAll(/\bexamples\/[\w./-]*[\w/]/g)]
      .filter(([path]) => !has(path))
      .map(([path]) => `${page} names ${path}, which the package does not have.`),
  )
  const sources = readdirSync(join(installed, 'examples'), { recursive: true })
    .map(path => `examples/${path.replaceAll('\\', '/')}`)
    .filter(path => /\.(tsx?|vue|svelte)$/.test(path) && !needsClone.test(path))
  const unresolved = sources.flatMap(source =>
    [...read(source).matchAll(/^(?:import |(?:import|export|\}) [^'\n]*from )'(\.[^']*)'$/gm)]
      .filter(([, path]) => !['', '.ts', '.tsx'].some(ending => has(join(dirname(source), path + ending))))
      .map(([, path]) => `${source} imports ${path}, which the package does not have.`),
  )
  return [...missing, ...unresolved]
}

/**
 * Copies the starter out of the package, runs the commands of its `npm start`, and requests its page. Below `folder` it
 * finds the installed package, and this project's packages stand in for its other dependencies.
 */
export async function tryStarter(installed, folder) {
  const copy = join(folder, 'starter')
  cpSync(join(installed, 'examples', 'starter'), copy, { recursive: true })
  for (const name of ['build', 'data', 'node_modules'])
    assert.ok(!existsSync(join(copy, name)), `The package must not include examples/starter/${name}.`)
  const manifestIn = path => JSON.parse(readFileSync(join(path, 'package.json'), 'utf8'))
  const { dependencies, scripts } = manifestIn(copy)
  assert.equal(dependencies.meldkit, `^${manifestIn(installed).version}`, 'The starter must depend on this version.')

  const [port] = await (await importTs('scripts/servers/ports.ts')).freePorts(1)
  const PATH = `${join(root, 'node_modules', '.bin')}${delimiter}${process.env.PATH}`
  const options = { cwd: copy, env: { ...process.env, PATH, PORT: `${port}` } }
  const [build, main] = scripts.start.split(' && node ')
  execSync(build, { ...options, stdio: 'pipe' })
  const server = spawn(process.execPath, [main], { ...options, stdio: ['ignore', 'pipe', 'inherit'] })
  const exit = once(server, 'exit')
  try {
    await Promise.race([once(server.stdout, 'data'), exit])
    for (const path of ['/', '/page.js']) {
      const { status } = await fetch(`http://127.0.0.1:${port}${path}`)
      assert.equal(status, 200, `The starter does not serve ${path}.`)
    }
  } finally {
    server.kill('SIGKILL')
    await exit
  }
}

// A copy of the starter as a new user gets it: out of the tarball, outside of this project, with its own packages.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { packInto } from '../../../scripts/check/pack.mjs'
import { runNpm } from '../../../scripts/ensure-install.mjs'

/** Installs the starter below `folder`, and returns its path. */
export function install(folder: string): string {
  const { tarball, installed } = packInto(join(folder, 'packed'))
  const shop = join(folder, 'shop')
  cpSync(join(installed, 'examples/starter'), shop, { recursive: true })
  expect(['build', 'data', 'node_modules'].filter(name => existsSync(join(shop, name)))).toEqual([])
  const manifestIn = (path: string) => JSON.parse(readFileSync(join(path, 'package.json'), 'utf8'))
  expect(manifestIn(shop).dependencies.meldkit).toBe(`^${manifestIn(installed).version}`)
  expect(runNpm(['install', '--loglevel=error', '--prefer-offline', '--no-audit', tarball], { cwd: shop })).toBe(0)
  return shop
}

/** Runs an npm script until the server listens. Returns a function that kills it, as the end of the test does. */
export async function run(shop: string, script: string, variables: object): Promise<() => Promise<unknown>> {
  // With vitest's NODE_ENV, Vite would not build for production.
  const env = { ...process.env, NODE_ENV: undefined, ...variables }
  const child = spawn('npm', ['run', script], { cwd: shop, env, detached: true, stdio: ['ignore', 'pipe', 'inherit'] })
  const closed = once(child, 'close')
  function kill(): Promise<unknown> {
    if (child.exitCode === null && child.signalCode === null) process.kill(-child.pid!, 'SIGKILL')
    return closed
  }
  onTestFinished(async () => void (await kill()))
  let output = ''
  await new Promise<void>((resolve, reject) => {
    child.stdout.on('data', text => {
      output += text
      if (output.includes('Sign in as')) resolve()
    })
    closed.then(() => reject(new Error(`npm run ${script} has ended:\n${output}`)), reject)
  })
  return kill
}

/** Replaces text in a file until the test ends. */
export function edit(file: string, from: string, to: string): void {
  const original = readFileSync(file, 'utf8')
  expect(original).toContain(from)
  writeFileSync(file, original.replace(from, to))
  onTestFinished(() => writeFileSync(file, original))
}

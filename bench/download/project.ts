/** Builds the starter with one version of Meldkit, and runs its server. */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { build as esbuild } from 'esbuild'
import { build as vite } from 'vite'

/** Unpacks a commit below `folder`, where it finds this project's packages. */
export function checkOut(commit: string, folder: string): string {
  mkdirSync(folder, { recursive: true })
  execFileSync('git', ['archive', '-o', join(folder, 'files.tar'), commit])
  execFileSync('tar', ['-xf', 'files.tar'], { cwd: folder })
  return folder
}

/** The linker of a version writes its code. The rest of its build would reinstall packages, and make declarations. */
const linking = `
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { link } from './scripts/build/link.mjs'
for (const [path, text] of await link()) {
  const file = join(process.env.DIST, path)
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, text)
}`

/** Builds the starter of the project in `source` into `folder`, with that project's Meldkit. */
export async function buildStarter(source: string, folder: string): Promise<void> {
  const installed = join(folder, 'node_modules', 'meldkit')
  cpSync(join(source, 'examples/starter'), folder, {
    recursive: true,
    filter: path => !/\/(node_modules|data)$/.test(path),
  })
  cpSync(join(source, 'package.json'), join(installed, 'package.json'))
  const env = { ...process.env, DIST: join(installed, 'dist') }
  execFileSync(process.execPath, ['--input-type=module', '-e', linking], { cwd: source, env })
  appendFileSync(join(folder, 'page/client.ts'), 'Object.assign(globalThis, { client })\n')
  // This is the starter's own configuration, without its plug-ins for hot reloading and for the service worker.
  const output = { codeSplitting: { groups: [{ name: 'react', test: /node_modules.react/ }] } }
  await vite({
    root: join(folder, 'page'),
    configFile: false,
    logLevel: 'error',
    build: { outDir: '../build', emptyOutDir: true, sourcemap: 'hidden', rolldownOptions: { output } },
  })
  // This project does not install `compression`. The sizes come from the files.
  writeFileSync(join(folder, 'compression.js'), 'export default () => (request, response, next) => next()\n')
  await esbuild({
    absWorkingDir: folder,
    entryPoints: ['server.ts'],
    outfile: 'server.js',
    bundle: true,
    platform: 'node',
    format: 'esm',
    packages: 'external',
    alias: { compression: './compression.js' },
  })
}

async function freePort(): Promise<number> {
  const probe = createServer()
  await once(probe.listen(0, '127.0.0.1'), 'listening')
  const { port } = probe.address() as AddressInfo
  await once(probe.close(), 'close')
  return port
}

/** Runs `use` while the server of a built starter listens. */
export async function withServer<Result>(folder: string, use: (origin: string) => Promise<Result>): Promise<Result> {
  const port = await freePort()
  const env = { ...process.env, PORT: String(port), PASSWORD: 'open sesame' }
  const server = spawn(process.execPath, ['server.js'], { cwd: folder, env, stdio: ['ignore', 'pipe', 'inherit'] })
  const closed = once(server, 'close')
  try {
    await listening(server)
    return await use(`http://127.0.0.1:${port}`)
  } finally {
    server.kill('SIGKILL')
    await closed
  }
}

const listening = (server: ChildProcess): Promise<void> =>
  new Promise((resolve, reject) => {
    server.stdout?.on('data', text => String(text).includes('Sign in as') && resolve())
    server.on('close', () => reject(new Error('The server of the starter has ended.')))
  })

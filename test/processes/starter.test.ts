// The starter project in Chromium: a copy of it, started by its own `npm start`, with this project's packages in place of an install.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { build } from 'esbuild'
import { chromium as engine, type Page } from 'playwright'
import { expect, onTestFinished, test } from 'vitest'
// @ts-expect-error A script, which has no types.
import { chromium } from '../../scripts/chromium.mjs'
import { distName, entries } from '../../scripts/entries.mjs'
import { freePorts } from '../../scripts/servers/ports'
import { root } from '../support/source'

const files = ['index.html', 'page.tsx', 'schema.ts', 'server.ts', 'package.json', 'tsconfig.json']
const read = (file: string): string => readFileSync(join(root, 'examples/starter', file), 'utf8')

test('its server, schema and page have less than 200 lines', () => {
  expect(files.slice(0, 4).map(read).join('').split('\n').length).toBeLessThan(200)
})

/** Copies the starter, and builds the entry points that it imports: dist/ may be in the making. */
async function install(): Promise<string> {
  const folder = join(root, '.generated', `starter-${process.pid}`)
  const installed = join(folder, 'node_modules', 'meldkit')
  mkdirSync(installed, { recursive: true })
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  for (const file of files) cpSync(join(root, 'examples/starter', file), join(folder, file))
  cpSync(join(root, 'package.json'), join(installed, 'package.json'))
  const used = Object.entries(entries).filter(([name]) => files.some(file => read(file).includes(`from '${name}'`)))
  const entryPoints = Object.fromEntries(used.map(([name, source]) => [distName(name), join(root, source)]))
  await build({
    entryPoints,
    outdir: join(installed, 'dist'),
    bundle: true,
    splitting: true,
    format: 'esm',
    target: 'es2022',
    packages: 'external',
    logLevel: 'error',
  })
  return folder
}

const isMissing = chromium === undefined && process.env.REQUIRE_BROWSER !== '1'

test.skipIf(isMissing || process.platform === 'win32')(
  'two users and a guest share notes, and the server restarts',
  { timeout: 300_000 },
  async () => {
    const [folder, [port]] = await Promise.all([install(), freePorts(1)])
    const env = {
      ...process.env,
      PORT: `${port}`,
      PATH: `${join(root, 'node_modules/.bin')}${delimiter}${process.env.PATH}`,
    }
    async function start(command: string): Promise<ChildProcess> {
      const child = spawn(command.replace(/node (\S+)$/, 'exec node $1'), { cwd: folder, env, shell: true })
      onTestFinished(() => void child.kill('SIGKILL'))
      await once(child.stdout, 'data')
      return child
    }
    const server = await start(JSON.parse(read('package.json')).scripts.start)
    const browser = await engine.launch({ executablePath: chromium })
    onTestFinished(() => browser.close())
    const errors: unknown[] = []
    const says = (page: Page, text: string) => expect.poll(() => page.locator('main').innerText()).toContain(text)
    async function visit(user?: string, room = 'kitchen'): Promise<Page> {
      const page = await browser.newPage()
      page.on('pageerror', error => errors.push(error))
      await page.goto(`http://127.0.0.1:${port}/?room=${room}`)
      if (user === undefined) return page
      await page.fill('[name=user]', user)
      await page.fill('[name=password]', 'open sesame')
      await page.click('button')
      await says(page, 'Sign out')
      return page
    }
    const [ann, bob, guest] = await Promise.all([visit('Ann'), visit('Bob'), visit()])
    await says(guest, 'Here: Ann, Bob')
    await ann.fill('textarea', 'green tea')
    await expect.poll(() => guest.inputValue('textarea')).toBe('green tea')
    expect([await guest.isEditable('textarea'), await guest.isEnabled('[name=item]')]).toEqual([false, false])
    for (let i = 0; i <= 10; i++) {
      await bob.fill('[name=item]', `item ${i}`)
      await bob.press('[name=item]', 'Enter')
    }
    await says(bob, 'The list is full')
    await says(guest, 'item 9')
    await bob.click('text=Buy one')
    await says(guest, 'Stock: 4')

    server.kill('SIGTERM')
    await once(server, 'exit')
    await says(guest, 'Stock: checking')
    await ann.fill('textarea', 'green tea, offline')
    await start('node build/server.js')
    await says(guest, 'Stock: 4')
    await expect.poll(() => guest.inputValue('textarea')).toBe('green tea, offline')
    await says(await visit(undefined, 'cellar'), 'there is no such room')
    expect(errors).toEqual([])
  },
)

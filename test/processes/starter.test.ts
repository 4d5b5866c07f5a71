// The starter project in Chromium: a copy of it, started by its own `npm start`, with this project's packages in place
// of an install.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { build } from 'esbuild'
import { type BrowserContext, chromium as engine, type Page, type WebSocketRoute } from 'playwright'
import { expect, onTestFinished, test } from 'vitest'
import { chromium, launchOptions } from '../../scripts/chromium.mjs'
import { distName, entries } from '../../scripts/entries.mjs'
import { freePorts } from '../../scripts/servers/ports'
import { root } from '../support/source'

const files = ['index.html', 'page.tsx', 'actions.ts', 'schema.ts', 'server.ts', 'package.json', 'tsconfig.json']
const read = (file: string): string => readFileSync(join(root, 'examples/starter', file), 'utf8')

test('its server, schema, actions and page have less than 250 lines', () => {
  expect(files.slice(0, 5).map(read).join('').split('\n').length).toBeLessThan(250)
})

/** Copies the starter, and builds the entry points that it imports: dist/ may be in the making. */
async function install(): Promise<string> {
  const folder = join(root, '.generated', `starter-${process.pid}`)
  const installed = join(folder, 'node_modules', 'meldkit')
  mkdirSync(installed, { recursive: true })
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  for (const file of files) cpSync(join(root, 'examples/starter', file), join(folder, file))
  // This one build serves Node too.
  const manifest = readFileSync(join(root, 'package.json'), 'utf8').replaceAll('.node.', '.')
  writeFileSync(join(installed, 'package.json'), manifest)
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
  'users choose events, order seats in private, work offline and sign out, while the server restarts',
  { timeout: 300_000 },
  async () => {
    const [folder, [port]] = await Promise.all([install(), freePorts(1)])
    const env = {
      ...process.env,
      PORT: `${port}`,
      PATH: `${join(root, 'node_modules/.bin')}${delimiter}${process.env.PATH}`,
    }
    async function start(command: string, more = {}): Promise<ChildProcess> {
      const child = spawn(command.replace(/node (\S+)$/, 'exec node $1'), {
        cwd: folder,
        env: { ...env, ...more },
        shell: true,
      })
      onTestFinished(() => void child.kill('SIGKILL'))
      await once(child.stdout, 'data')
      return child
    }
    const server = await start(JSON.parse(read('package.json')).scripts.start)
    const browser = await engine.launch(launchOptions())
    onTestFinished(() => browser.close())
    const errors: unknown[] = []
    const expectText = (page: Page, text: string) => expect.poll(() => page.locator('main').innerText()).toContain(text)
    async function open(context: BrowserContext): Promise<Page> {
      const page = await context.newPage()
      page.on('pageerror', error => errors.push(error))
      await page.goto(`http://127.0.0.1:${port}/`)
      await expectText(page, 'Choose an event')
      await page.click('a:has-text("Jazz night")')
      return page
    }
    /** The sockets of Ann's browser, which can be cut while pages still load. */
    const line = { isCut: false, sockets: [] as WebSocketRoute[] }
    async function visit(user?: string): Promise<Page> {
      const context = await browser.newContext()
      if (user === 'Ann')
        await context.routeWebSocket(/./, socket =>
          line.isCut ? socket.close() : line.sockets.push(socket.connectToServer()),
        )
      const page = await open(context)
      if (user === undefined) return page
      await page.fill('[name=user]', user)
      await page.fill('[name=password]', 'open sesame')
      await page.click('text="Sign in"')
      await expectText(page, 'Sign out')
      return page
    }
    const [ann, bob, guest] = await Promise.all([visit('Ann'), visit('Bob'), visit()])
    await expectText(guest, 'Here: Ann, Bob')
    await ann.fill('textarea', 'green tea')
    await expect.poll(() => guest.inputValue('textarea')).toBe('green tea')
    const seat = (page: Page, title: string) => page.locator(`[title="${title}"]`)
    await expectText(guest, '2000 free')
    expect(await guest.locator('fieldset button').count()).toBe(2000)
    expect([await guest.isEditable('textarea'), await seat(guest, '1-1 free').isEnabled()]).toEqual([false, false])

    // Ann holds three seats and returns one. Bob gets only that one.
    for (const id of ['1-1', '1-2', '40-50']) await seat(ann, `${id} free`).click()
    await expectText(ann, 'Order for $75')
    expect(await ann.locator('aside').innerText()).toMatch(/Seat 1-1 is held for (2:0|1:\d)\d/)
    await seat(bob, '1-2 held').click()
    await expectText(bob, 'Seat 1-2 is taken')
    await seat(ann, '40-50 held').click()
    await seat(bob, '40-50 free').click()
    await expectText(ann, 'Order for $50')
    const frames: string[] = []
    bob.on('websocket', socket => socket.on('framereceived', ({ payload }) => frames.push(payload.toString())))
    await bob.reload()
    await expectText(bob, 'Order for $25')
    await ann.click('text=Order for')
    await expectText(ann, 'Order 1: 1-1, 1-2 for $50')
    await seat(guest, '1-2 sold').waitFor()
    await expectText(guest, '1997 free')
    await expectText(bob, '1997 free')
    expect([frames.length > 0, frames.join().includes('total')]).toEqual([true, false])

    async function stop(child: ChildProcess): Promise<void> {
      child.kill('SIGKILL')
      await once(child, 'exit')
      await expectText(ann, 'Offline')
    }
    await stop(server)
    await guest.locator('fieldset.stale [title="1-2 sold"]').waitFor()
    await seat(ann, '2-1 free').click()
    await expect.poll(() => ann.locator('output').innerText()).toMatch(/not connected/i)
    await ann.fill('textarea', 'green tea, offline')
    const second = await start('node build/server.js', { HOLD_SECONDS: '5' })
    await expect.poll(() => guest.inputValue('textarea')).toBe('green tea, offline')

    // Bob's hold has survived. Ann's new one ends by itself, although the server is killed again.
    await expectText(bob, 'Online')
    await bob.click('text=Order for $25')
    await expectText(bob, 'Order 2: 40-50 for $25')
    await seat(ann, '2-1 free').click()
    await expectText(ann, 'Seat 2-1 is held')
    await stop(second)
    await start('node build/server.js')
    await seat(ann, '2-1 free').waitFor()
    await expectText(ann, '1997 free')
    expect(await bob.locator('aside').innerText()).not.toContain('Order 1')

    // Offline, Ann writes in one event and reloads in another. She cannot sign out until that change is sent.
    await expectText(ann, 'Online')
    line.isCut = true
    await Promise.all(line.sockets.map(socket => socket.close()))
    await expectText(ann, 'Offline')
    await ann.fill('textarea', 'see you at the opera')
    await expectText(ann, 'Unsent changes in jazz')
    await ann.reload()
    await expectText(ann, 'Order 1: 1-1, 1-2 for $50')
    await ann.click('a:has-text("Opera night")')
    await ann.reload()
    await expectText(ann, 'Unsent changes in jazz')
    expect([await ann.innerText('h1'), await ann.inputValue('textarea')]).toEqual(['Opera night', ''])
    const question = ann.waitForEvent('dialog').then(async dialog => [dialog.message(), await dialog.dismiss()])
    await ann.click('text="Sign out"')
    expect(await question).toEqual(['Discard unsent changes?', undefined])
    line.isCut = false
    await expect.poll(() => guest.inputValue('textarea')).toBe('see you at the opera')
    await expect.poll(() => ann.locator('header').innerText()).not.toContain('Unsent')

    // Signing out ends the session in both of her tabs, and deletes her data.
    const tab = await open(ann.context())
    await expectText(tab, 'Order 1')
    const stored = () =>
      tab.evaluate('indexedDB.databases().then(all => JSON.stringify([all, localStorage, sessionStorage]))')
    expect(await stored()).toContain('Ann')
    await ann.click('text="Sign out"')
    for (const page of [ann, tab]) await page.locator('text="Sign in"').waitFor()
    await expectText(tab, '1997 free')
    expect([await stored(), await tab.locator('aside').innerText()].join()).not.toMatch(/Ann|Order 1/)
    expect(errors).toEqual([])
  },
)

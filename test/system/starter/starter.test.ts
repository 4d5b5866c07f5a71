// The starter project in Chromium, installed from the tarball and started by its own npm scripts.

import { spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { type Browser, type BrowserContext, chromium, type Page, type WebSocketRoute } from 'playwright'
import { afterAll, test as anywhere, beforeAll, beforeEach, expect, onTestFinished, vi } from 'vitest'
import { launchOptions } from '../../../scripts/chromium.mjs'
import { freePorts } from '../../../scripts/servers/ports'
import { depth } from '../../support/depth'
import { root } from '../../support/source'
import { edit, install, run } from './project'

vi.setConfig({ testTimeout: 300_000 })
// Windows has no process groups to kill.
const test = anywhere.skipIf(process.platform === 'win32')

const folder = mkdtempSync(join(tmpdir(), 'meldkit-starter-'))
const [port, portBehindVite] = await freePorts(2)
const url = `http://127.0.0.1:${port}`
const errors: unknown[] = []
let shop: string
let browser: Browser

beforeAll(async () => {
  shop = install(folder)
  browser = await chromium.launch(launchOptions())
  return () => browser.close()
}, 600_000)
afterAll(() => rmSync(folder, { recursive: true, force: true }))
beforeEach(() => {
  rmSync(join(shop, 'data'), { recursive: true, force: true })
  return () => expect(errors.splice(0)).toEqual([])
})

const start = (script: string, variables = {}) => run(shop, script, { PORT: `${port}`, ...variables })
const expectText = (page: Page, text: string) => expect.poll(() => page.locator('main').innerText()).toContain(text)
const seat = (page: Page, title: string) => page.locator(`[title="${title}"]`)
const checkIn = (page: Page, order: number) => page.locator(`[title="Check in order ${order}"]`)

async function open(context: BrowserContext): Promise<Page> {
  const page = await context.newPage()
  page.on('pageerror', error => errors.push(error))
  await page.goto(url)
  await expectText(page, 'Choose an event')
  await page.click('a:has-text("Jazz night")')
  return page
}

async function signIn(page: Page): Promise<void> {
  await page.fill('[name=password]', 'open sesame')
  await Promise.all([page.waitForEvent('load'), page.click('text="Sign in"')])
}

/** Opens the jazz night in a new browser profile. */
async function visit(user?: string, onSocket?: (socket: WebSocketRoute) => unknown): Promise<Page> {
  const context = await browser.newContext()
  onTestFinished(() => context.close())
  if (onSocket) await context.routeWebSocket(/./, onSocket)
  const page = await open(context)
  if (user === undefined) return page
  await page.fill('[name=user]', user)
  await signIn(page)
  return page
}

test('its types are correct with its own packages', () => {
  const compiler = join(root, 'node_modules/typescript-native/bin/tsc')
  const { status, stdout } = spawnSync(process.execPath, [compiler, '-p', shop], { encoding: 'utf8' })
  expect({ status, stdout }).toEqual({ status: 0, stdout: '' })
})

test('staff reload the built page while the server is stopped, edit, and sync afterwards', async () => {
  const kill = await start('start')
  const [manager, ann] = await Promise.all([visit('Manager'), visit('Ann')])
  await expectText(ann, '0 of 0 orders')
  await manager.fill('[name=name]', 'Ann')
  await manager.click('text="Add"')
  await expectText(ann, '10 of 25 orders')
  const shown = async () => (await ann.innerText('[aria-label=Orders]')).match(/#\d+/g)
  const newest = (length: number) => Array.from({ length }, (_, i) => `#${25 - i}`)
  expect(await shown()).toEqual(newest(10))
  await ann.click('text=Load more')
  await expectText(ann, '20 of 25 orders')
  await expectText(ann, 'Ready to work offline')

  await kill()
  await (await ann.context().newCDPSession(ann)).send('Network.clearBrowserCache')
  expect((await ann.reload())?.fromServiceWorker()).toBe(true)
  for (const text of ['Offline', '1950 free', '10 of 25 orders']) await expectText(ann, text)
  await ann.click('text=Load more')
  await expect.poll(shown).toEqual(newest(20))
  await checkIn(ann, 7).check()
  const note = Array.from({ length: 20_000 }, (_, i) => (i ** 3).toString(36)).join(' ')
  await ann.fill('textarea', note)
  await expectText(ann, 'Changes to send: 2')
  await expectText(ann, 'Unsent changes in jazz')
  await ann.reload()
  await expectText(ann, 'Changes to send: 2')

  // Every chunk is there, also those that the page has not needed yet.
  const assets = readdirSync(join(shop, 'build/assets')).map(name => `/assets/${name}`)
  const contents = assets.map(path => readFileSync(join(shop, 'build', path)))
  expect(contents.some(bytes => /meldkit-inspector|subscribeLog/.test(`${bytes}`))).toBe(false)
  const cachedSizes = await ann.evaluate(
    paths => Promise.all(paths.map(async path => (await (await fetch(path)).blob()).size)),
    assets,
  )
  expect(cachedSizes).toEqual(contents.map(bytes => bytes.length))
  expect(contents.reduce((sum, bytes) => sum + gzipSync(bytes).length, 0)).toBeLessThan(700_000)

  // The server returns with a new version of the page. A bar may show too briefly for polling.
  await ann.evaluate(`new MutationObserver(() => {
    window.bar ??= document.querySelector('label:has(progress)')?.textContent
  }).observe(document.body, { childList: true, subtree: true })`)
  edit(join(shop, 'page/note.tsx'), 'Shared note', 'Notice board')
  await start('start')
  await expectText(ann, 'Up to date')
  expect(await ann.evaluate('window.bar')).toContain('Sending')
  await expect.poll(async () => (await manager.inputValue('textarea')) === note).toBe(true)
  await manager.click('text=Load more')
  await expect.poll(() => checkIn(manager, 7).isChecked()).toBe(true)
  await manager.click('text=Load more')
  await expectText(manager, '25 of 25 orders')
  expect(await manager.locator('text=Load more').count()).toBe(0)
  await manager.fill('textarea', '')
  await expectText(manager, 'Up to date')

  const tab = await open(ann.context())
  await expectText(tab, 'Shared note')
  await tab.click('text=Load the new version')
  for (const page of [ann, tab]) await expectText(page, 'Notice board')
  await expectText(tab, '10 of 25 orders')
  await manager.click('text="Remove"')
  for (const page of [ann, tab]) await expectText(page, '0 of 0 orders')
  await tab.close()

  // A token that is no longer valid costs no work.
  await ann.evaluate(() => localStorage.setItem('session', JSON.stringify({ user: 'Ann', token: 'expired' })))
  await ann.reload()
  await expectText(ann, 'Sign in again')
  await ann.fill('textarea', 'back tomorrow')
  await signIn(ann)
  await expect.poll(() => manager.inputValue('textarea')).toBe('back tomorrow')
})

test('users choose events, order seats in private, work offline and sign out, while the server restarts', async () => {
  const server = await start('start')
  /** The sockets of Ann's browser, which can be cut while pages still load. */
  const line = { isCut: false, sockets: [] as WebSocketRoute[] }
  const [ann, bob, guest] = await Promise.all([
    visit('Ann', socket => (line.isCut ? socket.close() : line.sockets.push(socket.connectToServer()))),
    visit('Bob'),
    visit(),
  ])
  await expectText(guest, 'Here: Ann, Bob')
  await ann.fill('textarea', 'green tea')
  await expect.poll(() => guest.inputValue('textarea')).toBe('green tea')
  await expectText(guest, '1950 free')
  expect(await guest.locator('fieldset button').count()).toBe(2000)
  expect([await guest.isEditable('textarea'), await seat(guest, '1-1 free').isEnabled()]).toEqual([false, false])

  // Ann holds three seats and returns one. Bob gets only that one.
  for (const id of ['1-1', '1-2', '40-50']) await seat(ann, `${id} free`).click()
  await expectText(ann, 'Order for $75')
  expect(await ann.locator('main').innerText()).toMatch(/Seat 1-1 is held for (2:0|1:\d)\d/)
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
  await expectText(ann, '#26 Ann: 1-1, 1-2')
  await seat(guest, '1-2 sold').waitFor()
  await expectText(guest, '1947 free')
  await expectText(bob, '1947 free')
  expect([frames.length > 0, frames.join().includes('total')]).toEqual([true, false])

  async function stop(kill: () => Promise<unknown>): Promise<void> {
    await kill()
    await expectText(ann, 'Offline')
  }
  await stop(server)
  await guest.locator('fieldset.stale [title="1-2 sold"]').waitFor()
  await seat(ann, '2-1 free').click()
  await expect.poll(() => ann.locator('output').innerText()).toMatch(/not connected/i)
  await ann.fill('textarea', 'green tea, offline')
  const second = await start('serve', { HOLD_SECONDS: '5' })
  await expect.poll(() => guest.inputValue('textarea')).toBe('green tea, offline')

  // Bob's hold has survived. Ann's new one ends by itself, although the server is killed again.
  await expectText(bob, 'Online')
  await bob.click('text=Order for $25')
  await expectText(bob, '#27 Bob: 40-50')
  await seat(ann, '2-1 free').click()
  await expectText(ann, 'Seat 2-1 is held')
  await stop(second)
  await start('serve')
  await seat(ann, '2-1 free').waitFor()
  await expectText(ann, '1947 free')
  expect(await bob.locator('aside').innerText()).not.toContain('#26')

  // Offline, Ann writes in one event and reloads in another. She cannot sign out until that change is sent.
  await expectText(ann, 'Online')
  line.isCut = true
  await Promise.all(line.sockets.map(socket => socket.close()))
  await expectText(ann, 'Offline')
  await ann.fill('textarea', 'see you at the opera')
  await expectText(ann, 'Unsent changes in jazz')
  await ann.reload()
  await expectText(ann, '#26 Ann: 1-1, 1-2')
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
  await expectText(tab, '#26')
  const stored = () =>
    tab.evaluate('indexedDB.databases().then(all => JSON.stringify([all, localStorage, sessionStorage]))')
  expect(await stored()).toContain('Ann')
  await ann.click('text="Sign out"')
  for (const page of [ann, tab]) await page.locator('text="Sign in"').waitFor()
  await expectText(tab, '1947 free')
  expect([await stored(), await tab.locator('aside').innerText()].join()).not.toMatch(/Ann|#26/)
})

test('npm run dev applies edits of the page and the schema, and does not serve the database', async ({ skip }) => {
  skip(depth !== 'all', 'runs with --all')
  const kill = await start('dev', { PORT: `${portBehindVite}`, DEV_PORT: `${port}` })
  await expect.poll(async () => (await fetch(url)).status).toBe(200)
  const page = await visit('Manager')
  await page.click('text=Load more')
  await expectText(page, '20 of 25 orders')
  expect(await page.evaluate('navigator.serviceWorker.getRegistrations()')).toEqual([])
  expect((await fetch(`${url}/@fs${shop}/data/CURRENT`)).status).toBe(403)

  edit(join(shop, 'page/note.tsx'), 'Shared note', 'Notice board')
  await expectText(page, 'Notice board')
  await expectText(page, '20 of 25 orders')

  edit(join(shop, 'schema.ts'), 'price = 25', 'price = 30')
  await expectText(page, '10 of 25 orders')
  await expectText(page, 'Online')
  await seat(page, '1-1 free').click()
  await page.click('text=Order for $30')
  await expectText(page, '#26 Manager: 1-1\n$30')

  await page.getByTitle('Open the inspector').click()
  await page.getByRole('switch', { name: 'Offline' }).check()
  await expectText(page, 'Offline')
  await page.getByLabel('Stop inspecting').click()
  await expectText(page, 'Online')
  await kill()
})

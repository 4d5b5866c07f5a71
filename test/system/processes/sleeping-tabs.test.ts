// Stops the tab that holds the storage in a real browser, while the server cannot be reached.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { rooms } from 'meldkit/rooms'
import { type BrowserContext, type CDPSession, chromium as engine, type Page } from 'playwright'
import { expect, onTestFinished, test } from 'vitest'
import { chromium, launchOptions } from '../../../scripts/chromium.mjs'
import { notesIn, schema } from '../../store/notes'
import { pageScript } from './support/page-script'

const isMissing = chromium === undefined && process.env.REQUIRE_BROWSER !== '1'
const patience = { timeout: 60_000 }
const offlineFlags = ['background-networking', 'component-update', 'sync', 'quic'].map(name => `--disable-${name}`)

interface Stopping {
  readonly stop: (tab: CDPSession) => Promise<unknown>
  readonly resume: (tab: CDPSession) => Promise<unknown>
}

const stoppings: Record<string, Stopping> = {
  frozen: {
    async stop(tab) {
      const expression = 'document.onfreeze = () => (wasFrozen = true); edit("unsaved")'
      await tab.send('Runtime.evaluate', { expression })
      await tab.send('Page.setWebLifecycleState', { state: 'frozen' })
    },
    async resume(tab) {
      await tab.send('Page.setWebLifecycleState', { state: 'active' })
      await tab.send('Emulation.setFocusEmulationEnabled', { enabled: true })
      expect((await tab.send('Runtime.evaluate', { expression: 'wasFrozen' })).result.value).toBe(true)
    },
  },
  // The debugger stops a page as a phone does.
  'suspended without an event': {
    async stop(tab) {
      await tab.send('Debugger.enable')
      const paused = new Promise(resolve => tab.once('Debugger.paused', resolve))
      tab.send('Runtime.evaluate', { expression: 'edit("unsaved"); debugger' }).catch(() => {})
      await paused
    },
    resume: tab => tab.send('Debugger.disable'),
  },
}

async function serve() {
  const script = await pageScript('test/system/processes/support/sleeping-page.ts')
  const http = createServer(({ url }, response) => {
    response.setHeader('content-type', url === '/page.js' ? 'text/javascript' : 'text/html')
    response.end(url === '/page.js' ? script : '<script type="module" src="/page.js"></script>')
  })
  await new Promise<void>(resolve => http.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => {
    http.closeAllConnections()
    http.close()
  })
  return { http, url: `http://127.0.0.1:${(http.address() as AddressInfo).port}/` }
}

/** In the contexts that Playwright creates, a page always counts as visible, and so cannot be frozen. */
async function startBrowser(): Promise<BrowserContext> {
  const folder = await mkdtemp(join(tmpdir(), 'meldkit-browser-'))
  const { executablePath, args } = launchOptions('--headless', '--no-first-run', ...offlineFlags)
  const flags = [...args, '--remote-debugging-port=0', `--user-data-dir=${folder}`]
  const child = spawn(executablePath as string, flags, { stdio: 'ignore' })
  const exited = once(child, 'exit')
  onTestFinished(async () => {
    child.kill()
    await exited
    await rm(folder, { recursive: true, force: true, maxRetries: 10 })
  })
  const portOf = async () => Number.parseInt(await readFile(join(folder, 'DevToolsActivePort'), 'utf8'), 10)
  await expect.poll(portOf, patience).toBeGreaterThan(0)
  const browser = await engine.connectOverCDP(`http://127.0.0.1:${await portOf()}`, { noDefaults: true })
  onTestFinished(() => browser.close())
  return browser.contexts()[0]!
}

const isLoaded = (page: Page) => page.waitForFunction(() => 'notes' in globalThis, undefined, { polling: 100 })
const shows = (page: Page, notes: string) => expect.poll(() => page.evaluate('notes()'), patience).toBe(notes)
const databasesOf = (page: Page) =>
  page.evaluate<string[]>('indexedDB.databases().then(all => all.map(({ name }) => name).sort())')

test.skipIf(isMissing).each(Object.keys(stoppings).flatMap(how => ['open', 'roomClient'].map(api => [api, how])))(
  'with %s, a tab works offline beside a holder that is %s, and the server gets each edit once',
  { timeout: 300_000 },
  async (api, how) => {
    const { http, url } = await serve()
    const context = await startBrowser()
    const errors: unknown[] = []
    async function newTab(): Promise<Page> {
      const page = await context.newPage()
      page.on('pageerror', error => errors.push(error))
      await page.goto(`${url}#${api}`)
      await isLoaded(page)
      return page
    }

    const first = await newTab()
    expect(await first.evaluate('add("old")')).toBe('ok')
    const databases = await databasesOf(first)
    const holder = await context.newCDPSession(first)
    await stoppings[how]!.stop(holder)

    const second = await newTab()
    const hasNotes = (...notes: string[]) =>
      expect
        .poll(async () => (await second.evaluate<string>('notes()')).split(/[ ,]/), patience)
        .toEqual(expect.arrayContaining(notes))
    await hasNotes('old')
    expect(await second.evaluate('add("new")')).toBe('ok')
    // Only a room client lets go of its storage when it is frozen.
    expect((await databasesOf(second)).length - databases.length).toBe(api === 'roomClient' && how === 'frozen' ? 0 : 1)
    await second.reload()
    await isLoaded(second)
    await hasNotes('old', 'new')

    await stoppings[how]!.resume(holder)
    const server = await rooms(schema, { server: http, path: '/notes', authorize: () => ({ write: true }) })
    onTestFinished(() => server.close())
    const room = await server.open('a')
    const all = 'new old unsaved'
    await expect.poll(() => notesIn(room), patience).toBe(all)
    for (const page of [first, second]) await shows(page, all)

    await second.close()
    await first.bringToFront()
    await expect.poll(() => databasesOf(first), patience).toEqual(databases)
    await first.close()
    await shows(await newTab(), all)
    expect([notesIn(room), errors]).toEqual([all, []])
  },
)

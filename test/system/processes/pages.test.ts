// Closes, leaves and restores pages in a real browser, and checks their presence in other tabs and on a server. It
// would expire only after ten minutes, so each removal here is explicit.

import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { type Browser, type BrowserContext, chromium as engine, type Page } from 'playwright'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { chromium, launchOptions } from '../../../scripts/chromium.mjs'
import { webSocketServer } from '../../../src/adapters/transport/websocket-server'
import { open } from '../../../src/store/index'
import { pageScript } from './support/page-script'
import { type PageStore, schema } from './support/presence-schema'

const isMissing = chromium === undefined && process.env.REQUIRE_BROWSER !== '1'
if (isMissing)
  console.log('No Chromium was found: the tests with pages are skipped. REQUIRE_BROWSER=1 makes that a failure.')

let script = ''
const http = createServer((request, response) => {
  const isScript = request.url === '/page.js'
  response.setHeader('content-type', isScript ? 'text/javascript' : 'text/html')
  response.end(
    isScript ? script : request.url === '/other' ? 'Another page.' : '<script type="module" src="/page.js"></script>',
  )
})
const stores: PageStore[] = []
beforeAll(async () => {
  script = await pageScript('test/system/processes/support/presence-page.ts')
  stores.push(await open(schema, { replica: 'server', peers: [webSocketServer({ server: http, path: '/sync' })] }))
  await new Promise<void>(resolve => http.listen(0, '127.0.0.1', resolve))
})
afterAll(async () => {
  for (const store of stores) await store.close()
  http.closeAllConnections()
  http.close()
})

const patience = { timeout: 30_000 }
const url = () => `http://127.0.0.1:${(http.address() as AddressInfo).port}/`
const here = ({ value }: PageStore['here']) => [...value.values()].sort()

/** Opens a tab that publishes its name as presence. */
async function tab(context: BrowserContext, browser: string, who: string): Promise<Page> {
  const page = await context.newPage()
  await page.goto(`${url()}#${browser},${who}`)
  await page.waitForFunction(() => 'store' in globalThis)
  return page
}

/** Two tabs of one browser, and one of another. */
async function threeTabs(browser: Browser) {
  const [desk, phone] = [await browser.newContext(), await browser.newContext()]
  const [ann, bob] = [await tab(desk, 'desk', 'ann'), await tab(desk, 'desk', 'bob')]
  return { phone, ann, bob, cy: await tab(phone, 'phone', 'cy') }
}

const seesTabs = (page: Page, ...who: string[]) =>
  expect.poll(() => page.evaluate(`[...store.here.value.values()].sort()`), patience).toEqual(who)
const seesServer = (...who: string[]) => expect.poll(() => here(stores[0]!.here), patience).toEqual(who)

test.skipIf(isMissing)(
  'the presence of a closed or left page disappears everywhere, and returns when the page is restored',
  { timeout: 300_000 },
  async () => {
    // Playwright disables the back/forward cache by default.
    const ignoreDefaultArgs = ['--disable-back-forward-cache']
    const browser = await engine.launch({ ...launchOptions(), ignoreDefaultArgs })
    try {
      const { phone, ann, bob, cy } = await threeTabs(browser)
      for (const page of [ann, bob, cy]) await seesTabs(page, 'ann', 'bob', 'cy')

      // Navigate away from the tab that holds the storage. Its last change must arrive, and the other tab takes over.
      await ann.evaluate(`isSamePage = true; store.todos.change(todos => todos.add('milk')); location.assign('/other')`)
      for (const page of [bob, cy]) await seesTabs(page, 'bob', 'cy')
      await seesServer('bob', 'cy')
      await expect.poll(() => bob.evaluate('store.status().storage.kind'), patience).toBe('open')
      expect(await bob.evaluate(`[...store.todos.value]`)).toEqual(['milk'])

      // Playwright waits for a load that does not happen, when the page is restored as it was.
      await ann.evaluate('history.back()')
      await ann.waitForFunction(() => 'isSamePage' in globalThis)
      for (const page of [ann, bob, cy]) await seesTabs(page, 'ann', 'bob', 'cy')
      await bob.evaluate(`store.todos.change(todos => todos.add('bread'))`)
      await expect.poll(() => ann.evaluate(`store.todos.value.size`), patience).toBe(2)

      await bob.close()
      for (const page of [ann, cy]) await seesTabs(page, 'ann', 'cy')
      await phone.close()
      await seesTabs(ann, 'ann')
      await seesServer('ann')
    } finally {
      await browser.close()
    }
    // The last page sent no message, since its browser was closed.
    await seesServer()
  },
)

test.skipIf(isMissing)('a terminated worker and a lost network are detected', { timeout: 300_000 }, async () => {
  const browser = await engine.launch(launchOptions())
  try {
    const { phone, ann, bob, cy } = await threeTabs(browser)
    // A terminated worker gets no event.
    await ann.evaluate(`worker = new Worker('/page.js#worker,dee', { type: 'module' })`)
    for (const page of [ann, bob, cy]) await seesTabs(page, 'ann', 'bob', 'cy', 'dee')
    await ann.evaluate('worker.terminate()')
    for (const page of [ann, bob, cy]) await seesTabs(page, 'ann', 'bob', 'cy')
    await seesServer('ann', 'bob', 'cy')

    const isConnected = (page: Page) => page.evaluate('store.status().peers.server?.isConnected === true')
    await phone.setOffline(true)
    await expect.poll(() => isConnected(cy), patience).toBe(false)
    await phone.setOffline(false)
    await expect.poll(() => isConnected(cy), patience).toBe(true)
    await cy.evaluate(`store.todos.change(todos => todos.add('salt'))`)
    await expect.poll(() => bob.evaluate(`store.todos.value.has('salt')`), patience).toBe(true)
  } finally {
    await browser.close()
  }
})

test.skipIf(isMissing)('a page keeps one writer id across ten reloads', { timeout: 300_000 }, async () => {
  const browser = await engine.launch(launchOptions())
  try {
    const page = await tab(await browser.newContext(), 'reader', 'eve')
    const writers = new Set<unknown>()
    for (let i = 0; i < 10; i++) {
      writers.add(await page.evaluate(`store.todos.change(todos => todos.add('${i}')).operation.split('/')[0]`))
      await page.reload()
      await page.waitForFunction(() => 'store' in globalThis)
    }
    expect([...writers]).toHaveLength(1)
  } finally {
    await browser.close()
  }
})

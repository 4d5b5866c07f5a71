// The example of docs/sync-two-tabs.md: two tabs in a real browser, and a server that stops and restarts.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { chromium as engine, type Page } from 'playwright'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { serve } from '../../../examples/tabs/server'
import { chromium, launchOptions } from '../../../scripts/chromium.mjs'
import { pageScript } from './support/page-script'

const folder = mkdtempSync(join(tmpdir(), 'meldkit-tabs-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))
let script = ''
beforeAll(async () => {
  script = await pageScript('examples/tabs/page.ts')
})

const isMissing = chromium === undefined && process.env.REQUIRE_BROWSER !== '1'
if (isMissing)
  console.log('No Chromium was found: the test with two tabs is skipped. REQUIRE_BROWSER=1 makes that a failure.')

const patience = { timeout: 30_000 }
const add = async (page: Page, todo: string) => {
  await page.fill('input', todo)
  await page.press('input', 'Enter')
}
const shows = (page: Page, ...todos: string[]) =>
  expect.poll(() => page.locator('#todos li').allTextContents(), patience).toEqual(todos)
const expectText = (page: Page, text: string) =>
  expect.poll(() => page.locator('#status').textContent(), patience).toContain(text)

test.skipIf(isMissing)('two tabs stay in sync across a restart of their server', { timeout: 300_000 }, async () => {
  const browser = await engine.launch(launchOptions())
  let server = await serve(0, folder, script)
  try {
    const context = await browser.newContext()
    const [first, second] = [await context.newPage(), await context.newPage()]
    // Before it shows its status, a page does not listen yet.
    await first.goto(server.url)
    await expectText(first, 'storage: open')
    await second.goto(server.url)
    await expectText(second, 'storage: waiting')
    await add(first, 'milk')
    await add(second, 'bread')
    await shows(first, 'bread', 'milk')
    await shows(second, 'bread', 'milk')
    await expect.poll(() => [...server.store.todos.value].sort(), patience).toEqual(['bread', 'milk'])
    await first.fill('textarea', 'by noon')
    await expect.poll(() => second.inputValue('textarea'), patience).toBe('by noon')

    // Without the server, the tabs still sync with each other.
    const port = Number(new URL(server.url).port)
    await server.close()
    await add(second, 'salt')
    await shows(first, 'bread', 'milk', 'salt')
    server = await serve(port, folder, script)
    await expect.poll(() => server.store.todos.value.size, patience).toBe(3)

    // The holder of the storage goes; the other tab takes over, and has everything after a reload.
    await first.close()
    await expectText(second, 'storage: open')
    await second.reload()
    await shows(second, 'bread', 'milk', 'salt')

    // Another browser starts with nothing, and gets it from the server.
    const stranger = await (await browser.newContext()).newPage()
    await stranger.goto(server.url)
    await shows(stranger, 'bread', 'milk', 'salt')
  } finally {
    await browser.close()
    await server.close()
  }
})

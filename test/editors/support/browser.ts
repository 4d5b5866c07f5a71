// Starts Chromium, and collects what goes wrong in its pages.

import { type Browser, type BrowserContextOptions, chromium as engine, type Page } from 'playwright'
import { launchOptions } from '../../../scripts/chromium.mjs'

/** Its pages reach only this machine, whatever images a document names. */
export const launch = (): Promise<Browser> =>
  engine.launch(launchOptions('--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'))

/** Opens a page with storage of its own. Its exceptions and logged errors are added to `errors`. */
export async function newPage(browser: Browser, errors: string[], options: BrowserContextOptions = {}): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 720, height: 400 }, ...options })
  page.setDefaultTimeout(120_000)
  page.on('pageerror', error => errors.push(error.stack || error.message))
  page.on('console', message => {
    if (message.type() === 'error') errors.push(message.text())
  })
  return page
}

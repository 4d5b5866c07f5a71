// Opens pages in Chromium, or in Firefox with MELDKIT_BROWSER=firefox, and collects their errors.

import { type Browser, type BrowserContextOptions, chromium as engine, type Page } from 'playwright'
import type { WorkerGlobalState } from 'vitest'
import { launchOptions } from '../../../../scripts/chromium.mjs'
import { launchFirefox } from './firefox'

export const isFirefox = process.env.MELDKIT_BROWSER === 'firefox'

/** A page, and the input for which each browser has its own commands. */
export interface Seat {
  readonly page: Page
  /** Presses these keys without waiting for the page in between. */
  burst(keys: string): Promise<unknown>
  /** An empty text cancels the composition. */
  compose(text: string): Promise<unknown>
  commit(text: string): Promise<void>
  menu(command: 'undo' | 'redo'): Promise<unknown>
}

/** Opens a page with storage of its own. Its exceptions and logged errors are added to `errors`. */
async function newPage(browser: Browser, errors: string[], options: BrowserContextOptions = {}): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 720, height: 400 }, ...options })
  page.setDefaultTimeout(120_000)
  page.on('pageerror', error => errors.push(error.stack || error.message))
  page.on('console', message => {
    if (message.type() === 'error') errors.push(message.text())
  })
  return page
}

// All files of a run share the browsers.
let chromium: Promise<Browser> | undefined
const firefoxes: ReturnType<typeof launchFirefox>[] = []

export async function closeBrowsers(): Promise<void> {
  await Promise.all([chromium?.then(own => own.close()), ...firefoxes.map(async own => (await own).browser.close())])
}
// Vitest has no hook for the end of a worker.
;(globalThis as { __vitest_worker__?: WorkerGlobalState }).__vitest_worker__?.onCleanup(closeBrowsers)

async function inChromium(errors: string[]): Promise<Seat> {
  // Its pages reach only this machine, whatever images a document names.
  chromium ??= engine.launch(launchOptions('--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'))
  const page = await newPage(await chromium, errors, { permissions: ['clipboard-read', 'clipboard-write'] })
  const devtools = await page.context().newCDPSession(page)
  return {
    page,
    burst: keys =>
      Promise.all(
        [...keys].flatMap(key => {
          const event = { key, windowsVirtualKeyCode: key.toUpperCase().charCodeAt(0) }
          return [
            devtools.send('Input.dispatchKeyEvent', { ...event, type: 'keyDown', text: key }),
            devtools.send('Input.dispatchKeyEvent', { ...event, type: 'keyUp' }),
          ]
        }),
      ),
    compose: text =>
      devtools.send('Input.imeSetComposition', { text, selectionStart: text.length, selectionEnd: text.length }),
    commit: text => page.keyboard.insertText(text),
    menu: command => devtools.send('Input.dispatchKeyEvent', { type: 'rawKeyDown', commands: [command] }),
  }
}

/** Only one window of a Firefox has the focus, so each user has a Firefox. */
async function inFirefox(errors: string[], user: number): Promise<Seat> {
  firefoxes[user] ??= launchFirefox()
  const { browser, ...input } = await firefoxes[user]
  const page = await newPage(browser, errors)
  /** A page handles pending input before its next frame. */
  const arrival = () => page.evaluate(() => new Promise<void>(resolve => requestAnimationFrame(() => resolve())))
  return {
    page,
    burst: keys => input.burst(keys).then(arrival),
    compose: text => input.compose(text).then(arrival),
    commit: text => input.commit(text).then(arrival),
    async menu(command) {
      // In a textarea, only the context menu is always up to date.
      await page.evaluate(() => document.querySelector('textarea:focus')?.dispatchEvent(new Event('contextmenu')))
      await input.menu(command).then(arrival)
    },
  }
}

/** Opens two pages that both have the focus. Close them before you open the next two. */
export function twoSeats(errors: string[]): Promise<[Seat, Seat]> {
  const seat = isFirefox ? inFirefox : inChromium
  return Promise.all([seat(errors, 0), seat(errors, 1)])
}

/** A signed-in buyer's first visit to an event of the starter, in Chromium. */

import { readdirSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { gzipSync } from 'node:zlib'
import type { Browser, Page, Route } from 'playwright'

/** The sizes are gzipped KB of scripts, without React. */
export interface Visit {
  readonly firstScreen: number
  readonly roundTrips: number
  /** The page loads these in addition. */
  readonly firstRejection: number
  readonly allChunks: number
  /** The scripts of each round trip, with their sizes. */
  readonly rounds: readonly string[]
}

/** A round trip ends when the page has asked for no script for this long. */
const quietMs = 1500

/** Holds back scripts, and answers all waiting ones at once. So a round has those that need the round before it. */
async function answerInRounds(page: Page): Promise<{ readonly rounds: string[][]; quiet(): Promise<void> }> {
  const rounds: string[][] = []
  const waiting: Route[] = []
  let timer: NodeJS.Timeout | undefined
  function answer(): void {
    rounds.push(waiting.map(route => basename(route.request().url())))
    for (const route of waiting.splice(0)) void route.continue()
  }
  await page.route('**/assets/*.js', route => {
    waiting.push(route)
    clearTimeout(timer)
    timer = setTimeout(answer, quietMs)
  })
  async function quiet(): Promise<void> {
    for (let count = -1; count < rounds.length || waiting.length > 0; await sleep(quietMs)) count = rounds.length
  }
  return { rounds, quiet }
}

const shows = (page: Page, selector: string, pattern: RegExp): Promise<unknown> =>
  page.waitForFunction(`${pattern}.test(document.querySelector('${selector}')?.textContent)`, null, { polling: 50 })

/** Visits the starter at `origin`, whose built page is in `folder`. */
export async function visit(browser: Browser, origin: string, folder: string): Promise<Visit> {
  const assets = join(folder, 'build/assets')
  const sizeOf = (names: readonly string[]): number =>
    names
      .filter(name => name.endsWith('.js') && !name.startsWith('react-'))
      .reduce((sum, name) => sum + gzipSync(readFileSync(join(assets, name))).length, 0) / 1000
  const context = await browser.newContext()
  try {
    context.setDefaultTimeout(120_000)
    const signedIn = await context.request.post(`${origin}/sign-in`, { data: { user: 'Ann', password: 'open sesame' } })
    await context.addInitScript(`
      localStorage.session = ${JSON.stringify(await signedIn.text())}
      // A service worker would request every chunk.
      navigator.serviceWorker.register = () => new Promise(() => {})`)
    const page = await context.newPage()
    const { rounds, quiet } = await answerInRounds(page)
    await page.goto(`${origin}/#jazz`, { waitUntil: 'commit' })
    await shows(page, 'main', /\d+ free[\s\S]*\d+ of \d+ orders/)
    const roundTrips = rounds.length
    await shows(page, '.sync', /Up to date/)
    await quiet()
    const beforeRejection = rounds.length
    // Only staff may check in an order.
    const rejected = page.waitForEvent('dialog').then(dialog => dialog.dismiss())
    const changed = page.evaluate(
      `client.events.open('jazz').then(({ arrived }) => void arrived.change(all => all.set('1', true)))`,
    )
    await Promise.all([rejected, changed])
    await quiet()
    const listed = (name: string): string => `${name.replace(/-[\w-]{8}\.js$/, '')} ${sizeOf([name]).toFixed(1)}`
    return {
      firstScreen: sizeOf(rounds.slice(0, roundTrips).flat()),
      roundTrips,
      firstRejection: sizeOf(rounds.slice(beforeRejection).flat()),
      allChunks: sizeOf(readdirSync(assets)),
      rounds: rounds.map(names =>
        names
          .filter(name => sizeOf([name]) > 0)
          .map(listed)
          .join(', '),
      ),
    }
  } finally {
    await context.close()
  }
}

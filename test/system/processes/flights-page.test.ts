// `npm start -- --web` in a real browser, with a replica that is cut off and reconnected.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { chromium as engine, type Page } from 'playwright'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { chromium, launchOptions } from '../../../scripts/chromium.mjs'
import { root } from '../../support/source'

const isMissing = chromium === undefined && process.env.REQUIRE_BROWSER !== '1'
if (isMissing)
  console.log('No Chromium was found: the test of the flights page is skipped. REQUIRE_BROWSER=1 makes that a failure.')

let program: ChildProcess
let url = ''
beforeAll(async () => {
  if (isMissing) return
  program = spawn(process.execPath, [join(root, 'scripts/start.mjs'), '--web'], {
    // A group of its own, so that both processes get the signal, as by Ctrl-C.
    detached: true,
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  for await (const line of createInterface({ input: program.stdout as NodeJS.ReadableStream })) {
    url = /http:\S+/.exec(line)?.[0] ?? ''
    if (url !== '') break
  }
}, 300_000)
afterAll(() => {
  if (program?.exitCode === null) process.kill(-(program.pid as number), 'SIGKILL')
})

const patience = { timeout: 60_000 }

/** Returns the status that the page shows for a field at a replica. */
const status = (page: Page, region: string, guarantee: string) =>
  page.locator(`.replica.${region} .row.${guarantee} .status`).textContent()
const expectStatus = (page: Page, region: string, guarantee: string, text: RegExp) =>
  expect.poll(() => status(page, region, guarantee), patience).toMatch(text)

test.skipIf(isMissing)('a replica is cut off, and reconnects', { timeout: 300_000 }, async () => {
  const browser = await engine.launch(launchOptions())
  try {
    const page = await browser.newPage({ viewport: { width: 1280, height: 1000 } })
    const errors: string[] = []
    page.on('pageerror', error => errors.push(error.message))
    page.on('request', request => {
      if (!request.url().startsWith(url)) errors.push(`asked for ${request.url()}`)
    })
    await page.goto(url)
    await expectStatus(page, 'east', 'weak', /^live$/)
    await expectStatus(page, 'east', 'bounded', /^fresh/)
    await expectStatus(page, 'east', 'quorum', /^read from 2 of 3$/)

    await page.getByRole('button', { name: 'Take east offline' }).click()
    await expectStatus(page, 'east', 'weak', /^west, central expired$/)
    await expectStatus(page, 'east', 'bounded', /^stale, \d+ s old$/)
    await expectStatus(page, 'east', 'quorum', /^no majority$/)
    await expectStatus(page, 'east', 'strong', /(failed|unknown)$/)
    await expectStatus(page, 'west', 'quorum', /^read from 2 of 3$/)

    await page.getByRole('button', { name: 'Reconnect east' }).click()
    for (const region of ['west', 'central', 'east']) {
      await expectStatus(page, region, 'weak', /^live$/)
      await expectStatus(page, region, 'eventual', /^synced with all$/)
      await expectStatus(page, region, 'bounded', /^fresh/)
      await expectStatus(page, region, 'quorum', /^read from 2 of 3$/)
    }
    await page.getByRole('button', { name: 'pause' }).click()
    const counted = () => page.locator('.row.eventual .value').allTextContents()
    await expect.poll(async () => new Set(await counted()).size, patience).toBe(1)
    expect(errors).toEqual([])
  } finally {
    await browser.close()
  }
})

test.skipIf(isMissing)('Ctrl-C ends the program cleanly', patience, async () => {
  const ended = once(program, 'exit')
  process.kill(-(program.pid as number), 'SIGINT')
  await expect(ended).resolves.toEqual([0, null])
  await expect(fetch(url)).rejects.toThrow()
})

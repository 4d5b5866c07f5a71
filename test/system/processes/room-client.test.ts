// The page of examples/room-client in Chromium, with real tabs, locks and databases.

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { rooms } from 'meldkit/rooms'
import { checkToken, issueToken } from 'meldkit/store'
import { chromium as engine, type Page } from 'playwright'
import { expect, onTestFinished, test } from 'vitest'
import { schema } from '../../../examples/room-client/schema'
import { chromium, launchOptions } from '../../../scripts/chromium.mjs'
import { pageScript } from './support/page-script'

const isMissing = chromium === undefined && process.env.REQUIRE_BROWSER !== '1'
const secret = 'kZ3v9Qw1Lm8Xc5Tb2Ny7Hd4Rf6Gj0PsAeUi'

const shows = (page: Page, part: string) => expect.poll(() => page.textContent('body')).toContain(part)
const leftovers = `Promise.all([indexedDB.databases(), navigator.locks.query()])
  .then(([databases, { held, pending }]) =>
  [...[...databases, ...held, ...pending].map(each => each.name),
    ...Object.keys({ ...localStorage, ...sessionStorage })])`

test.skipIf(isMissing)('changes of a closed room are sent after a reload, and signing out leaves nothing', async () => {
  const script = await pageScript('examples/room-client/page.tsx')
  let hasTokens = false
  const http = createServer(async (request, response) => {
    if (request.url === '/token') {
      response.statusCode = hasTokens ? 200 : 503
      response.end(await issueToken(secret, { name: await text(request), expiresIn: '1h' }))
    } else if (request.url === '/page.js') response.setHeader('content-type', 'text/javascript').end(script)
    else response.setHeader('content-type', 'text/html').end('<script type="module" src="/page.js"></script>')
  })
  const server = await rooms(schema, {
    server: http,
    path: '/events',
    authorize: request => checkToken(secret, request),
  })
  await once(http.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(http.address() as AddressInfo).port}`
  const browser = await engine.launch(launchOptions())
  onTestFinished(async () => {
    await browser.close()
    await server.close()
    http.closeAllConnections()
    http.close()
  })
  const context = await browser.newContext()
  const [errors, warnings]: [unknown[], string[]] = [[], []]
  context.on('weberror', error => errors.push(error.error()))
  context.on('console', message => warnings.push(message.text()))
  async function tab(room: string): Promise<Page> {
    const page = await context.newPage()
    await page.goto(`${url}/${room}`)
    await shows(page, 'likes')
    return page
  }

  const [one, two] = [await tab('jazz'), await tab('rock')]
  await one.getByText('Like', { exact: true }).click()
  await shows(one, '1 likes1 rooms')
  const dialog = two.waitForEvent('dialog').then(dialog => dialog.dismiss())
  await Promise.all([two.getByText('Sign out').click(), dialog])
  await one.goto(`${url}/rock`)
  for (const page of [one, two]) await shows(page, '0 likes1 rooms')
  expect(warnings.join()).toContain('No token')

  hasTokens = true
  for (const page of [one, two]) await shows(page, '0 likes0 rooms')
  expect((await server.open('jazz')).likes.value).toBe(1)

  expect(await two.evaluate(leftovers)).toContain('meldkit rooms:ann:events:jazz')
  const frozen = await tab('blues')
  const devTools = await context.newCDPSession(frozen)
  await devTools.send('Emulation.setFocusEmulationEnabled', { enabled: false })
  await devTools.send('Page.setWebLifecycleState', { state: 'frozen' })
  await one.getByText('Sign out').click()
  await expect.poll(() => one.evaluate(leftovers)).toEqual([])
  await devTools.send('Page.setWebLifecycleState', { state: 'active' })
  await devTools.send('Emulation.setFocusEmulationEnabled', { enabled: true })
  for (const page of [one, two, frozen]) {
    await shows(page, 'Signed out')
    await expect.poll(() => page.evaluate(leftovers)).toEqual([])
  }
  await expect.poll(() => server.status().clients).toBe(0)
  expect(errors).toEqual([])
})

// The inspector's panel, in a page that allows neither inline styles nor parsed markup.

import { inspect, isOffline, setOffline } from 'meldkit/inspect'
import { open } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { afterEach, test as anywhere, beforeAll, expect, onTestFinished } from 'vitest'
import { page, server as runner, userEvent } from 'vitest/browser'
import { rules, schema } from '../../inspect/shop'

// In Firefox, Playwright's clicks never complete inside the frame of a test.
const test = anywhere.runIf(runner.browser === 'chromium')

const violations: string[] = []
beforeAll(async () => {
  await page.viewport(900, 700)
  const content = "style-src 'none'; img-src 'none'; require-trusted-types-for 'script'"
  document.head.append(Object.assign(document.createElement('meta'), { httpEquiv: 'Content-Security-Policy', content }))
  document.addEventListener('securitypolicyviolation', event => violations.push(event.violatedDirective))
})
afterEach(() => expect(violations).toEqual([]))

const root = () => document.querySelector('meldkit-inspector')?.shadowRoot as ShadowRoot
const expectText = (text: string) => expect.poll(() => root().textContent, { timeout: 20_000 }).toContain(text)
const click = (role: 'tab' | 'button' | 'switch', name: string | RegExp) => page.getByRole(role, { name }).click()

async function connected() {
  const hub = inProcessHub()
  const authorize = () => ({ write: true, strong: true })
  const server = await open(schema, {
    replica: 'server',
    members: ['server'],
    rules,
    authorize,
    peers: [hub.server('s')],
  })
  const store = await open(schema, { replica: 'ann', peers: [hub.client('ann', 's')], onRejected() {} })
  onTestFinished(() => store.close().then(server.close))
  await store.synced()
  return { server, store }
}

test('a change is pending offline, and then rejected with its reason; markup stays text', async () => {
  const { store } = await connected()
  const markup = '<img src=x onerror=alert(1)>'
  inspect(store, { name: markup })
  await click('button', 'Read stock')
  await expectText('stock 10')
  await click('switch', 'Offline')
  store.prices.change(prices => prices.set(markup, -1))
  store.note.change(note => note.insert(0, markup))
  await expectText(`note "${markup}"`)
  await click('tab', /Pending/)
  await expectText(`prices["${markup}"]`)
  await expectText('Go online before you reload')
  await click('switch', 'Offline')
  await click('tab', /Rejections/)
  await expectText(`prices["${markup}"]: -1A price cannot be <b>negative</b>`)
  await click('tab', /Log/)
  await expectText(`ann added prices["${markup}"]`)
  expect(root().querySelector('img')).toBeNull()
  await click('tab', /Connections/)
  await expectText('connectedserver')
})

test('100,000 rows and a long text are paged and searched', { timeout: 120_000 }, async () => {
  const store = await open({ prices: schema.prices, note: schema.note })
  onTestFinished(() => store.close())
  inspect(store)
  store.prices.change(prices => {
    for (let i = 0; i < 100_000; i++) prices.set(`p${i}`, i)
  })
  store.note.change(note => note.insert(0, `${'word '.repeat(400_000)}needle at the end`))
  await click('button', /100,000 rows/)
  await click('button', 'Last page')
  await expectText('p99999 99999')
  expect(root().querySelectorAll('*').length).toBeLessThan(400)
  await page.getByLabelText('Find a key').fill('54321')
  await expectText('1–1 of 1p54321 54321')
  store.prices.change(prices => prices.set('a54321', 7))
  await expectText('1–2 of 2a54321 7')
  expect(root().activeElement).toHaveProperty('value', '54321')
  await click('button', /^note/)
  expect(root().textContent?.length).toBeLessThan(3000)
  await page.getByLabelText('Find text').fill('needle')
  await expectText('needle at the end')
})

test('the keyboard works, and the panel fits a narrow screen', async () => {
  await page.viewport(320, 600)
  onTestFinished(() => page.viewport(900, 700))
  inspect((await connected()).store, { open: false, theme: 'dark' })
  await click('button', 'Meldkit')
  const section = root().querySelector('section') as HTMLElement
  expect(getComputedStyle(section).backgroundColor).toBe('rgb(22, 25, 31)')
  for (const part of Array.from(section.children)) expect(part.scrollWidth).toBeLessThanOrEqual(320)
  for (const [key, focused] of Object.entries({
    ArrowLeft: 'Log',
    ArrowRight: 'Fields',
    Escape: 'Meldkit',
    Enter: 'Fields',
  })) {
    await userEvent.keyboard(`{${key}}`)
    expect(root().activeElement?.textContent).toBe(focused)
  }
})

test('stores share the panel, which leaves with the last of them', async () => {
  const { server, store } = await connected()
  for (const each of [server, store, store]) inspect(each)
  expect(root().querySelectorAll('option')).toHaveLength(2)
  await setOffline(store, true)
  await page.getByRole('combobox').selectOptions('ann')
  await click('button', 'Stop inspecting')
  expect(isOffline(store)).toBe(false)
  await server.close()
  expect(root()).toBeUndefined()
})

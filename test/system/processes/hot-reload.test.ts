// Vite's hot reload with the store of examples/vite/. The store keeps working and is never open twice.

import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { chromium as engine } from 'playwright'
import { createServer } from 'vite'
import { expect, test } from 'vitest'
import { chromium, launchOptions } from '../../../scripts/chromium.mjs'
import { alias } from '../../../vitest.config'
import { root } from '../../support/source'

const isMissing = chromium === undefined && process.env.REQUIRE_BROWSER !== '1'
if (isMissing)
  console.log('No Chromium was found: the test with Vite is skipped. REQUIRE_BROWSER=1 makes that a failure.')

/** Like a framework's component, it accepts hot updates of itself and its imports. */
const view = `
import { shop } from './shop'
globalThis.shop = shop
const show = () => { document.body.textContent = 'Cart: ' + [...shop.cart.value].sort().join() }
const stop = shop.cart.subscribe(show)
show()
import.meta.hot.accept()
import.meta.hot.dispose(stop)
`

test.skipIf(isMissing)(
  'a store keeps working when a component or its own module is edited',
  { timeout: 300_000 },
  async () => {
    mkdirSync(join(root, '.generated'), { recursive: true })
    const folder = mkdtempSync(join(root, '.generated/hot-'))
    const edit = (file: string, from: string, to: string) => {
      const before = readFileSync(join(folder, file), 'utf8')
      expect(before).toContain(from)
      writeFileSync(join(folder, file), before.replace(from, to))
    }
    cpSync(join(root, 'examples/vite/shop.ts'), join(folder, 'shop.ts'))
    writeFileSync(join(folder, 'view.ts'), view)
    writeFileSync(join(folder, 'index.html'), '<body></body><script type="module" src="/view.ts"></script>')
    const server = await createServer({
      root: folder,
      cacheDir: join(folder, 'cache'),
      configFile: false,
      logLevel: 'silent',
      resolve: { alias },
      server: { host: '127.0.0.1', port: 0, fs: { strict: false } },
    })
    const browser = await engine.launch(launchOptions())
    try {
      await server.listen()
      const page = await browser.newPage()
      // Vite compiles each source file of the library for this first visit.
      await page.goto(server.resolvedUrls!.local[0]!, { timeout: 120_000 })
      const shows = (text: string) =>
        expect.poll(() => page.evaluate('document.body.textContent.trim()'), { timeout: 30_000 }).toBe(text)
      const locks = `navigator.locks.query().then(({ held, pending }) =>
      [...held, ...pending].filter(({ name }) => name === 'meldkit shop').length)`
      await shows('Cart:')
      await page.evaluate(`isSamePage = true; shop.cart.change(cart => cart.add('milk'))`)
      await shows('Cart: milk')
      edit('view.ts', 'Cart:', 'Basket:')
      await shows('Basket: milk')
      edit(
        'shop.ts',
        'cart: eventual(addWinsSet<string>())',
        'cart: eventual(addWinsSet<string>()), more: eventual(addWinsSet<string>())',
      )
      await expect.poll(() => page.evaluate('shop.more?.value.size'), { timeout: 30_000 }).toBe(0)
      await page.evaluate(`shop.cart.change(cart => cart.add('bread'))`)
      await shows('Basket: bread,milk')
      expect(await page.evaluate('[isSamePage, shop.status().storage.kind]')).toEqual([true, 'open'])
      expect(await page.evaluate(locks)).toBe(1)
    } finally {
      await browser.close()
      await server.close()
      rmSync(folder, { recursive: true, force: true })
    }
  },
)

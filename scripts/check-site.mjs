// `npm run check:site`: opens the site of `npm run docs` in Chromium with the screen of a phone.

import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { chromium as browserType } from 'playwright'
import { chromium } from './chromium.mjs'
import { root } from './ensure-install.mjs'
import { contentOf } from './site/page-content.mjs'

const site = join(root, 'docs', 'api')
/** Each search with the pages that must be among its first five results. */
const searches = {
  undo: ['guides/undo.html', 'reference/meldkit/edit/functions/undoOf.html'],
  open: ['reference/meldkit/store/functions/open.html'],
  yjs: ['guides/migrating/yjs.html'],
  nginx: ['guides/deployment.html#behind-a-proxy'],
  'How do I add a field?': ['guides/schema-evolution.html#add-a-field'],
}

const browser = await browserType.launch({ executablePath: chromium })
try {
  const page = await browser.newPage({ viewport: { width: 360, height: 740 } })
  const errors = []
  page.on('pageerror', error => errors.push(error))
  const visit = path => page.goto(pathToFileURL(join(site, path)).href)

  await visit('index.html')
  await page.click('#tsd-search-trigger')
  for (const [query, expected] of Object.entries(searches)) {
    await page.fill('#tsd-search-input', query)
    const firstResults = page.locator('#tsd-search-results li:nth-child(-n+5)')
    for (const path of expected) await firstResults.locator(`a[href$="${path}"]`).waitFor()
  }

  await visit('index.html')
  await page.click('#tsd-toolbar-menu-trigger')
  await page.click('#tsd-nav-container >> text=API reference')
  await page.click('.col-content >> text="Open a store"')
  await page.click('.col-content a:text-is("open")')
  await page.getByText("import { open } from 'meldkit/store'").first().waitFor()

  // Loading each page would take minutes, so their content is put into the open one.
  const paths = readdirSync(site, { recursive: true }).filter(path => path.endsWith('.html'))
  const tooWide = []
  for (const path of paths) {
    const content = contentOf(readFileSync(join(site, path), 'utf8'))
    const width = await page.evaluate(html => {
      document.querySelector('.col-content').innerHTML = html
      return document.documentElement.scrollWidth
    }, content)
    if (width > page.viewportSize().width) tooWide.push(path)
  }
  assert.deepEqual(tooWide, [], 'These pages are wider than a phone.')
  assert.deepEqual(errors, [])
  console.log(`site: search and navigation work, and ${paths.length} pages fit a phone.`)
} finally {
  await browser.close()
}

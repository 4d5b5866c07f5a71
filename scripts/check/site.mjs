// `node scripts/check/site.mjs`: opens the site of `npm run docs` in Chromium with the screens of a phone and a laptop.

import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { chromium as browserType } from 'playwright'
import { launchOptions } from '../chromium.mjs'
import { root } from '../ensure-install.mjs'
import { importTs } from '../run-ts.mjs'
import { contentOf } from '../site/page-content.mjs'
import { questions } from './site-questions.mjs'

const site = join(root, 'docs', 'api')
/** Each search with the pages that must be among its first five results. */
const searches = {
  undo: ['guides/undo.html', 'reference/meldkit/edit/functions/undoOf.html'],
  open: ['reference/meldkit/store/functions/open.html'],
  yjs: ['guides/migrating/yjs.html'],
  nginx: ['guides/deployment.html#behind-a-proxy'],
  'How do I add a field?': ['guides/schema-evolution.html#add-a-field'],
}
/**
 * Functions with an option and its type: from an interface, an inherited one, a destructured one and an inline type.
 */
const options = {
  'meldkit/store/functions/open': ['storage', 'Storage'],
  'meldkit/quorum/functions/abdWrite': ['id', 'OperationId'],
  'meldkit/telemetry/functions/telemetry': ['meterProvider', 'MeterProvider'],
  'meldkit/functions/list': ['onConflict', 'delete'],
}

/** Returns the required members that a page does not list with a summary. */
function missingIn(html, { members, hasValue }) {
  const listed = [...html.matchAll(/class="member">(\w+)<\/a>.*?<dd>(.*?)<\/dd>/gs)]
  const missing = members.filter(member => !listed.some(([, name, summary]) => name === member && summary !== ''))
  return [...new Set(missing), ...(hasValue && !html.includes('class="tsd-signature value"') ? ['its value'] : [])]
}

const { requiredMembers } = await importTs('scripts/check/site-methods.mjs')
const required = await requiredMembers()
const htmlOf = ({ path }) => readFileSync(join(site, `reference/${path}.html`), 'utf8')
const gaps = required.flatMap(each => missingIn(htmlOf(each), each).map(member => `${each.path}: ${member}`))
assert.deepEqual(gaps, [], 'The reference does not list these members.')
assert.ok(required.length >= 27 + 7 + 1, 'Not all data types, guarantees and Store were checked.')

// These mutants prove that a missing method is found.
for (const [name, method] of Object.entries({ orMap: 'delete', strong: 'update', Store: 'transaction' })) {
  const page = required.find(({ path }) => path.endsWith(`/${name}`))
  assert.deepEqual(missingIn(htmlOf(page).replaceAll(`"member">${method}<`, '"member">other<'), page), [method])
}

const browser = await browserType.launch(launchOptions())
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
  const unanswered = []
  for (const [question, answers] of Object.entries(questions)) {
    await page.fill('#tsd-search-input', question)
    const links = page.locator('#tsd-search-results li:nth-child(-n+3) a')
    const found = await links.evaluateAll(all => all.map(({ href }) => href))
    if (!answers.some(answer => found.some(url => url.endsWith(`/${answer}`)))) unanswered.push({ question, found })
  }
  assert.deepEqual(unanswered, [], 'The first three results do not answer these questions.')

  await visit('index.html')
  await page.click('#tsd-toolbar-menu-trigger')
  await page.click('#tsd-nav-container >> text=API reference')
  assert.equal(await page.locator('.col-content h2').first().innerText(), 'The six primitives')
  await page.click('.col-content a:text-is("Open a store")')
  await page.click('.col-content a:text-is("open")')
  await page.getByText("import { open } from 'meldkit/store'").first().waitFor()

  const optionNames = await page.locator('.options dt > :first-child').allInnerTexts()
  assert.deepEqual(optionNames.slice(0, 2), ['storage', 'peers'])

  for (const [path, [name, type]] of Object.entries(options)) {
    await visit(`reference/${path}.html`)
    const option = page.locator('.options dt', { hasText: new RegExp(`^${name}\\??: .*${type}`) }).first()
    assert.notEqual(await option.locator('+ dd').innerText(), '', `${path} has no text for ${name}.`)
  }

  const paths = readdirSync(site, { recursive: true }).filter(path => path.endsWith('.html'))
  const contents = paths.map(path => [path, contentOf(readFileSync(join(site, path), 'utf8'))])
  const onPhone = await page.evaluate(overflowing, contents)
  assert.deepEqual(onPhone.tooWide, [], 'These pages are wider than a phone.')

  await page.setViewportSize({ width: 1360, height: 768 })
  const onLaptop = await page.evaluate(overflowing, contents)
  assert.deepEqual(onLaptop, { tooWide: [], clipped: [] }, 'These pages are too wide, or clip code, at 1,360 px.')

  // The first example proves that clipping is found. The second needs no line break, like all formatted code.
  const line = length => `<pre style="white-space: pre"><code>${'x'.repeat(length)}</code></pre>`
  const samples = [200, 120].map(length => [length, line(length)])
  assert.deepEqual((await page.evaluate(overflowing, samples)).clipped, [200])

  assert.deepEqual(errors, [])
  console.log(`site: search, navigation, methods and options work. ${paths.length} pages fit a phone and a laptop.`)
} finally {
  await browser.close()
}

/**
 * Runs in the browser. Returns the pages that are wider than the window, and those with code that is wider than its
 * box. Loading each page would take minutes, so their content is put into the open one.
 */
function overflowing(contents) {
  const column = document.querySelector('.col-content')
  const overflows = element => element.scrollWidth > element.clientWidth
  const rightOf = element => Math.round(element.getBoundingClientRect().right)
  const isClipped = code => overflows(code) || rightOf(code) > rightOf(column)
  const found = { tooWide: [], clipped: [] }
  for (const [path, html] of contents) {
    column.innerHTML = html
    if (overflows(document.documentElement)) found.tooWide.push(path)
    if ([...column.querySelectorAll('pre, .tsd-signature')].some(isClipped)) found.clipped.push(path)
  }
  return found
}

// Runs programs/page.js in Chromium: built by Vite 7, and without a bundler.

import assert from 'node:assert/strict'
import { cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { chromium } from 'playwright'
import { launchOptions } from '../chromium.mjs'
import { root } from '../ensure-install.mjs'

const script = '<script type="module" src="/page.js"></script>'

/** Rollup before 4.64.5 lets a lazy chunk import the entry chunk, which a top-level `await` of that chunk blocks. */
export async function checkVite({ folder, tools }) {
  const { build, version } = await import(pathToFileURL(tools.resolve('vite')).href)
  assert.match(version, /^7\./)
  let rollupVersion
  const probe = {
    name: 'rollup-version',
    buildStart() {
      rollupVersion = this.meta.rollupVersion
    },
  }
  writeFileSync(join(folder, 'index.html'), script)
  await build({ root: folder, configFile: false, logLevel: 'error', plugins: [probe] })
  assert.match(rollupVersion, /^4\.60\./)
  assert.ok(readdirSync(join(folder, 'dist/assets')).length > 1, 'The build has no lazy chunks.')
  await checkPage(join(folder, 'dist'))
}

/** Uses the import map of the guide. */
export async function checkImportMap({ folder }) {
  const [map] = /<script type="importmap">.*?<\/script>/s.exec(readFileSync(join(root, 'docs/environments.md'), 'utf8'))
  cpSync(join(root, 'node_modules/immer'), join(folder, 'node_modules/immer'), { recursive: true })
  writeFileSync(join(folder, 'index.html'), map + script)
  await checkPage(folder)
}

async function checkPage(folder) {
  const browser = await chromium.launch(launchOptions())
  try {
    const page = await browser.newPage()
    page.on('pageerror', console.error)
    await page.route('**/*', route => {
      const path = join(folder, new URL(route.request().url()).pathname)
      return route.fulfill(existsSync(path) ? { path } : { status: 404 })
    })
    await page.goto('http://localhost/index.html', { waitUntil: 'commit' })
    const result = await page.waitForFunction('globalThis.result', undefined, { timeout: 60_000 })
    assert.deepEqual(await result.jsonValue(), { sale: 'ok', stock: 4, activity: 'typing' })
  } finally {
    await browser.close()
  }
}

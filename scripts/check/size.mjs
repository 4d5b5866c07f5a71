// `npm run check:size`: what a page downloads until its store is open, changed and synced. Bundles two small
// applications from dist/ for production, runs them in Chromium against a server, and adds up the scripts that the
// browser requests, each minified and gzipped. The page's clock then runs for another minute, in which it must request
// nothing. `--files` lists the scripts.

import { once } from 'node:events'
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { basename, join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { build as esbuild } from 'esbuild'
import playwright from 'playwright'
import { build as vite } from 'vite'
import { ensureBuilt } from '../build/build.mjs'
import { chromium, launchOptions } from '../chromium.mjs'
import { root } from '../ensure-install.mjs'

/**
 * Each application has one eventual field. `budget` is for the bytes of its first load, and `cacheBudget` for all
 * chunks, which an offline page must cache. Each is the measured size plus 5 %, and may follow required work.
 */
const applications = [
  {
    type: 'addWinsSet',
    add: (set, letter) => set.add(letter),
    budget: { vite: 119_200, esbuild: 121_700 },
    cacheBudget: { vite: 560_700, esbuild: 614_300 },
  },
  {
    type: 'text',
    add: (text, letter) => text.insert(0, letter),
    budget: { vite: 144_200, esbuild: 147_600 },
    cacheBudget: { vite: 585_700, esbuild: 640_200 },
  },
]

/** The sources that some lazy modules must not have, so that a page downloads only its role and its types. */
const absent = [
  {
    modules: ['runtime-row-handles', 'handles-row-handles', 'common-rows'],
    sources: [
      /partial-sync\/(sender|send|patch|sinks|servable|selectors|turns|updates|neighbors|writer-lists|writer-records)$/,
      /selection\/(selection|selector|search|row-index|count|count-plans|rights)$/,
      /strong\/(rows\/row-(server|batch)|selections\/(member|server|updates|answer|guard))$/,
    ],
  },
  {
    modules: ['strong-handle', 'common-agreement'],
    sources: [/strong\/(member|reconfigure|clients\/(clients|client-queue|forward)|rows\/row-server)$/],
  },
  {
    modules: ['runtime-rejected-change', 'common-types'],
    // `arrays` and `dots` have helpers for any list of writes, and `span-tree` contributes only a test for emptiness.
    sources: [
      /types\/sequences\/(?!(arrays|dots|span-tree)$)/,
      /(sequence-rules|settle\/(sequences|blank-sequence|rebase-moves))$/,
    ],
  },
]

const sourceOf = ({ type, add }) => `
import { eventual, ${type} } from 'meldkit'
import { indexedDbStorage } from 'meldkit/storage/indexed-db'
import { open } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'

window.fail = () => open({ close: eventual(${type}()) }).catch(error => error.message)
window.run = async () => {
  const store = await open({ field: eventual(${type}()) }, {
    storage: indexedDbStorage('app'),
    peers: [webSocket('ws://' + location.host)],
  })
  store.field.change(edit => (${add})(edit, 'b'))
  await store.synced()
  return [...store.field.value].sort().join('')
}`

/** Each returns pairs of a file name and its code. */
const bundlers = {
  async vite(input, codeSplitting) {
    const rolldownOptions = { input, output: { entryFileNames: 'app.js', codeSplitting } }
    const { output } = await vite({
      root: folder,
      configFile: false,
      logLevel: 'error',
      build: { write: false, assetsDir: '', rolldownOptions },
    })
    return output.map(({ fileName, code }) => [fileName, code])
  },
  async esbuild(input, splitting) {
    const { outputFiles } = await esbuild({
      entryPoints: [input],
      outdir: join(folder, 'out'),
      bundle: true,
      minify: true,
      format: 'esm',
      splitting,
      write: false,
    })
    return outputFiles.map(({ path, text }) => [basename(path), text])
  },
}

const sizeOf = files => [...files].reduce((sum, [, code]) => sum + gzipSync(code, { level: 9 }).length, 0)

if (chromium === undefined) {
  console.error('check:size needs Chromium or Chrome. Install it, or set CHROMIUM_PATH.')
  process.exit(1)
}
await ensureBuilt()
for (const { modules, sources } of absent)
  for (const name of modules)
    for (const [, source] of readFileSync(join(root, 'dist/lazy', `${name}.js`), 'utf8').matchAll(
      /^\/\/ (src\/.*)\.ts$/gm,
    ))
      if (sources.some(pattern => pattern.test(source))) fail(`The lazy module ${name} has code of ${source}.`)
const meldkit = await import('meldkit')
const { open } = await import('meldkit/store')
const { webSocketServer } = await import('meldkit/transport/websocket-server')

const folder = join(root, '.generated', 'size')
rmSync(folder, { recursive: true, force: true })
mkdirSync(folder, { recursive: true })
// With files of its own, the project inherits neither our `paths` nor our `sideEffects`.
for (const file of ['package.json', 'tsconfig.json']) writeFileSync(join(folder, file), '{}')
for (const path of ['package.json', 'dist'])
  cpSync(join(root, path), join(folder, 'node_modules', 'meldkit', path), { recursive: true })

const browser = await playwright.chromium.launch(launchOptions())
const table = {}
try {
  for (const application of applications) {
    const input = join(folder, 'app.js')
    writeFileSync(input, sourceOf(application))
    for (const [bundler, bundle] of Object.entries(bundlers)) {
      const chunks = new Map(await bundle(input, true))
      const loaded = await firstLoad(application, chunks)
      const row = `${application.type}, ${bundler}`
      const [bytes, budget] = [sizeOf(loaded), application.budget[bundler]]
      const [all, unsplit] = [sizeOf(chunks), sizeOf(await bundle(input, false))]
      table[row] = { 'first load': bytes, budget, files: loaded.size, 'all chunks': all, unsplit }
      if (process.argv.includes('--files'))
        for (const file of loaded) console.log(`${row}: ${file[0]} ${sizeOf([file])}`)
      if ([...chunks.values()].some(code => /createDataChannel|meldkit\.datagrams/.test(code)))
        fail(`${row} has code of meldkit/transport/webrtc, which it does not import.`)
      const cacheBudget = application.cacheBudget[bundler]
      if (bytes > budget) fail(`${row} loads ${bytes} bytes, and may load ${budget}. \`-- --files\` lists the files.`)
      if (all > cacheBudget) fail(`${row} has ${all} bytes in all, and may have ${cacheBudget}.`)
    }
  }
} finally {
  await browser.close()
}
console.table(table)

function fail(problem) {
  console.error(`check:size: ${problem}`)
  process.exitCode = 1
}

/** Returns the files that a new visitor requests until the page and the server have each other's change. */
async function firstLoad({ type, add }, files) {
  const loaded = new Map()
  const server = createServer(({ url }, response) => {
    const name = url.slice(1)
    if (files.has(name)) loaded.set(name, files.get(name))
    response.setHeader('content-type', files.has(name) ? 'text/javascript' : 'text/html')
    response.end(files.get(name) ?? '<script type="module" src="/app.js"></script>')
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const store = await open({ field: meldkit.eventual(meldkit[type]()) }, { peers: [webSocketServer({ server })] })
  store.field.change(edit => add(edit, 'a'))
  const received = new Promise(resolve => store.field.subscribe(value => [...value].includes('b') && resolve()))
  const page = await browser.newPage()
  await page.clock.install()
  const failed = new Promise((_, reject) => {
    page.on('pageerror', reject)
    setTimeout(() => reject(new Error(`The page with ${type} has not synced within a minute.`)), 60_000).unref()
  })
  try {
    const ran = page.goto(`http://127.0.0.1:${server.address().port}`).then(() => page.evaluate('run()'))
    const [shown] = await Promise.race([Promise.all([ran, received]), failed])
    if (shown !== 'ab') throw new Error(`The page with ${type} shows "${shown}" instead of "ab".`)
    const message = await page.evaluate('fail()')
    if (!message.endsWith('errors.md#argument')) throw new Error(`The page with ${type} has a full message: ${message}`)
    const first = new Map(loaded)
    // In steps, so that the server answers heartbeats. The request after each step gives those of the timers the time
    // to arrive.
    for (let second = 0; second < 60; second++) {
      await page.clock.runFor(1000)
      await page.evaluate(() => fetch('/').then(response => response.text()))
    }
    const later = [...loaded.keys()].filter(name => !first.has(name))
    if (later.length > 0) throw new Error(`The page with ${type} requests ${later.join(', ')} in its first minute.`)
    return first
  } finally {
    await page.close()
    await store.close()
    server.close()
  }
}

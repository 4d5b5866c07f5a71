// `npm run bench -- editors [name…] [-- --keys 200 --kb 100,1000]`: milliseconds per keystroke in Chromium, for each
// driver.
//
// Both figures are CPU time of the page's main thread, from a trace. "Script" is all code outside of animation frames:
// the editor, the binding and the store, with its calls to IndexedDB and the socket. "All" adds frames and drawing.
// Keys go through the editor's API, one per frame.

import { readdirSync } from 'node:fs'
import { parseArgs } from 'node:util'
import type { Page } from 'playwright'
import { closeBrowsers } from './support/browser'
import { openStage, type Stage } from './support/stage'

/** Times are in microseconds. `tts` and `tdur` count CPU time of the thread. */
interface TraceEvent {
  readonly name: string
  readonly pid: number
  readonly tid: number
  readonly tts: number
  readonly tdur?: number
  readonly args?: { readonly data?: { readonly message?: string } }
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { keys: { type: 'string', default: '200' }, kb: { type: 'string', default: '100,1000' } },
})
const keys = Number(values.keys)
const drivers = readdirSync('test/system/editors/drivers').map(file => file.replace(/\.tsx?$/, ''))
const isPlain = (driver: string) => /^(textarea|input|codemirror|monaco)/.test(driver)

/** Runs in the page. */
async function typeKeys(count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    tab.editor.insert(i % 6 === 2 ? ' ' : 'x')
    await new Promise(resolve => requestAnimationFrame(() => setTimeout(resolve)))
  }
}

/** Returns the milliseconds per key of the thread that left this stamp, between its two stamps. */
function costIn(events: readonly TraceEvent[], stamp: string) {
  const [first, last] = events.filter(({ args }) => args?.data?.message === stamp) as [TraceEvent, TraceEvent]
  const calls = events
    .filter(({ pid, tid, tts }) => pid === first.pid && tid === first.tid && tts < last.tts)
    .filter(({ name }) => ['FunctionCall', 'RunMicrotasks', 'FireAnimationFrame'].includes(name))
    .sort((a, b) => a.tts - b.tts)
  let [script, end] = [0, first.tts]
  for (const { name, tts, tdur = 0 } of calls) {
    // Nested in the previous call.
    if (tts < end) continue
    end = tts + tdur
    if (name !== 'FireAnimationFrame') script += tdur
  }
  return { script: script / 1000 / keys, all: (last.tts - first.tts) / 1000 / keys }
}

const shows = (page: Page, length: number) =>
  page.waitForFunction(length => tab.editor.text().length === length, length, { polling: 250 })

/** The first page types in the middle of the text: once to warm up, and once measured. */
async function measure(pages: readonly [Page, ...Page[]], length: number) {
  const [author] = pages
  const allShow = (typed: number) => Promise.all(pages.map(page => shows(page, length + typed)))
  await allShow(0)
  for (const page of pages)
    await page.evaluate(at => tab.editor.select(at, at), (length >> 1) + (page === author ? 20 : -20))
  await author.evaluate(typeKeys, keys)
  await allShow(keys)
  const browser = author.context().browser()!
  const stamp = () => Promise.all(pages.map((page, i) => page.evaluate(i => console.timeStamp(`page ${i}`), i)))
  await browser.startTracing(undefined, { categories: ['-*', 'devtools.timeline', 'v8.execute'] })
  await stamp()
  await author.evaluate(typeKeys, keys)
  await allShow(2 * keys)
  await stamp()
  const { traceEvents } = JSON.parse(String(await browser.stopTracing()))
  return pages.map((_, i) => costIn(traceEvents, `page ${i}`))
}

async function row(stage: Stage, driver: string, kb: number): Promise<string> {
  const text = Array.from({ length: kb * 10 }, () => `${'some words '.repeat(8)}and the end`).join('\n')
  const { alice, bob, field, write, close } = await stage.room(isPlain(driver) ? 'note' : 'page')
  write(0, field === 'page' ? `${text}\n` : text)
  const bound = await measure([alice.page, bob.page], text.length)
  await alice.page.evaluate(text => {
    tab.unmount(tab.editor)
    tab.editor = tab.mount({}, text)
  }, text)
  const costs = [...(await measure([alice.page], text.length)), ...bound]
  await close()
  const cells = [...costs.map(({ script }) => script), ...costs.map(({ all }) => all)]
  return `| ${driver} | ${kb} | ${cells.map(ms => ms.toFixed(2)).join(' | ')} |`
}

console.log('| editor | KB | script: unbound | author | reader | all: unbound | author | reader |')
console.log(`|---|${'--:|'.repeat(7)}`)
for (const driver of positionals.length > 0 ? positionals : drivers) {
  const stage = await openStage(driver)
  try {
    for (const kb of values.kb.split(',')) console.log(await row(stage, driver, Number(kb)))
    if (stage.errors.length > 0) throw new Error(stage.errors.join('\n'))
  } finally {
    await stage.close()
  }
}
await closeBrowsers()

// `npm run bench:editors [name…] [-- --keys 200 --kb 100,1000]`: milliseconds per keystroke in Chromium, for each driver.
//
// "Handling" lasts from a keystroke or message to the end of its microtasks: the editor, the binding and the store. "Thread" is all CPU time
// of the page's main thread, so it adds drawing, IndexedDB and the socket. Keys go through the editor's API, one per frame.

import { readdirSync } from 'node:fs'
import { parseArgs } from 'node:util'
import type { Page } from 'playwright'
import { openStage, type Stage } from './support/stage'

declare global {
  var handlingMs: number
  /** Adds the time of `target.onmessage` to `handlingMs`. */
  var timeMessages: (target: WebSocket | MessagePort) => void
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { keys: { type: 'string', default: '200' }, kb: { type: 'string', default: '100,1000' } },
})
const keys = Number(values.keys)
const drivers = readdirSync('test/editors/drivers').map(file => file.replace(/\.tsx?$/, ''))
const isPlain = (driver: string) => /^(textarea|input|codemirror|monaco)/.test(driver)

/** Runs in the page. Microtasks run between two listeners of one event. */
function instrument(): void {
  globalThis.handlingMs = 0
  globalThis.timeMessages = target => {
    target.addEventListener('message', () => (handlingMs -= performance.now()))
    // A handler keeps its place among the listeners when it is replaced.
    target.onmessage = () => {}
    target.addEventListener('message', () => (handlingMs += performance.now()))
  }
  globalThis.WebSocket = class extends WebSocket {
    constructor(url: string | URL, protocols?: string | string[]) {
      super(url, protocols)
      timeMessages(this)
    }
  }
}

/** Runs in the page. */
async function typeKeys(count: number): Promise<void> {
  const { port1, port2 } = new MessageChannel()
  timeMessages(port2)
  for (let i = 0; i < count; i++)
    await new Promise(resolve => {
      port2.onmessage = () => {
        tab.editor.insert(i % 6 === 2 ? ' ' : 'x')
        requestAnimationFrame(resolve)
      }
      port1.postMessage(0)
    })
}

/** Returns a function that reads the milliseconds per key since now. */
async function meter(page: Page) {
  const devtools = await page.context().newCDPSession(page)
  await page.evaluate(() => (handlingMs = 0))
  await devtools.send('Performance.enable', { timeDomain: 'threadTicks' })
  return async () => {
    const { metrics } = await devtools.send('Performance.getMetrics')
    await devtools.detach()
    const thread = 1000 * metrics.find(({ name }) => name === 'TaskDuration')!.value
    return { handling: (await page.evaluate(() => handlingMs)) / keys, thread: thread / keys }
  }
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
  const meters = await Promise.all(pages.map(meter))
  await author.evaluate(typeKeys, keys)
  await allShow(2 * keys)
  return Promise.all(meters.map(read => read()))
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
  const all = [...(await measure([alice.page], text.length)), ...bound]
  await close()
  const cells = [...all.map(({ handling }) => handling), ...all.map(({ thread }) => thread)]
  return `| ${driver} | ${kb} | ${cells.map(ms => ms.toFixed(2)).join(' | ')} |`
}

console.log('| editor | KB | handling: unbound | author | reader | thread: unbound | author | reader |')
console.log(`|---|${'--:|'.repeat(7)}`)
for (const driver of positionals.length > 0 ? positionals : drivers) {
  const stage = await openStage(driver)
  try {
    for (const page of stage.pages) await page.evaluate(instrument)
    for (const kb of values.kb.split(',')) console.log(await row(stage, driver, Number(kb)))
    if (stage.errors.length > 0) throw new Error(stage.errors.join('\n'))
  } finally {
    await stage.close()
  }
}

// Chromium sends twenty values a second through a room server to a second store. Both transports run at the same time.

import { countedPackets, filterPackets, launch, roomServer } from '../../test/system/webrtc/support/network'
import type { TestPage } from '../../test/system/webrtc/support/page'

const seconds = 60
const runs = 3

const quantile = (values: readonly number[], share: number): number =>
  [...values].sort((a, b) => a - b)[Math.floor(share * values.length)] as number

/** Runs in the page. It sends the time, and returns samples of the age of the reader's value. */
async function sampleAges(page: TestPage, job: { kind: string; seconds: number }): Promise<number[]> {
  const writer = `${job.kind}-writer`
  const ages: number[] = []
  const sleep = (ms: number) => new Promise(done => setTimeout(done, ms))
  const moving = setInterval(() => page.move(writer, performance.now()), 50)
  await sleep(2000)
  const sampling = setInterval(
    () => ages.push(performance.now() - (page.position(`${job.kind}-reader`, writer) ?? 0)),
    7,
  )
  await sleep(1000 * job.seconds)
  clearInterval(moving)
  clearInterval(sampling)
  return ages
}

export async function measureAges(): Promise<void> {
  const browser = await launch()
  const server = await roomServer()

  async function measure(lossPercent: number, room: string) {
    filterPackets()
    const { tab, run } = await browser.newPage()
    await run(async (page, url) => {
      for (const name of ['tcp-writer', 'tcp-reader']) await page.join(name, `${url}-tcp`, false)
      for (const name of ['udp-writer', 'udp-reader']) await page.join(name, `${url}-udp`)
    }, server.url(room))
    await tab.waitForFunction('["udp-writer", "udp-reader"].every(name => page.usesDatagrams(name, "server"))')
    filterPackets('counter', `numgen random mod 100 < ${lossPercent} counter drop`)
    const [tcp = [], udp = []] = await Promise.all(['tcp', 'udp'].map(kind => run(sampleAges, { kind, seconds })))
    const [all = 0, lost = 0] = countedPackets()
    await browser.closePages()
    return {
      'lost, %': Number(((100 * lost) / all).toFixed(1)),
      'WebSocket p50': Math.round(quantile(tcp, 0.5)),
      'WebSocket p99': Math.round(quantile(tcp, 0.99)),
      'datagrams p50': Math.round(quantile(udp, 0.5)),
      'datagrams p99': Math.round(quantile(udp, 0.99)),
      ratio: Number((quantile(udp, 0.99) / quantile(tcp, 0.99)).toFixed(2)),
    }
  }

  const clean = await measure(0, 'clean')
  const lossy: (typeof clean)[] = []
  for (let run = 0; run < runs; run++) lossy.push(await measure(5, `run-${run}`))
  console.log(`The age of the newest value in ms, over ${seconds} s:`)
  console.table([clean, ...lossy])
  const ratios = lossy.map(({ ratio }) => ratio)
  console.log(`At 5 % loss, the median ratio of the p99 ages is ${quantile(ratios, 0.5)}.`)
  filterPackets()
  await browser.close()
  await server.close()
}

// Chromium, room servers and packet loss, all on the loopback interface of a private network namespace.

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { build } from 'esbuild'
import { type RoomServerOptions, rooms } from 'meldkit/rooms'
import { datagramServer } from 'meldkit/transport/webrtc'
import nodeDataChannel from 'node-datachannel'
import { chromium } from 'playwright'
import { launchOptions } from '../../../../scripts/chromium.mjs'
import { nft } from '../../../../scripts/own-network.mjs'
import type { TestPage } from './page'
import { schema } from './schema'

export const host = '127.0.0.1'

/** Replaces the rules for arriving packets, such as `meta l4proto udp drop`. */
export function filterPackets(...rules: readonly string[]): void {
  const chain = `type filter hook input priority 0; ${rules.map(rule => `${rule};`).join(' ')}`
  nft(`table inet test; delete table inet test; table inet test { chain input { ${chain} }; }`)
}

/** Returns the packets that the rules with `counter` have matched. */
export const countedPackets = (): number[] =>
  Array.from(nft('list', 'ruleset').matchAll(/counter packets (\d+)/g), match => Number(match[1]))

export async function roomServer(options: Partial<RoomServerOptions<typeof schema>> = {}) {
  const server = await rooms(schema, {
    port: 0,
    host,
    datagrams: datagramServer(nodeDataChannel, { host }),
    ...options,
  })
  const { port } = server.address()!
  return { ...server, port, url: (room = 'arena') => `ws://${host}:${port}/${room}` }
}

export async function launch() {
  filterPackets()
  const options = launchOptions('--allow-loopback-in-peer-connection', '--use-fake-device-for-media-stream')
  const args = options.args.map(arg => arg.replace('--disable-features=', '$&WebRtcHideLocalIpsWithMdns,'))
  const browser = await chromium.launch({ ...options, args })
  const script = await build({ entryPoints: ['test/system/webrtc/support/page.ts'], bundle: true, write: false })
  const http = createServer(({ url }, response) => {
    response.setHeader('content-type', url === '/' ? 'text/html' : 'text/javascript; charset=utf-8')
    response.end(url === '/' ? '<script src="/page.js"></script>' : script.outputFiles[0]!.text)
  })
  await once(http.listen(0, host), 'listening')
  const problems: string[] = []
  return {
    problems,
    /** Opens a page that shares nothing with other pages. Only these permissions let it use the loopback interface. */
    async newPage(url = `http://${host}:${(http.address() as AddressInfo).port}/`) {
      const tab = await browser.newPage({ permissions: ['camera', 'microphone'] })
      tab.on('pageerror', error => problems.push(error.message))
      tab.on('console', message => message.type() === 'warning' && problems.push(message.text()))
      await tab.goto(url)
      const handle = await tab.evaluateHandle<TestPage>('globalThis.page')
      return { tab, run: handle.evaluate.bind(handle) as typeof handle.evaluate }
    },
    async closePages() {
      for (const context of browser.contexts()) await context.close()
    },
    async close() {
      await browser.close()
      http.close()
    },
  }
}

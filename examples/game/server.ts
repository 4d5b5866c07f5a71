// Serves the page and the room, and runs the simulated players.

import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { build } from 'esbuild'
import { rooms } from 'meldkit/rooms'
import { open } from 'meldkit/store'
import { datagramServer } from 'meldkit/transport/webrtc'
import { webSocket } from 'meldkit/transport/websocket'
import nodeDataChannel from 'node-datachannel'
import { WebSocket } from 'ws'
import { newPlayer, prizeOf, rules, schema, stepMs } from './game'

const bots = 12
const stepsPerRoundTrip = 5

export async function serve(port: number, host: string): Promise<{ url: string; close: () => Promise<void> }> {
  const html = await readFile('examples/game/index.html')
  const script = await build({ entryPoints: ['examples/game/page.ts'], bundle: true, format: 'esm', write: false })
  const http = createServer(({ url }, response) => {
    response.setHeader('content-type', url === '/page.js' ? 'text/javascript' : 'text/html')
    response.end(url === '/page.js' ? script.outputFiles[0]?.text : html)
  })
  await once(http.listen(port, host), 'listening')
  const address = `${host}:${(http.address() as AddressInfo).port}`
  const server = await rooms(schema, {
    server: http,
    exists: room => room === 'arena',
    rules,
    datagrams: datagramServer(nodeDataChannel, { host }),
  })
  const stops = await Promise.all(Array.from({ length: bots }, (_, at) => startBot(`ws://${address}/arena`, at + 1)))
  return {
    url: `http://${address}/`,
    async close() {
      await Promise.all(stops.map(stop => stop()))
      await server.close()
      http.close().closeAllConnections()
    },
  }
}

/** A bot collects coins, and races for every fourth prize. Resolves to a function that stops it. */
async function startBot(url: string, number: number): Promise<() => Promise<void>> {
  const name = `bot-${number}`
  const game = await open(schema, { replica: name, members: ['server'], peers: [webSocket(url, { WebSocket })] })
  const bot = newPlayer(game, name)
  let isPlaying = true

  async function play(): Promise<void> {
    for (let step = 1; isPlaying; step++) {
      const prize = prizeOf(game)
      bot.step(prize.round % 4 === number % 4 ? prize : bot.coin)
      // The bots share the server's thread. Without a round trip now and then, they outrun it on a busy machine.
      await Promise.all([sleep(stepMs), step % stepsPerRoundTrip === 0 && game.prize.read()])
    }
  }

  const playing = play()
  return async () => {
    isPlaying = false
    await playing
    await game.synced()
    await game.close()
  }
}

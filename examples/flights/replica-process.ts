// A replica's process: opens a store with WebSocket and a data folder, and serves requests until stdin ends.

import { writeSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { classicLevelStorage } from 'meldkit/storage/classic-level'
import { webSocket } from 'meldkit/transport/websocket'
import { webSocketServer } from 'meldkit/transport/websocket-server'
import { WebSocket } from 'ws'
import { readRegions } from './airports'
import { engineSite } from './engines/site'
import type { ReplicaMessage, ReplicaRequest } from './messages'
import type { ProcessPlan } from './processes'
import { type SiteOptions, siteOf } from './site'

/** Runs one replica; resolves when its store is closed. */
export async function replicaProcess(plan: ProcessPlan): Promise<void> {
  const { region, gates, folder, port, to, engines } = plan
  // Ctrl-C reaches all processes of a terminal, but this one ends only when the coordinator closes its input.
  process.on('SIGINT', () => undefined)
  const server = port === undefined ? undefined : webSocketServer({ port, host: '127.0.0.1' })
  // A link is tried again soon after it is healed.
  const clients = to.map(each => webSocket(`ws://127.0.0.1:${each}`, { WebSocket, firstMs: 50, mostMs: 500 }))
  const options: SiteOptions = {
    region,
    regionOf: readRegions(),
    gates,
    setup: { peers: [...(server === undefined ? [] : [server]), ...clients], storage: classicLevelStorage(folder) },
    send,
  }
  const site = await (engines === undefined ? siteOf(options) : engineSite(options, engines))
  send({ kind: 'started', port: server?.address()?.port })
  for await (const line of createInterface({ input: process.stdin })) site.hear(JSON.parse(line) as ReplicaRequest)
  await site.close()
}

/** Writes synchronously, so that the message is delivered even if the process is killed next. */
function send(message: ReplicaMessage): void {
  const bytes = Buffer.from(`${JSON.stringify(message)}\n`)
  for (let written = 0; written < bytes.length; ) written += writeSync(1, bytes, written)
}

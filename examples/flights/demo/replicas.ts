// Three replicas for the short run: stores with LevelDB on disk, connected by WebSocket. The connections of east can be
// cut.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { classicLevelStorage } from 'meldkit/storage/classic-level'
import { open, type Transport } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { webSocketServer } from 'meldkit/transport/websocket-server'
import { WebSocket } from 'ws'
import { linkTo } from '../link'
import { type Region, regions } from '../regions'
import { type DemoStore, schema } from './schema'

/** Three open stores. */
export interface Replicas {
  readonly stores: Readonly<Record<Region, DemoStore>>
  /** Breaks the connections of east, and refuses new ones until `heal`. */
  readonly cut: () => void
  readonly heal: () => void
  /** Closes the stores and removes their data. */
  readonly close: () => Promise<void>
}

/** Opens the three stores in a temporary folder. */
export async function openReplicas(): Promise<Replicas> {
  const folder = mkdtempSync(join(tmpdir(), 'meldkit-flights-'))
  const removeFolder = (): void => rmSync(folder, { recursive: true, force: true })
  // Also after Ctrl-C.
  process.once('exit', removeFolder)
  const openStore = (replica: Region, peers: readonly Transport[]): Promise<DemoStore> =>
    open(schema, { replica, members: regions, peers, storage: classicLevelStorage(join(folder, replica)) })
  const connectTo = (port: number): Transport =>
    webSocket(`ws://127.0.0.1:${port}`, { WebSocket, firstMs: 50, mostMs: 200 })
  const listen = () => webSocketServer({ port: 0, host: '127.0.0.1' })

  // West and central listen. Central connects to west, and east to both, through a proxy that can break the connection.
  const servers = { west: listen(), central: listen() }
  const portOf = (region: keyof typeof servers): number => servers[region].address()?.port ?? 0
  const west = await openStore('west', [servers.west])
  const central = await openStore('central', [servers.central, connectTo(portOf('west'))])
  const links = await Promise.all((['west', 'central'] as const).map(region => linkTo(() => portOf(region))))
  const toBoth = links.map(({ port }) => connectTo(port))
  const stores = { west, central, east: await openStore('east', toBoth) }
  return {
    stores,
    cut() {
      for (const link of links) link.cut()
    },
    heal() {
      for (const link of links) link.heal()
    },
    async close() {
      await Promise.all(regions.map(region => stores[region].close()))
      for (const link of links) link.close()
      removeFolder()
      process.off('exit', removeFolder)
    },
  }
}

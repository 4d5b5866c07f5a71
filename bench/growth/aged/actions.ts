/** The commands of a measured process, which generates a room, serves rooms, or runs clients. */
import { WebSocket } from 'ws'
import { usageActions } from '../../load/server'
import { nowMs, pause } from '../../shared/clock'
import { wire } from '../../shared/wire'
import { type AgedLibrary, type Client, newestCount, rowCount, type Served, type Stored } from './peer'

export type AgedActions = ReturnType<typeof agedActions>

export function agedActions(library: AgedLibrary) {
  const net = wire()
  let served: Served
  /** Earlier clients stay, so that no heap figure includes their release. */
  const clients: Client[] = []
  let socket: WebSocket | undefined
  let writes = 0
  class LatestSocket extends WebSocket {
    constructor(...args: ConstructorParameters<typeof WebSocket>) {
      super(...args)
      socket = this
    }
  }
  const latest = (): Client => clients.at(-1) as Client

  return {
    ...usageActions(net),
    traffic: () => net.traffic(),
    edited: library.edited,
    replaced: library.replaced,

    async serve(hasName: boolean) {
      served = await library.serve(net.server, hasName)
      return `ws://127.0.0.1:${await net.listen(0)}`
    },
    open: (room: string, stored: Stored) => served.open(room, stored),
    async untilWritten(room: string, title: string) {
      while (served.written(room) !== title) await pause(20)
    },

    /** Resolves when a new client shows its rows. */
    async connect(url: string, room: string, hasName: boolean, isOnDemand: boolean) {
      clients.push(await library.connect(url, room, { hasName, isOnDemand, WebSocket: LatestSocket }))
      while (latest().size() !== (isOnDemand ? newestCount : rowCount)) await pause(20)
      await latest().synced()
    },
    /** Breaks the connection of the latest client, and resolves when it has synced again. */
    async reconnect() {
      const old = socket
      old?.terminate()
      while (socket === old || socket?.readyState !== WebSocket.OPEN) await pause(20)
      await latest().synced()
    },
    /** Makes up to `most` writes within a second. Returns their number and the last title. */
    async write(most: number, everyMs: number) {
      const [first, endMs] = [writes, nowMs() + 1000]
      do {
        latest().write(`Title ${++writes}`)
        await pause(everyMs)
      } while (writes - first < most && nowMs() < endMs)
      return { count: writes - first, title: `Title ${writes}` }
    },
  }
}

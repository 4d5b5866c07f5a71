/** The processes of the job on strong data: a server, and clients that all decrement one register. */
import { register, strong } from 'meldkit'
import { open } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { webSocketServer } from 'meldkit/transport/websocket-server'
import { WebSocket } from 'ws'
import { nowMs, pause } from '../shared/clock'
import { wire } from '../shared/wire'

const stock = 1_000_000_000
const schema = { stock: strong(register(stock)) }
const deadline = { deadline: '5s' } as const

/** The outcomes of one client's updates. */
export interface Updates {
  ok: number
  failed: number
  unknown: number
}

export function registerServerActions() {
  const net = wire()
  return {
    async serve() {
      const peers = [webSocketServer({ server: net.server })]
      await open(schema, { replica: 'server', members: ['server'], peers })
      return net.listen(0)
    },
  }
}

export function registerClientActions() {
  const stores: Awaited<ReturnType<typeof connected>>[] = []
  const connected = (url: string, id: number) => {
    const peers = [webSocket(url, { WebSocket: WebSocket as never })]
    return open(schema, { replica: `client${id}`, peers })
  }
  const read = async (): Promise<number> => {
    const outcome = await (stores[0] as (typeof stores)[number]).stock.read(deadline)
    if (outcome.kind !== 'ok') throw new Error(`The register could not be read: ${JSON.stringify(outcome)}`)
    return outcome.value
  }
  return {
    async connect(url: string, count: number) {
      for (let id = 0; id < count; id++) stores.push(await connected(url, id))
      await read()
    },
    /** Each client updates sequentially for `ms`, at intervals of `everyMs` or without pauses. */
    async update(ms: number, everyMs: number) {
      const before = await read()
      const startMs = nowMs()
      const took: number[] = []
      const all = await Promise.all(
        stores.map(async (store, i) => {
          const updates: Updates = { ok: 0, failed: 0, unknown: 0 }
          for (
            let at = startMs + (everyMs * i) / stores.length;
            at < startMs + ms;
            at = Math.max(at + everyMs, nowMs())
          ) {
            if (at > nowMs()) await pause(at - nowMs())
            const begunMs = nowMs()
            const { kind } = await store.stock.update(left => left - 1, deadline)
            updates[kind]++
            took.push(nowMs() - begunMs)
          }
          return updates
        }),
      )
      const seconds = (nowMs() - startMs) / 1000
      return { all, took: Float64Array.from(took), seconds, decremented: before - (await read()) }
    },
  }
}

/** Jobs on connection bursts, many documents, several servers and strong data. */
import { startServers } from '../../scripts/servers/start'
import type { Run } from '../shared/attempts'
import { pause } from '../shared/clock'
import type { Figures } from '../shared/figures'
import { latencies, quantiles } from '../shared/latency'
import type { Content } from './peer'
import { during, expectAll, expectSame, restMs, withRoles } from './processes'

const names = ['document']
/** Every server exchanges one heartbeat with each client in this time. */
const signsMs = 30_000

/** Empty clients connect to a filled document within two seconds. */
export const join =
  (clientCount: number, content: Content) =>
  (run: Run): Promise<Figures> =>
    withRoles(run, ['server', 'clients'], async (server, clients) => {
      const port = await server.call('serve', names, content)
      await pause(restMs)
      await server.call('watch')
      const count = Math.ceil(clientCount * run.scale)
      const url = `ws://127.0.0.1:${port}`
      let ms = 0
      const used = await during(server, async () => {
        const startMs = await clients.call('connect', { url, names, first: 0, count, overMs: 2000 * run.scale })
        ms = (await expectAll([clients], content)) - startMs
      })
      const block = await server.call('blockMs')
      await expectSame([clients])
      return { ms, cpu: used.cpuMs / count, bytes: used.bytes / count, block }
    })

/** Clients that do nothing: one for each document, or many for a single one. */
export const idle =
  (documentCount: number, clientCount: number) =>
  (run: Run): Promise<Figures> =>
    withRoles(run, ['server', 'clients'], async (server, clients) => {
      const names = Array.from({ length: Math.ceil(documentCount * run.scale) }, (_, i) => `document${i}`)
      const count = Math.ceil(clientCount * run.scale)
      const before = await server.call('heapBytes')
      const port = await server.call('serve', names, { letters: 0, rows: 1 })
      await clients.call('connect', { url: `ws://127.0.0.1:${port}`, names, first: 0, count })
      await expectAll([clients], { letters: 0, rows: 1 })
      await pause(restMs)
      const heap = (await server.call('heapBytes')) - before
      await run.meet?.()
      const used = await during(server, () => pause(signsMs * run.scale))
      return {
        heap: heap / count / 1024,
        cpu: (used.cpuMs / used.ms) * 100,
        bytes: (used.bytes / used.ms / count) * 1000,
      }
    })

/** Two servers of Meldkit behind one Redis: from a client of one to the clients of the other. */
export async function relay(run: Run): Promise<Figures> {
  const redis = await startServers('redis')
  try {
    return await withRoles(run, ['relay-server', 'relay-server', 'clients'], async (near, far, clients) => {
      const address = `redis://${redis.nodes[0]?.address}`
      for (const [i, server] of [near, far].entries()) {
        const port = await server.call('serve', `server${i}`, address, 'document')
        await clients.call('connect', { url: `ws://127.0.0.1:${port}`, names, first: 10 * i, count: 10 })
      }
      await clients.call('type', [0], 10, 1)
      await expectAll([clients], { letters: await clients.call('length', 0), rows: 0 })
      await clients.call('watch', [5, 15])
      const due = await clients.call('type', [0], 10, Math.max(0.5, 4 * run.scale))
      await expectAll([clients], { letters: due.at(-1)?.count as number, rows: 0 })
      const [same, other] = (await clients.call('watched')).map(seen => quantiles(latencies(due, seen), [0.5, 0.99]))
      await expectSame([clients])
      return { sameP50: same?.[0], sameP99: same?.[1], p50: other?.[0], p99: other?.[1] }
    })
  } finally {
    await redis.stop()
  }
}

/** A hundred clients that update one strong register: 200 times a second together, and as fast as they can. */
export const register = (run: Run): Promise<Figures> =>
  withRoles(run, ['register-server', 'register-clients'], async (server, clients) => {
    const count = 100
    await clients.call('connect', `ws://127.0.0.1:${await server.call('serve')}`, count)
    const measured = async (everyMs: number) => {
      const { all, took, seconds, decremented } = await clients.call('update', 3000 * run.scale, everyMs)
      const sum = (kind: 'ok' | 'failed' | 'unknown') => all.reduce((sum, updates) => sum + updates[kind], 0)
      const [ok, unknown] = [sum('ok'), sum('unknown')]
      if (decremented < ok || decremented > ok + unknown)
        throw new Error(`${ok} updates succeeded and ${unknown} are unknown, but the register fell by ${decremented}.`)
      const mean = ok / count
      return {
        perSecond: ok / seconds,
        lost: ((sum('failed') + unknown) / took.length) * 100,
        p50: quantiles(took, [0.5])[0],
        p99: quantiles(took, [0.99])[0],
        mean,
        least: Math.min(...all.map(({ ok }) => ok)),
        poor: all.filter(({ ok }) => ok < mean / 2).length,
      }
    }
    const paced = await measured((count * 1000) / 200)
    const full = await measured(0)
    const named = Object.entries(full).map(([id, value]) => [`full-${id}`, value])
    return { ...paced, ...Object.fromEntries(named) }
  })

// Faults of a real PostgreSQL server and of the network before it, and a count of the sessions that it holds.

import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import pg from 'pg'
import { expect, onTestFinished } from 'vitest'
import { sleep } from './strong-race'

export const ignore = (): void => {}

/** Returns a pool that ends with the test. */
export function poolFor(config: pg.PoolConfig): pg.Pool {
  const pool = new pg.Pool({ host: '127.0.0.1', user: 'postgres', database: 'postgres', ...config })
  onTestFinished(() => (pool.ending ? undefined : pool.end()))
  return pool.on('error', ignore)
}

/** Returns the process ids of the client sessions that meet a condition. */
export async function sessions(admin: pg.Pool, condition: string): Promise<number[]> {
  const text = `SELECT pid FROM pg_stat_activity WHERE backend_type = 'client backend' AND ${condition}`
  return (await admin.query(`${text} AND pid <> pg_backend_pid()`)).rows.map(({ pid }) => pid)
}

/** Counts the sessions of an application again and again. The returned function stops that, and returns the maximum. */
export function peakOf(admin: pg.Pool, name: string): () => Promise<number> {
  let [peak, isOver] = [0, false]
  const counting = (async () => {
    for (; !isOver; await sleep(10))
      peak = Math.max(peak, (await sessions(admin, `application_name = '${name}'`)).length)
  })()
  const stop = async () => {
    isOver = true
    await counting
    return peak
  }
  onTestFinished(async () => void (await stop()))
  return stop
}

/** Makes commits wait for the standby of this name, or for none. */
export async function requireStandby(admin: pg.Pool, name: string): Promise<void> {
  await admin.query(`ALTER SYSTEM SET synchronous_standby_names = '${name}'`)
  await admin.query('SELECT pg_reload_conf()')
  if (name === '') return
  // The checkpointer applies the setting a moment later. From then on, a commit waits or has a synchronous standby.
  const client = await admin.connect()
  const isApplied = async () => {
    let isDone = false
    const commit = client.query("SELECT pg_logical_emit_message(true, 'test', '')").finally(() => (isDone = true))
    let waiting: number[] = []
    while (!isDone && waiting.length === 0) waiting = await sessions(admin, "wait_event = 'SyncRep'")
    for (const pid of waiting) await admin.query('SELECT pg_cancel_backend($1)', [pid])
    await commit
    return (
      waiting.length > 0 ||
      (await admin.query("SELECT FROM pg_stat_replication WHERE sync_state = 'sync'")).rowCount === 1
    )
  }
  await expect.poll(isApplied).toBe(true)
  client.release()
}

/** A host name and the network behind it. It ends with the test. */
export interface Route {
  readonly port: number
  /** The port to which new connections lead. */
  target: number
  /** The first connection that sends this text falls silent just before it. */
  silentAt: string | undefined
  /** Makes the open connections drop everything from now on, even their end. */
  readonly silence: () => void
}

export async function routeTo(target: number): Promise<Route> {
  const open = new Set<Socket>()
  const silent = new WeakSet<Socket>()
  const server = createServer({ noDelay: true, allowHalfOpen: true }, near => {
    const far = connect({ port: route.target, host: '127.0.0.1', noDelay: true, allowHalfOpen: true })
    near.on('data', bytes => {
      if (route.silentAt === undefined || !bytes.includes(route.silentAt)) return
      route.silentAt = undefined
      silent.add(near).add(far)
    })
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      open.add(from)
      from.on('error', ignore).on('data', bytes => silent.has(from) || to.write(bytes))
      from.on('end', () => silent.has(from) || to.end())
      from.on('close', () => open.delete(from) && !silent.has(from) && to.destroySoon())
    }
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => {
    server.close()
    for (const socket of open) socket.destroy()
  })
  const route: Route = {
    port: (server.address() as AddressInfo).port,
    target,
    silentAt: undefined,
    silence() {
      for (const socket of open) silent.add(socket)
    },
  }
  return route
}

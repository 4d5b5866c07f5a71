// The programs of docs/buckets.md that need real servers.

import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { startPostgres } from '../../../scripts/servers/postgres'
import { haveServers } from '../../../scripts/servers/programs'
import { startRedis } from '../../../scripts/servers/redis'

describe.skipIf(!haveServers('postgres') || !haveServers('redis'))('the guide of buckets', () => {
  let postgres: Awaited<ReturnType<typeof startPostgres>>[]
  let redis: Awaited<ReturnType<typeof startRedis>>
  beforeAll(async () => {
    ;[redis, ...postgres] = await Promise.all([startRedis(['eu', 'us']), startPostgres(), startPostgres()])
  })
  afterAll(async () => {
    vi.unstubAllEnvs()
    await Promise.all([redis, ...postgres].map(server => server.stop()))
  })

  test('its handler keeps carts, and sells a seat once', async () => {
    vi.stubEnv('DATABASE_URL', postgres[0]!.url)
    vi.stubEnv('PORT', '0')
    const { pool, server } = await import('../../../examples/bucket-servers/handler')
    onTestFinished(async () => {
      server.close().closeAllConnections()
      await pool.end()
    })
    if (!server.listening) await once(server, 'listening')
    const ask = (method: string, path: string) =>
      fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`, { method })
    const json = async (method: string, path: string) => (await ask(method, path)).json()

    expect([await json('GET', '/carts/ann'), await json('PUT', '/carts/ann/tea')]).toEqual([null, ['tea']])
    const owners = await Promise.all(['Ann', 'Ben', 'Cem', 'Dee'].map(name => json('PUT', `/seats/1A/${name}`)))
    expect(new Set(owners).size).toBe(1)
    expect([await json('PUT', '/seats/1A/Eve'), (await ask('GET', '/')).status]).toEqual([owners[0], 404])
  })

  test('its regions mix Redis and PostgreSQL', async () => {
    for (const [at, name] of ['EU', 'US'].entries()) vi.stubEnv(`REDIS_${name}`, `redis://${redis.nodes[at]!.address}`)
    vi.stubEnv('PG_AP', postgres[1]!.url)
    const { added, votes } = await import('../../../examples/bucket-servers/regions')
    expect([added.kind, votes]).toMatchObject(['ok', { kind: 'ok', value: 1 }])
  })
})

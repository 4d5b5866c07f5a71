// Room administration on real engines and databases.

import { execFileSync } from 'node:child_process'
import { postgresRelay } from 'meldkit/engine/postgres'
import { redisRelay } from 'meldkit/engine/redis'
import { readRoom, rooms } from 'meldkit/rooms'
import pg from 'pg'
import { createClient } from 'redis'
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { hooks, table } from '../../../examples/sql/hooks'
import { haveServers, program } from '../../../scripts/servers/programs'
import { manageRooms } from '../../rooms/managing'
import { purgeRoom } from '../../rooms/purge/support/purging'
import { deadline, items, schema, sellOne, serve } from '../../rooms/support'
import { networkTo } from './support/faults'
import { rawBytes } from './support/raw-bytes'
import { engineKinds, poolAt, requestIdOf } from './support/relays'
import { startEngine } from './support/room-processes'

const slowly = { timeout: 60_000, interval: 50 }
const onError = () => {}
const where = { port: 0, host: '127.0.0.1' }
const warnings: string[] = []

beforeEach(() => {
  warnings.length = 0
  return vi.spyOn(console, 'warn').mockImplementation(text => void warnings.push(text)).mockRestore
})

for (const kind of engineKinds)
  describe.skipIf(!haveServers(kind))(`in ${kind}`, () => {
    test('rooms are listed, deleted, copied, backed up, restored and read', async () => {
      const { address } = await startEngine(kind)
      const serving = await serve({ engine: requestIdOf(kind, address) })
      await manageRooms(serving, await serve({ engine: requestIdOf(kind, address) }))
      const engine = requestIdOf(kind, address)
      const { value } = await readRoom(schema, 'b', { engine }).finally(engine.close)
      expect({ ...value, cart: [...value.cart] }).toEqual({ cart: ['private'], note: '', stock: 9, motd: 'hello' })
    })

    test('a room is purged, and its stream loses the deleted content', async () => {
      const { address } = await startEngine(kind)
      const serving = await serve({ engine: requestIdOf(kind, address) })
      await purgeRoom(serving, await serve({ engine: requestIdOf(kind, address) }), () => rawBytes(kind, address))
    })

    test('an idle server is not ready while the engine is silent', async () => {
      const { addresses, faults, close } = await networkTo([await startEngine(kind)])
      onTestFinished(close)
      const { server } = await serve({ engine: requestIdOf(kind, addresses[0]!), onError })
      expect(server.status().isReady).toBe(true)
      await faults.stall?.()
      await expect.poll(server.status, slowly).toMatchObject({ isReady: false })
      await faults.heal?.()
      await expect.poll(server.status, slowly).toMatchObject({ isReady: true })
    })

    // Redis has no disk here, so it also loses the room.
    test('a server is not ready while the engine is down, and a sold-out stock stays sold out', async () => {
      const node = await startEngine(kind)
      const { server, join } = await serve({ engine: requestIdOf(kind, node.address), onError })
      const ann = await join('a')
      await ann.stock.update(() => 0, deadline)
      expect(server.status()).toMatchObject({ isReady: true, problem: undefined })
      await node.kill()
      await expect.poll(server.status, slowly).toMatchObject({ isReady: false, problem: expect.any(String) })
      const receipt = ann.cart.change(cart => cart.add('meanwhile'))
      await expect.poll(() => node.start().then(() => true), slowly).toBe(true)
      await expect.poll(server.status, slowly).toMatchObject({ isReady: true })
      expect(await receipt.reached('majority', deadline)).toMatchObject({ kind: 'ok' })
      await expect.poll(() => ann.stock.read({ deadline: '5s' }), slowly).toMatchObject({ kind: 'ok', value: 0 })
      await ann.close()
      await server.close()
      const next = await (await serve({ engine: requestIdOf(kind, node.address) })).join('a')
      expect([items(next), await next.stock.read(deadline)]).toMatchObject([['meanwhile'], { value: 0 }])
    })
  })

describe.skipIf(!haveServers('redis'))('Redis', () => {
  test('serves 30 busy rooms over 6 connections, and its unsafe settings are logged', async () => {
    const { address } = await startEngine('redis', ['maxclients 6', 'maxmemory 1gb', 'maxmemory-policy allkeys-lru'])
    const { join } = await serve({ engine: requestIdOf('redis', address) })
    const clients = await Promise.all(Array.from({ length: 30 }, (_, i) => join(`room-${i}`)))
    const sales = await Promise.all(clients.map(client => client.stock.update(sellOne, deadline)))
    expect(sales).toMatchObject(Array(30).fill({ kind: 'ok', value: 9 }))
    expect(warnings).toEqual([expect.stringContaining('appendonly'), expect.stringContaining('noeviction')])
  })

  test('without free connections is named in onError', async () => {
    const { address } = await startEngine('redis')
    const other = await createClient({ url: `redis://${address}` })
      .on('error', onError)
      .connect()
    onTestFinished(() => other.destroy())
    await other.configSet('maxclients', '1')
    const errors: string[] = []
    const { server, join } = await serve({
      engine: requestIdOf('redis', address),
      onError: error => errors.push(`${error}`),
    })
    expect([errors.join(), server.status().isReady]).toEqual([expect.stringContaining('max number of clients'), false])
    await other.configSet('maxclients', '10')
    await join('a')
    await expect.poll(server.status, slowly).toMatchObject({ isReady: true })
  })

  test('refuses another driver and a wrong password at the start, without printing the password', async () => {
    const { address } = await startEngine('redis', ['user app on >right ~* &* +@all'])
    const url = `redis://app:hunter2@${address}`
    expect(() => redisRelay(createClient({ url }) as never)).toThrow(/^(?!.*hunter2).*ioredis/s)
    await expect(rooms(schema, { ...where, engine: redisRelay(url) })).rejects.toThrow(/^(?!.*hunter2).*WRONGPASS/s)
  })
})

describe.skipIf(!haveServers('postgres'))('PostgreSQL', () => {
  test('refuses other drivers and a wrong database at the start, without printing the password', async () => {
    const { address } = await startEngine('postgres')
    const connectionString = `postgres://postgres:hunter2@${address}/typo`
    for (const other of [connectionString, { connectionString }, new pg.Client(connectionString), () => {}])
      expect(() => postgresRelay(other as never)).toThrow(/^(?!.*hunter2).*pg\.Pool/s)
    const engine = postgresRelay(new pg.Pool({ connectionString }))
    await expect(rooms(schema, { ...where, engine })).rejects.toThrow(/^(?!.*hunter2).*"typo" does not exist/s)
  })

  test('a server on a restored dump leaves production alone', async () => {
    const { address, port } = await startEngine('postgres')
    const live = await serve({ engine: requestIdOf('postgres', address) })
    expect(warnings).toEqual([expect.stringContaining('fsync')])
    const ann = await live.join('a')
    await ann.cart.change(cart => cart.add('old')).reached('majority', deadline)
    const run = (name: string, args: string[], input = '') =>
      execFileSync(program(name), ['-h', '127.0.0.1', '-p', `${port}`, '-U', 'postgres', ...args], { input })
    run('psql', ['-c', 'CREATE DATABASE staging'])
    run('psql', ['-d', 'staging'], run('pg_dump', ['postgres']).toString())
    await ann.cart.change(cart => cart.add('new')).reached('majority', deadline)

    const tester = await (await serve({ engine: postgresRelay(poolAt(address, 'staging')) })).join('a')
    await tester.stock.update(() => 0, deadline)
    await tester.cart.change(cart => cart.add('test')).reached('majority', deadline)
    const stock = await ann.stock.read(deadline)
    expect([items(tester), items(ann), stock]).toMatchObject([['old', 'test'], ['new', 'old'], { value: 10 }])
  })

  test('with the hooks of the guide, rooms are managed, and overlapping servers sell each item once', async () => {
    const pool = poolAt((await startEngine('postgres')).address)
    await pool.query(table)
    const one = await serve({ ...hooks(pool), saveAfter: 0, onError })
    await manageRooms(one, one)

    const other = await serve({ ...hooks(pool), saveAfter: 0, onError })
    const clients = [await one.join('shop'), await other.join('shop')]
    await clients[0]!.stock.update(() => 1, deadline)
    const sales = await Promise.all(clients.map(client => client.stock.update(sellOne, deadline).catch(onError)))
    expect(sales.filter(sale => sale?.kind === 'ok')).toMatchObject([{ value: 0 }])
  })
})

// docs/recipes/postgres-table.md, with a real PostgreSQL and clients on loopback.

import { type RoomServerOptions, rooms } from 'meldkit/rooms'
import { memoryStorage } from 'meldkit/storage/memory'
import { open } from 'meldkit/store'
import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { connect, productHooks, rename, schema } from '../../../examples/recipes/postgres-table'
import { type PostgresServer, startPostgres } from '../../../scripts/servers/postgres'
import { haveServers } from '../../../scripts/servers/programs'
import { deadline, pause, socketTo, table, urlOf } from '../../rooms/support'

const changes = `
  INSERT INTO products VALUES (4, 'a', 'rye');
  UPDATE products SET name = 'mint' WHERE id = 1;
  DELETE FROM products WHERE id = 2`
const before = ['1 tea', '2 milk']
const after = ['1 mint', '4 rye']

describe.skipIf(!haveServers('postgres'))('the recipe for a PostgreSQL table', () => {
  let postgres: PostgresServer
  beforeAll(async () => {
    postgres = await startPostgres()
    return () => postgres.stop()
  })

  async function start(options: RoomServerOptions<typeof schema> = {}) {
    const logged = vi.spyOn(console, 'error').mockImplementation(() => {})
    onTestFinished(() => logged.mockRestore())
    const [pool, other] = [connect(postgres.url), connect(postgres.url)]
    onTestFinished(() => pool.end().then(() => other.end()))
    await other.query(`
      DROP TABLE IF EXISTS products;
      CREATE TABLE products (id int PRIMARY KEY, shop text, name text);
      INSERT INTO products VALUES (1, 'a', 'tea'), (2, 'a', 'milk'), (3, 'b', 'jam')`)
    const queries = vi.spyOn(pool, 'query').mock
    const hooks = productHooks(pool, 10)
    const spies = { onClose: vi.fn(hooks.onClose), onChange: vi.fn(), onError: vi.fn() }
    const all = { ...table().hooks, ...hooks, ...spies, authorize: () => ({}), ...options }
    const serve = () => rooms(schema, { port: 0, host: '127.0.0.1', ...all })
    let server = await serve()
    onTestFinished(() => server.close())
    async function restart(sql: string) {
      await server.close()
      await other.query(sql)
      server = await serve()
    }
    async function join(room: string, storage = memoryStorage()) {
      const store = await open(schema, { storage, peers: [socketTo(() => `${urlOf(server)}/${room}`)], onRefused() {} })
      onTestFinished(() => store.close())
      return { store, rows: () => Array.from(store.products.value.values(), ({ id, name }) => `${id} ${name}`).sort() }
    }
    return { ...spies, other, logged, queries, join, restart }
  }

  test('loads the rows before the first sync, and follows other programs', async () => {
    const { other, join, queries, onChange, logged } = await start()
    const [a, b] = [await join('a'), await join('b')]
    await a.store.synced(deadline)
    expect(a.rows()).toEqual(before)
    await other.query(changes)
    await expect.poll(a.rows).toEqual(after)
    await other.query("UPDATE products SET shop = 'b' WHERE id = 4")
    await expect.poll(() => [a.rows(), b.rows()]).toEqual([['1 mint'], ['3 jam', '4 rye']])

    onChange.mockClear()
    const count = queries.calls.length
    await expect.poll(() => queries.calls.length).toBeGreaterThan(count + 6)
    expect(onChange).not.toHaveBeenCalled()
    await other.query('TRUNCATE products')
    await expect.poll(a.rows).toEqual([])
    expect(logged).not.toHaveBeenCalled()
  })

  test('clients write through SQL, and not to the field', async () => {
    const { other, join } = await start()
    const { store, rows } = await join('a')
    await store.synced(deadline)
    expect(() => store.products.change(products => products.delete('1'))).toThrow()
    await rename(other, 'b', '2', 'wrong shop')
    await rename(other, 'a', '1', "o'brien")
    await expect.poll(rows).toEqual(["1 o'brien", '2 milk'])
  })

  test('a closed room stops querying, and catches up when it reopens', async () => {
    const { other, join, queries, onClose } = await start({ idle: 20 })
    const storage = memoryStorage()
    const first = await join('a', storage)
    await expect.poll(first.rows).toEqual(before)
    await first.store.close()
    await expect.poll(() => onClose).toHaveBeenCalled()
    const count = queries.calls.length
    await other.query(changes)
    await pause(50)
    expect(queries.calls).toHaveLength(count)
    const second = await join('a', storage)
    await expect.poll(second.rows).toEqual(after)
    await other.query('DELETE FROM products')
    await expect.poll(second.rows).toEqual([])
  })

  test.each([
    ['its saved rooms', {}],
    ['empty rooms', { load: () => undefined }],
  ])('a client catches up after the server restarts with %s', async (_, options) => {
    const { join, restart } = await start(options)
    const { rows } = await join('a')
    await expect.poll(rows).toEqual(before)
    await restart(changes)
    await expect.poll(rows).toEqual(after)
  })

  test('open rooms keep their rows while the database is down, and closed rooms wait', async () => {
    const { other, join, logged, onError } = await start()
    const a = await join('a')
    await expect.poll(a.rows).toEqual(before)
    await postgres.nodes[0]!.kill()
    await expect.poll(() => logged.mock.calls.length).toBeGreaterThan(3)
    const b = await join('b')
    await expect.poll(() => onError).toHaveBeenCalled()
    expect([a.rows(), b.rows()]).toEqual([before, []])
    await expect.poll(() => postgres.nodes[0]!.start().then(() => true)).toBe(true)
    await other.query(changes)
    await expect.poll(() => [a.rows(), b.rows()]).toEqual([after, ['3 jam']])
  })
})

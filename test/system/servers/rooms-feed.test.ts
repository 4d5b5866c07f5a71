// The feed of docs/feeds.md, into a real PostgreSQL.

import { fork } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { postgresRelay } from 'meldkit/engine/postgres'
import { type Feed, readRoom, rooms } from 'meldkit/rooms'
import { open } from 'meldkit/store'
import pg from 'pg'
import { expect, onTestFinished, test } from 'vitest'
import { report, schema, sqlFeed, tables } from '../../../examples/sql/feed'
import { startPostgres } from '../../../scripts/servers/postgres'
import { haveServers } from '../../../scripts/servers/programs'
import { deadline, pause, socketTo } from '../../rooms/support'
import { program } from '../processes/support/bundle'

const slowly = { timeout: 60_000, interval: 50 }

async function database() {
  const postgres = await startPostgres()
  onTestFinished(postgres.stop)
  const pool = new pg.Pool({ connectionString: postgres.url }).on('error', () => {})
  onTestFinished(() => pool.end())
  await pool.query(tables)
  async function copy() {
    const { rows } = await pool.query("SELECT id, owner, points::int FROM cards WHERE room = 'a'")
    return new Map(rows.map(({ id, ...card }) => [id, card]))
  }
  return { postgres, pool, copy }
}

test.skipIf(!haveServers('postgres'))(
  'the table equals the room after kills of the server and the database',
  { tags: ['search'] },
  async () => {
    const { postgres, pool, copy } = await database()
    const file = await program('feed-server')
    async function start() {
      const child = fork(file, [postgres.url], { silent: true })
      onTestFinished(() => void child.kill('SIGKILL'))
      const [port] = await once(child, 'message')
      const exited = once(child, 'exit')
      const dieAt = (moment: string) => child.send(moment) && once(child, 'message')
      return { exited, dieAt, url: `ws://127.0.0.1:${port}/a` }
    }
    let server = await start()
    const client = await open(schema, { peers: [socketTo(() => server.url)], onRefused() {} })
    onTestFinished(() => client.close())
    let step = 0
    const write = () =>
      client.cards.change(cards => {
        cards.set(`card ${++step % 40}`, { owner: step % 3 ? "o'brien" : 'ann', points: step })
        cards.delete(`card ${(step * 7 + 3) % 40}`)
      })
    const expectEqual = () => expect.poll(copy, slowly).toEqual(new Map(client.cards.value))
    write()
    await expectEqual()

    const writing = setInterval(write, 10)
    onTestFinished(() => clearInterval(writing))
    for (const moment of ['before', 'after']) {
      await server.dieAt(moment)
      await server.exited
      server = await start()
    }
    await write().reached('majority', deadline)
    await postgres.nodes[0]!.kill()
    await pause(300)
    await expect.poll(() => postgres.nodes[0]!.start().then(() => true), slowly).toBe(true)
    clearInterval(writing)
    await expectEqual()

    // No client returns after the last kill, so the next server has to find the room by itself.
    await server.dieAt('before')
    write()
    await server.exited
    await client.close().catch(() => {})
    expect(await copy()).not.toEqual(new Map(client.cards.value))
    await start()
    await expectEqual()
    const engine = postgresRelay(pool)
    expect(new Map((await readRoom(schema, 'a', { engine })).value.cards)).toEqual(await copy())
    await engine.close()
    const pointsOf = (name: string) =>
      String([...client.cards.value.values()].reduce((sum, card) => sum + (card.owner === name ? card.points : 0), 0))
    expect((await pool.query(report)).rows).toEqual(
      ['ann', "o'brien"].map(owner => ({ owner, points: pointsOf(owner) })),
    )
  },
)

test.skipIf(!haveServers('postgres'))('a rejected row stops blocking the feed when it is deleted', async () => {
  const { pool, copy } = await database()
  const errors: unknown[] = []
  const feeds = { sql: sqlFeed(pool) }
  const server = await rooms(schema, { port: 0, host: '127.0.0.1', feeds, onError: error => errors.push(error) })
  onTestFinished(server.close)
  const { cards } = await server.open('a')
  const card = { owner: 'ann', points: 1 }
  const rejected = new Map([
    ['odd\0', card],
    [randomBytes(9000).toString('hex'), card],
    ['text', { ...card, owner: '\0' }],
    ['number', { ...card, points: 'many' as never }],
  ])
  cards.change(all => all.set('odd', card))
  await expect.poll(copy, slowly).toEqual(new Map(cards.value))
  // PostgreSQL would reject an unpaired surrogate too, but no room can hold one.
  expect(() => cards.change(all => all.set('\ud800', card))).toThrow()
  for (const [key, value] of rejected) cards.change(all => all.set(key, value))
  await expect.poll(() => errors.length, slowly).toBeGreaterThan(0)
  for (const key of rejected.keys()) cards.change(all => all.delete(key))
  cards.change(all => all.set('later', card))
  await expect.poll(copy, slowly).toEqual(new Map(cards.value))
})

test.skipIf(!haveServers('postgres'))('with 100,000 rows, a change costs only its own rows', async () => {
  const { pool, copy } = await database()
  const [feed, sizes]: [Feed<typeof schema>, number[]] = [sqlFeed(pool), []]
  const counted: typeof feed = {
    ...feed,
    async apply(batch) {
      await feed.apply(batch)
      sizes.push(batch.rows.length)
    },
  }
  async function start() {
    const server = await rooms(schema, {
      port: 0,
      host: '127.0.0.1',
      engine: postgresRelay(pool),
      feeds: { sql: counted },
      onError() {},
    })
    onTestFinished(server.close)
    return { server, room: await server.open('a') }
  }
  const sent = () => sizes.reduce((sum, size) => sum + size, 0)
  const first = await start()
  first.room.cards.change(cards => {
    for (let i = 0; i < 100_000; i++) cards.set(`card ${i}`, { owner: 'ann', points: i })
  })
  await expect.poll(sent, slowly).toBe(100_000)
  sizes.length = 0
  for (let i = 1; i <= 5; i++) {
    first.room.cards.change(cards => cards.set(`card ${i}`, { owner: 'bob', points: i }))
    await expect.poll(sent, slowly).toBe(i)
  }
  await first.server.close()

  // The next server goes on from the stored position.
  const { room } = await start()
  room.cards.change(cards => cards.delete('card 7'))
  await expect.poll(sent, slowly).toBe(6)
  expect(sizes.filter(size => size > 0)).toEqual([1, 1, 1, 1, 1, 1])
  const rows = await copy()
  expect(rows.size).toBe(99_999)
  expect([...room.cards.value].filter(([id, card]) => JSON.stringify(rows.get(id)) !== JSON.stringify(card))).toEqual(
    [],
  )
})

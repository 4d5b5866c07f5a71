// The program that scripts/check/runtimes.mjs runs on each runtime: `program.mjs COMMAND DRIVER ARGUMENT…`.

import assert from 'node:assert/strict'
import { createInterface } from 'node:readline'
import { memoryEngine } from 'meldkit/engine/memory'
import { rooms } from 'meldkit/rooms'
import { sqliteNames, sqliteStorage } from 'meldkit/storage/sqlite'
import { checkToken, open } from 'meldkit/store'
import { webSocket } from 'meldkit/transport/websocket'
import { schema } from '../../examples/durable-object/schema.ts'
import { checkStorage } from './storage.mjs'

const [command, driver, ...args] = process.argv.slice(2)
const exported = await import(driver)
const Database = exported.DatabaseSync ?? exported.Database ?? exported.default

function connect(file) {
  const db = new Database(file)
  db.exec('PRAGMA busy_timeout = 5000; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL')
  return db
}

const serve = options =>
  rooms(schema, {
    port: 0,
    host: '127.0.0.1',
    authorize: request => checkToken(process.env.SECRET, request, ({ shop }) => shop === request.room),
    ...options,
  })

const commands = {
  async storage() {
    const [db, other] = [connect('storage.db'), connect('storage.db')]
    await checkStorage(db, other, sql => db.exec(sql))
    const session = await sqliteStorage(db, 'b').open()
    db.exec('BEGIN')
    await assert.rejects(session.write([{ key: 'a', value: Uint8Array.of(1) }]), { code: 'failed' })
    db.exec('COMMIT')
    assert.deepEqual(await sqliteNames(db), ['a'])
    // With true, Bun throws if a statement is left open.
    db.close(true)
  },

  /** Prints its port. With `commits`, it kills itself inside that transaction. */
  async server(commits) {
    let count = 0
    const db = connect('rooms.db')
    const exec = db.exec.bind(db)
    db.exec = sql =>
      sql === 'COMMIT' && ++count === Number(commits) ? process.kill(process.pid, 'SIGKILL') : exec(sql)
    const server = await serve({ storage: room => sqliteStorage(db, room), list: () => sqliteNames(db) })
    await server.list()
    console.log(JSON.stringify({ port: server.address().port }))
  },

  /** Prints the ports of two servers that share an engine. */
  async cluster() {
    const engine = memoryEngine().relay()
    for (const server of [await serve({ engine }), await serve({ engine })])
      console.log(JSON.stringify({ port: server.address().port }))
  },

  /**
   * Prints its port, and then its errors and memory budget for each number that it reads. It keeps so many MiB of
   * numbers. With `containerMebibytes`, the runtime reports a container of that size.
   */
  async memory(containerMebibytes) {
    if (containerMebibytes) process.constrainedMemory = () => containerMebibytes * 2 ** 20
    const [errors, kept] = [[], []]
    const server = await serve({ onError: error => errors.push(error.message) })
    console.log(JSON.stringify({ port: server.address().port }))
    for await (const line of createInterface({ input: process.stdin })) {
      kept.length = 0
      while (kept.length < 8 * Number(line)) kept.push(Array.from({ length: 2 ** 14 }, (_, at) => at + 0.5))
      console.log(JSON.stringify({ errors, budget: server.status().memoryBytesMax / 2 ** 20 }))
    }
  },

  /** Uses the runtime's own WebSocket, and saves to SQLite. */
  async client(url, credentials) {
    const storage = sqliteStorage(connect('client.db'))
    const store = await open(schema, { replica: 'ann', storage, peers: [webSocket(url)], credentials })
    const receipt = store.cart.change(cart => cart.add(driver))
    assert.equal((await receipt.reached('majority', { deadline: '60s' })).kind, 'ok')
    assert.equal((await store.stock.update(left => left - 1, { deadline: '60s' })).kind, 'ok')
    await store.close()
    const reopened = await open(schema, { storage })
    assert.ok(reopened.cart.value.has(driver))
    await reopened.close()
  },
}

await commands[command](...args)
